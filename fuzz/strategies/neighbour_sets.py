"""Generates intersections, unions and differences of neighbours in all their spellings, and graphs for them.

The node ``d`` is the centre of each query, and the nodes that it must or must not be next to are its anchors. Anchors
come from few ids, so they often coincide. Some do not exist, match several nodes, or are null.
"""

from __future__ import annotations

from typing import Any, Final

from .drawing import Draw
from .graphs import GraphSpec
from .values import text_of
from .vocabulary import ID_KEY, LABELS, TYPES

HUBS: Final = 3
"""The nodes with the first ids, at which most relationships end."""

_IDS: Final = ((12, 0), (12, 1), (9, 2), (2, 3), (1, 99), (1, None), (1, 1.0), (1, "1"))
_ARROWS: Final = ((8, ("-#->", "<-#-")), (1, ("<-#-", "-#->")), (2, ("-#-", "-#-")))
"""Each as it is written from the centre, and towards it."""
_TYPES: Final = ((24, ":R"), (3, ":S"), (4, ":R|S"), (4, ""), (1, ":R|R"), (1, ":Absent"), (1, ":!S"), (1, " {x: 1}"))
_CENTRES: Final = ((8, "(d)"), (8, "(d:A)"), (1, "(d:A:B)"), (1, "(d:B|C)"), (1, "(d:!C)"), (1, "(d {x: 1})"))
_OTHER_CONDITIONS: Final = ("d:A", "d:C", "d:B|C", "d:Absent", "d.x > 0", "d.id <> 1", "null")
_RESULTS: Final = (
    "count(*)",
    "count(d)",
    "count(DISTINCT d)",
    "d.id",
    "d",
    "DISTINCT d.id",
    "d.id, count(*)",
    "count(d), count(DISTINCT d)",
    "sum(d.id), count(d.x)",
    "d.id ORDER BY d.id SKIP 1 LIMIT 3",
    "1 LIMIT 1",
)


def generate_hub_graph(draw: Draw, smallest: int = 1, largest: int = 8) -> GraphSpec:
    """Generate a graph whose hubs share neighbours. Most have parallel relationships and self-loops."""
    count = max(draw.integer(smallest, largest), draw.integer(smallest, largest))
    nodes = []
    for i in range(count):
        percents = (80, 95 if i < HUBS else 20, 30)
        labels = tuple(label for label, percent in zip(LABELS, percents, strict=True) if draw.chance(percent))
        nodes.append((labels, {**_properties(draw), ID_KEY: i}))
    parallel_percent = draw.choice((0, 15, 30, 30))
    types = tuple(zip((10, 2, 1), TYPES, strict=True))
    relationships = []
    for source in range(count):
        targets = [hub for hub in range(min(HUBS, count)) if draw.chance(65)]
        if count > HUBS and draw.chance(60):
            targets.append(draw.integer(HUBS, count - 1))
        for target in targets:
            copies = draw.integer(2, 3) if draw.chance(parallel_percent) else 1
            relationships += [(source, target, draw.weighted(types), _properties(draw)) for _ in range(copies)]
    return GraphSpec(tuple(nodes), tuple(relationships))


def _properties(draw: Draw) -> dict[str, Any]:
    return {"x": draw.integer(0, 2)} if draw.chance(80) else {}


class SetQuery:
    """Generates one query, and collects its ``parameters`` and the ``earlier`` clauses that bind its anchors."""

    def __init__(self, draw: Draw) -> None:
        self._draw = draw
        self.parameters: dict[str, Any] = {}
        self.earlier: list[str] = []
        self._bound: list[str] = []
        self._names = 0

    def text(self) -> str:
        """Generate the whole query."""
        draw = self._draw
        body = draw.weighted(((3, self._patterns), (2, self._chain), (3, self._filtered_scan)))()
        result = draw.choice(_RESULTS)
        keys = "".join(f"{name}.id, " for name in draw.some(self._bound, 2))
        forms = (
            (14, f"{body}\nRETURN {result}"),
            (3, f"{body}\nRETURN {keys}count(d)"),
            (1, f"{body}\nRETURN *"),
            (1, f"{body}\nWITH DISTINCT d RETURN {result}"),
            (1, f"{body}\nMATCH (d)-[:S]-(further) RETURN further.id, count(*)"),
            (1, f"OPTIONAL {body}\nRETURN {result}"),
            (1, f"RETURN {keys}COUNT {{ {body} }} AS n"),
            (1, f"CALL (*) {{ {body} RETURN count(DISTINCT d) AS n }} RETURN {keys}n"),
        )
        return "\n".join((*self.earlier, draw.weighted(forms)))

    def condition(self, depth: int = 2) -> str:
        """Generate a condition on the neighbours of ``d``."""
        draw = self._draw
        negation = "NOT " if draw.chance(25) else ""
        if depth and draw.chance(20 * depth):
            operator = draw.weighted(((6, "AND"), (6, "OR"), (1, "XOR")))
            first = self.condition(depth - 1)
            second = draw.choice(_OTHER_CONDITIONS) if draw.chance(25) else self.condition(depth - 1)
            return f"{negation}({first} {operator} {second})"
        return negation + draw.weighted(((4, self._predicate), (2, self._subquery), (3, self._quantifier)))()

    # --- clauses

    def _patterns(self) -> str:
        """Generate hops in one MATCH, where their relationships must differ, or in several."""
        draw, conditions = self._draw, list[str]()
        text = f"MATCH {self._hop(self._anchor(conditions), draw.weighted(_CENTRES))}"
        for _ in range(draw.integer(0, 2)):
            text += draw.weighted(((4, ", "), (3, "\nMATCH "), (1, "\nWITH * MATCH ")))
            text += self._hop(self._anchor(conditions))
        return text + self._where(conditions)

    def _chain(self) -> str:
        conditions: list[str] = []
        first, last = self._anchor(conditions), self._anchor(conditions)
        centre = self._draw.weighted(_CENTRES)
        return f"MATCH {first}{self._arrows()[1]}{centre}{self._arrows()[0]}{last}{self._where(conditions)}"

    def _filtered_scan(self) -> str:
        return f"MATCH {self._draw.weighted(_CENTRES)}{self._where([self.condition()])}"

    def _where(self, conditions: list[str]) -> str:
        if self._draw.chance(40):
            conditions = [*conditions, self.condition(1)]
        if self._draw.chance(10):
            unequal = [f"d <> {name}" for name in self._bound]
            conditions = [*conditions, self._draw.choice((*_OTHER_CONDITIONS, *unequal))]
        return f"\nWHERE {' AND '.join(conditions)}" if conditions else ""

    # --- conditions

    def _predicate(self, anchor: str = "") -> str:
        forms = ((6, "#"), (3, "EXISTS { # }"), (1, "exists(#)"), (1, "COUNT { # } > 0"))
        return self._draw.weighted(forms).replace("#", self._hop(anchor or self._anchor()))

    def _subquery(self) -> str:
        conditions: list[str] = []
        hops = ", ".join(self._hop(self._anchor(conditions)) for _ in range(1 + self._draw.chance(20)))
        where = f" WHERE {' AND '.join(conditions)}" if conditions else ""
        return f"EXISTS {{ MATCH {hops}{where} }}"

    def _quantifier(self) -> str:
        draw, item = self._draw, self._name("e")
        kind = draw.weighted(((4, "all"), (4, "any"), (2, "none"), (1, "single")))
        if draw.chance(70):
            return f"{kind}({item} IN {self._ids()} WHERE {self._predicate(f'(:B {{id: {item}}})')})"
        if draw.chance(50):
            nodes = f"[{self._bound_node()}, {self._bound_node()}]"
        else:
            nodes = self._name("tags")
            self.earlier.append(f"CALL () {{ MATCH (t) WHERE t.id IN {self._ids()} RETURN collect(t) AS {nodes} }}")
        return f"{kind}({item} IN {nodes} WHERE {self._predicate(f'({item})')})"

    # --- hops and anchors

    def _hop(self, anchor: str, centre: str = "(d)") -> str:
        outward, inward = self._arrows()
        if self._draw.chance(10):  # like a user, the user's groups, and what those may see
            return f"{anchor}{self._arrows()[1]}(){inward}{centre}"
        return f"{anchor}{inward}{centre}" if self._draw.chance(30) else f"{centre}{outward}{anchor}"

    def _arrows(self) -> list[str]:
        detail = f"[{self._draw.weighted(_TYPES)}]"
        return [arrow.replace("#", detail) for arrow in self._draw.weighted(_ARROWS)]

    def _anchor(self, conditions: list[str] | None = None) -> str:
        """Generate a node pattern. Given ``conditions``, it may declare a variable, and add a condition on that."""
        draw = self._draw
        if conditions is not None and draw.chance(30):
            name = self._name("t")
            if draw.chance(35):
                conditions.append(f"({name}.id = {self._id()} OR {name}.id = {self._id()})")
            else:
                conditions.append(f"{name}.id IN {self._ids()}")
            return f"({name}:B)"
        if draw.chance(25):
            return f"({self._bound_node()}{':C' if draw.chance(10) else ''})"
        return f"({self._lookup()})"

    def _bound_node(self) -> str:
        draw = self._draw
        if self._bound and draw.chance(25):
            return draw.choice(self._bound)
        name = self._name("a")
        forms = (
            (5, f"MATCH ({name}#)"),
            (2, f"OPTIONAL MATCH ({name}#)"),
            (1, f"OPTIONAL MATCH ({name}#) WHERE {name}.id < 0"),
            (1, f"UNWIND [0, 1, 1, 99] AS i{name} OPTIONAL MATCH ({name} {{id: i{name}}})"),
        )
        self.earlier.append(draw.weighted(forms).replace("#", self._lookup()))
        self._bound.append(name)
        return name

    def _lookup(self) -> str:
        key = "x" if self._draw.chance(15) else ID_KEY  # several nodes have the same x
        return f"{self._draw.choice((':B', ':B', ''))} {{{key}: {self._id()}}}"

    def _id(self) -> str:
        return self._value(self._draw.weighted(_IDS))

    def _ids(self) -> str:
        draw = self._draw
        ids = [draw.weighted(_IDS) for _ in range(draw.integer(1, 3))]
        return self._value(draw.weighted(((20, ids), (3, []), (1, None), (1, ids * 10), (1, list(range(1, 40))))))

    def _value(self, value: Any) -> str:
        """Return a literal or a parameter."""
        if not self._draw.chance(40):
            return text_of(value)
        name = self._name("v")
        self.parameters[name] = value
        return f"${name}"

    def _name(self, prefix: str) -> str:
        self._names += 1
        return f"{prefix}{self._names}"
