"""A second judge: the query is lowered to SQL, and DuckDB or Spark runs it on the exported graph.

The lowering shares only parser, binder and the evaluation of constants with MemoraDB, so a difference may be a bug of
either, or of the export. A refusal is only counted, if it comes before the start.

SQL does not say on which rows an expression is evaluated. An engine may therefore give rows where an expression fails
in MemoraDB, but only if they do not depend on its value: the reference must give them with any of ``STAND_INS``.
"""

from __future__ import annotations

from collections import Counter
from importlib.util import find_spec
from typing import Final

from memoradb.core.errors import MemoraDBError, UnsupportedFeature
from memoradb.core.extras import extra_hint
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax.ast import Projection, When
from memoradb.memql.syntax.walk import walk

from .agreement import Comparison, Finding, Verdict
from .engine import TIMEOUT_MS, Bench, Prepared, error_outcome
from .outcomes import Outcome
from .reference.run import Exhausted

RAN: Final = "ran"
REFUSED: Final = "were refused"
SKIPPED: Final = "were skipped"
WITH_ROWS: Final = "have a MATCH and rows"

STAND_INS: Final = (None, 1, -1_000, True, False, "a")
"""The values that replace an expression that fails, to see whether a result depends on it."""

_FAULTS: Final = ("ArithmeticOverflow at runtime", "DivisionByZero at runtime", "TypeMismatch at runtime")


def on_tables(bench: Bench, prepared: Prepared, counts: Counter[str], details: Counter[str]) -> Finding | None:
    """Judge a reading query's result on tables. Note its fate in ``counts``, and more about a run in ``details``."""
    if not all(map(find_spec, ("pyarrow", "sqlglot", "pyspark" if bench.sql_engine else "duckdb"))):
        counts[f"{SKIPPED} ({extra_hint('tables')})"] += 1
        return None
    query, message = prepared.query, ""
    try:
        found = bench.outcome_of(bench.tables.execute(query.text, query.parameters, timeout_ms=6 * TIMEOUT_MS))
    except UnsupportedFeature as error:
        if error.phase == "runtime":
            return Finding("tables", "It is refused after its start.", "rows, or an earlier refusal", error.message)
        counts[REFUSED] += 1
        return None
    except MemoraDBError as error:
        if type(error) is MemoraDBError:  # wrong even if the reference cannot decide
            return Finding("tables", "The engine rejects the SQL.", "rows, or an error of the query", error.message)
        found, message = error_outcome(error), f"\n{error}"
    counts[RAN] += 1
    details[WITH_ROWS] += bool(found.rows) and "MATCH" in query.text
    try:
        comparison = Comparison(bench, prepared)
        verdict = comparison.judge(found)
        if verdict is Verdict.WRONG and comparison.expected.error and _unaffected(bench, prepared, found):
            details["did not need a value that fails"] += 1
            return None
    except Exhausted:
        details[Verdict.EXHAUSTED.value] += 1
        return None
    if verdict is Verdict.WRONG and _is_left_open(prepared, comparison.expected, found):
        verdict = Verdict.UNDECIDED
    details[verdict.value] += 1
    if verdict is not Verdict.WRONG:
        return None
    what = "The answer on tables differs." if found.error is None else f"It fails on tables: {found.error}."
    return Finding("tables", what, comparison.expected.text(), found.text() + message)


def _is_left_open(prepared: Prepared, expected: Outcome, found: Outcome) -> bool:
    """Return whether a difference may have a legal cause that the reference does not reproduce."""
    if prepared.statement is None or expected.error:
        return False
    parts = walk(prepared.statement)
    if found.error:
        return found.error in _FAULTS and any(map(_is_computed_ahead, parts))
    # A LIMIT without ORDER BY may keep rows that shuffling hardly ever puts first.
    is_cut = any(isinstance(part, Projection) and part.limit and not part.order_by for part in parts)
    return is_cut and len(expected.rows) == len(found.rows)


def _is_computed_ahead(part: object) -> bool:
    """Return whether SQL may evaluate what MemQL skips: a subquery, or the later operand of a condition."""
    match part:
        case e.Binary(operator="AND" | "OR") | e.Comparison(operands=(_, _, _, *_)) | When():
            return True
        case _:
            return isinstance(part, (e.SubqueryExpression, e.PatternComprehension, e.PatternExpression))


def _unaffected(bench: Bench, prepared: Prepared, found: Outcome) -> bool:
    # DuckDB turns ``x + 1 > 0`` into ``x > -1``, which answers as if integers had no limit.
    if bench.reference(prepared).error == _FAULTS[0] and any(
        Comparison(bench, prepared, (beyond,)).judge(found) is not Verdict.WRONG for beyond in (2**64, -(2**64))
    ):
        return True
    tried = [Comparison(bench, prepared, (value,)) for value in STAND_INS]
    fitting = [one for one in tried if one.expected.error is None]  # a value of another type may fail in a clause
    return len(fitting) > 1 and all(one.judge(found) is not Verdict.WRONG for one in fitting)
