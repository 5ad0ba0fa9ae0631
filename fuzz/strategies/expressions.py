"""Generates the text of typed expressions, covering every operator, function family and syntactic form.

Tracking types (*kinds*) keeps most expressions free of errors, so that queries return rows. A *wild* generator
occasionally ignores them to test that errors agree too. Optional parentheses are often omitted to test precedence.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Final, TypeVar

from .drawing import Draw
from .values import EDGES, VALUES, Kind, literal_text, text_of
from .vocabulary import (
    COMPONENTS,
    FUNCTIONS,
    ID_KEY,
    KEYS,
    LABELS,
    LOWERABLE_KEYS,
    MIXED_KEY,
    PARAMETERS,
    TYPES,
    UNLOWERED,
    WORDS,
)

if TYPE_CHECKING:
    from .patterns import Patterns

T = TypeVar("T")
Env = Mapping[str, Kind]
"""The kind of each variable in scope."""

SCALARS: Final = ("int", "str", "bool", "float")
LISTS: Final = ("list of int", "list of str", "list of float")
TEMPORALS: Final = ("date", "localdatetime", "datetime", "localtime", "time")
ELEMENTS: Final = ("node", "rel")
ORDERED: Final = (
    "int",
    "float",
    "str",
    "bool",
    "date",
    "localdatetime",
    "datetime",
    "localtime",
    "time",
    "list of int",
)
ANY: Final = (*SCALARS, *LISTS, *TEMPORALS, "duration", "point", "map", "list of bool")

_TYPE_TESTS: Final = (":: INTEGER", "NOT :: STRING", "TYPED FLOAT NOT NULL", ":: LIST<INT>", "NFD NORMALIZED")

_KEYWORD_NAMES = {4: "end", 6: "order", 8: "limit", 9: "set", 11: "contains"}
"""The reserved words that name the variables with these numbers."""


class Expressions:
    """Generates expressions. ``patterns``, needed for subqueries and pattern expressions, is set by ``Patterns``."""

    patterns: Patterns

    def __init__(self, draw: Draw, wild: bool = False, lowerable: bool = False) -> None:
        self.draw = draw
        self.lowerable = lowerable
        """Whether to prefer what runs as SQL: forms that are lowered, and properties rather than constants."""
        self._wild = wild
        self._fresh = 0
        self.keyword_names = False
        """Whether reserved words name some variables, which takes the parser a second attempt."""
        self.reading = True
        """Whether expressions may traverse the graph. False inside updates, which could see their own effects."""
        self._makers: dict[Kind, tuple[tuple[int, Callable[[Kind, Env, int], str]], ...]] = {
            "int": ((4, self._arithmetic), (4, self._call), (2, self._component), (1, self._count), (1, self._reduce)),
            "float": ((3, self._arithmetic), (6, self._call)),
            "str": ((2, self._joined), (6, self._call)),
            "bool": ((1, self._call), (12, self._condition)),
            "date": ((2, self._call), (1, self._shifted)),
            "localtime": ((2, self._call), (1, self._shifted)),
            "time": ((2, self._call), (1, self._shifted)),
            "localdatetime": ((2, self._call), (1, self._shifted)),
            "datetime": ((2, self._call), (1, self._shifted)),
            "duration": ((2, self._call), (2, self._scaled)),
            "map": ((1, self._call), (1, self._map), (2, self._map_projection)),
        }

    def name(self, stem: str) -> str:
        """Return a variable name that is unique within the query."""
        self._fresh += 1
        return (self.keyword_names and _KEYWORD_NAMES.get(self._fresh)) or f"{stem}{self._fresh}"

    def preferred(self, make: Callable[[], T]) -> T:
        """Call ``make``; if ``lowerable``, up to five times until its result has no form that is refused."""
        made = make()
        for _ in range(4 if self.lowerable else 0):
            if not UNLOWERED.search(str(made)):
                break
            made = make()
        return made

    # --- entry points

    def expression(self, kind: Kind, env: Env, depth: int = 2) -> str:
        """Generate an expression of ``kind``. ``any``, ``list``, ``num`` and ``scalar`` are unions of kinds."""
        return self.preferred(lambda: self._expression(kind, env, depth))

    def _expression(self, kind: Kind, env: Env, depth: int) -> str:
        draw = self.draw
        match kind:
            case "num":
                kind = draw.choice(("int", "float"))
            case "scalar":
                kind = draw.choice(SCALARS)
            case "list":
                kind = draw.choice((*LISTS, "list of node", "list of rel") if draw.chance(20) else LISTS)
            case "any":
                kind = draw.choice(ANY)
            case "property":
                return self._property(None, env) or f"{{a: {draw.integer(0, 9)}}}.a"
        if kind in WORDS:
            return draw.choice(WORDS[kind])
        if self._wild and draw.chance(6):
            kind = draw.choice((*ANY, "node", "list of node"))
        if depth <= 0 or draw.chance(25):
            return self._leaf(kind, env)
        if draw.chance(12):
            return self._wrapped(kind, env, depth)
        makers = self._makers.get(kind)
        if makers is not None:
            return draw.weighted(makers)(kind, env, depth)
        if kind.startswith("list of "):
            return self._list(kind, env, depth)
        return self._call(kind, env, depth) if FUNCTIONS.get(kind) and draw.chance(30) else self._leaf(kind, env)

    def predicate(self, env: Env, depth: int = 2, patterns: bool = True) -> str:
        """Generate a boolean expression. ``patterns`` allows pattern predicates."""
        draw = self.draw
        if depth > 0 and draw.chance(35):
            left, right = self.predicate(env, depth - 1, patterns), self.predicate(env, depth - 1, patterns)
            match draw.integer(0, 5):
                case 0 | 1:
                    return f"{left} AND {right}"
                case 2 | 3:
                    return f"({left} OR {right})"
                case 4:
                    return f"({left} XOR {right})"
                case _:
                    return f"NOT ({left})" if draw.chance(50) else f"(NOT {left} OR {right})"
        if patterns and self.reading and draw.chance(8) and (pattern := self.patterns.predicate(env)) is not None:
            return pattern
        return self.preferred(lambda: self._condition("bool", env, depth))

    def where(self, env: Env, depth: int = 2, patterns: bool = True) -> str:
        """Generate a WHERE condition, biased towards true so that most queries return rows."""
        condition = self.predicate(env, depth, patterns)
        match self.draw.weighted(((12, 0), (25, 1), (25, 2), (38, 3))):
            case 0:
                return condition
            case 1:
                return f"coalesce({self.predicate(env, depth, False)}, true)"
            case 2:
                return f"NOT coalesce({self.predicate(env, depth, False)}, false)"
            case _:
                return f"{condition} OR ({self.mixed(env)}) IS NOT NULL"

    # --- leaves

    def _leaf(self, kind: Kind, env: Env) -> str:
        draw = self.draw
        held = [name for name, of in env.items() if of == kind]
        if held and draw.chance(50 if kind not in ELEMENTS else 95):
            return draw.choice(held)
        if draw.chance(75 if self.lowerable else 55) and (found := self._property(kind, env)) is not None:
            return found
        if self.lowerable and kind in EDGES and draw.chance(15):
            return f"({text_of(draw.choice(EDGES[kind]))})"
        given = [name for name, of in PARAMETERS.items() if of == kind]
        if given and draw.chance(12):
            return f"${draw.choice(given)}"
        if kind in VALUES:
            return literal_text(draw, kind) if not draw.chance(4) else "null"
        if kind.startswith("list of "):
            inner = kind.removeprefix("list of ")
            return f"[{self._leaf(inner, env)}]" if draw.chance(50) else "[]"
        return held[0] if held else "null"

    def _property(self, kind: Kind | None, env: Env) -> str | None:
        """Generate a property access of ``kind`` (any if None), or return None if none is possible."""
        elements = [name for name, of in env.items() if of in ELEMENTS]
        kinds = LOWERABLE_KEYS if self.lowerable else KEYS
        keys = [key for key, of in kinds.items() if kind is None or of == kind]
        if not elements or not keys:
            return None
        element, key = self.draw.choice(elements), self.draw.choice(keys)
        if kind == "int" and self.draw.chance(8):
            key = ID_KEY
        if kind is None and self.draw.chance(20):
            key = MIXED_KEY
        if self.draw.chance(8):
            return f"{element}['{key}']"
        return f"property({element}, '{key}')" if self.draw.chance(3) else f"{element}.{key}"

    def mixed(self, env: Env) -> str:
        """Generate an expression of any type, preferably one that is known only at run time."""
        return self._property(None, env) or self.expression("any", env, 1)

    def about(self, env: Env) -> tuple[str, Kind] | None:
        """Generate a function call on a path or element in scope, with its kind; None if there is none."""
        draw = self.draw
        forms: list[tuple[str, Kind]] = []
        for name, kind in env.items():
            if kind == "path":
                calls = ("nodes", "relationships", "rels")
                forms += [(f"length({name})", "int"), *((f"size({call}({name}))", "int") for call in calls)]
                forms += [
                    (f"nodes({name})", "list of node"),
                    (f"head(nodes({name}))", "node"),
                    (f"{draw.choice(calls[1:])}({name})", "list of rel"),
                ]
            elif kind == "rel":
                forms += [(f"startNode({name})", "node"), (f"endNode({name})", "node"), (f"type({name})", "str")]
                forms += [(f"size(keys({name}))", "int"), (f"properties({name})", "map")]
            elif kind == "node":
                forms += [(f"size(labels({name}))", "int"), (f"'x' IN keys({name})", "bool")]
                forms += [(f"size(({name})-->())", "int")]
        return draw.choice(forms) if forms else None

    def volatile(self) -> tuple[str, Kind]:
        """Generate a call to a volatile function, wrapped so that the result is deterministic."""
        return self.draw.choice((("rand() < 1", "bool"), ("size(randomUUID())", "int"), ("timestamp() > 0", "bool")))

    # --- any kind

    def _wrapped(self, kind: Kind, env: Env, depth: int) -> str:
        """Generate a form such as CASE or coalesce(), whose kind is that of its operands."""
        draw, inner = self.draw, lambda: self.expression(kind, env, depth - 1)
        match draw.integer(0, 6):
            case 0:
                return f"coalesce({inner()}, {inner()})"
            case 1:
                return f"CASE WHEN {self.predicate(env, 0)} THEN {inner()} ELSE {inner()} END"
            case 2:
                subject = draw.choice(SCALARS)
                tested = self.expression(subject, env, depth - 1)
                branches = " ".join(
                    f"WHEN {self._case_tests(subject, env)} THEN {inner()}" for _ in range(draw.integer(1, 2))
                )
                other = f" ELSE {inner()}" if draw.chance(60) else ""
                return f"CASE {tested} {branches}{other} END"
            case 3:
                return f"[{inner()}, {inner()}][{draw.integer(0, 1)}]"
            case 4:
                return f"{{a: {inner()}, b: 1}}.a" if draw.chance(60) else f"{{a: {inner()}}}['a']"
            case 5:
                return f"nullIf({inner()}, {inner()})"
            case _:
                return f"{draw.choice(('head', 'last'))}([{inner()}, {inner()}])"

    def _case_tests(self, kind: Kind, env: Env) -> str:
        """Generate what follows WHEN in a simple CASE: a value, or several tests of the subject."""
        value = self.expression(kind, env, 0)
        if not self.draw.chance(25):
            return value
        other = self.draw.choice(("IS NULL", "IS TYPED INTEGER", self.expression(kind, env, 0)))
        return f"{self.draw.choice(('', '> ', '<> ', '<= '))}{value}, {other}"

    def _call(self, kind: Kind, env: Env, depth: int) -> str:
        calls = FUNCTIONS.get(kind)
        if not calls:
            return self._leaf(kind, env)
        name, kinds = self.draw.choice(calls)
        if kinds and not all(self._possible(k, env) for k in kinds):
            return self._leaf(kind, env)
        if kinds == ("now",):
            return self._clock(name)
        return f"{name}({', '.join(self.expression(k, env, depth - 1) for k in kinds)})"

    def _possible(self, kind: Kind, env: Env) -> bool:
        """Return whether a non-null value of ``kind`` is available. Elements and paths need a variable in scope."""
        if kind.removeprefix("list of ") in ("node", "rel", "path"):
            return any(of.removeprefix("list of ") == kind.removeprefix("list of ") for of in env.values())
        return True

    def _clock(self, name: str) -> str:
        zone = "'Europe/Stockholm'" if "." in name and self.draw.chance(30) else ""
        return f"{name}({zone})"

    # --- numbers, strings, temporal values

    def _arithmetic(self, kind: Kind, env: Env, depth: int) -> str:
        draw = self.draw
        left = self.expression(kind, env, depth - 1)
        if draw.chance(10):
            return f"-({left})" if draw.chance(70) else f"+({left})"
        if kind == "int" and draw.chance(25):
            divisor = draw.choice(("2", "3", "-2", "7")) if draw.chance(93) else self.expression("int", env, 0)
            return f"({left}) {draw.choice('/%')} {divisor}"
        if kind == "float" and draw.chance(35):
            right = self.expression("num", env, depth - 1)
            return f"({left}) {draw.choice('/%^')} ({right})"
        right = self.expression("num" if kind == "float" else kind, env, depth - 1)
        return f"{left} {draw.choice('+-*')} {right}" if draw.chance(40) else f"({left} {draw.choice('+-*')} {right})"

    def _component(self, kind: Kind, env: Env, depth: int) -> str:
        of = self.draw.choice((*TEMPORALS, "duration"))
        return f"({self.expression(of, env, depth - 1)}).{self.draw.choice(COMPONENTS[of])}"

    def _count(self, kind: Kind, env: Env, depth: int) -> str:
        if not self.reading:
            return self._leaf(kind, env)
        if self.draw.chance(30):
            found = self.patterns.comprehension("int", env)
            return f"size({found})"
        return self.patterns.subquery("COUNT", env)

    def _reduce(self, kind: Kind, env: Env, depth: int) -> str:
        total, item = self.name("acc"), self.name("i")
        inner = {**env, total: "int", item: "int"}
        source = self.expression("list of int", env, depth - 1)
        step = self.draw.choice((f"{total} + {item}", f"{total} - {item}", f"coalesce({total}, 0) + 1"))
        if self.draw.chance(20):
            step = f"CASE WHEN {self.predicate(inner, 0, False)} THEN {step} ELSE {total} END"
        return f"reduce({total} = {self.expression('int', env, 0)}, {item} IN {source} | {step})"

    def _joined(self, kind: Kind, env: Env, depth: int) -> str:
        left = self.expression("str", env, depth - 1)
        if self.draw.chance(30):
            return f"{left} + ({self.expression('scalar', env, depth - 1)})"
        return f"{left} {self.draw.choice(('+', '||'))} {self.expression('str', env, depth - 1)}"

    def _shifted(self, kind: Kind, env: Env, depth: int) -> str:
        shift = self.expression("duration", env, depth - 1)
        return f"({self.expression(kind, env, depth - 1)}) {self.draw.choice('+-')} ({shift})"

    def _scaled(self, kind: Kind, env: Env, depth: int) -> str:
        left = self.expression("duration", env, depth - 1)
        match self.draw.integer(0, 3):
            case 0:
                return f"({left}) {self.draw.choice('+-')} ({self.expression('duration', env, depth - 1)})"
            case 1:
                return f"({left}) * {self.draw.choice(('2', '-1', '0.5', '3'))}"
            case 2:
                return f"({left}) / {self.draw.choice(('2', '-3', '0.5'))}"
            case _:
                return f"-({left})"

    # --- conditions

    def _condition(self, kind: Kind, env: Env, depth: int) -> str:
        draw = self.draw
        match draw.integer(0, 13 if depth > 0 else 9):
            case 0 | 1 | 2:
                of = draw.choice(ORDERED)
                left, right = self.expression(of, env, depth - 1), self.expression(of, env, depth - 1)
                return f"({left} {draw.choice(('=', '<>', '<', '<=', '>', '>='))} {right})"
            case 3:
                left, right = self.mixed(env), self.mixed(env)
                return f"({left} {draw.choice(('<', '=', '<>', '>=', '<=', '>'))} {right})"
            case 4:
                a, b, c = (self.expression("num", env, depth - 1) for _ in range(3))
                return f"({a} <= {b} {draw.choice(('<', '=', '>='))} {c})"
            case 5:
                test = draw.choice(_TYPE_TESTS if draw.chance(30) else ("NOT NULL", "NULL"))
                return f"({self.mixed(env)}) IS {test}"
            case 6:
                of = draw.choice(SCALARS)
                return f"({self.expression(of, env, depth - 1)} IN {self.expression(f'list of {of}', env, depth - 1)})"
            case 7:
                return f"({self.mixed(env)} IN [{self.mixed(env)}, {self.expression('scalar', env, 0)}, null])"
            case 8:
                left, right = self.expression("str", env, depth - 1), self.expression("str", env, 0)
                if draw.chance(25):
                    pattern = draw.choice(("'.*a.*'", "'[ab]+'", "'(?i)AB?'", "''"))
                    return f"({left} =~ {pattern})"
                return f"({left} {draw.choice(('STARTS WITH', 'ENDS WITH', 'CONTAINS'))} {right})"
            case 9:
                test = self._identity(env) if draw.chance(25) else self._labels(env)
                return test or self._leaf("bool", env)
            case 10 | 11:
                return self._quantifier(env, depth)
            case 12:
                return self.patterns.subquery("EXISTS", env) if self.reading else self._leaf("bool", env)
            case _:
                return self._leaf("bool", env) if draw.chance(50) else self._call("bool", env, depth)

    def _identity(self, env: Env) -> str | None:
        """Generate an identity comparison. Ids are never returned, because those of new elements are arbitrary."""
        elements = [name for name, of in env.items() if of in ELEMENTS]
        if not elements:
            return None
        left, right = self.draw.choice(elements), self.draw.choice(elements)
        call = self.draw.choice(("id", "elementId"))
        if env[left] != env[right] or self.draw.chance(30):
            return f"({left} = {right})"
        return f"({call}({left}) {self.draw.choice(('=', '<>'))} {call}({right}))"

    def _labels(self, env: Env) -> str | None:
        draw = self.draw
        nodes = [name for name, of in env.items() if of == "node"]
        if not nodes:
            return None
        label = draw.choice(LABELS)
        other = draw.choice(LABELS)
        test = draw.choice((label, f"{label}:{other}", f"{label}|{other}", f"!{label}", f"{label}&!{other}", "%"))
        if draw.chance(50):
            return self.name_test(env)
        return f"({draw.choice(nodes)}:{test})"

    def name_test(self, env: Env) -> str:
        """Generate a condition on an element's type, labels or keys that does not depend on their order."""
        draw = self.draw
        x = draw.choice([name for name, of in env.items() if of in ("node", "rel")])
        a, b = (draw.choice(LABELS if env[x] == "node" else TYPES) for _ in range(2))
        names = draw.choice((f"['{a}']", f"['{a}', '{b}']", f"['{a}', null]", "[]"))
        forms = [f"'{draw.choice(('x', 's', 'm'))}' IN keys({x})"]
        if env[x] == "rel":
            forms += [f"type({x}) = '{a}'", f"'{a}' <> type({x})", f"type({x}) IN {names}", f"{x}:{a}|{b}"]
            forms.append(f"type({x}) = $type")
        else:
            word, item = draw.choice(("any", "all", "none", "single")), self.name("v")
            forms += [
                f"'{a}' IN labels({x})",
                f"$label IN labels({x})",
                f"labels({x}) = ['{a}']",
                f"size(labels({x})) = 1 AND labels({x})[0] = '{a}'",
                f"{word}({item} IN labels({x}) WHERE {item} IN {names})",
                f"{word}({item} IN {names} WHERE {item} IN labels({x}))",
            ]
        return f"({draw.choice(forms)})"

    def _quantifier(self, env: Env, depth: int) -> str:
        draw = self.draw
        of = draw.choice(("int", "str", "int", "node", "rel"))
        source = self.expression(f"list of {of}", env, depth - 1)
        item = self.name("v")
        inner = {**env, item: of}
        if draw.chance(10):
            count = self.name("acc")
            test = self.predicate({**inner, count: "int"}, depth - 1, False)
            return f"allReduce({count} = 0, {item} IN {source} | {count} + 1, {test})"
        word = draw.choice(("any", "all", "none", "single"))
        return f"{word}({item} IN {source} WHERE {self.predicate(inner, depth - 1, False)})"

    # --- lists and maps

    def _list(self, kind: Kind, env: Env, depth: int) -> str:
        draw = self.draw
        inner = kind.removeprefix("list of ")
        match draw.integer(0, 9):
            case 0 | 1:
                return f"[{', '.join(self.expression(inner, env, depth - 1) for _ in range(draw.integer(0, 3)))}]"
            case 2 | 3:
                return self._comprehension(inner, env, depth)
            case 4:
                low, high = draw.choice(("", "0", "1", "-2")), draw.choice(("", "1", "2", "-1"))
                return f"({self.expression(kind, env, depth - 1)})[{low}..{high}]"
            case 5:
                right = inner if draw.chance(40) else kind
                return f"({self.expression(kind, env, depth - 1)} + {self.expression(right, env, depth - 1)})"
            case 6:
                return f"({self.expression(kind, env, depth - 1)} || {self.expression(kind, env, depth - 1)})"
            case 7 if self.reading:
                return self.patterns.comprehension(inner, env)
            case 8 if self.reading:
                return self.patterns.subquery("COLLECT", env, inner)
            case _:
                return self._call(kind, env, depth)

    def _comprehension(self, inner: Kind, env: Env, depth: int) -> str:
        draw = self.draw
        of = draw.choice((inner, "int", "str"))
        shadowed = [name for name, kind in env.items() if kind == of]
        item = draw.choice(shadowed) if shadowed and draw.chance(4) else self.name("v")
        source = self.expression(f"list of {of}", env, depth - 1)
        scope = {**env, item: of}
        where = f" WHERE {self.predicate(scope, depth - 1, False)}" if draw.chance(50) else ""
        if of == inner and draw.chance(30):
            return f"[{item} IN {source}{where}]"
        return f"[{item} IN {source}{where} | {self.expression(inner, scope, depth - 1)}]"

    def _map(self, kind: Kind, env: Env, depth: int) -> str:
        entries = [f"{key}: {self.expression('any', env, depth - 1)}" for key in self.draw.some(("a", "b", "c"), 3)]
        return "{" + ", ".join(entries) + "}"

    def _map_projection(self, kind: Kind, env: Env, depth: int) -> str:
        draw = self.draw
        subjects = [name for name, of in env.items() if of in (*ELEMENTS, "map")]
        if not subjects:
            return self._map(kind, env, depth)
        parts = draw.some((".x", ".s", ".*", f"z: {self.expression('scalar', env, depth - 1)}"), 3)
        others = [name for name, of in env.items() if of in SCALARS]
        if others and draw.chance(30):
            parts.append(draw.choice(others))
        return f"{draw.choice(subjects)} {{{', '.join(parts)}}}"
