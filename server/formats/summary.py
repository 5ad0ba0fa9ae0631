"""Encode the statement summary that the protocols send after the rows."""

from __future__ import annotations

from operator import itemgetter
from typing import Final

from msgspec.structs import asdict

from memoradb.core.counters import Counters
from memoradb.memql.notifications import NotificationKind
from memoradb.memql.result import StatementResult

_NO_CHANGES: Final = Counters()
_COUNT: Final = itemgetter(1)


def summary_value(result: StatementResult) -> dict[str, object]:
    """Return the summary as a plain map, with times in milliseconds and without zero counters or unset fields."""
    summary = result.summary
    counters = {} if summary.counters == _NO_CHANGES else dict(filter(_COUNT, asdict(summary.counters).items()))
    value: dict[str, object] = {
        "query_type": summary.query_type,
        "counters": counters,
        "rows": result.row_count if result.columns else 0,
        "time_ms": summary.time_ns / 1e6,
        "compile_ms": summary.compile_ns / 1e6,
    }
    if summary.position is not None:
        value["position"] = summary.position
    if summary.transaction is not None:
        value["transaction"] = summary.transaction
    if summary.as_of is not None:
        value["as_of"] = summary.as_of
    if summary.plan is not None:
        value["plan"] = summary.plan
        value["plan_tree"] = summary.plan_tree
    if summary.notifications:
        value["notifications"] = [n.to_dict() for n in summary.notifications]
    return value


def note_of(result: StatementResult) -> dict[str, str]:
    """Return the field ``note`` of a memory operation's answer, if there is a reason why that may be incomplete."""
    kinds = NotificationKind.EMBEDDER_LATE, NotificationKind.CHANGES_MAY_WAIT, NotificationKind.MORE_RESULTS
    codes = [kind.value.code for kind in kinds]
    notes = [note.description for note in result.summary.notifications if note.code in codes]
    return {"note": " ".join(notes)} if notes else {}
