"""Generates joins on inequalities and on OR, in each clause that can hold one.

The keys of generated graphs have nulls, NaN, mixed types and many equal values, and some of the operands can fail.
"""

from __future__ import annotations

from typing import Final

from .drawing import Draw

_COMPARABLE: Final = (
    ("{}.x", "{}.x", "{}.y", "{}.id", "{}.f", "{}.x + 1", "{}.f - {}.y", "6 / {}.y", "{}.m"),
    ("{}.x", "{}.x", "{}.y", "{}.id"),
    ("{}.s", "{}.s", "toLower({}.s)", "{}.m"),
    ("{}.d", "{}.d + duration({{days: 1}})", "datetime({}.d)", "{}.m"),
    ("{}.m", "{}.l", "[{}.x, {}.f]", "{}.b"),
)
"""Groups of operands, most of which can be compared with each other."""

_OPERATORS: Final = ("<", "<=", ">", ">=")
_BESIDE: Final = ("n.y = m.y", "n.b = m.b", "n <> m", "n.id < m.id", "m.y <> 1", "n.x + m.x > 1", "6 / m.y > 0")
_RIGHT_SIDES: Final = ("(m)", "(m)", "(m:A)", "(m:A)", "(m:B)", "(m:C)", "(m:A:B)", "(m:A)--()", "()-[m:R]->()")


def _operand(draw: Draw, operands: tuple[str, ...], variable: str) -> str:
    return draw.choice(operands).format(variable, variable)


def _conditions(draw: Draw) -> tuple[str, str]:
    """Draw conditions between ``n`` and ``m``. Also return the operand of ``m`` in the first inequality."""
    operands = draw.choice(_COMPARABLE)
    value = _operand(draw, operands, "m")
    limit = _operand(draw, operands, "n")
    terms = [f"{value} {draw.choice(_OPERATORS)} {limit}"]
    for _ in range(draw.weighted(((4, 0), (4, 1), (1, 2)))):
        mine = draw.choice((limit, _operand(draw, operands, "n")))
        its = draw.choice((value, _operand(draw, operands, "m")))
        terms.append(f"{mine} {draw.choice(_OPERATORS)} {its}")
    if draw.chance(40):
        terms.insert(draw.integer(0, len(terms)), draw.choice(_BESIDE))
    return " AND ".join(terms), value


def range_query(draw: Draw) -> str:
    """Generate a join on inequalities that lists or counts all its matches."""
    test, _ = _conditions(draw)
    return _in_a_clause(draw, test)


def or_query(draw: Draw) -> str:
    """Generate a join on an OR, some of whose arms also test a single element."""
    joins = ("n.x = m.x", "n.s = m.s", "n.m = m.f", "n.id = m.y", "n.x < m.y", "n.x IN [m.x, m.y]", "n.x = 6 / m.y")
    beside = ("", "", " AND n.y > 0", " AND m.b", " AND n.x = 1 AND m.x <> 2", " AND n.s IS NULL AND m.y < 2")
    arms = [draw.choice(joins) + draw.choice(beside) for _ in range(draw.integer(2, 3))]
    return _in_a_clause(draw, f"({' OR '.join(arms)}){draw.choice(('', ' AND n <> m'))}")


def _in_a_clause(draw: Draw, test: str) -> str:
    part = draw.choice(_RIGHT_SIDES)
    inner = f"MATCH {part} WHERE {test}"
    tails = (
        f", {part} WHERE {test} RETURN n, m",
        f", {part} WHERE {test} RETURN n, count(*) AS c",
        f"OPTIONAL {inner} RETURN n, m",
        f"WHERE {draw.choice(('', 'NOT '))}EXISTS {{ {inner} }} RETURN n",
        f"RETURN n, COUNT {{ {inner} }} AS c",
        f"CALL (n) {{ {inner} RETURN m LIMIT 2 }} RETURN n",
        f"CALL () {{ MATCH {part} RETURN m ORDER BY m SKIP 1 }} WITH * WHERE {test} RETURN n, m",
    )
    return f"MATCH {draw.choice(('(n)', '(n)', '(n:A)', '(n:B)-->()'))} {draw.choice(tails)}"


def nearest_query(draw: Draw) -> str:
    """Generate a join on inequalities of which only the first rows, or an extreme, are read."""
    test, value = _conditions(draw)
    inner = f"MATCH {draw.choice(_RIGHT_SIDES)} WHERE {test}"
    order = value + draw.choice(("", " DESC"))
    page = draw.choice(("LIMIT 1", "LIMIT 1", "LIMIT 2", "SKIP 1 LIMIT 1"))
    extreme = f"{draw.choice(('min', 'max'))}({value})"
    tails = (
        f"CALL (n) {{ {inner} RETURN m ORDER BY {order}, m {page} }} RETURN n, m",
        f"CALL (n) {{ {inner} RETURN m ORDER BY {order} {page} }} RETURN n, {value} IN [n.x, n.y, n.s, n.d] AS v",
        f"RETURN n, COLLECT {{ {inner} RETURN m ORDER BY {order}, m DESC {page} }} AS v",
        f"CALL (n) {{ {inner} RETURN {extreme} AS v }} RETURN n, v",
        f"OPTIONAL {inner} RETURN n, {extreme} AS v",
        f"{inner} RETURN n.y AS k, {extreme} AS v",
        f"{inner} RETURN n, m ORDER BY {order}, n, m {page}",
    )
    return f"MATCH (n) {draw.choice(tails)}"


def unequal_join(draw: Draw) -> str:
    """Generate any of these joins."""
    return draw.choice((range_query, range_query, nearest_query, nearest_query, or_query))(draw)
