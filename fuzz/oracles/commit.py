"""A read in a transaction gives what it gives after the commit, with labels and keys in the same order."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any, Final

from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Node, Path, Relationship
from memoradb.database import Database, Transaction

from ..strategies.queries import Query
from .agreement import Comparison, Finding, Verdict
from .engine import CHANGES, TIMEOUT_MS, Bench, Prepared
from .outcomes import Outcome, contrasted, same
from .reference.run import Exhausted
from .steps import Steps

RENAMINGS: Final = (
    "CREATE (n:Z:Y {z: 1, y: 2}) DELETE n",
    "MATCH (n) WHERE n.id % 2 = 0 SET n:X:Y:Z:B:A, n.z = 1, n.w = 2, n.y = 3, n.s = 'a'",
    "MATCH ()-[r]->() SET r.z = 1, r.w = 2, r.s = 'a'",
    "CREATE (n:C:W:Z:A {z: 1, x: 2, u: 3})-[:R {z: 1, u: 2, x: 3}]->(n) SET n.t = 4",
)
"""Writes that use old and new labels and keys, in other orders than the database has them."""

NAME_READS: Final = (
    Query("MATCH (n) RETURN id(n), n, labels(n), keys(n), keys(properties(n)), keys(n {.*})", {}),
    Query("MATCH ()-[r]->() RETURN id(r), r, keys(r), keys(properties(r))", {}),
    Query("MATCH (n) RETURN labels(n), keys(n), count(*)", {}),
)
"""Reads that show the order of names, which generated queries avoid. Each has only one right answer."""


def before_and_after_commit(bench: Bench, query: Query) -> Finding | None:
    """Run a read after some writes, or reads after a write, inside the transaction and after its commit."""
    if query.writes:
        if "IN TRANSACTIONS" in query.text:
            return None
        return _compare(bench.graph, [query], NAME_READS, Steps((":begin",)))
    graph = [Query(bench.graph, {})] if bench.graph else []
    renamings = [Query(text, {}) for text in RENAMINGS]
    changes = [Query(text, {}) for text in CHANGES]
    reads = [query, *NAME_READS]
    finding = _compare("", graph + renamings, reads, Steps(RENAMINGS, before_graph=(":begin",)))
    return finding or _compare(bench.graph, changes + renamings, reads, Steps((":begin", *CHANGES, *RENAMINGS)))


def _compare(graph: str, writes: Sequence[Query], reads: Sequence[Query], steps: Steps) -> Finding | None:
    """Compare each read before and after the commit of ``writes``, which the shell makes by ``steps``."""
    with closing(Bench(graph)) as own:
        try:
            with own.database.transaction() as transaction:
                for write in writes:
                    transaction.execute(write.text, write.parameters, timeout_ms=TIMEOUT_MS)
                inside = [_read(own, transaction, read) for read in reads]
        except MemoraDBError:
            if len(writes) == 1:  # a generated write may fail
                return None
            raise
        own.load_graph()
        for read, before in zip(reads, inside, strict=True):
            before.rows = own.forms(before.shown)  # the new elements are known by now
            after = _read(own, own.database, read)
            if _differs(own, read, before, after):
                what = f"The answer to {read.text} differs before the commit."
                steps = replace(steps, after=(read.text, ":commit", read.text))
                return Finding("commit", what, *contrasted(after, before), steps)
    return None


def _read(bench: Bench, runner: Database | Transaction, query: Query) -> Outcome:
    return bench.outcome(lambda: runner.execute(query.text, query.parameters, timeout_ms=TIMEOUT_MS))


def _differs(bench: Bench, read: Query, before: Outcome, after: Outcome) -> bool:
    if same(before, after):
        return set(_name_orders(before.shown)) != set(_name_orders(after.shown))
    if read in NAME_READS:
        return True
    # The commit changes the statistics, and another plan may choose other rows for a LIMIT or reorder a `collect`.
    try:
        return Comparison(bench, Prepared.of(read)).judge(before) is Verdict.WRONG
    except Exhausted:
        return False


def _name_orders(value: Any) -> Iterator[tuple[Any, ...]]:
    """Yield the labels and keys of each node and relationship in a value, in their order."""
    match value:
        case Node():
            yield "node", value.id, tuple(value.labels), tuple(value.properties)
        case Relationship():
            yield "relationship", value.id, tuple(value.properties)
        case Path():
            yield from _name_orders([*value.nodes, *value.relationships])
        case dict():
            yield from _name_orders(list(value.values()))
        case list() | tuple():
            for item in value:
                yield from _name_orders(item)
        case _:
            pass
