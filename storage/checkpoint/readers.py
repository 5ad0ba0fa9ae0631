"""The reads of the history that are under way in this process, which keep its beginning from being removed.

``disk.holds`` does the same for other processes, at the price of a synced file. As there, a reader enters itself and
then looks for a removal, and a removal announces itself and then looks for readers. At least one sees the other.

Only the beginning needs this. Any later checkpoint may go at any time, since an earlier one gives the same states.

The readers are the replay of a past state, an erasure and a purge. Expiry still hides the beginning on time, and
removes its files at the next sweep. A feed of changes keeps nothing, since its reader may pause for any time; it ends
with ``HistoryUnavailable``.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import Final, TypeVar

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import before_wait, check_cancelled

POLL_SECONDS: Final = 0.005
"""Interval at which a reader looks whether a removal has ended."""

_T = TypeVar("_T")


class HistoryReaders:
    """Any thread may read. Removals take turns by the checkpointer's lock, and never wait for a reader."""

    def __init__(self) -> None:
        self._positions: list[int] = []
        self._removing_before = 0

    def keeping(self, position: int, read: Callable[[], _T]) -> _T:
        """Call ``read``, during which the history loses nothing from ``position`` on.

        If that part is being removed already, wait for the end of that first. The wait can be cancelled.
        """
        with sections.CRITICAL:  # from entering to the duty to leave
            self._positions.append(position)
            try:
                return sections.interruptibly(self._read_after_removal, position, read)
            finally:
                self._positions.remove(position)

    def _read_after_removal(self, position: int, read: Callable[[], _T]) -> _T:
        while position < self._removing_before:
            before_wait()
            check_cancelled()
            time.sleep(POLL_SECONDS)
        return read()

    @contextmanager
    def removing(self, before: int) -> Generator[bool]:
        """Yield whether the block may remove the history before a position. If not, the caller tries again later."""
        self._removing_before = before
        try:
            yield min(self._positions.copy(), default=before) >= before
        finally:
            self._removing_before = 0
