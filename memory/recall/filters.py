"""Filters that restrict which memories recall may return."""

from __future__ import annotations

from collections.abc import Collection

import numpy as np
from msgspec import Struct

from memoradb.core.columns import BoolArray, IntArray
from memoradb.core.temporal import DateTime

from ..schema import CURRENT
from .index import NO_TIME, RecallIndex


class Filters(Struct, frozen=True):
    """A conjunction of conditions. A field that is None does not filter."""

    types: Collection[str] | None = None
    speaker: str | None = None
    session: int | None = None
    since: DateTime | None = None
    """Inclusive lower bound on the memory's time."""
    until: DateTime | None = None
    """Exclusive upper bound on the memory's time."""
    statuses: Collection[str] | None = CURRENT
    """Memories with any other status are ignored entirely, and add nothing to their neighbours' scores."""
    importance_min: int | None = None
    confidence_min: int | None = None
    ids: Collection[int] | None = None

    def allowed(self, index: RecallIndex, rows: IntArray) -> BoolArray:
        """Return a mask of the rows that pass. ``statuses`` is applied separately, by ``RecallIndex.only``."""
        allowed = np.ones(len(rows), np.bool_)
        if self.types is not None:
            types = frozenset(self.types)
            allowed &= index.holds("labels", rows, lambda labels: not types.isdisjoint(labels))
        if self.session is not None:
            allowed &= index.holds("session", rows, self.session.__eq__)
        if self.speaker is not None:
            allowed &= index.column("speaker")[rows] == index.speakers.find(self.speaker)
        if self.since is not None or self.until is not None:
            at = index.column("at")[rows]
            allowed &= at != NO_TIME
            if self.since is not None:
                allowed &= at >= self.since.utc_ns() // 1000
            if self.until is not None:
                allowed &= at < self.until.utc_ns() // 1000
        for name, least in (("importance", self.importance_min), ("confidence", self.confidence_min)):
            if least is not None:
                allowed &= index.column(name)[rows] >= least
        if self.ids is not None:
            allowed &= np.isin(index.column("memory")[rows], np.fromiter(self.ids, np.int64))
        return allowed
