"""Generates the short statements that applications repeat, and that are therefore compiled.

Most general queries are not compiled, or use little of what they match. These show nearly every read in their result.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from .drawing import Draw

_OF_NODES: Final = (
    "#.x",
    "#.id",
    "#.s",
    "#.y",
    "#:A",
    "#:C",
    "size(labels(#))",
    "#",
    "# {.x, .m}",
    "COUNT { (#)--() }",
)
_OF_RELATIONSHIPS: Final = ("r.x", "type(r)", "startNode(r).id", "r")
_CONDITIONS: Final = ("#.x > 0", "#.y IS NULL", "#.id <> 1", "NOT #:A", "#.id IN [0, 2, null]", "(#)-->()")
_AGGREGATES: Final = ("count(*)", "count(#.y)", "count(DISTINCT #)", "sum(#.id)", "avg(#.id)", "min(#.x)", "max(#.s)")
_UPDATES: Final = ("SET #.x = 5", "REMOVE #.x", "SET #:C", "REMOVE #:A", "SET # += {y: 1}", "CREATE (#)-[:R]->(:A)")
"""In these, # stands for a node."""


def hops(draw: Draw, nodes: Sequence[str], first: str = "") -> str:
    """Generate a chain through ``nodes`` that is likely to match. ``first`` names or repeats its first relationship."""
    text, inside = f"({nodes[0]})", first
    for node in nodes[1:]:
        name, star, length = inside.partition("*")
        types = draw.weighted(((6, ""), (2, ":R|S"), (1, ":R")))
        arrow = draw.weighted(((3, "-[#]-"), (1, "-[#]->"), (1, "<-[#]-")))
        text += arrow.replace("#", name + types + star + length)
        text += f"({node}{':A' if draw.chance(8) else ''})"
        inside = ""
    return text


def short_statement(draw: Draw, writes: bool) -> str:
    """Generate a lookup and a few hops, an update if it ``writes``, and a projection."""
    nodes = draw.choice(("ab", "abc", "abc", "aba", "abca"))

    def about_a_node(forms: Sequence[str]) -> str:
        return draw.choice(forms).replace("#", draw.choice(nodes))

    start = draw.choice(("a.id < 3", "a.id = 1", "id(a) = 1", "a:A", "a:B"))
    first = draw.weighted(((3, ""), (4, "r"), (1, "*1..2"), (1, "*0..1")))
    optional = "OPTIONAL " if not writes and draw.chance(20) else ""
    text = f"MATCH (a) WHERE {start}\n{optional}MATCH {hops(draw, nodes, first)}"
    if draw.chance(30):
        text += f" WHERE {about_a_node(_CONDITIONS)}"
    if writes:
        text += f"\n{about_a_node(_UPDATES)}"

    items = [about_a_node(_OF_NODES) for _ in range(draw.integer(1, 4))]
    if first == "r":
        items.append(draw.choice(_OF_RELATIONSHIPS))
    if draw.chance(30):
        items[-1] = about_a_node(_AGGREGATES)
    columns = ", ".join(f"{item} AS c{number}" for number, item in enumerate(items))
    text += f"\nRETURN {'DISTINCT ' if draw.chance(15) else ''}{columns}"
    if draw.chance(30):
        keys = ", ".join(f"c{number}{draw.choice(('', ' DESC'))}" for number in range(len(items)))
        text += f" ORDER BY {keys}{draw.choice(('', ' LIMIT 3', ' SKIP 1 LIMIT 2'))}"
    return text
