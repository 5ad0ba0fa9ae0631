"""Put the entries that the document index lacks into it. Storage has removed those that a commit outdates.

A commit makes the entries of its new memories, and a few others. So does a search, for what has come by another way.
The rest is left to a background job. The next checkpoint stores what it has done, so the next process goes on there.

A commit does this after it is durable, outside the writer lock. The job goes newest first, works half of the time, and
takes about two seconds for each 10,000 memories. If searches come between the commits, a commit also prepares the
full-text index for the next one.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import msgspec
import numpy as np
from pyroaring import BitMap

from memoradb.core.clock import monotonic
from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import uninterrupted
from memoradb.core.errors import MemoraDBError
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.background.job import Policy
from memoradb.storage.documents.values import Records
from memoradb.storage.store.search_indexes import is_fulltext
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import GraphView

from ..memo import MEMOS
from ..schema import TEXT_INDEX
from ..state import State
from .fields import MARKS, stored_of
from .reader import RULES
from .values import COLUMNS, Computed

FEW: Final = 64
"""The entries of older memories that a commit or a search makes itself. They take about 5 ms."""
NEW_MAX: Final = 20_000
"""The most new memories whose entries a commit waits for."""
STEP: Final = 256
"""The entries that are made together. Each needs about 3 KB meanwhile."""

_POLICY: Final = Policy("index", is_awaited=False)
_RECORD: Final = np.dtype(list(RULES.columns), align=True)
_encode: Final = msgspec.msgpack.Encoder().encode


def entries_of(view: GraphView, slots: IntArray) -> tuple[Records, list[bytes]]:
    """Return the doc values and the encoded stored fields of some nodes."""
    values, records = Computed(view, slots), np.zeros(len(slots), _RECORD)
    for name in COLUMNS:
        records[name] = values[name]
    stored = stored_of(values)
    first_marks = np.array([one.marks[0] if one.marks else 0 for one in stored])
    for bit, name in enumerate(MARKS):
        records[name] = first_marks & 1 << bit
    records["is_long"] = [len(one.marks) > 1 for one in stored]
    return records, list(map(_encode, stored))


class Upkeep:
    """Fills the index of one database. Thread-safe."""

    def __init__(self, state: State) -> None:
        self._storage = state.engine.storage
        self._job = self._storage.supervisor.add(_POLICY, self._step, "documents")

    def catch_up(self, first_new: int | None = None) -> None:
        """Make the entries that are quick to make, and those of the memories from the slot ``first_new`` on."""
        snapshot = self._storage.store.snapshot()
        if not (lacking := _lacking(snapshot)):
            return
        count = 0 if first_new is None else lacking.range_cardinality(first_new, snapshot.nodes_top)
        count = count if count <= NEW_MAX else 0
        if len(lacking) - count <= FEW or snapshot.store.builder is None:  # without threads, each call does a part
            count += FEW
        elif self._job.due_ns is None and not self._job.is_stepping:
            self._job.start()
        try:
            with uninterrupted():
                _fill(snapshot, lacking[max(0, len(lacking) - count) :])
        except Exception as error:  # the caller needs no entry, and its commit must not seem to fail
            self._job.failed(error)
        else:
            if count >= len(lacking) and self._job.failure is not None:
                self._job.succeeded()

    def follow(self, first_new: int) -> None:
        """Run ``catch_up`` after a commit, and prepare the full-text index for the next search."""
        self.catch_up(first_new)
        snapshot = self._storage.store.snapshot()
        if (index := snapshot.store.indexes.get(TEXT_INDEX)) and is_fulltext(index) and index.is_settled:
            with suppress(MemoraDBError), uninterrupted():  # the next search reports it
                index.reader(snapshot.position, snapshot.text_graph()).prepare()

    def _step(self) -> float | None:
        """Make the newest entries that are lacking, since those are asked for most."""
        started, snapshot = monotonic(), self._storage.store.snapshot()
        lacking = _lacking(snapshot)
        _fill(snapshot, lacking[max(0, len(lacking) - STEP) :])
        if lacking and (builder := snapshot.store.builder) is not None:
            builder.on_rebuilt()
        return monotonic() - started if len(lacking) > STEP else None  # leaves half of the time to searches


def _lacking(snapshot: Snapshot) -> BitMap:
    index = snapshot.store.documents
    if index.rules is not RULES:
        index.adopt(RULES)
    return snapshot.nodes_with_label(RULES.label) - index.values.slots


def _fill(snapshot: Snapshot, nodes: BitMap) -> None:
    memos = MEMOS.set(None)  # those of a restricted caller must get no text of another space
    try:
        for first in range(0, len(nodes), STEP):
            slots = slots_of(nodes[first : first + STEP])
            snapshot.store.documents.put(slots, *entries_of(snapshot, slots), snapshot.position)
    finally:
        MEMOS.reset(memos)
