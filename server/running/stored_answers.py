"""Results stored with their transactions, so that a retried write gets its first answer and does not run again."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import msgspec

from memoradb.core.errors import ConnectionLost, MemoraDBError, OutcomeUnknown
from memoradb.core.limits import ANSWER_BYTES_MAX
from memoradb.core.origin import PARTIAL_ANSWER
from memoradb.core.outcomes import COMMITTED
from memoradb.memql.result import StatementResult

from ..formats.answers import decode_result, remote_error
from ..formats.http_values import json_bytes, msgpack_pieces

if TYPE_CHECKING:
    from memoradb.storage.history import Answered

KEPT_ROWS_MAX: Final = 1_000
"""Maximum rows of a result that is stored with its transaction."""

MESSAGE_MAX: Final = 10_000
"""Maximum characters of a stored error message."""

_FAILED: Final = PARTIAL_ANSWER + b"!"


def kept_answer(result: StatementResult) -> bytes:
    """Encode a result for storage with its transaction. Return empty bytes if it is too large."""
    answer = b""
    for piece in msgpack_pieces(result) if result.row_count <= KEPT_ROWS_MAX else ():
        if len(answer := answer + piece) > ANSWER_BYTES_MAX:
            return b""
    return answer


def kept_error(error: MemoraDBError) -> bytes:
    """Encode an error as the outcome of a request."""
    return _FAILED + json_bytes(error.to_dict() | {"message": error.message[:MESSAGE_MAX]})


def check_kept_error(found: Answered, query: str | None = None) -> None:
    """Raise the error that was stored as the outcome of a request, if any."""
    if found.answer and found.answer.startswith(_FAILED):
        raise remote_error(msgspec.json.decode(found.answer[len(_FAILED) :]), query)


def kept_result(found: Answered, query: str) -> StatementResult:
    """Rebuild the result of a committed statement from its stored form.

    Raises:
        ConnectionLost: the result was too large to be stored.
        OutcomeUnknown: the statement commits in batches, and may not have finished.
    """
    check_kept_error(found, query)
    if found.answer == PARTIAL_ANSWER:
        raise OutcomeUnknown(
            f"The process that ran the statement ended after committing some or all of its batches, starting with "
            f"transaction {found.transaction}.",
            hint="Check what is missing before you send it again.",
            detail=COMMITTED,
        )
    if not found.answer:
        raise ConnectionLost(
            f"The statement has happened, as transaction {found.transaction}, but its many rows were lost with the "
            "process that ran it.",
            hint="Do not send it again; read what you need.",
            detail=COMMITTED,
        )
    result = decode_result(found.answer, query)
    result.summary.position, result.summary.transaction = found.position, found.transaction
    return result
