"""Sequencers assign log positions to changesets and report when they are committed.

This is the engine's only interface for appending to an ordered log. An embedded database commits what its local log has
made durable; a cluster member defers to its consensus group. Payloads are opaque to both.
"""

from __future__ import annotations

from typing import Protocol

from memoradb.core.errors import ReadOnlyDatabase
from memoradb.core.outcomes import patience_seconds

from ..log.writer import LogWriter


class Sequencer(Protocol):
    """Puts payloads into a total order and commits them."""

    @property
    def leads(self) -> bool:
        """Whether ``append`` accepts payloads at present."""
        ...

    @property
    def committed(self) -> int:
        """The highest committed position. Entries up to it are final."""
        ...

    @property
    def transaction(self) -> int:
        """The number of the last appended transaction. Numbering continues across restarts."""
        ...

    def append(self, payload: bytes, time_us: int) -> int:
        """Append ``payload`` at ``time_us`` (epoch microseconds). Return its position, not yet committed."""
        ...

    def wait(self, position: int) -> int:
        """Block until ``position`` is committed, and return the highest committed position.

        Raises:
            DeadlineExceeded: ``patience_seconds`` have passed.
            ConsensusError: the entry was dropped, or its outcome is unknown.
            StorageError: the log has stopped.
        """
        ...

    def close(self) -> None:
        """Finish pending writes and release resources."""
        ...


class LocalSequencer:
    """Commits entries once the local log has synced them, or on append under relaxed durability."""

    leads = True

    def __init__(self, writer: LogWriter) -> None:
        self.writer = writer

    @property
    def committed(self) -> int:
        return self.writer.committed

    @property
    def transaction(self) -> int:
        return self.writer.transaction

    def append(self, payload: bytes, time_us: int) -> int:
        return self.writer.append(payload, time_us=time_us)

    def wait(self, position: int) -> int:
        writer = self.writer
        writer.wait(position, seconds=patience_seconds())
        return writer.committed

    def close(self) -> None:
        self.writer.close()


class MemorySequencer:
    """The sequencer of in-memory databases. It assigns positions and discards the payloads."""

    leads = True

    def __init__(self) -> None:
        self.committed = 0

    @property
    def transaction(self) -> int:
        return self.committed

    def append(self, payload: bytes, time_us: int) -> int:
        self.committed += 1
        return self.committed

    def wait(self, position: int) -> int:
        return self.committed

    def close(self) -> None:
        return None


class ReadOnlySequencer:
    """The sequencer of a directory that cannot be written. It stays at the recovered position."""

    leads = True

    def __init__(self, path: str, committed: int, transaction: int) -> None:
        self._path, self.committed, self.transaction = path, committed, transaction

    def refusal(self) -> ReadOnlyDatabase:
        """Return the error for any write."""
        return ReadOnlyDatabase(
            f"{self._path} is open for reading only, since it is on a read-only disk or this user may not write to it.",
            hint="To change it, make the directory writable or copy it, and open it again.",
        )

    def append(self, payload: bytes, time_us: int) -> int:
        raise self.refusal()

    def wait(self, position: int) -> int:
        return self.committed

    def close(self) -> None:
        return None
