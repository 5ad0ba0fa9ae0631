"""The embedding model that a store has chosen, which every process that holds the store uses."""

from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING, Final

import msgspec

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.locks import SectionLock

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine

    from ..state import State
    from .embedder import Embedder
    from .imposed import ImposedEmbedder
    from .questions import Questions
    from .switching import ChosenUpkeep

DEFAULT_MODEL: Final = "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2"
SHORT_NAMES: Final = {
    "english": "sentence-transformers/all-MiniLM-L6-v2",
    "multilingual": DEFAULT_MODEL,
    "default": DEFAULT_MODEL,
}
"""The models that commands know by a short name."""
WANTED: Final = "memory.embedder"
"""Name of the graph note with the user's latest ``Choice``, as JSON."""
ACTIVE: Final = "memory.embedder.active"
"""Name of the graph note with the ``Choice`` that recall uses. It follows ``WANTED`` once the vectors are ready."""
DIMENSIONS: Final = "memory.embedder.dimensions"
"""Name of the graph note with the vector length that a model had when it became active, a space, and its name."""


class Choice(msgspec.Struct, frozen=True):
    """Identifies a model; see the operation ``reembed``. It never holds a key."""

    model: str
    revision: str = ""
    endpoint: str = ""
    question_prefix: str = ""
    memory_prefix: str = ""

    @property
    def files_revision(self) -> str:
        """The commit or digest in a local model's revision."""
        return self.revision.partition("+")[0]

    @property
    def settings_mark(self) -> str:
        """The rest of that revision; see ``saved_settings``."""
        return self.revision.removeprefix(self.files_revision)

    @property
    def name(self) -> str:
        """What is stored with each vector. Vectors of the same name and length are comparable."""
        revision = self.revision if self.endpoint else self.files_revision[:12] + self.settings_mark
        return self.model + (revision and f"@{revision}") + (self.memory_prefix and f" {self.memory_prefix!r}")


class Chosen:
    """Runs an upkeep job for each model chosen in an open database."""

    def __init__(self, storage: Engine, may_load: threading.Event | None = None) -> None:
        """With ``may_load``, no model is loaded until that is set, and recall goes by words."""
        self.storage, self._may_load = storage, may_load
        self.imposed: ImposedEmbedder | None = None
        """The model in the settings of the database's server."""
        self._upkeeps: dict[str, ChosenUpkeep] = {}
        self._lock = SectionLock()
        self.resume()

    @property
    def is_failing(self) -> bool:
        """Whether the last use of a model has failed."""
        return any(upkeep.is_failing for upkeep in list(self._upkeeps.values()))

    @property
    def has_work(self) -> bool:
        """Whether the wanted model works, and has memories to embed."""
        wanted = self.upkeep(WANTED)
        return wanted is not None and wanted.waiting > 0 and wanted.error is None

    def resume(self) -> None:
        """Start the upkeep of the models that the store names."""
        for note in (ACTIVE, WANTED):
            self.upkeep(note)

    def upkeep(self, note: str) -> ChosenUpkeep | None:
        """Return the upkeep of the ``ACTIVE`` or the ``WANTED`` model, if there is one."""
        record = self.storage.store.notes.get(note)
        return self.start(record) if isinstance(record, str) else None

    def start(self, record: str) -> ChosenUpkeep:
        """Return the running upkeep of a ``Choice`` in JSON. It is idle while no committed note names it."""
        from .switching import ChosenUpkeep

        with self._lock:
            if record not in self._upkeeps:
                self._upkeeps[record] = ChosenUpkeep(self, record, self._may_load)
                self._upkeeps[record].start()
            return self._upkeeps[record]

    def catch_up(self, seconds: float) -> None:
        """Wait until the active model is loaded and has embedded all memories, or fails, or the time is up."""
        deadline = monotonic() + seconds
        while (it := self.upkeep(ACTIVE)) and not (it.is_ready or it.error) and monotonic() < deadline:
            time.sleep(0.01)


class Embedders:
    """The embedder that was passed to ``memoradb.open``, or else the models that the store has chosen."""

    def __init__(self, _: State) -> None:
        self.chosen: Chosen | None = None
        self.passed: Questions | None = None

    def use(self, embedder: Embedder | Chosen | None) -> None:
        """Take what the database was opened with."""
        if isinstance(embedder, Chosen):
            self.chosen = embedder
        elif embedder is not None:
            from .questions import Questions  # loads NumPy

            self.passed = Questions(embedder)


def questions_of(state: State) -> Questions | None:
    """Return what embeds questions, if there is an embedder."""
    embedders = state.service(Embedders)
    active = embedders.chosen and embedders.chosen.upkeep(ACTIVE)
    return active.questions if active else embedders.passed
