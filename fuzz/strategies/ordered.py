"""Generates queries that a scan in the order of an index can answer: the first rows, a page, ``min`` and ``max``."""

from __future__ import annotations

from typing import Final

from .drawing import Draw
from .values import Kind, generate_value, text_of
from .vocabulary import MIXED

_INDEXED: Final[tuple[tuple[str, str, tuple[Kind, ...]], ...]] = (
    ("(n:A)", "n.x", ("int", "float")),
    ("(n:A)", "n.id", ("int",)),
    ("(n:B)", "n.s", ("str",)),
    ("(n:C)", "n.m", MIXED),
    ("(n:A)--()", "n.x", ("int",)),
    ("(n:C) OPTIONAL MATCH (n)-->(:A) WITH n", "n.m", MIXED),
    ("()-[n:R]->()", "n.x", ("int",)),
    ("(:A)-[n:R]-()", "n.x", ("int",)),
)
"""Patterns, each with a property that the index oracle indexes and the kinds of its values."""


def ordered_query(draw: Draw) -> str:
    """Generate a query whose result does not depend on the order of ties."""
    pattern, key, kinds = draw.choice(_INDEXED)
    value = text_of(generate_value(draw, draw.choice(kinds)))
    comparison = draw.choice((">", "<", ">=", "<="))
    conditions = (
        f"{key} {comparison} {value}",
        f"{value} {comparison} {key}",
        f"({key} {comparison} {value} OR {key} = {value} AND n.y > 1)",
        f"({key} IS NULL OR {key} {comparison} {value})",
        f"{key} IS NOT NULL",
        "n.y <> 1",
    )
    where = " AND ".join(draw.some(conditions, 2))
    match = f"MATCH {pattern} WHERE {where}" if where else f"MATCH {pattern}"
    if draw.chance(25):
        return f"{match}\nRETURN {draw.choice((f'min({key})', f'max({key})', f'min({key}), max({key})'))}"
    order = key + draw.choice(("", " DESC")) + draw.choice(("", "", " NULLS FIRST", " NULLS LAST"))
    further = draw.choice(("", ", n.y"))
    page = draw.choice(("LIMIT 1", "LIMIT 2", "LIMIT $p", "SKIP 1 LIMIT 2"))
    return f"{match}\nRETURN {key}{further} ORDER BY {order}{further} {page}"
