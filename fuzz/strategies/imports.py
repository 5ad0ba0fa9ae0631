"""Generate imports: statements that write for each of ``$rows``, and must do so as if the rows came one by one.

A clause sees all effects of the clauses before it, for all rows. So a statement has either one clause that writes, or
several inside a subquery, which finishes for one row before it starts for the next. Outside that subquery it reads only
the ``id`` and label of the anchors, which nothing changes.
"""

from __future__ import annotations

from typing import Any, Final

from memoradb.core.limits import BATCH_ROWS, GROUPING_ROWS_MIN, KERNEL_ROWS_MIN
from memoradb.memql.exec.subqueries.output_slices import SLICE_ROWS
from memoradb.memql.exec.writes.merge import HUB_DEGREE_MIN, SHARED_ROWS_MIN
from memoradb.memql.exec.writes.update import WRITE_ROWS

from .drawing import Draw
from .queries import Query

THRESHOLDS: Final = tuple(sorted({2, KERNEL_ROWS_MIN, SHARED_ROWS_MIN, HUB_DEGREE_MIN, GROUPING_ROWS_MIN}))
"""The numbers of rows or keys from which the engine takes another way."""
LARGE_THRESHOLDS: Final = (SLICE_ROWS, WRITE_ROWS, BATCH_ROWS)
"""The numbers of rows at which the engine cuts a batch. One by one, so many take seconds."""

_KEYS_MAX: Final = 300
"""Each key may add a relationship between two anchors, and a MERGE there compares all of them."""
_ANCHORS: Final = 3
_LABELS: Final = ("A", "B", "C")
_TYPES: Final = ("R", "S")

_SOURCES: Final = (
    "UNWIND $rows AS row MATCH (u:Anchor {id: row.u}), (v:Anchor {id: row.v})",
    "UNWIND $rows AS row MATCH (u:Anchor {id: row.u}) MATCH (v:$(row.anchor) {id: row.v})",
    "UNWIND $rows AS row LET first = row.u FILTER row.x <> 1 MATCH (u:Anchor {id: first}), (v:Anchor {id: row.v})",
    "UNWIND $rows AS row RETURN row NEXT MATCH (u:Anchor {id: row.u}) OPTIONAL MATCH (v:Anchor {id: row.v})",
)

_MERGED_NODES: Final = (
    "(e:A {k: row.k})",
    "(e:$(row.label) {k: row.k})",
    "(e:$(row.labels) {k: row.k})",
    "(e:A:$(row.label) {k: row.k})",
    "(e:$(row.label) {k: row.k, x: row.x})",
    "(e:$(row.label))",
)
_MERGED_PATHS: Final = (
    "(u)-[e:R]->(v)",
    "(u)-[e:$(row.type)]->(v)",
    "(u)-[e:$(row.type) {k: row.k}]-(v)",
    "(u)-[:R]->(e:A {k: row.k})",
    "(u)-[:$(row.type)]->(e:$(row.label) {k: row.k})",
)
_ON_MERGE: Final = (
    "",
    "ON CREATE SET e.n = 1 ON MATCH SET e.n = coalesce(e.n, 0) + 1",
)
_CHANGING_LATER_ROWS: Final = (
    "ON MATCH SET e.x = row.x",
    "ON CREATE SET e.k = row.x",
    "ON MATCH SET e += {k: row.x}",
    "ON CREATE SET u.n = u.n + 1",
    "ON MATCH SET e.n = u.n, u.n = u.n + 1",
)
_UPDATES: Final = (
    "SET u.n = u.n + row.x",
    "SET u.n = v.n + 1",
    "SET u += {n: (u.n * 3 + row.x) % 1000}",
    "SET u:$(row.label), u.n = size(labels(v))",
    "SET u.n = apoc.node.degree(v) + v.n % 7",
    "REMOVE u:$(row.label)",
    "CREATE (:$(row.label) {k: row.k, n: u.n})",
    "CREATE (u)-[:$(row.type) {n: COUNT { (u)-->() }}]->(v)",
    "FOREACH (step IN range(1, row.x) | SET u.n = (u.n + v.n + step) % 1000)",
)
_CALLS: Final = (
    "apoc.create.setProperty(u, 'n', u.n + 1) YIELD node",
    "apoc.create.setProperty(u, 'n', (v.n + row.x) % 1000) YIELD node",
    "apoc.create.setProperties(u, ['n', 'm'], [u.n + 1, v['n']]) YIELD node",
    "apoc.create.addLabels(u, CASE WHEN v:A THEN ['B'] ELSE [row.label] END) YIELD node",
    "apoc.create.node([row.label], {k: row.k, n: COUNT { (:A) }}) YIELD node",
    "apoc.create.relationship(u, row.type, {n: apoc.node.degree(u)}, v) YIELD rel",
    "apoc.merge.node([row.label], {k: row.k}, {n: 0}, {x: row.x}) YIELD node",
    "apoc.merge.relationship(u, row.type, {}, {n: COUNT { (u)--() }}, v) YIELD rel",
    "apoc.convert.setJsonProperty(u, 'json', size(coalesce(u.json, '')) * 99 % 1001)",
    "apoc.do.when(u.n >= row.x, 'SET u.n = u.n - x RETURN 1', '', {u: u, x: row.x}) YIELD value",
    "apoc.do.when(NOT EXISTS { (u)-[:S]->(v) }, 'CREATE (u)-[:S]->(v) RETURN 1', '', {u: u, v: v}) YIELD value",
    "apoc.cypher.doIt('SET u.n = n + 1 RETURN 1', {u: u, n: properties(v).n}) YIELD value",
)
_INNER_READS: Final = (
    "",
    "FILTER u.n % 2 = 0 ",
    "MATCH (w:$(row.label) {k: row.k}) WITH count(w) AS found ",
    "OPTIONAL MATCH (u)-[old:$(row.type)]->(v) WITH count(old) AS found FILTER found < 2 ",
)


def generate_base(draw: Draw) -> tuple[str, list[str]]:
    """Generate the graph that an earlier import has left, and the statements that create its indexes."""
    parts = [f"(a{number}:Anchor {{id: {number}, n: {draw.integer(0, 9)}}})" for number in range(_ANCHORS)]
    for key in range(draw.choice((1, 0, 4, 2 * HUB_DEGREE_MIN * _ANCHORS))):
        labels = ":".join(draw.some(_LABELS, 2) or _LABELS[:1])
        parts.append(f"(a{key % _ANCHORS})-[:{draw.choice(_TYPES)} {{k: {key}}}]->(:{labels} {{k: {key // 2}}})")
    indexes = [f"CREATE INDEX FOR (n:{label}) ON (n.k)" for label in draw.some(_LABELS, 2)]
    return f"CREATE {', '.join(parts)}", indexes


def generate_import(draw: Draw, size: int | None = None) -> Query:
    """Generate an import. Without a ``size``, it has as many rows as a threshold, or one more or less."""
    is_large = size is not None
    size = size or draw.choice(THRESHOLDS) + draw.integer(-1, 1)
    keys = draw.choice((2, SHARED_ROWS_MIN - 1, SHARED_ROWS_MIN + 1)) if draw.chance(40) else min(size, _KEYS_MAX)
    rows = [_row(draw, number % keys) for number in range(size)]
    if is_large:  # several steps, of which one reads what the rows before have made, would take quadratic time
        write = draw.choice(("{}", "CALL (row, u, v) {{ {} FINISH }}")).format(_write(draw))
    elif draw.chance(30):
        inner = " ".join(_step(draw) for _ in range(draw.integer(1, 3)))
        write = f"CALL (row, u, v) {{ {draw.choice(_INNER_READS)}{inner} FINISH }}"
    else:
        write = _write(draw)
    end = draw.choice(("FINISH", "RETURN count(*)", "RETURN u LIMIT 1"))
    return Query(f"{draw.choice(_SOURCES)}\n{write}\n{end}", {"rows": rows}, writes=True)


def _row(draw: Draw, key: int) -> dict[str, Any]:
    return {
        "k": key,
        "x": draw.integer(0, 3),
        "u": draw.integer(0, _ANCHORS - 1),
        "v": draw.integer(0, _ANCHORS - 1),
        "anchor": "Anchor",
        "label": draw.choice(_LABELS),
        "labels": draw.some(_LABELS, 2) or ["A"],
        "type": draw.choice(_TYPES),
    }


def _step(draw: Draw) -> str:
    """Generate a write that leaves one row. The matches of a MERGE would multiply what later steps create."""
    write = _write(draw)
    return f"{write} WITH {'count(*)' if 'merge' in write.lower() else '1'} AS done"


def _write(draw: Draw) -> str:
    match draw.integer(0, 4):
        case 0 | 1:
            pattern = draw.choice(_MERGED_PATHS if draw.chance(40) else _MERGED_NODES)
            return f"MERGE {pattern} {draw.choice(_CHANGING_LATER_ROWS if draw.chance(40) else _ON_MERGE)}"
        case 2:
            return draw.choice(_UPDATES)
        case _:
            return f"CALL {draw.choice(_CALLS)}"
