"""The request table: the log positions of the latest requests, so that a retried write commits only once.

Like the graph, it derives from the log and is stored in checkpoints.

A retry names, in ``terms.after``, a position from before its first attempt. If the table no longer reaches back that
far, the answer is ``OutcomeUnknown``. No clock is involved.
"""

from __future__ import annotations

import struct
import threading
from collections.abc import Iterable, Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Final

import numpy as np

from memoradb.core.errors import OutcomeUnknown
from memoradb.core.origin import FINGERPRINT

from ..disk.section import Section

CHUNK_REQUESTS: Final = 8_192
"""Requests per checkpoint file. They are forgotten together."""
CHUNKS_MAX: Final = 16
"""Number of full chunks that are kept."""

_SECTION: Final = "nodes/requests"
_ROW: Final = struct.Struct("<16sQ")
"""The hash of a request id, and its position."""


class RequestTable:
    """A bounded map from request id to log position. It has one writer; any thread may call ``find``."""

    def __init__(self, floor: int, chunks: Iterable[bytearray] = ()) -> None:
        self.floor = floor
        """The table has every request after this position."""
        self._chunks = list(chunks)
        self._positions: dict[bytes, int] | None = None
        self._lock = threading.Lock()

    @property
    def positions(self) -> dict[bytes, int]:
        """The positions by hashed id. Built on first use, since past states and most programs need none."""
        if self._positions is None:
            with self._lock:
                if self._positions is None:
                    self._positions = {key: at for chunk in self._chunks for key, at in _ROW.iter_unpack(chunk)}
        return self._positions

    def find(self, request: str, after: int | None = None) -> int | None:
        """Return a request's position, which may not be committed yet, or None if it is not in the log.

        Raises:
            OutcomeUnknown: the table does not reach back to ``after``; see ``Origin.after``.
        """
        position = (self._positions or self.positions).get(_key(request))
        if position is None and after is not None and after < self.floor:
            raise OutcomeUnknown(
                f"The request was first sent at position {after}, but only those after {self.floor} are remembered.",
                hint="Check whether it has happened before you send it as a new request.",
            )
        return position

    def add(self, request: str, position: int) -> None:
        """Record a request, and forget the oldest chunk if the table is full."""
        key, chunks = _key(request), self._chunks
        with self._lock:
            positions = {} if self._positions is None else self._positions
            if not chunks or len(chunks[-1]) >= CHUNK_REQUESTS * _ROW.size:
                if len(chunks) > CHUNKS_MAX:
                    for old, logged in _ROW.iter_unpack(chunks.pop(0)):
                        self.floor = logged  # first, because ``find`` takes no lock
                        positions.pop(old, None)
                chunks.append(bytearray())
            chunks[-1] += _ROW.pack(key, position)
            positions[key] = position

    def dump(self) -> list[Section]:
        """Return a copy as checkpoint sections. Full chunks keep their names, and therefore their files."""
        chunks = [
            Section(f"{_SECTION}-{_ROW.unpack_from(chunk)[1]}", {"rows": np.frombuffer(bytes(chunk), np.uint8)})
            for chunk in self._chunks
        ]
        return [Section(_SECTION, {}, {"floor": self.floor, "chunks": [chunk.name for chunk in chunks]}), *chunks]

    @staticmethod
    def load(sections: Mapping[str, Section]) -> RequestTable | None:
        """Rebuild the table of a checkpoint, if it has one."""
        if _SECTION not in sections:
            return None
        about = sections[_SECTION].metadata
        return RequestTable(about["floor"], (bytearray(sections[name].arrays["rows"].data) for name in about["chunks"]))


@lru_cache(1)  # a write looks its request up when it begins and when it commits, and then adds it
def _key(request: str) -> bytes:
    return blake2b(request.partition(FINGERPRINT)[0].encode(), digest_size=16).digest()
