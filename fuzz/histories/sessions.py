"""Checks the session guarantees read-your-writes and monotonic reads (Terry et al. 1994).

Both checks compare the log positions reported with replies. Each process is one session. Operations without a position
are ignored.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from .operations import Operation
from .text import brief_line_of
from .verdict import Anomaly, Verdict


def check_read_your_writes(history: Sequence[Operation]) -> Verdict[Operation]:
    """Check that no read is at an earlier log position than a previous write of the same process."""
    return _check(history, "own write not read", lambda op: op.kind != "read")


def check_monotonic_reads(history: Sequence[Operation]) -> Verdict[Operation]:
    """Check that no read is at an earlier log position than a previous read of the same process."""
    return _check(history, "read went back", lambda op: op.kind == "read")


def _check(history: Sequence[Operation], name: str, counts: Callable[[Operation], bool]) -> Verdict[Operation]:
    """Check that no read falls behind an earlier operation of its process for which ``counts`` is true."""
    furthest: dict[int, tuple[int, Operation]] = {}
    for op in sorted(history, key=lambda op: (op.invoked, op.returned)):
        if op.position is None or op.outcome != "ok":
            continue
        position, before = furthest.get(op.process, (op.position, op))
        if op.kind == "read" and op.position < position:
            lines = (f"p{op.process} had seen the log up to {position}.", brief_line_of(before), brief_line_of(op))
            return Verdict("invalid", (Anomaly(name, "\n  ".join(lines), (before, op)),))
        if counts(op) and op.position >= position:
            furthest[op.process] = op.position, op
    return Verdict("valid")
