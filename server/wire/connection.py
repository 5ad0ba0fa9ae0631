"""The byte level of a wire connection: framing, decoding, backpressure and the bounds of ``transport.traffic``."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from typing import TypeVar, cast

from memoradb.core.errors import DeadlineExceeded, LimitError, MemoraDBError, RemoteProtocolError
from memoradb.core.limits import FRAME_BYTES_MAX

from ..formats.frames import Arrival, Frame, FrameDecoder, FrameType, encode_frame
from ..formats.messages import Failure, Message, RequestMessage, Run, from_frame, from_large_frame, to_frame
from ..scheduler import limit_current
from ..transport.decoding import ON_LOOP_BYTES, short_fields
from ..transport.traffic import SMALL_BYTES, Payload, Watchdog, admit, connections, no_room, stalled

T = TypeVar("T")


def _decode_in_time(frame: Frame) -> Message:
    """Decode a large frame. A statement that runs out of time comes back empty, and fails in its turn as overdue."""
    fields = short_fields(frame.payload) if frame.type == FrameType.RUN else {}
    number, timeout_ms = fields.get("id"), fields.get("timeout_ms")
    limit_current(timeout_ms)
    try:
        return from_large_frame(frame)
    except DeadlineExceeded:
        if type(number) is not int:
            raise
        return Run(number, "", timeout_ms=0)


class FrameConnection(asyncio.Protocol):
    """Delivers a client's messages in order. The subclass calls ``_answered`` once for each request, in order."""

    _transport: asyncio.Transport

    def __init__(self) -> None:
        self._decoder = FrameDecoder(is_bounded=True)
        self._arrivals: deque[Arrival] = deque()
        self._decoding: asyncio.Task[None] | None = None
        self._unanswered, self._sizes = Payload(is_owed=True), deque[int]()
        self._reading, self._writing = Watchdog(), Watchdog()
        self._writable = asyncio.Event()
        self._writable.set()
        self._sending: Payload | None = None
        self._welcomed = False

    def _received(self, message: Message) -> None:
        """Handle a message. An error closes the connection."""
        raise NotImplementedError

    async def _off_loop(self, work: Callable[[], T]) -> T:
        """Run cancellable work in a worker."""
        raise NotImplementedError

    # --- asyncio callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        try:
            admit(self)
        except LimitError as error:
            self._refuse(error)

    def connection_lost(self, exc: Exception | None) -> None:
        connections.discard(self)
        self._reading.stop()
        self.resume_writing()
        self._arrivals.clear()
        self._unanswered.close()
        self._sizes.clear()
        self._decoder.partial.abandon()
        if self._decoding is not None:
            self._decoding.cancel()

    def eof_received(self) -> bool:
        try:
            self._decoder.end()
        except RemoteProtocolError as error:
            self._refuse(error)
        self.close()
        return False

    def pause_writing(self) -> None:
        self._writable.clear()
        self._writing.watch(self.abort)

    def resume_writing(self) -> None:
        self._writable.set()
        self._writing.stop()

    def data_received(self, data: bytes) -> None:
        try:
            if len(data) <= ON_LOOP_BYTES and self._decoding is None and (frame := self._decoder.whole(data)):
                self._deliver_alone(from_frame(frame), len(frame.payload))
                return
            if arrivals := self._decoder.split(data):
                self._reading.stop()
                self._arrivals += arrivals
                self._deliver_arrivals()
            if not self._welcomed and self._decoder.partial.size > SMALL_BYTES:
                raise RemoteProtocolError("The first message must be a short HELLO.")
            self._regulate(len(data))
        except MemoraDBError as error:
            self._refuse(error)
        except MemoryError:
            self._refuse(no_room())

    # --- receiving

    def _deliver_arrivals(self) -> None:
        while self._arrivals and self._decoding is None:
            arrival = self._arrivals.popleft()
            if arrival.payload.size <= ON_LOOP_BYTES:
                self._deliver(from_frame(arrival.frame()), arrival.payload.size)
            else:
                self._decoding = asyncio.create_task(self._decode(arrival))

    async def _decode(self, arrival: Arrival) -> None:
        try:
            self._deliver(await self._off_loop(lambda: _decode_in_time(arrival.frame())), arrival.payload.size)
            self._decoding = None
            self._deliver_arrivals()
            self._regulate()
        except MemoraDBError as error:
            self._refuse(error)
        finally:
            arrival.payload.close()

    def _deliver_alone(self, message: Message, size: int) -> None:
        """Deliver a small message that came with no other, so that answering it at once is fair to other clients."""
        self._deliver(message, size)
        self._regulate()

    def _deliver(self, message: Message, size: int) -> None:
        if isinstance(message, RequestMessage):
            self._expect_answer(size)
        self._received(message)

    def _expect_answer(self, size: int) -> None:
        """Count a request as in flight, until ``_answered``."""
        self._sizes.append(size)
        self._unanswered.count(size)

    def _answered(self) -> None:
        """Stop counting the oldest request as in flight."""
        if self._sizes:
            self._unanswered.count(-self._sizes.popleft())
            self._regulate()

    def _regulate(self, moved: int = 0) -> None:
        """Stop reading while the client is far ahead. Otherwise expect it to finish the frame it has begun."""
        is_ahead = self._unanswered.size > FRAME_BYTES_MAX or (len(self._sizes) > 1 and self._unanswered.lacks_room)
        if self._arrivals or is_ahead:
            self._transport.pause_reading()
            self._reading.stop()
            return
        self._transport.resume_reading()
        if self._decoder.is_inside_frame:
            self._reading.watch(lambda: self._refuse(stalled()), moved)

    # --- sending

    async def _stream(self, frames: Payload) -> None:
        self._sending = frames
        try:
            for number, step in enumerate(frames.steps()):
                if number:
                    await asyncio.sleep(0)  # a fast reader must not keep the loop to itself
                await self._writable.wait()
                self._write(step)
        finally:
            self._sending = None
            frames.close()

    def _write(self, data: bytes) -> None:
        if not self._transport.is_closing():
            self._transport.write(data)

    def _send(self, message: Message) -> None:
        write = self._write if self._sending is None else self._sending.add  # never into the middle of a frame
        write(encode_frame(to_frame(message)))

    def _refuse(self, error: MemoraDBError) -> None:
        """Send a connection-level error and close the connection."""
        self._decoder.partial.abandon()
        self._send(Failure(-1, error.to_dict()))
        self.close()

    def close(self) -> None:
        """Close the connection after flushing buffered data, if the client reads it in time."""
        if not self._transport.is_closing():
            self._transport.close()
            self._reading.stop()
            self._reading.watch(self.abort)

    def abort(self) -> None:
        """Close the connection immediately."""
        self._transport.abort()
