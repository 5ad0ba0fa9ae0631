"""Generates groupings over many duplicate rows, for eager aggregation: chains, branches and carried keys."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from .drawing import Draw

_OF_SETS: Final = ("count(DISTINCT #)", "min(#.x)", "max(#.id)", "size(collect(DISTINCT #.x))", "sum(DISTINCT #.id)")
_OF_BAGS: Final = ("count(*)", "count(#)", "count(#.x)", "sum(#.id)", "avg(#.id)")
"""Aggregates, in which # stands for a node."""


def grouped_match(draw: Draw) -> str:
    """Generate a query whose result does not depend on the order of its matches."""
    return draw.weighted(((5, _chain), (4, _branches), (1, _carried)))(draw)


def _chain(draw: Draw) -> str:
    """Generate a chain of hops, in one clause or several, of which mostly the ends are read."""
    hops = draw.integer(2, 4)
    text, kept = f"MATCH (n0{draw.choice(('', '', ':A', ' {id: 1}'))})", ["n0"]
    first = 0  # the first hop whose variables are still in scope
    for hop in range(hops):
        if hop and draw.chance(25):
            text += _where(draw, first, hop)
            if draw.chance(50):
                value = draw.choice(("n0.m", "n0.f", f"n{hop - 1}.x", "[n0.x]"))
                text, kept, first = f"{text}\nWITH n0, n{hop}, {value} AS v", ["n0", "toStringOrNull(v)"], hop
            text += f"\n{draw.choice(('', '', 'OPTIONAL '))}MATCH (n{hop})"
        text += f"{_arrow(draw, f'r{hop}')}(n{hop + 1})"
    last = f"n{hops}"
    text += _where(draw, first, hops)
    keys = draw.some((*kept, last, f"{last}.x", f"r{hops - 1}.x"), 2)
    if keys and draw.chance(20):
        return f"{text}\nRETURN DISTINCT {_named(keys)}"
    return text + _grouping(draw, keys, [last, *draw.some((f"n{hops - 1}", "n0"), 1)])


def _where(draw: Draw, first: int, last: int) -> str:
    hop = draw.integer(first, last - 1)
    conditions = (
        f"n{hop + 1} <> n0",
        f"coalesce(r{hop}.x, 1) > 0",
        f"NOT (n0)-[:R]->(n{last})",
        f"abs(n{hop}.id - n0.id) < 3",
        f"6 / (n{hop}.id + n0.id - 7) < 0",
    )
    chosen = draw.some(conditions, 2)
    return f" WHERE {' AND '.join(chosen)}" if chosen else ""


def _branches(draw: Draw) -> str:
    """Generate matches that start from one node, or now and then from an earlier branch."""
    text = draw.choice(("MATCH (a)", "MATCH (a)", "MATCH (a)--()", "MATCH (s) OPTIONAL MATCH (s)-[:R]->(a)"))
    ends: list[str] = []
    for end in ("x", "y", "z")[: draw.integer(2, 3)]:
        start = draw.choice(ends) if ends and draw.chance(15) else "a"
        clause = "OPTIONAL MATCH" if draw.chance(80) else "MATCH"
        text += f"\n{clause} ({start}){_arrow(draw, '')}({end})"
        if draw.chance(25):
            text += " WHERE " + draw.choice(
                (f"{end}.x > 0", f"{end} <> {draw.choice(['a', *ends])}", f"6 / {end}.id > 1")
            )
        ends.append(end)
        if draw.chance(15):
            text += f"\nWITH a, {', '.join(ends)}"
    keys = draw.some(("a", "a.x", "a.id % 2", "a.b", "x.x"), 2)
    return text + _grouping(draw, keys, [*ends, *draw.some(("a", "y", "coalesce(x, y)"), 1)])


def _carried(draw: Draw) -> str:
    """Generate a grouping whose keys include a value that may depend on the others."""
    value = draw.choice(("count(*)", "max(b.l)", "[min(b.x), max(b.x)]", "[a.x, a.y]", "[b.x]"))
    keys = draw.choice((["a", "v"], ["v", "c", "a"], ["a.x", "v"], ["c", "v"]))
    text = f"MATCH (a){_arrow(draw, '')}(b)\nWITH a, {value} AS v\nMATCH (a){_arrow(draw, '')}(c)"
    return text + _grouping(draw, keys, ["c"])


def _arrow(draw: Draw, name: str) -> str:
    types = draw.choice(("", "", ":R", ":R|S"))
    return draw.choice(("-[#]->", "<-[#]-", "-[#]-")).replace("#", name + types)


def _grouping(draw: Draw, keys: Sequence[str], subjects: Sequence[str]) -> str:
    forms = _OF_SETS if draw.chance(50) else _OF_SETS + 2 * _OF_BAGS
    aggregates = [draw.choice(forms).replace("#", subject) for subject in subjects]
    return f"\nRETURN {_named([*keys, *aggregates])}"


def _named(items: Sequence[str]) -> str:
    return ", ".join(f"{item} AS c{number}" for number, item in enumerate(items))
