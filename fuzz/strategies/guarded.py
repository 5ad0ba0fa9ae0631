"""Generates statements in which a pattern and some guards precede one expression that can fail, and their graphs.

No value in a generated graph makes the expression fail. The oracle ``poison`` adds such values afterwards.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import date
from typing import Any, Final, NamedTuple

from memoradb.core.temporal.datetimes import Date

from .drawing import Draw
from .graphs import GraphSpec
from .queries import Query
from .vocabulary import ID_KEY

POISON: Final[dict[str, Any]] = {
    "votes": 0,
    "raw": "TBA",
    "code": 7,
    "picks": 7,
    "embedding": [1.0, 2.0, 3.0],
    "born": "unknown",
}
"""For each key that a fallible expression reads, a value on which it fails. Some change the key's type."""

SOUGHT_KEYS: Final = ("rank", "opened", "slug")
"""The keys that are compared with a fallible expression. With an index on them, that becomes the key of a seek."""

_YEARS: Final = (2020, 2021)


def _date(year: int, month: int) -> Date:
    return Date((date(year, month, 1) - date(1970, 1, 1)).days)


_VALUES: Final[dict[str, tuple[Any, ...]]] = {
    "kind": (0, 1),
    "level": (2, 3, 6),
    "rank": (2, 3, 6),
    "opened": tuple(_date(year, 1) for year in _YEARS),
    "slug": ("ab", "cd"),
    "votes": (1, 2, 3),
    "raw": tuple(f"{year}-01-01" for year in _YEARS),
    "code": ("AB", "Cd"),
    "picks": ([2], [2, 3], [3, 6]),
    "embedding": ([1.0, 1.0], [1.0, -1.0], [2.0, 1.5]),
    "born": tuple(_date(year, 6) for year in _YEARS),
}


def generate_guarded_graph(draw: Draw, smallest: int = 1, largest: int = 8) -> GraphSpec:
    """Generate a graph whose elements have all keys, and in which a hop leads on from about half of the nodes."""
    count = max(draw.integer(smallest, largest) for _ in range(3))
    nodes = []
    for number in range(count):
        labels = draw.choice((("A",), ("B",), ("A", "B"), ("A", "B")))
        nodes.append((labels, _properties(draw, number)))
    relationships = []
    for number in range(draw.integer(count, 2 * count)):
        source = draw.integer(0, count - 1)
        target = draw.integer(0, count - 1)
        relationships.append((source, target, draw.choice("RRS"), _properties(draw, number)))
    return GraphSpec(tuple(nodes), tuple(relationships))


def _properties(draw: Draw, number: int) -> dict[str, Any]:
    return {ID_KEY: number} | {key: draw.choice(values) for key, values in _VALUES.items()}


class Fallible(NamedTuple):
    """An expression that can fail, and two conditions on it.

    ``value`` is a template for the element that it reads. In the conditions, ``{value}`` is that expression or its
    name, and ``{other}`` is a second element.
    """

    value: str
    test: str
    join: str


FALLIBLES: Final = (
    Fallible("6 / {}.votes", "{value} > 2", "{other}.rank = {value}"),
    Fallible("6 / {}.votes", "{value} IN [2, 6]", "{other}.rank < {value}"),
    Fallible("7 % {}.votes", "{value} = 1", "{other}.rank IN [{value} + 2, 6]"),
    Fallible("date({}.raw)", "{value} > date('2020-06-01')", "{other}.opened = {value}"),
    Fallible("toLower({}.code)", "{value} CONTAINS 'a'", "{other}.slug = {value}"),
    Fallible("toLower({}.code)", "size({value}) = 2", "{other}.slug STARTS WITH {value}"),
    Fallible("{}.picks", "2 IN {value}", "{other}.rank IN {value}"),
    Fallible("{}.picks", "size({value}) > 1", "{other}.rank = {value}[0]"),
    Fallible("vector.similarity.cosine({}.embedding, [1.0, 1.0])", "{value} > 0.9", "{other}.rank > 3 * {value}"),
    Fallible("{}.born", "{value}.year > 2020", "{other}.level = {value}.year % 7"),
    Fallible("{}.born", "{value}.year = 2020", "{other}.rank = {value}.month"),
)


class _Pattern(NamedTuple):
    """A pattern in which each ``{}`` is a hop, and its nodes. The variables of the hops are ``r``, ``s`` and ``t``."""

    text: str
    nodes: str


_PATTERNS: Final = (
    (6, _Pattern("(a:A)", "a")),
    (8, _Pattern("(a:A){}(b:B)", "ab")),
    (2, _Pattern("(a:A){}(b:B){}(c)", "abc")),
    (1, _Pattern("(c){}(a:A){}(b:B)", "abc")),
    (1, _Pattern("(a:A){}(b:B){}(a)", "ab")),
    (1, _Pattern("(a:A){}(b:B){}(c){}(a)", "abc")),
    (2, _Pattern("(a:A), (b:B)", "ab")),
    (1, _Pattern("(a:A){}(c), (b:B)", "abc")),
    (1, _Pattern("(a:A), (b:B){}(c)", "abc")),
    (1, _Pattern("(a:A)-[:R*1..2]->(b:B)", "ab")),
    (1, _Pattern("(a:A) (()-[:R]->(step) WHERE step.kind = 0){{1,2}} (b:B)", "ab")),
)

_ENDINGS: Final = (
    (5, "RETURN {ids}"),
    (4, "RETURN count(*) AS total"),
    (2, "RETURN {node}.id AS id, count(*) AS total"),
    (1, "RETURN count(DISTINCT {node}) AS total"),
    (1, "RETURN DISTINCT {node}.id AS id"),
    (1, "RETURN sum({node}.id) AS total, max({node}.level) AS top"),
    (1, "RETURN {node}.level AS top ORDER BY top DESC LIMIT 2"),
)
_WRITES: Final = (
    "SET {node}.seen = true",
    "CREATE ({node})-[:NEW]->(:New)",
    "MERGE (:New {{of: {node}.id}})",
    "DETACH DELETE {node}",
    "SET {node}:Seen RETURN count(*) AS total",
)

_MIXED: Final = ("{k: 2}", "1", "{k: 3}", "'TBA'", "{k: 6}", "[2]", "true")
"""Maps that the guard of ``_key_of_mixed_values`` may accept, and values that have no keys."""


def generate_guarded_query(draw: Draw) -> Query:
    """Generate a read or a write whose only fallible expression comes after a pattern and its guards."""
    return _Statement(draw).query()


class _Statement:
    """A statement under construction. ``_terms`` are the conditions of the last clause, which has no WHERE yet."""

    def __init__(self, draw: Draw) -> None:
        self._draw = draw
        self._clauses: list[str] = []
        self._terms: list[str] = []
        self._nodes: list[str] = []
        self._relationships: list[str] = []
        self._values: list[str] = []
        self._names = 0
        self._fallible = draw.choice(FALLIBLES)

    def query(self) -> Query:
        """Draw the whole statement."""
        draw = self._draw
        if draw.chance(6):
            self._key_of_mixed_values()
        else:
            self._match()
            for _ in range(draw.weighted(((3, 0), (6, 1), (1, 2)))):
                self._guard()
            if draw.chance(15):
                self._idle_clauses()
            self._place_fallible()
        if draw.chance(10):
            self._wrap_in_call()
        writes = draw.chance(15)
        ending = draw.choice(_WRITES) if writes else draw.weighted(_ENDINGS)
        ids = ", ".join(f"{element}.id" for element in self._elements)
        self._clause(ending.format(ids=ids, node=draw.choice(self._nodes)))
        return Query("\n".join(self._clauses), writes=writes)

    # --- clauses and names

    @property
    def _elements(self) -> list[str]:
        return self._nodes + self._relationships

    @property
    def _scope(self) -> str:
        return ", ".join(self._elements + self._values)

    def _name(self, prefix: str) -> str:
        self._names += 1
        return f"{prefix}{self._names}"

    def _end_clause(self) -> None:
        if self._terms:
            self._clauses[-1] += f" WHERE {' AND '.join(self._terms)}"
        self._terms = []

    def _clause(self, text: str, *terms: str) -> None:
        self._end_clause()
        self._clauses.append(text)
        self._terms = list(terms)

    def _named(self, expression: str) -> str:
        """Add a WITH that names an expression, and return the name."""
        name = self._name("v")
        self._clause(f"WITH {self._scope}, {expression} AS {name}")
        return name

    def _hop(self, variable: str = "") -> str:
        inside = f"[{variable}:{self._draw.choice('RRS')}]"
        return self._draw.weighted(((4, f"-{inside}->"), (3, f"<-{inside}-"), (1, f"-{inside}-")))

    def _node(self) -> str:
        """Draw a node. Most guards and expressions are on the first, so that they often meet."""
        return self._draw.choice(self._nodes) if self._draw.chance(35) else self._nodes[0]

    def _match(self) -> None:
        pattern = self._draw.weighted(_PATTERNS)
        self._nodes = list(pattern.nodes)
        self._relationships = list("rst"[: pattern.text.count("{}")])
        self._clause(f"MATCH {pattern.text.format(*map(self._hop, self._relationships))}")

    def _idle_clauses(self) -> None:
        self._clause(f"WITH {self._scope}")
        if self._draw.chance(50):
            self._clause(f"UNWIND [1, 2] AS {self._name('i')}")
        self._clause("WITH *")

    def _wrap_in_call(self) -> None:
        self._clause(f"RETURN {', '.join(self._elements)}")
        self._clauses = ["CALL () {", *self._clauses, "}"]

    # --- guards

    def _guard(self) -> None:
        """Add a guard in one of its spellings. Further conditions can follow it in the same WHERE."""
        spellings: tuple[tuple[int, Callable[[str], None]], ...] = (
            (8, self._guard_in_where),
            (3, self._named_guard),
            (1, self._counting_call),
            (1, self._optional_and_count),
            (1, self._optional_and_null),
            (1, self._hop_in_match),
        )
        self._draw.weighted(spellings)(self._node())

    def _branch(self, node: str, neighbour: str = "") -> str:
        end = self._draw.weighted(((3, ""), (1, ":B"), (1, " {kind: 0}")))
        return f"({node}){self._hop()}({neighbour}{end})"

    def _count(self, node: str) -> str:
        branch = self._branch(node)
        return self._draw.choice((f"COUNT {{ {branch} }}", f"size([{branch} | 1])"))

    def _some_or_none(self) -> str:
        return self._draw.weighted(((4, "> 0"), (2, "= 0"), (1, "> 1")))

    def _condition(self, node: str) -> str:
        """Draw a condition that cannot fail."""
        draw = self._draw
        negation = "NOT " if draw.chance(25) else ""
        spellings: tuple[tuple[int, Callable[[], str]], ...] = (
            (5, lambda: f"{negation}{self._branch(node)}"),
            (4, lambda: f"{negation}EXISTS {{ {self._branch(node)} }}"),
            (3, lambda: f"{self._count(node)} {self._some_or_none()}"),
            (2, lambda: f"{node}.kind = {draw.integer(0, 1)}"),
            (1, lambda: f"{node}.level {draw.choice(('=', '>', '<>'))} 3"),
            (1, lambda: f"{node}.kind = {draw.choice(self._elements)}.kind"),
            (1, lambda: f"{negation}{node}:B"),
            (1, lambda: f"({self._condition(node)} OR {self._condition(self._node())})"),
            (1, lambda: f"CASE WHEN {self._condition(node)} THEN true ELSE false END"),
        )
        return draw.weighted(spellings)()

    def _guard_in_where(self, node: str) -> None:
        self._terms.append(self._condition(node))

    def _named_guard(self, node: str) -> None:
        if self._draw.chance(35):
            term = self._named(f"EXISTS {{ {self._branch(node)} }}")
        else:
            term = f"{self._named(self._count(node))} {self._some_or_none()}"
        self._terms.append(term)

    def _counting_call(self, node: str) -> None:
        count = self._name("n")
        self._clause(f"CALL ({node}) {{ MATCH {self._branch(node)} RETURN count(*) AS {count} }}")
        self._clause(f"WITH {self._scope}, {count}", f"{count} {self._some_or_none()}")

    def _optional_and_count(self, node: str) -> None:
        neighbour = self._name("y")
        self._clause(f"OPTIONAL MATCH {self._branch(node, neighbour)}")
        count = self._named(f"count({neighbour})")
        self._terms.append(f"{count} {self._some_or_none()}")

    def _optional_and_null(self, node: str) -> None:
        neighbour = self._name("y")
        self._clause(f"OPTIONAL MATCH {self._branch(node, neighbour)}")
        test = "IS NOT NULL" if self._draw.chance(25) else "IS NULL"
        self._clause(f"WITH {self._scope}, {neighbour}", f"{neighbour} {test}")

    def _hop_in_match(self, node: str) -> None:
        self._clause(f"MATCH {self._branch(node)}")

    # --- the fallible expression

    def _place_fallible(self) -> None:
        draw = self._draw
        element = draw.choice(self._elements) if draw.chance(25) else self._node()
        places: tuple[tuple[int, Callable[[str], None]], ...] = (
            (10, self._in_where),
            (4, self._named_by_with),
            (3, self._named_before_match),
            (4, self._in_later_match),
            (1, self._in_property_map),
            (1, self._in_node_pattern),
            (2, self._in_aggregation),
            (1, self._in_case),
            (1, self._in_or),
            (1, self._in_call),
            (1, self._in_subquery),
            (1, self._in_quantified_path),
        )
        draw.weighted(places)(element)

    def _value(self, element: str) -> str:
        return self._fallible.value.format(element)

    def _test(self, value: str, others: list[str]) -> str:
        """Draw a condition that compares a fallible value with a constant, or with one of the ``others``."""
        if others and self._draw.chance(60):
            return self._fallible.join.format(value=value, other=self._draw.choice(others))
        return self._fallible.test.format(value=value)

    def _others(self, element: str) -> list[str]:
        return [other for other in self._elements if other != element]

    def _test_of(self, element: str) -> str:
        return self._test(self._value(element), self._others(element))

    def _in_where(self, element: str) -> None:
        self._terms.append(self._test_of(element))
        if self._draw.chance(15):  # a later condition guards nothing, but the planner may want to test it first
            self._terms.append(self._condition(self._node()))

    def _named_by_with(self, element: str) -> None:
        name = self._named(self._value(element))
        self._terms.append(self._test(name, self._others(element)))

    def _extension(self) -> tuple[str, list[str]]:
        """Draw a pattern with a new node. Return it with the new variables that a condition may test."""
        node = self._name("d")
        if self._draw.chance(15):
            return f"({node}:B)", [node]
        relationship = self._name("e")
        if self._draw.chance(20):  # a relationship is sought only if neither of its endpoints is bound
            return f"({node})-[{relationship}:R]->(){self._hop()}({self._node()})", [relationship]
        return f"({self._node()}){self._hop(relationship)}({node}:B)", [node, relationship]

    def _extended(self, keyword: str, value: str) -> str:
        """Draw a further MATCH with a condition on a fallible value, and maybe a guard before that."""
        pattern, variables = self._extension()
        terms = [self._condition(self._node())] if self._draw.chance(30) else []
        terms.append(self._test(value, variables))
        return f"{keyword} {pattern} WHERE {' AND '.join(terms)}"

    def _named_before_match(self, element: str) -> None:
        self._clause(self._extended("MATCH", self._named(self._value(element))))

    def _in_later_match(self, element: str) -> None:
        keyword = "OPTIONAL MATCH" if self._draw.chance(25) else "MATCH"
        self._clause(self._extended(keyword, self._value(element)))

    def _in_property_map(self, element: str) -> None:
        entry = self._draw.choice(("rank: 6 / {}.votes", "opened: date({}.raw)", "slug: toLower({}.code)"))
        self._clause(f"MATCH ({self._node()}){self._hop()}(:B {{{entry.format(element)}}})")

    def _in_node_pattern(self, element: str) -> None:
        test = self._test(self._value(self._draw.choice((element, "inner"))), [])
        self._clause(f"MATCH ({self._node()}){self._hop()}(inner:B WHERE {test}){self._hop()}()")

    def _in_aggregation(self, element: str) -> None:
        """Aggregate a fallible value or group by it. The planner may aggregate before the pattern is whole."""
        test = self._test(self._value(element), [])
        self._nodes = [self._draw.choice(self._nodes)]
        self._relationships = []
        columns = (f"sum(CASE WHEN {test} THEN 1 ELSE 0 END) AS n", f"max({test}) AS n", f"{test} AS n, count(*) AS m")
        self._clause(f"WITH {self._scope}, {self._draw.choice(columns)}", "toInteger(n) > 0")

    def _in_case(self, element: str) -> None:
        self._terms.append(f"CASE WHEN {self._condition(self._node())} THEN {self._test_of(element)} ELSE false END")

    def _in_or(self, element: str) -> None:
        guard = self._condition(self._node())
        test = self._test_of(element)
        self._terms.append(self._draw.choice((f"({guard} OR {test})", f"({guard} AND {test} OR a.id = 0)")))

    def _in_call(self, element: str) -> None:
        result = self._draw.choice(("1", "count(*)"))
        body = f"{self._extended('MATCH', self._value(element))} RETURN {result} AS called"
        self._clause(f"CALL ({self._scope}) {{ {body} }}")
        self._clause("WITH *", "called > 0")

    def _in_subquery(self, element: str) -> None:
        body = self._extended("MATCH", self._value(element))
        self._terms.append(self._draw.choice((f"EXISTS {{ {body} }}", f"COUNT {{ {body} }} = 1")))

    def _in_quantified_path(self, element: str) -> None:
        """Test the fallible value in each repetition, or after a path whose repetitions have the guard."""
        terms = [self._condition("head")]
        is_inside = self._draw.chance(50)
        if is_inside:
            terms.append(self._test(self._value("head"), ["tail"]))
        repeated = f"((tail){self._hop()}(head) WHERE {' AND '.join(terms)}){{1,2}}"
        self._clause(f"MATCH ({self._node()}) {repeated} (last)")
        if not is_inside:
            self._terms.append(self._test(self._value(self._draw.choice((element, "last"))), []))

    def _key_of_mixed_values(self) -> None:
        """Read a key of a variable that is a map only in the rows that pass a guard."""
        items = [self._draw.choice(_MIXED) for _ in range(self._draw.integer(2, 4))]
        self._clause(f"UNWIND [{', '.join(items)}] AS x")
        self._values.append("x")
        self._match()
        self._terms.append(f"x = {{k: {self._draw.choice(self._elements)}.level}}")
        if self._draw.chance(30):
            self._guard()
        self._terms.append(self._draw.choice(("x.k > 2", "x.k IS NOT NULL", "a.rank = x.k")))
