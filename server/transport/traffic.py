"""Bounds on connections, on bytes in flight and on the time a transfer may stall.

They count per process, because all its servers and protocols share its memory and file descriptors.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import LimitError, QueryMemoryExceeded
from memoradb.core.limits import CONNECTIONS_MAX, IN_FLIGHT_BYTES_MAX, QUERY_MEMORY_BYTES, STALL_SECONDS
from memoradb.core.ram.heap import give_back_freed_memory

if TYPE_CHECKING:
    from asyncio import TimerHandle

SMALL_BYTES: Final = 64 << 10
"""Messages of up to this many bytes are sent in one write, and are never refused for lack of room."""

STEP_BYTES: Final = 256 << 10
"""Bytes by which a transfer must advance within ``STALL_SECONDS``, and bytes per write."""

SPARE_FILES: Final = 256
"""Descriptors that connections leave free. A listener accepts a hundred clients before it refuses the first."""

connections: Final[set[object]] = set()
"""The open connections. Each removes itself when it closes."""

_held: Final[dict[int, int]] = {}
"""Bytes by id of each large payload. Every access is one atomic operation, since a finalizer cannot take a lock."""


def connections_max() -> int:
    """Return the limit of connections. It leaves descriptors for the database's files, and for refusing clients."""
    if sys.platform == "win32":
        return CONNECTIONS_MAX
    import resource

    files, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    if files == resource.RLIM_INFINITY:
        return CONNECTIONS_MAX
    return min(CONNECTIONS_MAX, max(files - SPARE_FILES, files // 4))


def admit(connection: object) -> None:
    """Add to ``connections``, or raise ``LimitError`` if there are too many."""
    if len(connections) >= (most := connections_max()):
        hint = "Raise its limit of open files (ulimit -n, or LimitNOFILE)." if most < CONNECTIONS_MAX else None
        raise LimitError(f"The server has {most} connections already.", limit="CONNECTIONS_MAX", value=most, hint=hint)
    connections.add(connection)


def bytes_in_flight() -> int:
    """Return the bytes held by large requests and responses."""
    return sum(_held.values())


def no_room() -> QueryMemoryExceeded:
    """Return the error for a message that exceeds the bound on bytes in flight, or the machine's memory."""
    return QueryMemoryExceeded(
        "The server has no memory left for a request or result of this size.",
        limit="IN_FLIGHT_BYTES_MAX",
        value=IN_FLIGHT_BYTES_MAX,
        hint="Try again later, or send and return less at once.",
    )


class Payload:
    """The bytes of a request or response. They count as in flight until it is closed or no longer referenced."""

    __slots__ = ("_is_owed", "_pieces", "size")

    def __init__(self, pieces: Iterable[bytes] = (), *, is_owed: bool = False) -> None:
        """``is_owed`` marks the result of a write, which has happened and so is not refused because of others."""
        self._pieces: deque[bytes] = deque()
        self._is_owed = is_owed
        self.size = 0
        try:
            for piece in pieces:
                self.add(piece)
        except BaseException as error:
            self.close()
            if isinstance(error, MemoryError):
                raise no_room() from None
            raise

    @property
    def lacks_room(self) -> bool:
        """Whether this is large and the other payloads have used up the bound."""
        return self.size > SMALL_BYTES and bytes_in_flight() - self.size >= IN_FLIGHT_BYTES_MAX

    def count(self, size: int) -> None:
        """Count ``size`` more bytes, or fewer if negative. Raise ``QueryMemoryExceeded`` if there is no room."""
        self.size += size
        if self.size > SMALL_BYTES:
            _held[id(self)] = self.size
            if (not self._is_owed and self.lacks_room) or self.size > QUERY_MEMORY_BYTES:
                self.close()
                raise no_room()
        elif size < 0:
            _held.pop(id(self), None)

    def add(self, piece: bytes) -> None:
        """Append a piece and ``count`` it."""
        self.count(len(piece))
        if self._pieces and len(self._pieces[-1]) + len(piece) <= SMALL_BYTES:
            self._pieces[-1] += piece  # tiny pieces would each cost an object and a packet
        else:
            self._pieces.append(piece)

    def take(self) -> bytes:
        """Remove and return all bytes. They still count, in place of what the caller decodes from them."""
        pieces, self._pieces = self._pieces, deque()
        try:
            return b"".join(pieces)  # releases the interpreter lock from 1 MiB on
        except MemoryError:
            raise no_room() from None

    def steps(self) -> Iterator[bytes]:
        """Remove and yield the bytes, at most ``STEP_BYTES`` at a time."""
        while self._pieces:
            piece = self._pieces.popleft()
            for start in range(0, len(piece), STEP_BYTES):
                yield piece[start : start + STEP_BYTES]

    def close(self) -> None:
        """Free the bytes."""
        self._pieces.clear()
        self.size = 0
        _held.pop(id(self), None)

    __del__ = close

    def abandon(self) -> None:
        """Free the bytes of a transfer that broke off, and return their memory to the system."""
        is_large = len(self._pieces) > 1
        self.close()
        if is_large:
            give_back_freed_memory()


class Watchdog:
    """Calls back on the event loop when a transfer has not advanced by ``STEP_BYTES`` within ``STALL_SECONDS``."""

    _timer: TimerHandle | None = None
    _moved = 0

    def watch(self, give_up: Callable[[], object], moved: int = 0) -> None:
        """Start or continue to watch a transfer that has just advanced by ``moved`` bytes."""
        self._moved += moved
        if self._timer is None or self._moved >= STEP_BYTES:
            import asyncio  # only now, since clients load this module

            self.stop()
            self._timer = asyncio.get_running_loop().call_later(STALL_SECONDS, give_up)

    def stop(self) -> None:
        """Stop watching."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._moved = None, 0


def stalled() -> LimitError:
    """Return the error for a request that stopped arriving."""
    return LimitError(
        f"The rest of the request did not arrive within {STALL_SECONDS} s.", limit="STALL_SECONDS", value=STALL_SECONDS
    )
