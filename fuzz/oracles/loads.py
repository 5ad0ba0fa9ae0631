"""The law of loads: a subquery that writes runs in batches, with the graph, counters and error of single rows."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from typing import Any, NamedTuple

from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import ConstraintError, MemQLError
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.exec.runtime.operator import Frame, Operator
from memoradb.memql.exec.writes.merge import Merge
from memoradb.memql.session import Options

from ..strategies.queries import Query
from .agreement import Finding
from .engine import Bench, Prepared


class _Run(NamedTuple):
    answer: str
    """The rows and counters, or the error."""
    graph: Any
    single_rows: int
    """How often the MERGE of ``a``, the first node of the load, ran for one row."""


def batched_load(graph: str, schema: Sequence[str], query: Query, is_hostile: bool) -> Finding | None:
    """Compare a load with row-by-row execution, and unless it ``is_hostile``, with the reference interpreter."""
    expected = _run(graph, schema, query, Options(disabled_rules=("batch_updates",)))
    found = _run(graph, schema, query, Options())
    if found.answer != expected.answer:
        return Finding("load", "A batch has other rows, counters or errors.", expected.answer, found.answer)
    if found.graph != expected.graph:
        return Finding("load", "A batch leaves another graph.", "the graph of single rows", "another")
    if is_hostile:  # the reference has no constraints, and the order of several matches is unspecified
        return None
    if found.single_rows:
        return Finding("load", "An ordinary load runs row by row.", "batches", f"{found.single_rows} single rows")
    with closing(Bench(graph)) as bench:
        reference = bench.reference(Prepared.of(query))
    if found.graph != reference.graph:
        return Finding("load", "The reference leaves another graph.", reference.text(), found.answer)
    return None


def _run(graph: str, schema: Sequence[str], query: Query, options: Options) -> _Run:
    with closing(Bench(graph)) as bench:
        for statement in schema:
            bench.database.execute(statement)
        with _noting_sizes() as sizes:
            try:
                result = bench.database.execute(query.text, query.parameters, options=options)
                answer = f"{result.rows} {result.summary.counters}"
            except ConstraintError as error:
                answer = re.sub(r"\d+", "", error.message)  # it names new nodes, whose ids are unspecified
            except MemQLError as error:
                if error.phase != "runtime":
                    raise
                answer = f"{type(error).__name__}: {error.message}"
        return _Run(answer, bench.fingerprint(), sizes.count(1))


@contextmanager
def _noting_sizes() -> Iterator[list[int]]:
    """Collect the number of outer rows of each run of a MERGE of ``a``."""
    sizes: list[int] = []
    batches = Context.batches

    def noted(context: Context, operator: Operator, frame: Frame) -> Iterator[Batch]:
        if isinstance(operator, Merge) and operator.describe().split()[0] == "a":
            sizes.append(frame.n)
        return batches(context, operator, frame)

    Context.batches = noted  # pyright: ignore[reportAttributeAccessIssue]
    try:
        yield sizes
    finally:
        Context.batches = batches
