"""The history of a data directory: its own log and, on a cluster's member, ``opening.past`` before that."""

from __future__ import annotations

from collections.abc import Iterator

from ..checkpoint.beginning import PAST, past_end
from ..disk.vfs import Vfs
from ..store.graph_store import GraphStore
from .log_records import LogRecords
from .records import Entry, Mark


class JoinedRecords:
    """Presents both logs as one ``Records``, once they meet."""

    def __init__(self, vfs: Vfs, path: str, uuid: str) -> None:
        self._vfs, self._path, self._uuid = vfs, path, uuid
        self.own = self._earlier = LogRecords(vfs, path, uuid)
        self._end = 0

    def _seam(self) -> int:
        """Return the position at which the logs meet, or 0."""
        end = past_end(self._vfs, self._path)
        if end != self._end:  # its files may have been replaced
            self._earlier, self._end = LogRecords(self._vfs, f"{self._path}/{PAST}", self._uuid), end
        return end if end and end >= self.own.horizon else 0

    def _at(self, position: int) -> LogRecords:
        return self._earlier if position < self._seam() else self.own

    @property
    def horizon(self) -> int:
        return self._at(0).horizon

    def entries(self, after: int, upto: int) -> Iterator[Entry]:
        if 0 <= after < (seam := self._seam()):
            yield from self._earlier.entries(after, min(upto, seam))
            after = seam
        yield from self.own.entries(after, upto)

    def base(self, position: int) -> GraphStore:
        return self._at(position).base(position)

    def distance(self, position: int) -> int:
        return self._at(position).distance(position)

    def mark_at(self, position: int) -> Mark:
        return self._at(position).mark_at(position)

    def mark_of_transaction(self, transaction: int) -> Mark:
        mark = self.own.mark_of_transaction(transaction)
        is_earlier = mark.transaction >= transaction and self._seam()
        return self._earlier.mark_of_transaction(transaction) if is_earlier else mark

    def mark_of_time(self, time_us: int) -> Mark:
        mark = self.own.mark_of_time(time_us)
        return self._earlier.mark_of_time(time_us) if mark.time_us > time_us and self._seam() else mark

    def forget(self) -> None:
        self.own.forget()
        self._earlier.forget()

    def metrics(self) -> dict[str, int | float]:
        return self.own.metrics()
