"""Procedures that run statements: ``apoc.cypher.*``, ``when`` and ``case``, and ``apoc.periodic.*``."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import ListColumn
from memoradb.core.errors import ArgumentError, ConstraintError, LimitError, MemQLError
from memoradb.core.values import Value
from memoradb.storage.view import Counters

from ..as_of import is_timed
from ..exec.runtime.context import Context
from ..kernels.per_string import remembered
from ..options import Options
from ..procedures.registry import ProcedureMode
from ..result import StatementResult
from ..syntax.print_expressions import print_name
from ..syntax.script import split_statements
from ..syntax.tokens import tokenize
from .declare import Map, checked, choice, function, option, procedure

_SUBQUERY: Final = Options(is_subquery=True)
_COUNTS: Final = Counters.__struct_fields__
_BATCH_COUNTS: Final = _COUNTS[:7]
OUTCOME: Final = (
    "batches INTEGER, total INTEGER, timeTaken INTEGER, committedOperations INTEGER, failedOperations INTEGER, "
    "failedBatches INTEGER, retries INTEGER, errorMessages MAP, batch MAP, operations MAP"
)
"""The outputs of ``outcome``."""
_FAILURES: Final = (MemQLError, ConstraintError, LimitError)
"""The errors that fail only their batch, as in ``CALL { } IN TRANSACTIONS``."""


def run(context: Context, text: str, parameters: Map | None = None) -> StatementResult:
    """Run a statement within the calling one and with its rights. Elements pass in and out as references."""
    assert context.engine is not None
    if is_timed(text):
        raise ArgumentError("A statement within another cannot have AS OF.", hint="Write it before the outer one.")
    return context.engine.execute(text, parameters, options=_SUBQUERY, caller=context)


def statistics(counters: Counters, names: Iterable[str] = _COUNTS) -> Map:
    """Return update counts under APOC's names."""
    return {re.sub("_(.)", lambda found: found[1].upper(), name): getattr(counters, name) for name in names}


def _maps(result: StatementResult) -> Iterator[Map]:
    return (dict(zip(result.columns, row, strict=True)) for row in result.rows())


def _with_variables(text: str, names: Iterable[str], source: str = "$") -> str:
    """Let a statement use parameters, or the keys of the map ``source``, as variables."""
    items = ", ".join(f"{source}{print_name(name)} AS {print_name(name)}" for name in names)
    return f"WITH {items}\n{text}" if items else text


def _rows(context: Context, text: str | None, parameters: Map | None = None) -> Iterable[Map]:
    """Run a statement whose parameters are also variables. One without RETURN gives no row; an empty one gives one."""
    if not text or not text.strip():
        return [{}]
    used = remembered(context.memo, (_rows, text), lambda: {token.value.strip("`") for token in tokenize(text)})
    # Only the names that it uses, since a schema command cannot follow WITH.
    names = [name for name in parameters or () if name in used or name.replace("`", "``") in used]
    return _maps(run(context, _with_variables(text, names), parameters))


def _case(context: Context, pairs: list[Value], otherwise: str | None = "", parameters: Value = None) -> Iterable[Map]:
    if len(pairs) % 2:
        raise ArgumentError("The list has a condition and a statement in turn, so its length must be even.")
    chosen = (text for holds, text in zip(pairs[::2], pairs[1::2], strict=True) if checked(holds, "BOOLEAN?", "case"))
    return _rows(context, checked(next(chosen, otherwise), "STRING?", "case"), parameters)


def _many(context: Context, script: str, parameters: Map | None, config: Map | None = None) -> Iterator[Value]:
    for text in split_statements(script):
        began, result = context.clock.monotonic_ns(), run(context, text, parameters)
        yield from enumerate(_maps(result))
        if option(config, "statistics", "BOOLEAN", True):
            totals = {"rows": result.row_count, "time": _seconds(context, began)}
            yield -1, statistics(result.summary.counters) | totals


def _seconds(context: Context, began_ns: int) -> int:
    return (context.clock.monotonic_ns() - began_ns) // 10**9


def _declare(mode: ProcedureMode, what: str, prefix: str, single: str, many: str) -> None:
    procedure(f"{single}(statement STRING, params MAP?) value MAP", f"Run a statement that {what}.", _rows, mode=mode)
    procedure(
        f"{many}(statement STRING, params MAP?, config MAP?) row INTEGER, result MAP",
        f"Run a script that {what}.",
        _many,
        mode=mode,
    )
    procedure(
        f"{prefix}when(condition BOOLEAN?, ifQuery STRING, elseQuery STRING?, params MAP?) value MAP",
        f"Run one of two statements, which {what}.",
        lambda context, holds, text, otherwise="", given=None: _rows(context, text if holds else otherwise, given),
        mode=mode,
    )
    procedure(
        f"{prefix}case(conditionals LIST, elseQuery STRING?, params MAP?) value MAP",
        f"Run the statement after the first true condition, which {what}.",
        _case,
        mode=mode,
    )


_declare("READ", "only reads", "", "cypher.run", "cypher.runManyReadOnly")
_declare("WRITE", "may write", "do.", "cypher.doIt|cypher.runWrite|cypher.runSchema", "cypher.runMany")


@function("cypher.runFirstColumnMany(STRING, MAP?) LIST")
def _first_column(context: Context, text: str, parameters: Map | None) -> list[Value]:
    """The first column of a statement that only reads."""
    reader = context.procedures.lookup("apoc.cypher.run")
    assert reader is not None
    rows = reader.call([text, parameters], context)
    assert isinstance(rows, list)
    return [next(iter(row["value"].values()), None) for row in rows]


function(
    "cypher.runFirstColumnSingle(STRING, MAP?) ANY",
    "The first value of a statement that only reads.",
    lambda context, text, parameters: next(iter(_first_column(context, text, parameters)), None),
)

# --- batches


def _batch(context: Context, text: str, each: list[Map]) -> list[StatementResult]:
    """Run a statement with each map of parameters, all or nothing.

    The batch commits if the calling statement has no transaction of its own; see ``memql.batched``.
    """
    context.check()

    def work(inner: Context) -> list[StatementResult]:
        inner.procedure = context.procedure
        return [run(inner, text, parameters) for parameters in each]

    if context.commit is not None:
        return context.commit(work, [Batch({"parameters": ListColumn(each)}, len(each))])
    with context.writer.nested():
        return work(context)


def outcome(done: list[int], failed: list[int], seconds: int = 0, retries: int = 0, errors: Value = None) -> Value:
    """Return the ``OUTCOME`` of batches, given the sizes of those that were done and of those that failed."""
    errors = dict(errors or {})
    batches, operations = (
        {"total": measure(done + failed), "committed": measure(done), "failed": measure(failed), "errors": errors}
        for measure in (len, sum)
    )
    totals = batches["total"], operations["total"], seconds, sum(done), sum(failed), len(failed), retries
    return *totals, errors, batches, operations


@procedure(
    "periodic.iterate(cypherIterate STRING, cypherAction STRING, config MAP?) "
    f"{OUTCOME}, wasTerminated BOOLEAN, failedParams MAP, updateStatistics MAP",
    mode="WRITE",
    commits=True,
)
def _iterate(context: Context, source: str, action: str, config: Map | None) -> Iterator[Value]:
    """Run an action for the rows of a statement, in batches. A batch that fails is undone and counted."""
    size, given = option(config, "batchSize", "INTEGER", 10_000), option(config, "params", "MAP", {})
    if size < 1:
        raise ArgumentError(f"`batchSize` is 1 or more, not {size}.")
    mode = option(
        config, "batchMode", "STRING", "batch" if option(config, "iterateList", "BOOLEAN", True) else "single"
    )
    mode = choice(mode, {name: name for name in ("batch", "single", "batch_single")}, "batch mode")
    tries, shown = 1 + max(option(config, "retries", "INTEGER", 0), 0), option(config, "failedParams", "INTEGER", -1)
    began, found = context.clock.monotonic_ns(), run(context, source, given)
    used = {token.value.lstrip("$").strip("`") for token in tokenize(action) if token.type == "PARAM"}
    if mode == "single" or (used - given.keys()) & {*found.columns}:  # it takes a row's values as parameters
        mode, action = "single", _with_variables(action, found.columns)
    elif mode == "batch" and "_batch" not in used:
        action = f"UNWIND $_batch AS _batch {_with_variables(action, found.columns, '_batch.')}"
    run(context, f"EXPLAIN {action}")  # a mistake in the text is an error, and not a failure of every batch
    rows, done, failed, retries = _maps(found), list[int](), list[int](), 0
    errors, samples, updates = Counter[str](), {}, Counter(statistics(Counters(), _BATCH_COUNTS))
    while batch := list(islice(rows, size)):
        common = given | {"_batch": batch, "_count": sum(done) + sum(failed)}
        for attempt in range(tries):
            retries += attempt > 0
            try:
                results = _batch(context, action, [common | row for row in batch] if mode == "single" else [common])
            except _FAILURES as error:
                if attempt + 1 == tries:
                    errors[error.message] += 1
                    samples |= {str(len(done) + len(failed)): batch[:shown]} if shown >= 0 else {}
                    failed.append(len(batch))
            else:
                for result in results:
                    updates.update(statistics(result.summary.counters, _BATCH_COUNTS))
                done.append(len(batch))
                break
    yield *outcome(done, failed, _seconds(context, began), retries, errors), False, samples, dict(updates)


@procedure(
    "periodic.commit(statement STRING, params MAP?) updates INTEGER, executions INTEGER, runtime INTEGER, batches "
    "INTEGER, failedBatches INTEGER, batchErrors MAP, failedCommits INTEGER, commitErrors MAP, wasTerminated BOOLEAN",
    mode="WRITE",
    commits=True,
)
def _commit(context: Context, text: str, given: Map | None = None) -> Iterator[Value]:
    """Repeat a statement with LIMIT, each time as a batch, until it returns 0 or fails."""
    if all(token.value.upper() != "LIMIT" for token in tokenize(text)):
        raise ArgumentError("The statement of `apoc.periodic.commit` needs a LIMIT.")
    run(context, f"EXPLAIN {text}")
    began, total, executions, errors = context.clock.monotonic_ns(), 0, 0, {}
    try:
        while True:
            (result,) = _batch(context, text, [(given or {}) | {"_count": executions, "_total": total}])
            if not (updates := sum(checked(row[0], "INTEGER", "apoc.periodic.commit") for row in result.rows())):
                break
            total, executions = total + updates, executions + 1
    except _FAILURES as error:
        errors[error.message] = 1
    yield total, executions, _seconds(context, began), executions + 1, len(errors), errors, 0, {}, False
