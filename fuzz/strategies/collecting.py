"""Generates statements whose collected lists and maps stay in columns, and searches for lists of words.

The items have nulls, nesting and mixed types. Some matches have a hop that nothing reads, which gives rows weights.
"""

from __future__ import annotations

from typing import Final

from .drawing import Draw

_MATCHES: Final = (
    "MATCH (a)-[r]->(b)",
    "MATCH (a)-[r]-(b)",
    "MATCH (a)-[r]-(b)--()",
    "MATCH (a), ()-[r]->(b)",
    "MATCH (a) OPTIONAL MATCH (a)-[r:R]-(b)",
)

_ITEMS: Final = {
    "b": ("#.x", "#.s", "#:A"),
    "r": ("#.x", "type(#)"),
    "b.id": ("#", "# % 2"),
    "b.s": ("#", "toLower(#)"),
    "b.m": ("#",),
    "b.d": ("#", "#.year"),
    "b.l": ("#", "size(#)", "#[0]"),
    "[b.id, b.x]": ("#[1]", "#[..1]"),
    "{n: b, x: b.x}": ("#.x", "#.n.s", "#.absent", "keys(#)", "# {.x}"),
    "{l: [u IN b.l | {u: u}], r: r}": ("#.l[0].u", "size(#.l)", "#.r.x"),
    "b {.x, .s, e: r}": ("#.s", "#.e.x", "#['x']"),
}
"""Expressions to collect, each with some that read an item #."""

_SEARCHED: Final = ("n.s", "toLower(n.s)", "toUpper(trim(n.s))", "trim(toLower(toString(n.s)))", "toString(n.x)", "n.m")
_WORDS: Final = ("['a', 'B']", "['a', null, '']", "[]", "[$q, 'b', 'b']", "['A', 1]", "$list")


def _collected(draw: Draw, item: str) -> str:
    """Generate clauses that leave ``a`` and the list ``xs``, whose order is the same in every plan."""
    distinct = draw.choice(("", "", "", "DISTINCT "))
    return f"{draw.choice(_MATCHES)}\nWITH a, r, b ORDER BY b.id, id(r)\nWITH a, collect({distinct}{item}) AS xs"


def collected_lists(draw: Draw) -> str:
    """Generate a collected list that later clauses repeat, and then read."""
    item = draw.choice(tuple(_ITEMS))
    read = draw.choice(_ITEMS[item])
    of_x = read.replace("#", "x")
    between = draw.choice(
        (
            "WITH a, xs, a AS c",
            "MATCH (a)--(c)",
            "MATCH (c)",
            "OPTIONAL MATCH (a)-[:R]->(c)",
            "MATCH (a)--(c) WITH a, xs, c ORDER BY c.id, a.id",
            "MATCH (a)--() WITH a, xs, count(*) AS k, a AS c",
            "MATCH (c) OPTIONAL CALL (a, c, xs) { MATCH (a)-->(c) RETURN xs AS ys } WITH a, c, ys AS xs",
        )
    )
    value = draw.choice(
        (
            "xs",
            "size(xs)",
            "xs[c.id % 3 - 1]",
            "head(xs)",
            "xs[1..3]",
            "reverse(xs)",
            "{xs: tail(xs)}.xs",
            draw.choice(("c", "c.id", "c.s", "c.x", "c.m")) + " IN xs",
            f"[x IN xs | {of_x}]",
            f"any(x IN xs WHERE {of_x} = c.x)",
            f"reduce(k = 0, x IN xs | k + size([u IN [{of_x}] WHERE u IS NULL]))",
        )
    )
    end = draw.choice(
        (
            f"RETURN a.id AS i, {value} AS v",
            f"RETURN {value} AS v, count(*) AS total",
            f"UNWIND xs AS x RETURN c.id AS i, {of_x} AS v",
            f"UNWIND xs[..2] AS x RETURN a.id AS i, count({of_x}) AS v",
        )
    )
    return f"{_collected(draw, item)}\n{between}\n{end}"


def collected_then_changed(draw: Draw) -> str:
    """Generate a write to elements that a collected list holds, and a later read of that list."""
    start = _collected(draw, "{n: b, r: r, x: b.x}")
    write, read = draw.choice(
        (
            ("FOREACH (x IN xs | SET x.n.x = 7)", "[x IN xs | [x.x, x.n.x]]"),
            ("UNWIND xs AS x SET x.n.s = 'a' REMOVE x.r.x", "[x.n.s, x.r.x, x.x, size(xs)]"),
            ("FOREACH (x IN xs[..1] | DELETE x.r)", "[x IN xs | x.x]"),
            ("UNWIND xs AS x DETACH DELETE x.n", "[x.x, size(xs)]"),
            ("SET a.l = [x IN xs WHERE x.x IS NOT NULL | x.x]", "a.l"),
        )
    )
    return f"{start}\n{write}\nRETURN {read} AS v"


def word_list(draw: Draw) -> str:
    """Generate a search for a list of words, in one of its spellings."""
    operator = draw.choice(("CONTAINS", "CONTAINS", "STARTS WITH", "ENDS WITH", "="))
    test = f"{draw.choice(_SEARCHED)} {operator} {draw.choice(('w', 'w', 'toLower(w)'))}"
    words, match = draw.choice(_WORDS), draw.choice(("MATCH (n)", "MATCH (n), (m)"))
    quantifier = draw.choice(("any", "all", "none", "single"))
    return draw.choice(
        (
            f"{match} RETURN n.id AS i, {quantifier}(w IN {words} WHERE {test}) AS v",
            f"{match} RETURN n.id AS i, [w IN {words} WHERE {test} | [w, n.x]] AS v",
            f"UNWIND {words} AS w {match} RETURN n.id AS i, w, {test} AS v",
        )
    )
