"""Results stored with their transactions, so that a retried write gets its first answer and does not run again."""

from __future__ import annotations

from typing import Final

from memoradb.core.errors import ConnectionLost
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered

from .client.answers import decode_result
from .http.values import msgpack_result

CLOCK_STEP_US: Final = 5_000_000
"""How far the clock may have been set back while a request was under way."""

KEPT_ROWS_MAX: Final = 1_000
"""Rows of a write's answer that are kept with its transaction."""


def kept_answer(result: StatementResult) -> bytes:
    """What is kept of an answer for a client that asks again; empty where that would be too much."""
    return msgpack_result(result) if result.row_count <= KEPT_ROWS_MAX else b""


def kept_result(found: Answered, query: str) -> StatementResult:
    """The answer of a statement that was done, of what was kept with its transaction.

    Raises:
        ConnectionLost: its rows were too many to be kept.
    """
    if not found.answer:
        raise ConnectionLost(
            f"The statement has happened, as transaction {found.transaction}, but its many rows were lost with the "
            "process that ran it.",
            hint="Do not send it again; read what you need.",
        )
    result = decode_result(found.answer, query)
    result.summary.position, result.summary.transaction = found.position, found.transaction
    return result
