"""A connection of a binary protocol: admission, time limits, flow control, the order of answers, and closing.

A protocol decodes bytes in ``_receive``, passes each request to ``_enqueue``, and then calls ``_proceed``. The requests
come back to its ``_serve`` one at a time, inside the socket's callback until one of them has to wait.

The time limit for signing in does not apply to a local process that has shown the holder's secret.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any, Final, Protocol, cast

from memoradb.core.errors import LimitError, MemoraDBError
from memoradb.core.limits import FRAME_BYTES_MAX

from .eager import start_eagerly
from .traffic import SMALL_BYTES, STEP_BYTES, Payload, Watchdog, admit, connections, no_room, stalled

AHEAD_MAX: Final = 4_096
"""Waiting requests beyond which the socket is not read. Until then, a cancellation or a hang-up is noticed at once."""


class Decoder(Protocol):
    """What a connection needs to know about the message that is arriving."""

    partial: Payload

    @property
    def is_inside_frame(self) -> bool: ...


class Connection[M](asyncio.Protocol):
    """One client, whose requests have the type ``M``."""

    _transport: asyncio.Transport
    _turn_requests = 1
    """Pipelined requests after which other clients get the loop. Short statements would not yield by themselves."""
    _is_signed_in = False
    """Set by the protocol. A client has ``STALL_SECONDS`` to sign in, and may then stay idle."""

    def __init__(self, decoder: Decoder, registry: set[Any]) -> None:
        """The connection is in its server's ``registry`` while it is open."""
        self._arriving, self._registry = decoder, registry
        self._waiting: deque[tuple[M, int]] = deque()
        self._unanswered, self._unanswered_count = Payload(is_owed=True), 0
        self._worker: asyncio.Task[None] | None = None
        self._is_held = False
        """Whether the queue waits for the answer to a request that has bypassed it, until ``_release``."""
        self._reading, self._writing = Watchdog(), Watchdog()
        self._writable = asyncio.Event()
        self._writable.set()
        self.ended = asyncio.Event()
        """Set when the connection is gone, and its last request has ended."""

    # --- what a protocol supplies

    def _receive(self, data: bytes) -> None:
        """Decode bytes. An error closes the connection."""
        raise NotImplementedError

    async def _serve(self, message: M) -> None:
        """Answer a request. An error closes the connection. There may be no task until this first waits."""
        raise NotImplementedError

    def _send_refusal(self, error: MemoraDBError) -> None:
        """Send the error that closes the connection."""
        raise NotImplementedError

    def _flush(self) -> None:
        """Write the answers that the protocol has collected."""

    # --- asyncio callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        self._registry.add(self)
        try:
            admit(self)
        except LimitError as error:
            self._refuse(error)
        self._regulate()

    def connection_lost(self, exc: Exception | None) -> None:
        connections.discard(self)
        self._registry.discard(self)
        self._reading.stop()
        self.resume_writing()
        self._waiting.clear()
        self._unanswered.close()
        self._arriving.partial.abandon()
        if self._worker is None:
            self.ended.set()
        else:
            self._worker.add_done_callback(lambda _: self.ended.set())
            self._worker.cancel()
            self._worker = None  # its traceback holds the unsent result, which must not wait for the collector

    def data_received(self, data: bytes) -> None:
        try:
            self._receive(data)
        except MemoraDBError as error:
            self._refuse(error)
        except MemoryError:
            self._refuse(no_room())

    def eof_received(self) -> None:
        self.close()

    def pause_writing(self) -> None:
        self._writable.clear()
        self._writing.watch(self.abort)

    def resume_writing(self) -> None:
        self._writable.set()
        self._writing.stop()

    # --- the order of answers

    def _enqueue(self, message: M, size: int) -> None:
        self._count(1, size)
        self._waiting.append((message, size))

    def _proceed(self, moved: int = 0, has_new_message: bool = False) -> None:
        """Serve the waiting requests, after ``moved`` bytes have arrived."""
        if self._waiting and self._worker is None and not self._is_held:
            self._worker = start_eagerly(self._work())
        self._regulate(STEP_BYTES if has_new_message else moved)  # each message has its own time to arrive

    def _release(self) -> None:
        self._is_held = False
        if self._waiting:  # not at once, since a write may be answered inside another client's statement
            asyncio.get_running_loop().call_soon(self._proceed)

    async def _work(self) -> None:
        served = 0
        try:
            while self._waiting and not self._transport.is_closing():
                if served == self._turn_requests or not self._writable.is_set():
                    served = 0
                    await self._pace()
                    continue
                message, size = self._waiting.popleft()
                await self._serve(message)
                served += 1
                self._count(-1, -size)
                if self._worker is not None:
                    self._regulate()
            self._flush()
        except MemoraDBError as error:
            self._refuse(error)
        finally:
            self._worker = None

    # --- flow control

    def _count(self, requests: int, size: int) -> None:
        """Count requests and their bytes as in flight, or as answered if negative."""
        self._unanswered_count += requests
        self._unanswered.count(size)

    def _is_ahead(self) -> bool:
        bytes_max = FRAME_BYTES_MAX if self._is_signed_in else SMALL_BYTES
        if len(self._waiting) > AHEAD_MAX or self._unanswered.size > bytes_max:
            return True
        return self._unanswered_count > 1 and self._unanswered.lacks_room

    def _regulate(self, moved: int = 0) -> None:
        """Stop reading while the client is far ahead. Expect it to sign in, and to finish the message it has begun."""
        if self._transport.is_closing():
            return
        if is_ahead := self._is_ahead():
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()
        if not self._is_signed_in or (self._arriving.is_inside_frame and not is_ahead):
            self._reading.watch(lambda: self._refuse(stalled()), moved if self._is_signed_in else 0)
        else:
            self._reading.stop()

    async def _pace(self) -> None:
        """Give other clients a turn, and wait until this one has room for more."""
        await asyncio.sleep(0)
        await self._writable.wait()

    def _write(self, data: bytes) -> None:
        if not self._transport.is_closing():
            self._transport.write(data)

    # --- closing

    def _refuse(self, error: MemoraDBError) -> None:
        self._arriving.partial.abandon()
        self._send_refusal(error)
        self.close()

    def close(self) -> None:
        """Close the connection after its last answers, if the client reads them in time."""
        if not self._transport.is_closing():
            self._flush()
            self._transport.close()
            self._reading.stop()
            self._reading.watch(self.abort)

    def abort(self) -> None:
        """Close the connection immediately."""
        self._transport.abort()
