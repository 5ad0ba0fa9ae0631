"""A graph with a chain, ranges and duplicates, in any size, and reads whose job is linear in that size.

Each read has a spelling that uses a key instead of the search or the join. It is equivalent only on this graph, and
shows both the right answer and how the job grows.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from ..strategies.drawing import Draw
from ..strategies.queries import Query

BY_KEY: Final = "by key"
_WIDTH: Final = 10
"""The length of a period. Period ``k`` starts at ``k * _WIDTH``."""

_TYPES: Final = {
    "integer": "{}",
    "float": "({}) / 4.0",
    "date": "date('2000-01-01') + duration({{days: {}}})",
    "text": "toString(100000000 + {})",
}
"""For each type of bounds, an expression that converts an integer and keeps its order."""

_PERIODS: Final = ("Period", "IndexedPeriod")


def statements(size: int) -> list[str]:
    """Return the statements that create ``size`` versions and events, and a quarter as many periods and contacts."""
    quarter = max(2, size // 4)

    def in_each_type(key: str, value: str) -> str:
        return ", ".join(f"{key}_{name}: {form.format(value)}" for name, form in _TYPES.items())

    bounds = f"{in_each_type('lo', f'i * {_WIDTH}')}, {in_each_type('hi', f'(i + 1) * {_WIDTH}')}"
    until = f"until: CASE WHEN i < {quarter - 1} THEN (i + 1) * {_WIDTH} END"
    periods = ", ".join(f"(:{label} {{id: i, key: i, shop: i % 3, {bounds}, {until}}})" for label in _PERIODS)
    return [
        "CREATE CONSTRAINT FOR (n:Version) REQUIRE n.id IS UNIQUE",
        f"UNWIND range(0, {size - 1}) AS i CREATE (:Version {{id: i}})",
        "MATCH (a:Version), (b:Version) WHERE b.id = a.id + 1 CREATE (a)-[:NEXT]->(b)",
        f"MATCH (n:Version {{id: {size - 1}}}) SET n:Last",
        f"UNWIND range(0, {quarter - 1}) AS i CREATE {periods}",
        f"UNWIND range(0, {size - 1}) AS i WITH i, i * 7919 % {quarter * _WIDTH} AS t "
        f"CREATE (:Event {{id: i, key: t / {_WIDTH}, shop: t / {_WIDTH} % 3, {in_each_type('t', 't')}}})",
        "UNWIND range(0, 2) AS id CREATE (:Shop {id: id})",
        "MATCH (s:Shop), (e:Event {shop: s.id}) CREATE (s)-[:SOLD]->(e)",
        "MATCH (s:Shop), (r:Period {shop: s.id}) CREATE (s)-[:PRICED]->(r)",
        # Two contacts have each key. They share the mail if it is even, and otherwise the phone.
        f"UNWIND range(0, {quarter - 1}) AS i WITH i, i / 2 AS key CREATE (:Contact {{id: i, key: key, "
        "mail: 'm' + (i - i % 2 * (1 - key % 2)), phone: 'p' + (i - i % 2 * (key % 2))})",
        *(f"CREATE INDEX FOR (n:IndexedPeriod) ON (n.{key}_{name})" for key in ("lo", "hi") for name in _TYPES),
        "CALL db.awaitIndexes()",
    ]


class Read(NamedTuple):
    """A read and its spelling by key. ``name`` tells its shape and its form, and so the cause of a finding."""

    name: str
    text: str
    by_key: str

    def spellings(self) -> dict[str, Query]:
        """Return the equivalent statements by name."""
        return {self.name: Query(self.text), BY_KEY: Query(self.by_key)}


def draw_read(draw: Draw) -> Read:
    """Return a read of any shape."""
    joins = (_interval_join, _interval_join, _derived_join, _as_of_join, _denied_join, _as_of_hop, _or_join)
    return draw.choice((_chain_ends, _chain_path, *joins))(draw)


_FIRST: Final = "(a:Version {id: 0})"
_REPEATS: Final = ("-[:NEXT*]->", "-[:NEXT*]-", "-[:NEXT]->+", " (()-[:NEXT]->())+ ")
_ENDS: Final = {
    "counted": "RETURN count(*)",
    "counted once each": "RETURN count(DISTINCT b)",
    "summed": "RETURN sum(b.id)",
    "returned": "RETURN b.id",
    "the last one": "WHERE NOT (b)-[:NEXT]->() RETURN b.id",
}
_PATHS: Final = {
    "matched": "MATCH p = {first}{repeat}(b:Last) RETURN length(p)",
    "by ANY SHORTEST": "MATCH p = ANY SHORTEST {first}{repeat}(b:Last) RETURN length(p)",
    "by ALL SHORTEST": "MATCH p = ALL SHORTEST {first}{repeat}(b:Last) RETURN size(nodes(p)) - 1",
    "by shortestPath": "MATCH {first}, (b:Last) MATCH p = shortestPath((a)-[:NEXT*]->(b)) RETURN length(p)",
    "in EXISTS": "MATCH {first}, (b:Last) WHERE EXISTS {{ (a){repeat}(b) }} RETURN b.id",
}


def _chain_ends(draw: Draw) -> Read:
    form = draw.choice(list(_ENDS))
    mode = draw.choice(("", "", "ACYCLIC ", "SIMPLE "))
    return Read(
        f"the ends of {mode}paths along a chain, {form}",
        f"MATCH {mode}{_FIRST}{draw.choice(_REPEATS)}(b) {_ENDS[form]}",
        f"MATCH (b:Version) WHERE b.id > 0 WITH b {_ENDS[form]}",
    )


def _chain_path(draw: Draw) -> Read:
    form = draw.choice(list(_PATHS))
    text = _PATHS[form].format(first=_FIRST, repeat=draw.choice(_REPEATS))
    return Read(f"a path along a chain, {form}", text, "MATCH (b:Last) RETURN b.id")


_JOINS: Final = {
    "in one MATCH": "MATCH {outer}, {inner} WHERE {test} RETURN count(*), sum(e.id * r.id)",
    "in a second MATCH": "MATCH {outer} WITH e MATCH {inner} WHERE {test} RETURN e.id, r.id",
    "in OPTIONAL MATCH": "MATCH {outer} OPTIONAL MATCH {inner} WHERE {test} RETURN count(r), sum(e.id * r.id)",
    "in EXISTS": "MATCH {outer} WHERE EXISTS {{ MATCH {inner} WHERE {test} }} RETURN count(*)",
    "in NOT EXISTS": "MATCH {outer} WHERE NOT EXISTS {{ MATCH {inner} WHERE {test} }} RETURN count(*)",
    "in COUNT": "MATCH {outer} RETURN sum(COUNT {{ MATCH {inner} WHERE {test} }})",
    "in CALL": "MATCH {outer} CALL (e) {{ MATCH {inner} WHERE {test} RETURN r }} RETURN sum(e.id * r.id)",
}
_NEAREST: Final = {
    "by LIMIT in CALL": (
        "MATCH {outer} CALL (e) {{ MATCH {inner} WHERE {test} RETURN r ORDER BY {order} LIMIT 1 }} "
        "RETURN sum(e.id * r.id)"
    ),
    "by LIMIT in COLLECT": (
        "MATCH {outer} RETURN e.id, COLLECT {{ MATCH {inner} WHERE {test} RETURN r.id ORDER BY {order} LIMIT 1 }}"
    ),
    "by an aggregate in CALL": (
        "MATCH {outer} CALL (e) {{ MATCH {inner} WHERE {test} RETURN {extreme} AS bound }} RETURN e.id, bound"
    ),
    "by an aggregate for each row": "MATCH {outer}, {inner} WHERE {test} WITH e, {extreme} AS bound RETURN e.id, bound",
    "by the first item of collect": (
        "MATCH {outer}, {inner} WHERE {test} WITH e, r ORDER BY {order} WITH e, collect(r)[0] AS r RETURN e.id, r.id"
    ),
    "by head of collect": (
        "MATCH {outer} OPTIONAL MATCH {inner} WHERE {test} WITH e, r ORDER BY e.id, {order} "
        "RETURN e.id, head(collect(r.id))"
    ),
    "by a slice in a later clause": (
        "MATCH {outer} MATCH {inner} WHERE {test} WITH e, r ORDER BY {order} WITH e, collect(r.id) AS ids "
        "RETURN e.id, ids[..1]"
    ),
}
_NEAREST_HOPS: Final = {
    "by LIMIT in CALL": "CALL (s, e) {{ {match} RETURN r ORDER BY {order} LIMIT 1 }} RETURN e.id, r.id",
    "by collect": "{match} WITH e, r ORDER BY {order} RETURN e.id, collect(r.id)[0]",
}


def _join(shape: str, forms: dict[str, str], draw: Draw, test: str, **parts: str) -> Read:
    """Return a join of ``e`` and ``r`` on ``test``, which holds where their keys are equal."""
    form = draw.choice(list(forms))
    text = forms[form]
    return Read(f"{shape}, {form}", text.format(test=test, **parts), text.format(test="r.key = e.key", **parts))


def _with_periods(shape: str, forms: dict[str, str], draw: Draw, test: str, **parts: str) -> Read:
    """Return a join of events and periods, which may have an index, and may also need an equality with few values."""
    label = draw.choice(_PERIODS)
    if label == "IndexedPeriod":
        shape += " with an index"
    if draw.chance(25):
        shape += " beside an equality"
        test = f"r.shop = e.shop AND {test}"
    return _join(shape, forms, draw, test, outer="(e:Event)", inner=f"(r:{label})", **parts)


def _compared(draw: Draw) -> tuple[str, str, str]:
    """Return the start of a period, the time of an event and the end of the period, in one type."""
    name = draw.choice(list(_TYPES))
    return f"r.lo_{name}", f"e.t_{name}", f"r.hi_{name}"


def _interval_join(draw: Draw) -> Read:
    lo, t, hi = _compared(draw)
    tests = (
        f"{lo} <= {t} AND {t} < {hi}",
        f"{lo} <= {t} < {hi}",
        f"{hi} > {t} AND {t} >= {lo}",
        f"r.lo_integer <= e.t_integer AND e.t_integer < r.lo_integer + {_WIDTH}",
        f"r.lo_integer <= e.t_integer AND r.lo_integer > e.t_integer - {_WIDTH}",
    )
    return _with_periods("an interval join", _JOINS, draw, draw.choice(tests))


def _derived_join(draw: Draw) -> Read:
    days = "duration.inDays(r.lo_date, e.t_date).days"
    tests = {
        "an open end": "r.lo_integer <= e.t_integer AND (r.until IS NULL OR e.t_integer < r.until)",
        "a difference": f"e.t_integer - r.lo_integer < {_WIDTH} AND r.lo_integer <= e.t_integer",
        "abs": f"abs(r.lo_integer + {(_WIDTH - 1) / 2} - e.t_integer) < {_WIDTH / 2}",
        "the days between": f"0 <= {days} < {_WIDTH}",
    }
    name = draw.choice(list(tests))
    return _with_periods(f"a join on {name}", _JOINS, draw, tests[name])


def _denied_join(draw: Draw) -> Read:
    lo, t, _ = _compared(draw)
    label = draw.choice(_PERIODS)
    rival = lo.replace("r.", "q.")
    start = f"MATCH (e:Event){draw.choice((',', ' MATCH', ' OPTIONAL MATCH'))} (r:{label}) WHERE"
    denial = f"NOT EXISTS {{ (q:{label}) WHERE {rival} <= {t} AND {rival} > {lo} }}"
    return Read(
        f"an as-of join of {label}, by NOT EXISTS",
        f"{start} {lo} <= {t} AND {denial} RETURN e.id, r.id",
        f"{start} r.key = e.key RETURN e.id, r.id",
    )


def _as_of_hop(draw: Draw) -> Read:
    lo, t, _ = _compared(draw)
    form = draw.choice(list(_NEAREST_HOPS))
    latest = _NEAREST_HOPS[form].format(match=f"MATCH (s)-[:PRICED]->(r) WHERE {lo} <= {t}", order=f"{lo} DESC")
    return Read(
        f"the latest neighbour, {form}",
        f"MATCH (s:Shop)-[:SOLD]->(e) {latest}",
        "MATCH (e:Event), (r:Period) WHERE r.key = e.key RETURN e.id, r.id",
    )


def _as_of_join(draw: Draw) -> Read:
    lo, t, hi = _compared(draw)
    test, order, extreme = draw.choice(
        ((f"{lo} <= {t}", f"{lo} DESC", f"max({lo})"), (f"{t} < {hi}", hi, f"min({hi})"))
    )
    return _with_periods("an as-of join", _NEAREST, draw, test, order=order, extreme=extreme)


def _or_join(draw: Draw) -> Read:
    tests = ("e.mail = r.mail OR e.phone = r.phone", "r.phone = e.phone OR r.id = e.id OR r.mail = e.mail")
    return _join("a join on OR", _JOINS, draw, draw.choice(tests), outer="(e:Contact)", inner="(r:Contact)")
