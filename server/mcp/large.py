"""Carry the arguments of a large tool call past the SDK, which parses each message in one call on the event loop.

They are decoded in pieces on a thread. The SDK sees a ticket in their place, which ``attached`` redeems.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from functools import partial
from hashlib import blake2b
from typing import Any, Final
from weakref import WeakValueDictionary

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import DeadlineExceeded
from memoradb.storage.log.io_thread import IoThread

from ..running.thread_pool import run_into
from ..transport.traffic import SMALL_BYTES, Payload
from .catalogue import TIMEOUT_MS

REQUEST_BYTES_MAX: Final = 4 << 20
"""Maximum bytes of a request over HTTP, and of what the SDK parses."""

VALUES_MAX: Final = 32_768
"""Maximum commas and opening brackets in a large message that the SDK parses."""

_TICKET: Final = "memoradb/detached"
_HALF: Final = re.compile(rb"\\u[dD][89a-fA-F]")
_ESCAPE: Final = re.compile(rb"\\(?:\\|ud[89ab]..\\ud[c-f]..|(ud[89a-f][0-9a-f]{2}))", re.IGNORECASE)
"""An escaped backslash, a surrogate pair, or, as the group, half of one."""


@dataclass
class Detached:
    """Arguments that can be redeemed, and that count as in flight, for as long as this is referenced."""

    arguments: dict[str, Any]
    source: Payload
    decoding_ns: int = 0


_detached: Final[WeakValueDictionary[str, Detached]] = WeakValueDictionary()
_clock: Final[Clock] = SystemClock()
_thread: Final = IoThread()
"""Not a session's worker: the client is not known before its message is decoded, and no database may be open yet."""


async def detach(message: Payload, limit_ms: int | None = None) -> tuple[bytes, Detached | None]:
    """Return the message for the SDK, and what was taken out of it. ``limit_ms`` is the server's time limit."""
    if message.size <= SMALL_BYTES:
        return _without_halves(message.take()), None
    token, arrived_ns = Cancellation(_clock), _clock.monotonic_ns()
    try:
        text, kept = await _in_thread(partial(_detach, message, token, arrived_ns, limit_ms))
    finally:
        token.cancel()  # stops the thread if this task was cancelled
    if kept is not None:
        kept.decoding_ns = _clock.monotonic_ns() - arrived_ns
    return text, kept


def _in_thread[T](call: Callable[[], T]) -> asyncio.Future[T]:
    future = Future[T]()
    _thread.submit(partial(run_into, future, call))
    return asyncio.wrap_future(future)


def attached(arguments: dict[str, Any] | None) -> tuple[dict[str, Any], int]:
    """Return the arguments that the client sent, given those that the SDK saw, and the nanoseconds of decoding."""
    ticket = (arguments := arguments or {}).get(_TICKET)
    found = _detached.get(ticket) if isinstance(ticket, str) else None
    return (arguments, 0) if found is None else (found.arguments, found.decoding_ns)


def _without_halves(text: bytes) -> bytes:
    """Replace each half of a surrogate pair, as a client leaves it when it cuts an emoji. The SDK would refuse it."""
    if not _HALF.search(text):
        return text
    return _ESCAPE.sub(lambda found: rb"\ufffd" if found[1] else found[0], text)


def _is_quick(text: bytes) -> bool:
    return len(text) <= REQUEST_BYTES_MAX and sum(text.count(mark) for mark in b",[{") <= VALUES_MAX


def _decoded(text: bytes, token: Cancellation, arrived_ns: int, limit_ms: int | None) -> Any:
    """Decode a message. A query that runs out of time loses its parameters; its session then refuses it as late."""
    from ..transport.decoding import decode_json
    from ..transport.envelope import without_parameters

    match envelope := without_parameters(text):
        case {"params": {"arguments": {"parameters": {}, **others}}}:
            for limit in (others.get("timeout_ms", TIMEOUT_MS), limit_ms):
                if type(limit) is int:
                    token.end_by(arrived_ns + limit * 1_000_000)
    previous = CURRENT.set(token)
    try:
        return decode_json(text)
    except DeadlineExceeded:
        return envelope
    finally:
        CURRENT.reset(previous)


def _detach(
    source: Payload, token: Cancellation, arrived_ns: int, limit_ms: int | None
) -> tuple[bytes, Detached | None]:
    from ..formats.http_values import json_bytes, json_pieces
    from ..transport.decoding import MALFORMED

    if _is_quick(text := _without_halves(source.take())):
        return text, None
    try:
        message, kept = _decoded(text, token, arrived_ns, limit_ms), None
        match message:
            case {"method": "tools/call", "params": {"arguments": dict(arguments)}}:
                ticket = blake2b(text).hexdigest()  # the same when a relay repeats the call
                kept = _detached.setdefault(ticket, Detached(arguments, source))
                if arguments.get("parameters"):
                    kept.arguments = arguments  # the earlier call may have run out of time without them
                message["params"]["arguments"] = {_TICKET: ticket}
        if _is_quick(text := b"".join(json_pieces(message))):
            return text, kept
        # The SDK answers what follows as an invalid request, or as a parse error.
        number = message.get("id") if isinstance(message, dict) else None
        number = number if type(number) is int or (type(number) is str and len(number) <= SMALL_BYTES) else None
        return json_bytes({"jsonrpc": "2.0", "id": number, "method": "", "params": "too large"}), None
    except (*MALFORMED, TypeError):
        return b"{", None
