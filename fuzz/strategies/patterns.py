"""Generates patterns for MATCH clauses, predicates, comprehensions and subqueries."""

from __future__ import annotations

from dataclasses import dataclass, field

from .drawing import Draw
from .expressions import Env, Expressions
from .searched_paths import searched_match
from .values import Kind
from .vocabulary import LABELS, TYPES


@dataclass
class Matched:
    """A generated pattern: its text, the variables it binds, and its estimated matches per input row."""

    text: str
    new: dict[str, Kind] = field(default_factory=dict)
    size: float = 1.0


class Patterns:
    """Generates patterns over the variables in scope."""

    def __init__(self, draw: Draw, expressions: Expressions) -> None:
        self.draw = draw
        self.expressions = expressions
        expressions.patterns = self

    # --- clauses

    def patterns(self, env: Env, most: int = 2) -> Matched:
        """Generate the paths of a MATCH. Later paths often start at a node of an earlier one."""
        found = Matched("")
        parts = []
        for _ in range(1 if self.draw.chance(75) else self.draw.integer(1, most)):
            scope = {**env, **found.new}
            path = self._shortest(scope) if self.draw.chance(4) else None
            path = path or self._named_path(scope)
            parts.append(path.text)
            found.new.update(path.new)
            found.size *= path.size
        found.text = ", ".join(parts)
        return found

    def _named_path(self, env: Env) -> Matched:
        hops = self.draw.weighted(((4, 1), (3, 0), (2, 2), (1, 3)))
        path = self.path(env, hops, True)
        if self.draw.chance(18):
            name = self.expressions.name("p")
            path.text = f"{name} = {path.text}"
            path.new[name] = "path"
        return path

    def _shortest(self, env: Env) -> Matched | None:
        """Generate a shortest path between bound nodes, or return None if fewer than two are in scope."""
        nodes = [name for name, kind in env.items() if kind == "node"]
        if len(nodes) < 2:
            return None
        name = self.expressions.name("p")
        word = self.draw.choice(("shortestPath", "allShortestPaths"))
        start, end = self.draw.choice(nodes), self.draw.choice(nodes)
        left, right = self._arrows()
        return Matched(f"{name} = {word}(({start}){left}[{self._type()}*..3]{right}({end}))", {name: "path"}, 1.5)

    def shortest_with_conditions(self, env: Env) -> Matched:
        """Generate a shortest path and a WHERE with conditions on it, which cannot fail."""
        draw, found, scope = self.draw, Matched(""), dict(env)
        path, hops, item = map(self.expressions.name, "pre")
        start, end = (self._node(scope, found, True, True, True) for _ in range(2))
        left, right = self._arrows()
        length = draw.choice(("*..3", "*0..3", "*2..3", "*1..2", "*..3 {x: 1}"))
        lists = (hops, f"relationships({path})", f"tail(nodes({path}))")
        terms = []
        for _ in range(draw.integer(1, 2)):
            items = draw.choice((*lists, *(f"nodes({path}){part}" for part in ("", "[1..]", "[1..-1]"))))
            test = f"{item}.x {draw.choice(('IS NULL', '> 0', '= 1', f'< length({path})'))}"
            each = f"{draw.choice(('all', 'none', 'any', 'NOT any', 'single'))}({item} IN {items} WHERE {test})"
            size = draw.choice((f"length({path})", f"size({hops})", f"size(nodes({path}))"))
            bound = f"{size} {draw.choice(('>', '<', '=', '<=', '<>'))} {draw.choice(('1', '2', '3', 'null'))}"
            terms.append(draw.choice((each, bound)))
        word = draw.choice(("allShortestPaths", "allShortestPaths", "shortestPath"))
        pattern = f"{start}{left}[{hops}{self._type()}{length}]{right}{end}"
        found.text = f"{path} = {word}({pattern}) WHERE {' AND '.join(terms)}"
        found.new.update({path: "path", hops: "list of rel"})
        return found

    def lookup(self, name: str, env: Env, depth: int = 2) -> str:
        """Generate a condition on the element ``name`` that indexes or ids may answer."""
        draw = self.draw
        if depth and draw.chance(35 * depth):
            terms = [self.lookup(name, env, depth - 1) for _ in range(draw.integer(2, 3))]
            return f"({draw.choice((' OR ', ' OR ', ' AND ')).join(terms)})"
        key, kind = draw.weighted(((6, ("x", "int")), (2, ("s", "str")), (1, ("y", "int")), (1, ("id", "int"))))
        outer = {other: of for other, of in env.items() if other != name}
        a, b, c = (self.expressions.expression(kind, outer, 0) for _ in range(3))
        at, item = f"{name}.{key}", self.expressions.name("e")
        labels = LABELS if env[name] == "node" else TYPES
        forms = [
            f"{at} = {a}",
            f"{at} IN [{a}, {b}, 1.0, null, [1]]",
            f"any({item} IN [{a}, {b}] WHERE {at} = {item})",
            f"{a} < {at} <= {b}",
            f"({at} >= {a} AND {at} > {b} AND {at} < {c})",
            f"({name}:{draw.choice(labels)}|{draw.choice(labels)} AND {at} = {a})",
        ]
        for other in [other for other, of in outer.items() if of == env[name]][:1]:
            forms += [f"elementId({name}) = elementId({other})", f"id({name}) IN [id({other}), -1]"]
        return draw.choice(forms)

    def joined(self, env: Env) -> Matched:
        """Generate a new node and a WHERE that joins it by value with the variables in ``env``."""
        draw, name = self.draw, self.expressions.name("n")
        keys = (("{}.x", "int"), ("{}.y + 1", "int"), ("6 / {}.x", "int"), ("toLower({}.s)", "str"))
        outer = [other for other, kind in env.items() if kind in ("node", "rel")]
        terms = []
        for _ in range(1 if draw.chance(75) else 2):
            key, kind = draw.choice(keys)
            value = self.expressions.expression(kind, env, 0)
            mine, its = key.format(draw.choice(outer)) if outer else value, key.format(name)
            terms.append(draw.choice((f"{its} = {mine}", f"({value}) = {its}", f"{its} IN [{mine}, {value}]")))
        found = Matched(f"({name}{self._label_test(14)}) WHERE {' AND '.join(terms)}")
        found.new[name] = "node"
        return found

    # --- paths

    def path(self, env: Env, hops: int, naming: bool, plain: bool = False) -> Matched:
        """Generate a path. ``naming`` allows new variables; ``plain`` excludes variable lengths, maps and WHERE."""
        scope = dict(env)
        found = Matched("")
        found.text = self._node(scope, found, naming, plain, True)
        for _ in range(hops):
            found.text += self._relationship(scope, found, naming, plain)
            found.text += self._node(scope, found, naming, plain, False)
        return found

    def _node(self, scope: dict[str, Kind], found: Matched, naming: bool, plain: bool, first: bool) -> str:
        draw = self.draw
        held = [name for name, kind in scope.items() if kind == "node"]
        if held and draw.chance(45 if first else 12):
            if not first:
                found.size /= 3
            return f"({draw.choice(held)}{self._label_test(8)})"
        name = ""
        if naming and draw.chance(80):
            name = self.expressions.name("n")
        label = self._label_test(14)
        if first:
            found.size *= 5
        detail = ""
        if not plain and draw.chance(3):
            detail = " " + self._map(scope)
            found.size /= 3
        if name:
            scope[name] = found.new[name] = "node"
            if not plain and draw.chance(5):
                detail += f" WHERE {self.expressions.where(scope, 0)}"
        return f"({name}{label}{detail})"

    def _label_test(self, percent: int) -> str:
        draw = self.draw
        if not draw.chance(percent):
            return ""
        one, other = self._mostly_first(LABELS), draw.choice(LABELS)
        forms = (
            f":{one}",
            ":%",
            f":{one}|{other}",
            f":!{one}",
            f":{one}:{other}",
            f":{one}&{other}",
            draw.choice((f":$any(['{one}', '{other}'])", ":$($label)", ":$any($label)")),
        )
        return draw.choice(forms)

    def _relationship(self, scope: dict[str, Kind], found: Matched, naming: bool, plain: bool) -> str:
        draw = self.draw
        left, right = self._arrows()
        found.size *= 1.2 if left == "<-" or right == "->" else 2.2
        length = ""
        if not plain and draw.chance(18):
            longer = ("*0..2", "*1..3", "*0") if self.expressions.lowerable else ("*", "*0..", "*1..")
            length = draw.choice(("*1..2", "*0..1", longer[0], "*2", "*..2", *longer[1:], "*2..1"))
            found.size *= 3
        name = ""
        lists = [other for other, kind in scope.items() if kind == "list of rel" and other not in found.new]
        if length and lists and draw.chance(40):
            name = draw.choice(lists)
        elif naming and draw.chance(45):
            name = self.expressions.name("r")
        detail = ""
        if not plain and draw.chance(3):
            detail = " " + self._map(scope)
        if name and not length and not plain and draw.chance(4):
            detail += f" WHERE {self.expressions.where({**scope, name: 'rel'}, 0, False)}"
        inside = f"{name}{self._type()}{length}{detail}"
        if name:
            scope[name] = found.new[name] = "list of rel" if length else "rel"
        return f"{left}[{inside}]{right}" if inside or draw.chance(50) else f"{left}{right}"

    def _arrows(self) -> tuple[str, str]:
        return self.draw.weighted(((5, ("-", "->")), (3, ("-", "-")), (2, ("<-", "-")), (1, ("<-", "->"))))

    def _type(self) -> str:
        draw = self.draw
        if draw.chance(75):
            return ""
        one, other = self._mostly_first(TYPES), draw.choice(TYPES)
        return draw.weighted(
            (
                (5, f":{one}"),
                (1, draw.choice((f":$('{one}')", ":$($type)"))),
                (2, f":{one}|{other}"),
                (1, f":{one}|:{other}"),
                (1, f":!{one}"),
            )
        )

    def _mostly_first(self, names: tuple[str, ...]) -> str:
        """Pick a label or type. Lowerable graphs often have only the first."""
        return names[0] if self.expressions.lowerable and self.draw.chance(60) else self.draw.choice(names)

    def _map(self, scope: Env) -> str:
        key, kind = self.draw.choice((("x", "int"), ("y", "int"), ("s", "str"), ("b", "bool")))
        return f"{{{key}: {self.expressions.expression(kind, scope, 0)}}}"

    # --- in expressions

    def predicate(self, env: Env) -> str | None:
        """Generate a pattern predicate from a bound node, or return None if no node is in scope."""
        if "node" not in env.values():
            return None
        path = self._anchored(env, False)
        return f"exists({path.text})" if self.draw.chance(25) else path.text

    def _anchored(self, env: Env, naming: bool) -> Matched:
        """Generate a path of one or two hops, starting at a bound node if there is one."""
        nodes = [name for name, kind in env.items() if kind == "node"]
        found = Matched(f"({self.draw.choice(nodes)})" if nodes else "()")
        scope = dict(env)
        for _ in range(1 if self.draw.chance(75) else 2):
            found.text += self._relationship(scope, found, naming, not self.draw.chance(30))
            found.text += self._node(scope, found, naming, True, False)
        return found

    def comprehension(self, kind: Kind, env: Env) -> str:
        """Generate a pattern comprehension, such as ``[(a)-->(b) WHERE p | x]``."""
        path = self._anchored(env, True)
        name = ""
        if self.draw.chance(15):
            name = self.expressions.name("p")
            path.new[name] = "path"
            name += " = "
        scope = {**env, **path.new}
        where = f" WHERE {self.expressions.where(scope, 0)}" if self.draw.chance(35) else ""
        return f"[{name}{path.text}{where} | {self.expressions.expression(kind, scope, 1)}]"

    def subquery(self, word: str, env: Env, kind: Kind = "int") -> str:
        """Generate a subquery expression. ``word`` is EXISTS, COUNT or COLLECT."""
        draw = self.draw
        if word != "COLLECT" and draw.chance(8):
            held = [name for name, its in env.items() if its == "node"]
            return f"{word} {{ {searched_match(draw, self.expressions.name, held)[0]} }}"
        by_value = draw.chance(15)
        path = self.joined(env) if by_value else self._anchored(env, True)
        scope = {**env, **path.new}
        where = f" WHERE {self.expressions.where(scope, 0)}" if not by_value and draw.chance(35) else ""
        if word != "COLLECT" and draw.chance(50):
            return f"{word} {{ {path.text}{where} }}"
        if draw.chance(15):
            name = self.expressions.name("w")
            value = draw.choice(("1", "DISTINCT 1", "count(*)"))
            where, scope = f"{where} WITH {value} AS {name}", {**env, name: "int"}
        item = self.expressions.expression(kind, scope, 1)
        if draw.chance(15) and word != "COLLECT":
            return f"{word} {{ MATCH {path.text}{where} }}"
        distinct = "DISTINCT " if draw.chance(15) else ""
        end = f" ORDER BY v LIMIT {draw.integer(0, 3)}" if draw.chance(15) else ""
        if draw.chance(10):
            aggregate = f"count({item})" if kind == "int" else f"max({item})"
            return f"{word} {{ MATCH {path.text}{where} RETURN {aggregate} AS v }}"
        return f"{word} {{ MATCH {path.text}{where} RETURN {distinct}{item} AS v{end} }}"
