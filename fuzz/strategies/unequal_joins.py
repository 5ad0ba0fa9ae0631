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


def derived_query(draw: Draw) -> str:
    """Generate a join on an open end or on a difference, beside other conditions."""
    numbers = draw.choice(_COMPARABLE[:2])
    one, other = draw.choice(((_operand(draw, numbers, "m"), _operand(draw, numbers, "n")), ("m.x", "n.x")))
    if draw.chance(50):
        one, other = other, one
    operator = draw.choice(_OPERATORS)
    amount = draw.choice(("1", "2", "-1", "0.5", "n.y", "m.y", "6 / n.y"))
    days = f"duration.inDays({draw.choice(('n.d, m.d', 'm.d, n.d', 'n.m, m.d'))}).days"
    terms = [
        draw.choice(
            (
                f"({one} IS NULL OR {one} {operator} {other})",
                f"({other} {operator} {one} OR {one} IS NULL)",
                f"({one}) - ({other}) {operator} {amount}",
                f"abs(({one}) - ({other})) < {amount}",
                f"{amount} {operator} {days}",
                f"abs({days}) <= {amount}",
            )
        )
    ]
    if draw.chance(60):
        terms.insert(draw.integer(0, 1), draw.choice((*_BESIDE, f"{one} <= {other}", f"({other}) - ({one}) < 2")))
    return _in_a_clause(draw, " AND ".join(terms))


def _from_a_bound(draw: Draw) -> tuple[str, str, bool]:
    """Draw an inequality that cannot fail. Also return its key, and whether that descends away from the bound."""
    key = draw.choice(("x", "x", "y", "f", "s", "d", "m", "l"))
    operator = draw.choice(_OPERATORS)
    return f"{{0}}.{key} {operator} n.{key}", key, "<" in operator


def collected_query(draw: Draw) -> str:
    """Generate a join whose sorted matches are collected, and of which mostly the first items are read."""
    test, key, descends = _from_a_bound(draw)
    inner = f"{draw.choice(('', 'OPTIONAL '))}MATCH {draw.choice(_RIGHT_SIDES)} WHERE {test.format('m')}"
    order = f"{draw.choice(('', 'n.id, '))}m.{key}{' DESC' if descends else ''}, m"
    item = draw.choice(("m", "m.y", "m.s", "DISTINCT m.y", "[n.x, m.y]"))
    read = draw.choice(("c[0]", "head(c)", "c[1]", "c[..2]", "[c[0], c[1..3]]", "c[-1]", "[c[0], size(c)]"))
    return f"MATCH (n) {inner} WITH n, m ORDER BY {order} WITH n, collect({item}) AS c RETURN n, {read} AS v"


def denial_query(draw: Draw) -> str:
    """Generate a join that keeps the matches of which NOT EXISTS finds no nearer one."""
    test, key, descends = _from_a_bound(draw)
    label = draw.choice(("", "", ":A"))
    outer, inner = draw.choice((("", ""), ("", ""), (" AND m.y = n.y", " AND o.y = m.y"), ("", " AND o.y = m.y")))
    nearer = f"o.{key} {'>' if descends else '<'} m.{key}"
    denial = f"NOT EXISTS {{ (o{draw.choice((label, label, ':B'))}) WHERE {test.format('o')} AND {nearer}{inner} }}"
    clause = draw.choice(("MATCH", "OPTIONAL MATCH"))
    return f"MATCH (n) {clause} (m{label}) WHERE {test.format('m')}{outer} AND {denial} RETURN n, m"


def expansion_query(draw: Draw) -> str:
    """Generate an expansion of which only the first neighbours from a bound, or an extreme, are read."""
    test, key, descends = _from_a_bound(draw)
    hop = draw.choice(("(s)-->(m)", "(s)--(m)", "(s)<-[:R]-(m:A)", "(s)-[m]-()"))
    inner = f"MATCH {hop} WHERE {test.format('m')}{draw.choice(('', '', ' AND m.y <> 1', ' AND m.id > n.y'))}"
    order = f"m.{key}{' DESC' if descends else ''}, m"
    tails = (
        f"CALL (s, n) {{ {inner} RETURN m ORDER BY {order} LIMIT {draw.integer(1, 2)} }} RETURN s, n, m",
        f"CALL (s, n) {{ {inner} RETURN {'max' if descends else 'min'}(m.{key}) AS v }} RETURN s, n, v",
        f"OPTIONAL {inner} WITH s, n, m ORDER BY {order} RETURN s, n, collect(m)[0] AS v",
    )
    return f"MATCH {draw.choice(('(s), (n)', '(s)--(n)'))} {draw.choice(tails)}"


def unequal_join(draw: Draw) -> str:
    """Generate any of these joins."""
    usual = (range_query, range_query, nearest_query, nearest_query, or_query)
    return draw.choice((*usual, derived_query, collected_query, denial_query, expansion_query))(draw)
