"""Replace a store's model without interrupting recall.

The wanted model's vectors are stored in the ``NEXT`` properties while the active model keeps answering. When every
memory has one or is skipped, a single commit makes the model active. The vectors then move to the ``CURRENT``
properties in small commits, during which recall reads both. All progress is in the store, so another process can resume
at any point.
"""

from __future__ import annotations

import threading

import msgspec
import numpy as np

from memoradb.core.columnar.columns import ConstantColumn
from memoradb.core.encoding.packed_vectors import Packed
from memoradb.storage.view import Element

from .backlog import live_slots
from .choice import ACTIVE, DIMENSIONS, WANTED, Choice
from .index import CURRENT, NEXT, vector_index
from .models import Model
from .questions import Questions
from .upkeep import IDLE_SECONDS, Database, VectorUpkeep, memories


class ChosenUpkeep(VectorUpkeep):
    """The upkeep of one chosen model, which is wanted, active, both or neither."""

    # Its requests have time limits, and the download of a model may rightly take long.
    _policy = msgspec.structs.replace(VectorUpkeep._policy, overdue_seconds=None)

    def __init__(self, database: Database, record: str, may_load: threading.Event | None = None) -> None:
        """Until ``may_load`` is set, the job waits, and no question gets a vector."""
        choice = msgspec.json.decode(record, type=Choice)
        self._record, self.model = record, Model(choice)
        super().__init__(database, self.model)
        database.storage.purger.listeners.append(self.model.forget)
        self._may_load, is_slow = may_load, not self.model.is_loaded
        self.questions = Questions(self.model, self.model.embed_questions, is_slow=is_slow, may_load=may_load)
        self._tidied: object = None
        """The notes at the last ``_tidy``."""
        self._caught_up: object = None
        """The notes when the model, being active, last had nothing to do."""
        self._retries = False
        """Whether the next step queues the skipped texts again."""

    @property
    def is_ready(self) -> bool:
        """Whether the model is active and has caught up since the last choice."""
        return not self._retries and self._caught_up == self._notes()

    @property
    def is_failing(self) -> bool:
        """Whether the model has failed on its last memory or question. Unlike ``error``, it ignores failed commits."""
        return self.model.is_failing

    @property
    def recorded_dimensions(self) -> int | None:
        """The length of the model's vectors when it became active, if the store has recorded that."""
        dimensions, _, name = str(self._database.storage.store.notes.get(DIMENSIONS, "")).partition(" ")
        return int(dimensions) if name == self.model.name else None

    def retry(self) -> None:
        """Forget the last failure, and try the skipped texts again. Any thread may call this."""
        self._retries = bool(self._skipped)
        self._database.storage.background.succeeded("embedding", self.job.name)

    def _scheduled_step(self) -> float:
        if self._may_load is not None and not self._may_load.wait(IDLE_SECONDS):
            return 0.0
        return super()._scheduled_step()

    def step(self) -> float | None:
        notes = active, _ = self._notes()
        if self._retries or self._record not in notes:
            self._position = self._caught_up = None
            self._skipped, self._retries = set(), False
        if self._record not in notes:
            self._tidied = None
            self.model.unload()
            return None
        self._place = CURRENT if active == self._record else NEXT
        leads = self._database.storage.leads  # a follower only loads the model, for questions
        if leads and self._place is CURRENT and self._tidied != notes:
            self._tidy()
        if self._position is None:
            try:
                self.questions.calibrate()
            except Exception as error:  # third-party code may raise anything
                return self._fail([], error)
            if self._record not in self._notes():  # the switch was cancelled while the model loaded
                return 0.0
        pause = super().step() if active or not leads else None
        if leads and self._place is NEXT and (pause is None or not self.waiting):
            self._activate()
            return 0.0
        if self._place is CURRENT and not self.waiting:
            self._caught_up = notes
        return pause

    def _embed(self, texts: dict[int, str]) -> dict[int, Packed]:
        with self.model.background_turn():
            return super()._embed(texts)

    def _notes(self) -> tuple[object, object]:
        notes = self._database.storage.store.notes
        return notes.get(ACTIVE), notes.get(WANTED)

    def _may_write(self) -> bool:
        return self._notes()[self._place is NEXT] == self._record

    def _activate(self) -> None:
        dimensions = self.model.dimensions  # before the lock, since it may ask the model
        with self._begin() as transaction:
            if self._may_write():
                transaction.view.put_note(ACTIVE, self._record)
                transaction.view.put_note(DIMENSIONS, f"{dimensions} {self.model.name}")
                if (index := vector_index(transaction.view)) and index.is_provisional:
                    transaction.view.drop_index(index.name)
                transaction.commit()

    def _tidy(self) -> None:
        """Move this model's ``NEXT`` vectors into place, and remove those of an abandoned switch."""
        node, snapshot, notes = Element.NODE, self._database.storage.snapshot(), self._notes()
        for some in memories(snapshot) if NEXT.vector in snapshot.property_keys() else ():
            if (absent := snapshot.property(node, some, NEXT.vector).nulls()) is not None and absent.all():
                continue
            with self._begin() as transaction:
                if not self._may_write():
                    return
                view = transaction.view
                slots = live_slots(view, snapshot.ids(node, some).tolist())
                names = view.property(node, slots, NEXT.name).values()
                own = slots[np.array([name == self.model.name for name in names], np.bool_)]
                done = slots if self._notes()[1] == self._record else own
                for source, target in zip(NEXT, CURRENT, strict=True):
                    if len(own):
                        view.set_property(node, own, target, view.property(node, own, source))
                    if len(done):
                        view.set_property(node, done, source, ConstantColumn(None, len(done)))
                transaction.commit()
        self._index()
        self._tidied = notes
