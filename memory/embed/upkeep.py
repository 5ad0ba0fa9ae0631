"""Embed memories in the background, outside the transactions that store them.

An embedder may be slow or fail, so writers never wait for it; a text is searchable by its words before it has a vector.
On opening, memories without a vector from the current embedder are queued. Later ones are picked up from the change
feed, and ``backlog`` orders them. Failed texts are retried one at a time with exponential backoff. A text that keeps
failing while the embedder works for others is skipped until it changes or the store is opened again.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final, Protocol

import numpy as np
from pyroaring import BitMap64

from memoradb.core.clock import monotonic
from memoradb.core.columnar.columns import BoolArray, ConstantColumn, IntArray
from memoradb.core.columnar.vector_columns import VectorColumn, matrix_of, vector_column
from memoradb.core.encoding.packed_vectors import VECTOR, Layout, Packed
from memoradb.core.errors import ConsensusError, HistoryUnavailable, WriteConflict
from memoradb.core.retry import service_pause_seconds
from memoradb.storage.background.job import Policy
from memoradb.storage.view import Element, GraphView

from ..model.cues import EMBEDDED, with_cues
from .backlog import Backlog, live_slots
from .embedder import TEXT_MAX, Embedder, Misconfigured, Outage, checked_vectors
from .index import CURRENT, missing_vector_index

if TYPE_CHECKING:
    from memoradb.storage.changeset import Changeset
    from memoradb.storage.engine import Engine
    from memoradb.storage.transactions.transaction import Transaction

BATCH: Final = 32
"""Texts per call of the embedder."""
COMMITTED_MAX: Final = 8 * BATCH
"""Vectors per commit, if the embedder makes that many within ``GATHER_SECONDS``."""
PAUSE_SECONDS_MAX: Final = 60.0
REFUSALS_MAX: Final = 5
"""Failures of a single text, about a second apart and each followed by a success with another, before it is skipped."""
GATHER_SECONDS: Final = 0.05
"""Pause after catching up, so that memories stored one by one share a commit of vectors."""
IDLE_SECONDS: Final = 5.0
"""Interval at which an idle upkeep checks whether a question has revealed a new vector length."""
FOLLOWER_SECONDS: Final = 0.5
"""Interval at which the upkeep of a cluster's follower checks whether it leads."""
_SCANNED: Final = 1_024
OVERDUE_SECONDS: Final = 120.0
"""Time after which a program's own function counts as hanging. That is twice the limit of a request to a service."""


class Database(Protocol):
    """The part of a database that ``VectorUpkeep`` uses."""

    @property
    def storage(self) -> Engine: ...


class VectorUpkeep:
    """Tracks the memories that need a vector and embeds them batch by batch."""

    _policy = Policy("embedding", (1.0, PAUSE_SECONDS_MAX), is_awaited=False, overdue_seconds=OVERDUE_SECONDS)

    def __init__(self, database: Database, embedder: Embedder) -> None:
        self._database = database
        self._embedder = embedder
        self._place = CURRENT
        self._lengths: set[int] = set()
        """Vector lengths seen. Each causes one scan, so an embedder that keeps changing cannot cause endless work."""
        self._position: int | None = None
        """Log position up to which changes have been read; None before the initial scan."""
        self._has_followed = False
        """Whether another member of the cluster did the work at the last step."""
        self._new = Backlog()
        """The nodes whose text needs a vector."""
        self._failed: dict[int, int] = {}
        """Node ids to retry singly when nothing is new, and how often each has failed while the embedder worked."""
        self._skipped: set[int] = set()
        self._interrupted = BitMap64()
        """Those of ``_failed`` that failed while the embedder did not work. They return to ``_new`` when it does."""
        self._returned = BitMap64()
        """Those that have returned. None does so twice, since its own text may be what stops the embedder."""
        self._probes = 0
        self._awaits_commit = False
        """Whether a commit should wake the job."""
        supervisor = database.storage.supervisor
        self.job = supervisor.add(self._policy, self._scheduled_step, embedder.name, lambda: self.waiting)

    @property
    def error(self) -> str | None:
        """The last failure, until the embedder works again."""
        return failure.text if (failure := self.job.failure) else None

    @property
    def waiting(self) -> int:
        """The number of queued memories."""
        return len(self._new) + len(self._failed)

    @property
    def skipped(self) -> int:
        """The number of memories without a vector because the embedder fails on their texts."""
        return len(live_slots(self._database.storage.snapshot(), list(self._skipped)))

    def step(self) -> float | None:
        """Embed and commit some texts. Return the seconds to wait at most afterwards, or None to wait for a commit."""
        if not self._database.storage.leads:
            self._position, self._has_followed = self._database.storage.position, True
            self._new, self._failed, self._skipped = Backlog(), {}, set()
            return None
        if self._has_followed:  # find out what the previous leader left undone
            self._position, self._has_followed = None, False
        self._follow()
        view = self._database.storage.snapshot()
        ids = self._new.first(view, COMMITTED_MAX)
        for id in ids:  # a changed text starts afresh
            self._skipped.discard(id)
            self._failed.pop(id, None)
        ids = ids or list(islice(self._failed, 1))
        if not ids:
            return None
        texts = _texts(view, ids)
        vectors: dict[int, Packed] = {}
        done, pause, works, deadline = 0, 0.0, True, monotonic() + GATHER_SECONDS
        while batch := ids[done : done + BATCH]:
            try:
                if some := {id: texts[id] for id in batch if id in texts}:
                    vectors |= self._embed(some)
            except Exception as error:  # third-party code may raise anything
                works = self._works(error)
                pause = self._refuse(batch, error) if works else self._fail(batch, error)
                break
            done += BATCH
            if monotonic() > deadline:
                break
        if vectors:
            self._write(texts, vectors)
            self._index()
        self._take(ids[:done])
        if works:
            self.job.succeeded()
            self._resume()
        return pause

    def _resume(self) -> None:
        """Give back their places to the nodes that met an outage, which were the most valuable ones."""
        ids = [id for id in self._interrupted - self._returned if id in self._failed]
        self._take(ids)
        self._new.add(BitMap64(ids), are_fresh=False)
        self._returned.update(ids)
        self._interrupted.clear()

    def _works(self, error: Exception) -> bool:
        """Return whether the embedder works for another text after an error, which was then caused by the texts."""
        if isinstance(error, Outage | Misconfigured):
            return False
        self._probes += 1  # a new text each time, since an embedder may have a cache
        try:
            self._embed({0: f"text {self._probes}"})
        except Exception:  # third-party code may raise anything
            return False
        return True

    def _refuse(self, ids: list[int], error: Exception) -> float:
        """Queue nodes whose texts fail for a retry or skip them, and return the seconds to wait."""
        self._requeue(ids)
        if len(ids) == 1:
            self._failed[id := ids[0]] += 1
            if self._failed[id] < REFUSALS_MAX:
                return 0.0 if self._new else 1.0 / len(self._failed)
            logging.getLogger(__name__).warning("The embedder fails on the text of node %d: %r", id, error)
            self._skipped.add(id)
            self._take(ids)
        return 0.0

    def _requeue(self, ids: list[int]) -> None:
        for id in ids:
            self._failed[id] = self._failed.pop(id, 0)
        self._new.discard(ids)

    def _fail(self, ids: list[int], error: Exception) -> float:
        """Queue nodes for a retry, and return the seconds to wait."""
        attempts = self.job.failed(error).attempts
        self._requeue(ids)
        self._interrupted.update(ids)
        asked = min(error.retry_seconds, PAUSE_SECONDS_MAX) if isinstance(error, Outage) else 0
        return service_pause_seconds(attempts, asked, *self._policy.retry_seconds)

    def _embed(self, texts: dict[int, str]) -> dict[int, Packed]:
        matrix = checked_vectors(self._embedder.embed_many, texts.values(), self._embedder.name)
        header = Layout(VECTOR, matrix.shape[1]).header
        return {id: Packed(header + row.tobytes()) for id, row in zip(texts, matrix, strict=True)}

    def _begin(self) -> Transaction:
        return self._database.storage.transactions.begin_maintenance()

    def _may_write(self) -> bool:
        """Return whether the place still belongs to this embedder. Called with the writer lock held."""
        return True

    def _write(self, texts: dict[int, str], vectors: dict[int, Packed]) -> None:
        """Commit the vectors of the memories that still have these texts."""
        with self._begin() as transaction:
            view = transaction.view
            ids = [id for id, text in _texts(view, list(vectors)).items() if text == texts[id]]
            if ids and self._may_write():
                slots = view.slots_of_ids(Element.NODE, np.array(ids, np.int64))
                view.set_property(Element.NODE, slots, self._place.vector, vector_column([vectors[id] for id in ids]))
                view.set_property(Element.NODE, slots, self._place.name, ConstantColumn(self._embedder.name, len(ids)))
                transaction.commit()

    def _index(self) -> None:
        """Create or replace the vector index that recall searches."""
        view = self._database.storage.snapshot()
        dimensions = self._embedder.dimensions if self._place is CURRENT and view.nodes_with_label("Memory") else 0
        if dimensions and missing_vector_index(view, dimensions):
            with self._begin() as transaction:
                if self._may_write() and (index := missing_vector_index(transaction.view, dimensions)):
                    transaction.view.create_index(index)
                    transaction.commit()

    def _take(self, ids: list[int]) -> None:
        self._new.discard(ids)
        for id in ids:
            self._failed.pop(id, None)

    def _follow(self) -> None:
        """Queue the nodes whose content or cues changed since the last call."""
        past = self._database.storage
        newest = past.position
        if self._position is not None:
            try:
                for commit in past.history.changes(self._position, newest, values=False):
                    self._queue(commit.changeset)
            except HistoryUnavailable:
                self._position = None
        has_vectors = self._lengths or CURRENT.vector in past.snapshot().property_keys()
        dimensions = self._embedder.dimensions if has_vectors else 0
        if self._position is None or (dimensions and dimensions not in self._lengths):
            if dimensions:
                self._index()
                self._lengths.add(dimensions)
            self._scan(past.snapshot(), dimensions)
        self._position = newest

    def _scan(self, view: GraphView, dimensions: int) -> None:
        """Queue the memories that lack a vector of this embedder's name and, unless it is 0, this length."""
        for slots in memories(view):
            for place in {CURRENT, self._place}:
                names = view.property(Element.NODE, slots, place.name).values()
                is_done = np.array([name == self._embedder.name for name in names], np.bool_)
                if dimensions and is_done.any():
                    is_done &= _have_length(view, slots, place.vector, dimensions)
                slots = slots[~is_done]
            ids = view.ids(Element.NODE, slots).tolist()
            untried = [id for id in ids if id not in self._failed and id not in self._skipped]
            self._new.add(BitMap64(untried), are_fresh=False)

    def _queue(self, changeset: Changeset) -> None:
        written = BitMap64()
        for new in changeset.new_nodes:
            if "content" in new.properties:
                written.add_range(new.first_id, new.first_id + new.count)
        for put in changeset.properties:
            if put.key in EMBEDDED and put.element is Element.NODE:
                written.update(put.ids.tolist())
        # One call of the embedder takes these, so they delay the next fresh memory no more than the backlog does.
        self._new.add(written, are_fresh=len(written) <= BATCH)

    def start(self) -> None:
        """Embed in the background from now on."""
        self._database.storage.supervisor.commit_listeners.append(self._on_commit)
        self.job.start()

    def _on_commit(self) -> None:
        if self._awaits_commit:
            self._awaits_commit = False
            self.job.wake()

    def _scheduled_step(self) -> float:
        """Take a step, and return the seconds until the next."""
        storage, self._awaits_commit = self._database.storage, False
        position = storage.position
        try:
            pause = self.step()
        except ConsensusError, WriteConflict:  # the leader has changed
            pause = GATHER_SECONDS
        except Exception:  # for example a full disk; the work stays queued
            self._awaits_commit = True
            raise
        if not storage.leads:
            return pause or FOLLOWER_SECONDS
        if pause == 0.0:
            return 0.0 if self._new else GATHER_SECONDS
        self._awaits_commit = True
        return 0.0 if storage.position > position else pause or IDLE_SECONDS


def memories(view: GraphView) -> Iterator[IntArray]:
    """Yield the slots of all memories, in batches."""
    slots = np.array(view.nodes_with_label("Memory").to_array(), np.int64)
    return (slots[start : start + _SCANNED] for start in range(0, len(slots), _SCANNED))


def _have_length(view: GraphView, slots: IntArray, key: str, dimensions: int) -> BoolArray:
    column, found = view.property(Element.NODE, slots, key), np.zeros(len(slots), np.bool_)
    if isinstance(column, VectorColumn) and column.others is None:  # no need to read the numbers
        for block, positions, _ in column.by_block():
            found[positions] = block.layout.dimensions == dimensions
    else:
        found[matrix_of(column, dimensions)[0]] = True
    return found


def _texts(view: GraphView, ids: list[int]) -> dict[int, str]:
    """Return the text to embed for each of the nodes that is a memory and has one."""
    slots = live_slots(view, ids)
    columns = [view.property(Element.NODE, slots, key).values() for key in EMBEDDED]
    found = zip(view.ids(Element.NODE, slots).tolist(), *columns, strict=True)
    return {id: with_cues(text, cues)[:TEXT_MAX] for id, text, cues in found if text and isinstance(text, str)}
