"""Generates statements around the rules that depend on types, substitute names, and reduce counts to EXISTS.

Their expressions fail for some graphs and parameters, since ``m`` has any type and so has ``$mixed``. Their names
also cross what no definition may cross: an optional part, a UNION, a grouping, a limit and a write.
"""

from __future__ import annotations

from typing import Final

from .drawing import Draw

_VALUES: Final = (
    ("toLower(#.s)", "CONTAINS 'a'"),
    ("toLower(#.m)", "CONTAINS 'a'"),
    ("size(#.l)", "> 1"),
    ("size(#.m)", "> 0"),
    ("#.d.year", "> 2000"),
    ("#.m.year", "> 2000"),
    ("#.f * 2", "> 0.5"),
    ("#.x % 2", "= 0"),
    ("6 / #.x", "> 1"),
    ("#.x * 4611686018427387904", "> 0"),
    ("round(#.f, $p)", "< 1"),
    ("left(#.s, $p)", "<> 'a'"),
    ("toString(#.m)", "<> '1'"),
    ("coalesce(#.s, 'b') + 'a'", "STARTS WITH 'a'"),
    ("CASE WHEN #.b THEN #.s ELSE #.m END", "IS NOT NULL"),
    ("[i IN #.l WHERE i > $p]", "<> []"),
    ("#.x", "IN $list"),
    ("#.x", "IN $mixed"),
    ("$p", "IN #.l"),
    ("$p", "IN #.m"),
    ("#.d", "< date() - duration({days: $p})"),
    ("#.d", "> date($q)"),
    ("COUNT { (#)--() }", "> 1"),
)
"""Expressions over the node #, each with the rest of a condition."""

_CONSTANTS: Final = (
    "$p",
    "$q",
    "$mixed",
    "1",
    "null",
    "toLower($q)",
    "toLower($mixed)",
    "6 / $p",
    "[$p, 1]",
    "rand() < 2",
)


def _arrow(draw: Draw, name: str = "") -> str:
    return draw.choice(("-[#]->", "<-[#]-", "-[#]-")).replace("#", name + draw.choice(("", "", ":R", ":R|S")))


def _value(draw: Draw, node: str) -> tuple[str, str]:
    value, test = draw.choice(_VALUES)
    return value.replace("#", node), test.replace("#", node)


def _condition(draw: Draw, node: str) -> str:
    if draw.chance(25):
        return draw.choice(("#.b", "#.m", "#.id < 4", "any(i IN #.l WHERE i > 0)")).replace("#", node)
    return " ".join(_value(draw, node))


def _where(draw: Draw, node: str) -> str:
    return f" WHERE {_condition(draw, node)}" if draw.chance(50) else ""


def typed_conditions(draw: Draw) -> str:
    """Generate conditions that may move only if they cannot fail."""
    first = f"MATCH (a) WHERE {_condition(draw, 'a')}"
    part = f"(a){_arrow(draw)}(b){_where(draw, 'b')}"
    value, test = _value(draw, "b")
    return draw.choice(
        (
            f"{first}\nMATCH {part}\nRETURN a.id AS i, count(*) AS c",
            f"{first}\nOPTIONAL MATCH {part}\nRETURN a.id AS i, count(b) AS c ORDER BY i LIMIT 2",
            f"{first} AND COUNT {{ {part} }} > 0\nRETURN a.id AS i",
            f"MATCH {part}\nWITH DISTINCT b WHERE {value} {test}\nRETURN b.id AS i",
            "MATCH (a) WITH coalesce(a.x, a.f) AS k, count(*) AS c WHERE toString(k) <> '7'\nRETURN sum(c) AS c",
        )
    )


def named_constant(draw: Draw) -> str:
    """Generate a name for a constant, and clauses that read it."""
    name = f"{draw.choice(_CONSTANTS)} AS w"
    start = draw.choice(
        (
            f"WITH {name}\nMATCH (a)",
            f"MATCH (a) WITH a, {name}",
            f"MATCH (a) WITH DISTINCT a, {name}",
            f"MATCH (a)--() WITH a, {name}, count(*) AS n",
            f"MATCH (a) OPTIONAL CALL (a) {{ MATCH (a)-[:R]->() RETURN {name} }}",
            f"MATCH (a) CALL () {{ RETURN {name} UNION RETURN 2 AS w }}",
            "MATCH (a) WITH a, a.x AS w",
        )
    )
    test = f"b.{draw.choice('xsm')} {draw.choice(('=', '<>', '>='))} w"
    part = f"(a){_arrow(draw)}(b) WHERE {test}"
    return f"{start}\n" + draw.choice(
        (
            f"MATCH {part}\nRETURN a.id AS i, b.id AS j, w",
            f"MATCH {part}\nRETURN w, count(*) AS c",
            f"OPTIONAL MATCH {part}\nRETURN a.id AS i, w, count(b) AS c",
            f"WITH * WHERE EXISTS {{ {part} }}\nRETURN DISTINCT w",
            f"CALL (a, w) {{ MATCH {part} WITH count(*) AS n2 RETURN [n2, w] AS c }}\nRETURN a.id AS i, c",
            f"UNWIND [w, 1] AS u\nRETURN a.id AS i, u, COUNT {{ {part} }} AS c",
        )
    )


def named_value(draw: Draw) -> str:
    """Generate a name for an expression over a node, and a condition on that name."""
    value, test = _value(draw, "a")
    other = f", {_value(draw, 'a')[0]} AS u" if draw.chance(25) else ""
    start = f"MATCH (a){draw.choice(('', f'{_arrow(draw)}()'))}\nWITH a, {value} AS v{other}"
    test = draw.choice((f"v {test}", f"v {test}", f"a.id > 0 AND v {test}", f"a.id = 0 OR v {test}"))
    shown = draw.choice(("a.id AS i", "a.id AS i, v", "count(*) AS c", "a.id AS i" + (", u" if other else "")))
    part = f"(a){_arrow(draw)}(b)"
    return draw.choice(
        (
            f"{start} WHERE {test}\nRETURN {shown}",
            f"{start} WHERE {test}\nMATCH {part}\nRETURN {shown}",
            f"{start}\nMATCH {part} WHERE {test}\nRETURN {shown}",
            f"{start} WHERE EXISTS {{ {part} WHERE {test} }}\nRETURN {shown}",
        )
    )


def optional_existence(draw: Draw) -> str:
    """Generate an OPTIONAL MATCH of which only the presence or absence is tested."""
    start = "MATCH (a)" + draw.choice(("", f"{_arrow(draw, 'r')}(c)"))
    start += f"\nOPTIONAL MATCH (a){_arrow(draw)}(b){_where(draw, 'b')}"
    before = f"{_condition(draw, 'a')} AND " if draw.chance(25) else ""
    if draw.chance(40):
        shown = draw.choice(("b", "b.x AS x", "count(b) AS n"))
        return f"{start}\nWITH * WHERE {before}b IS NULL\nRETURN a.id AS i, {shown}"
    keys = "a, r, c" if "(c)" in start and draw.chance(50) else draw.choice(("a", "a", "a, a.x AS k"))
    other = draw.choice(("", "", ", max(a.x) AS o", ", count(*) AS o", ", max(b.x) AS o"))
    shown = draw.choice(("a.id AS i", "a.id AS i, n", "count(*) AS total")) + (", o" if other else "")
    test = draw.choice(("n > 0", "n = 0", "n >= 1", "0 < n", "n > 1"))
    return f"{start}\nWITH {keys}, count(b) AS n{other} WHERE {before}{test}\nRETURN {shown}"


def collected_size(draw: Draw) -> str:
    """Generate the size of a collected list, which may be read too."""
    item = draw.choice(("b", "DISTINCT b", "b.x", "DISTINCT b.m", _value(draw, "b")[0]))
    start = f"MATCH (a)\n{draw.choice(('', 'OPTIONAL '))}MATCH (a){_arrow(draw)}(b)"
    return f"{start}\n" + draw.choice(
        (
            f"RETURN size(collect({item})) AS c, sum(1) AS n",
            f"WITH a, collect({item}) AS xs WHERE size(xs) > 0\nRETURN a.id AS i",
            f"WITH a, collect({item}) AS xs ORDER BY a.id LIMIT 3\nRETURN a.id AS i, size(xs) AS c, 1 IN xs AS has",
        )
    )


def name_across_a_write(draw: Draw) -> str:
    """Generate a name whose definition a write changes before a condition reads it."""
    value, test = _value(draw, "a")
    update = draw.choice(("SET a.s = 1, a.x = 0", "SET a.l = 'a', a.f = 'a'", "SET a.m = 'A'", "REMOVE a.s, a.d"))
    then = draw.choice((f"v {test}", f"{value} {test}"))
    rest = f"MATCH (a){_arrow(draw)}()\nRETURN count(*) AS c"
    return f"MATCH (a) WITH a, {value} AS v\n{update}\nWITH a, v WHERE {then}\n{rest}"


READS: Final = (typed_conditions, named_constant, named_value, optional_existence, collected_size)
