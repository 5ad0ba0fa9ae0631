"""``repeats``: count the messages that repeat what a change has taken back. No write waits for this report."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Final

from msgspec import Struct

from ..call import Call
from ..operation import Operation, operation
from ..operation_result import OperationResult

_NOT_CURRENT: Final = "Messages that repeat what it said ({:,}) are no longer given as current."
_CASE_MAX: Final = 2
"""The memories of a case in the review."""


class Repeated(OperationResult, Struct):
    """The result of ``repeats``."""

    count: Annotated[int, "Number of current messages that clearly state what was taken back."]
    note: Annotated[str | None, "What has become of them."] = None


@operation()
def repeats(call: Call, number: Annotated[int, "The `transaction` number that the change returned."]) -> Repeated:
    """Count the messages that repeat what a correction, replacement or removal has taken back.

    They are marked when they are read, whether or not they were counted. Hiding returns its count itself.
    """
    from ..correcting.repeats import repeating  # these load NumPy
    from ..history.taken_back import taken_back_by

    nodes = set[int]()
    for gone in taken_back_by(call, number):
        nodes |= repeating(call, gone.id, gone.text, gone.new_text)
    return Repeated(len(nodes), note=_NOT_CURRENT.format(len(nodes)) if nodes else None)


def is_worth_counting(
    change: Operation[..., Any], inputs: Mapping[str, Any], rows: Sequence[Mapping[str, Any]]
) -> bool:
    """Return whether the answer to an operation is of a single change, which may have taken something back."""
    if not change.writes or "repeats" not in change.fields or len(rows) != 1:
        return False
    (row,) = rows
    if "similar" in change.fields:  # most new memories replace nothing
        return bool(row.get("ended") or inputs.get("supersedes"))
    return row.get("status") != "hidden" and len(row.get("ids") or ()) <= _CASE_MAX
