"""Generates subqueries and hops under repeated arguments, which the planner computes once and shares between rows.

Sharing is planned only for much work, but the reference interpreter can check only little. So each query starts with
filters that keep far fewer rows than the planner estimates. That needs no setting, and a finding shows in the shell.
"""

from __future__ import annotations

from typing import Final

from .drawing import Draw
from .short_statements import hops

_OVERESTIMATED: Final = (
    "UNWIND [n IN range(1, 200) WHERE n < 2] AS i\nUNWIND [n IN range(1, 200) WHERE n <= i + 1] AS k"
)
"""Gives two rows, which are estimated as thousands."""

_OVERESTIMATED_INNER: Final = "UNWIND [n IN range(1, 30) WHERE n < 2] AS w"
"""Gives one row, and makes a subquery look expensive enough for a cache."""

_SOURCES: Final = (
    "MATCH (a)--(b)",
    "MATCH (a), (b) WHERE b.id < 2",
    "MATCH (a)-->(b)",
    "MATCH (a) OPTIONAL MATCH (a)-[:R|S]->(b)",
    "MATCH (b) OPTIONAL MATCH (a:A)--(b)",
)
_VALUES: Final = ("k", "b.x", "b.id % 2", "[1, 1.0][k - 1]", "[0, null][k - 1]", "b.m", "b.s", "[b.x]")
"""The argument ``v``. A cache must tell some of these apart although they are equal, or have the same bits."""

_CONDITIONS: Final = ("c.id <> a.id", "c.id >= v", "c.id <= b.id", "c.x IS NULL", "c.id % 2 < k", "NOT (c)-[:R]->(a)")
_ITEMS: Final = ("c.id", "[c.id, v]", "c", "c.x", "v")
_AGGREGATES: Final = ("count(*)", "sum(c.id)", "count(DISTINCT c)", "max(c.x)")


def shared_subquery(draw: Draw) -> str:
    """Generate a subquery or an OPTIONAL MATCH that finds ``c`` for each of some repeated rows."""
    rest = draw.weighted(((8, _expression), (2, _optional_match), (3, _call), (1, _filter)))
    return f"{_repeated_rows(draw)}\n{rest(draw)}"


def shared_hops(draw: Draw) -> str:
    """Generate filtered hops below a grouping. In a small graph they are mostly shared only under ``SLOW_HOPS``."""
    # SKIP keeps the two patterns from being merged.
    text = f"{_repeated_rows(draw)} SKIP 0\nMATCH {hops(draw, draw.choice(('ac', 'adc')))}"
    return f"{text} WHERE {draw.choice(_CONDITIONS)}\n{_returning(draw, draw.choice(_AGGREGATES))}"


def _repeated_rows(draw: Draw) -> str:
    """Generate rows that repeat the nodes ``a`` and ``b``, and the values ``k`` and ``v``."""
    return f"{_OVERESTIMATED}\n{draw.choice(_SOURCES)}\nWITH k, a, b, {draw.choice(_VALUES)} AS v"


def _match(draw: Draw) -> str:
    """Generate a MATCH from ``a``. One that ends at ``b`` suits a shared join, and a repetition suits a cache."""
    if draw.chance(15):
        pattern = hops(draw, "ac", "*1..2")
    else:
        pattern = hops(draw, draw.choice(("ac", "acb", "acb", "acb", "adcb", "adcb", "adc", "aca")))
    conditions = draw.some(_CONDITIONS, 2)
    return f"MATCH {pattern} WHERE {' AND '.join(conditions)}" if conditions else f"MATCH {pattern}"


def _body(draw: Draw) -> str:
    return f"{_OVERESTIMATED_INNER} {_match(draw)}" if draw.chance(45) else _match(draw)


def _returning(draw: Draw, item: str) -> str:
    return f"RETURN a.id, b.id, {draw.weighted(((3, 'k'), (1, 'count(*)')))}, {item} AS result"


def _expression(draw: Draw) -> str:
    kind, body = draw.choice(("COUNT", "EXISTS", "COLLECT")), _body(draw)
    if kind == "COLLECT":
        body += f" RETURN {draw.choice(_ITEMS)} ORDER BY c.id{draw.choice(('', ' DESC', ' LIMIT 2'))}"
    else:
        body += draw.choice(("", "", " RETURN DISTINCT c", " UNWIND [v, c.id] AS u WITH u WHERE u > 0 RETURN u"))
    return _returning(draw, f"{kind} {{ {body} }}")


def _optional_match(draw: Draw) -> str:
    return f"OPTIONAL {_match(draw)}\n{_returning(draw, draw.choice(_ITEMS + _AGGREGATES))}"


def _call(draw: Draw) -> str:
    body = _body(draw)
    if draw.chance(40):
        body += f" RETURN {draw.choice(_AGGREGATES)} AS s"
    else:
        body += f" RETURN {draw.choice(_ITEMS)} AS s{draw.choice(('', ' ORDER BY c.id LIMIT 2'))}"
    return f"{draw.choice(('', 'OPTIONAL '))}CALL (k, a, b, v) {{ {body} }}\n{_returning(draw, 's')}"


def _filter(draw: Draw) -> str:
    condition = draw.choice(("EXISTS { # }", "NOT EXISTS { # }", "COUNT { # } > k"))
    return f"WHERE {condition.replace('#', _body(draw))}\n{_returning(draw, 'a.x')}"
