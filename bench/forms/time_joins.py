"""Joins in time as people write them, beside the spelling that a range join serves directly.

Each pair runs without and with an index, and at two sizes, to show that both spellings grow alike.
"""

from __future__ import annotations

from .pair import Pair

_BOTH = "MATCH (e:Event), (p:Period) WHERE "
_TOTAL = " RETURN count(*), sum(e.id * p.id)"
_BEFORE = "p.t <= e.t"
_LATEST = "RETURN p ORDER BY p.t DESC LIMIT 1"
_SORTED = " WITH e, p ORDER BY p.t DESC WITH e, "
_OF_STOCK = "MATCH (s:Stock)-[:EVENT]->(e) "

_BY_CALL = f"MATCH (e:Event) CALL (e) {{ MATCH (p:Period) WHERE {_BEFORE} {_LATEST} }}"
_BY_KEY = f"MATCH (e:Event) CALL (e) {{ MATCH (p:Period {{stock: e.stock}}) WHERE {_BEFORE} {_LATEST} }}"
_SPELLINGS = (
    (
        "an open end",
        f"{_BOTH}{_BEFORE} AND (p.until IS NULL OR e.t < p.until)",
        f"{_BOTH}{_BEFORE} AND e.t < coalesce(p.until, 999999999)",
    ),
    ("collect(p)[0]", f"{_BOTH}{_BEFORE}{_SORTED}collect(p)[0] AS p", _BY_CALL),
    ("head(collect(p))", f"{_BOTH}{_BEFORE}{_SORTED}head(collect(p)) AS p", _BY_CALL),
    ("abs of a difference", f"{_BOTH}abs(p.t - e.t) < 15", f"{_BOTH}e.t - 15 < p.t < e.t + 15"),
    ("a difference", f"{_BOTH}{_BEFORE} AND e.t - p.t < 15", f"{_BOTH}e.t - 15 < p.t <= e.t"),
    (
        "seconds between two times",
        f"{_BOTH}abs(duration.inSeconds(p.at, e.at).seconds) < 15",
        f"{_BOTH}e.at - duration('PT15S') < p.at < e.at + duration('PT15S')",
    ),
    (
        "the latest neighbour",
        f"{_OF_STOCK}CALL (s, e) {{ MATCH (s)-[:PRICE]->(p) WHERE {_BEFORE} {_LATEST} }}",
        _BY_KEY,
    ),
    (
        "the latest neighbour by collect",
        f"{_OF_STOCK}MATCH (s)-[:PRICE]->(p) WHERE {_BEFORE}{_SORTED}collect(p)[0] AS p",
        _BY_KEY,
    ),
    (
        "NOT EXISTS of a later period",
        f"{_BOTH}{_BEFORE} AND NOT EXISTS {{ (q:Period) WHERE q.t <= e.t AND q.t > p.t }}",
        _BY_CALL,
    ),
)
_INDEX = ("CREATE INDEX FOR (p:Period) ON (p.t)", "CALL db.awaitIndexes()")


def _graph(size: int) -> tuple[str, ...]:
    """Return the statements for five stocks, and ``size`` events and periods. The last period has no end."""
    start = "datetime('2020-01-01T00:00Z')"
    return (
        "UNWIND range(0, 4) AS id CREATE (:Stock {id: id})",
        f"""UNWIND range(0, {size - 1}) AS i MATCH (s:Stock {{id: i % 5}}) WITH s, i, i * 7919 % {10 * size} AS t
        CREATE (s)-[:EVENT]->(:Event {{id: i, stock: s.id, t: t, at: {start} + duration({{seconds: t}})}})
        CREATE (s)-[:PRICE]->(:Period {{id: i, stock: s.id, t: 10 * i, at: {start} + duration({{seconds: 10 * i}}),
                                       until: CASE WHEN i < {size - 1} THEN 10 * i + 10 END}})""",
    )


def pairs(people: int) -> list[Pair]:
    found: list[Pair] = []
    # A name has no count of rows, because callers match the pairs of different scales by it.
    for word, size in (("small", people * 3 // 100), ("four times as large", people * 12 // 100)):
        for index in ((), _INDEX):
            setup = (*_graph(size), *index)
            for name, form, fastest in _SPELLINGS:
                title = f"{name}, {word}{', index' if index else ''}"
                found.append(Pair(title, form + _TOTAL, fastest + _TOTAL, setup=setup))
    return found
