"""All that relies on Tornado's private attributes or on its read loop. Each assumption has a test of its own.

Steering that loop saves three system calls a request.
"""

from collections.abc import Callable
from contextlib import suppress
from socket import SHUT_WR
from ssl import SSLSocket
from typing import Any

from tornado.iostream import IOStream, SSLIOStream

from memoradb.core.errors import RemoteProtocolError

from .errors import refusal


def has_whole_body(request: Any) -> bool:
    """Return whether the last part of a streamed body has arrived."""
    return request._body_future.done()


class NotingStream(IOStream):
    """Calls ``note_activity`` before each system call, since a long task would take over the interpreter there.

    It also saves three system calls of a short request.
    """

    is_background = False
    """Whether the latest request was a window's, for which no task stands back."""
    session: object = None
    """What ``short_query`` keeps between requests."""
    on_wait: Callable[[], None] | None = None
    """Called whenever a read has to wait for the client."""
    was_half_sent = False
    """What the listener found at its last inspection of this request."""
    _was_read_wanted = False
    _skips_read = False
    """Whether the next read finds nothing without asking the system. If there is data, the selector says so."""

    def __init__(self, unused: IOStream, note_activity: Callable[[], None]) -> None:
        assert unused.socket is not None
        super().__init__(unused.socket, unused.max_buffer_size, unused.read_chunk_size)
        self._is_new = self._is_plain = not isinstance(self, SSLIOStream)
        self._note_activity = note_activity
        super().set_nodelay(True)

    def set_nodelay(self, value: bool) -> None:
        """Leave Nagle's algorithm off. Tornado would switch it twice for each response, but we write no small parts."""

    @property
    def is_half_sent(self) -> bool:
        """Whether it waits for the rest of a TLS handshake, or of what is being read."""
        is_in_handshake = isinstance(self.socket, SSLSocket) and self.socket.version() is None
        return is_in_handshake or (super().reading() and self._read_buffer_size > 0)

    def reading(self) -> bool:
        """Stay in the selector until data comes that no read wants. Tornado would leave it between headers and body."""
        return self._was_read_wanted or super().reading()

    def read_from_fd(self, buf: bytearray | memoryview) -> int | None:
        count = None if self._skips_read else self._receive(buf)
        if self._is_plain:  # TLS has a buffer of its own, which no selector sees
            self._was_read_wanted = super().reading()
            self._skips_read = bool(count) and not self._was_read_wanted  # buffer only one chunk ahead
        if count is None and self.on_wait is not None:
            self.on_wait()
        return count

    def _receive(self, buf: bytearray | memoryview) -> int | None:
        if not self.is_background:
            self._note_activity()
        count = super().read_from_fd(buf)
        if count and self._is_new:
            self._is_new = False
            if 0 in buf[: min(count, 8)]:  # binary, such as TLS or our wire protocol, which would wait for an answer
                super().write_to_fd(memoryview(refusal(RemoteProtocolError("This port speaks plain HTTP."))))
                return 0
        return count

    def write_to_fd(self, data: memoryview) -> int:
        if not self.is_background:
            self._note_activity()
        self._skips_read = self._is_plain  # the client cannot have replied yet
        try:
            return super().write_to_fd(data)
        finally:
            del data  # as in Tornado: a traceback must not keep the buffer exported

    def close_fd(self) -> None:
        """End the response before closing, which resets the connection if a refused request's body is unread."""
        assert self.socket is not None
        with suppress(OSError):  # the client has left
            self.socket.shutdown(SHUT_WR)
        super().close_fd()


class NotingTlsStream(NotingStream, SSLIOStream):
    """The same over TLS."""
