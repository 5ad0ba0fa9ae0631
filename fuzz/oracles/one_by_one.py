"""The law of imports: a batch of rows leaves the graph as its rows do when they are sent one by one.

It needs no reference interpreter, so it also judges the procedures that write.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from typing import Any

from memoradb.core.errors import MemQLError

from ..strategies.queries import Query
from .agreement import Finding
from .engine import Bench


def one_by_one(graph: str, schema: Sequence[str], query: Query) -> Finding | None:
    """Run ``query`` for all of its parameter ``rows`` at once, and for each alone, and compare the graphs."""
    rows = query.parameters["rows"]
    try:
        expected = _graph_after(graph, schema, query.text, [[row] for row in rows])
        found = _graph_after(graph, schema, query.text, [rows])
    except Exception as error:
        return Finding("crash", "An exception that is no error of MemoraDB.", "rows or an error", repr(error))
    if found == expected:
        return None
    what = f"{len(rows)} rows at once leave another graph than one by one."
    return Finding("one by one", what, _summary(expected), _summary(found))


def _graph_after(graph: str, schema: Sequence[str], text: str, batches: list[list[Any]]) -> Any:
    """Return the fingerprint of the graph after all batches, or None if one fails."""
    with closing(Bench(graph)) as bench:
        for statement in schema:
            bench.database.execute(statement)
        try:
            for rows in batches:
                bench.database.execute(text, {"rows": rows})
        except MemQLError as error:
            if error.phase != "runtime":
                raise
            return None
        return bench.fingerprint()


def _summary(fingerprint: Any) -> str:
    if fingerprint is None:
        return "an error"
    nodes, relationships = fingerprint
    return f"{nodes.total()} nodes and {relationships.total()} relationships, with other labels or properties"
