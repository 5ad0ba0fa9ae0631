"""Map errors to HTTP statuses and problem documents (RFC 9457)."""

from __future__ import annotations

from http import HTTPStatus
from typing import Any, Final

from memoradb.core import errors

from ..access.authority import FORBIDDEN, THROTTLED
from ..formats.http_values import json_bytes

CLIENT_CLOSED_REQUEST: Final = 499
"""The non-standard status that proxies use when the client disconnects or cancels."""

_STATUS: tuple[tuple[type[errors.MemoraDBError], int], ...] = (
    (errors.AuthenticationError, 401),
    (errors.ConstraintError, 409),
    (errors.DeadlineExceeded, 504),  # browsers would send the statement again after a 408
    (errors.Cancelled, CLIENT_CLOSED_REQUEST),
    (errors.TransactionError, 409),
    (errors.QueryMemoryExceeded, 503),
    (errors.QuotaExceeded, 429),
    (errors.LimitError, 400),
    (errors.EntityNotFound, 404),
    (errors.HistoryUnavailable, 410),
    (errors.MemQLError, 400),
    (errors.ProtocolError, 400),
    (errors.DatabaseNotFound, 404),
    (errors.ConfigurationError, 400),
    (errors.EmbedderUnavailable, 503),
    (errors.TargetUnavailable, 503),
    (errors.BackupError, 409),
    (errors.ForeignDirectory, 409),
    (errors.DiskFull, 507),
    (errors.ReadOnlyDatabase, 503),
    (errors.DatabaseClosed, 503),
    (errors.DatabaseLocked, 503),
    (errors.MembershipRefused, 409),
    (errors.ConsensusError, 503),
)

_CODE_STATUS: Final = {FORBIDDEN: 403, THROTTLED: 429, "Neo.TransientError.Security.AuthProviderFailed": 503}
_LIMIT_STATUS: Final = {"HTTP_BODY_BYTES_MAX": 413, "STALL_SECONDS": 408, "CONNECTIONS_MAX": 503, "QUOTA SIZE": 507}


def status_of(error: errors.MemoraDBError) -> int:
    """Return the HTTP status for an error."""
    if isinstance(error, errors.AuthenticationError | errors.MemQLError) and error.code in _CODE_STATUS:
        return _CODE_STATUS[error.code]
    if isinstance(error, errors.LimitError) and error.limit in _LIMIT_STATUS:
        return _LIMIT_STATUS[error.limit]
    for kind, status in _STATUS:
        if isinstance(error, kind):
            return status
    return 500


def title_of(status: int) -> str:
    """Return the reason phrase of a status."""
    return "Client Closed Request" if status == CLIENT_CLOSED_REQUEST else HTTPStatus(status).phrase


def problem(error: errors.MemoraDBError, status: int) -> bytes:
    """Encode a problem document. ``detail`` is the message; ``text`` adds the caret, hint and codes."""
    fields: dict[str, Any] = error.to_dict()
    reason = fields.pop("detail")
    body = {"type": "about:blank", "title": title_of(status), "status": status, "detail": fields.pop("message")}
    # ``type`` must be a URI, so the class name goes in ``error``.
    name = fields.pop("type")
    return json_bytes({**fields, **body, "error": name, "reason": reason, "text": str(error)})


def refusal(error: errors.MemoraDBError) -> bytes:
    """Encode a whole response, for a connection that is closed before it reaches a handler."""
    status = status_of(error)
    body = problem(error, status)
    headers = f"Content-Type: application/problem+json\r\nContent-Length: {len(body)}\r\nConnection: close"
    return f"HTTP/1.1 {status} {title_of(status)}\r\n{headers}\r\n\r\n".encode() + body
