"""The embedding model that a server imposes on its databases.

It becomes a database's wanted model only after it has worked on this server. So a server that lacks the model, or has a
wrong address, leaves the vectors alone.
"""

from __future__ import annotations

import logging
import threading
from contextlib import suppress
from typing import Final

import msgspec
from msgspec.structs import replace

from memoradb.core.errors import DatabaseClosed, MemoraDBError

from .choice import ACTIVE, WANTED, Choice, Chosen
from .models import Model, pinned
from .scale import scale_of
from .upkeep import IDLE_SECONDS, PAUSE_SECONDS_MAX

RETRY_SECONDS: Final = 1.0
"""The first pause after a failure to load the model, or to write the choice. Further ones double."""

_log = logging.getLogger(__name__)


class ImposedEmbedder:
    """Loads a model once, and chooses it in each database. The model ``none`` turns embedding off."""

    def __init__(self, choice: Choice) -> None:
        self.choice = choice
        self.error: Exception | None = None
        """Why the model has not worked yet. None during the first attempt."""
        self.record: str | None = None
        """Once the model has worked, the value for the note ``WANTED``."""
        self._earlier_record: str | None = None
        """The same choice without the model's saved settings, as releases up to 0.6.0 recorded it."""
        self._model: Model | None = None
        """Keeps the shared copy loaded while no database is open."""
        self._tried, self._works, self._closed = threading.Event(), threading.Event(), threading.Event()
        self._works_or_closed = threading.Event()

    def start(self, wait_seconds: float) -> None:
        """Load the model in a thread that retries until it works, and wait a while for its first attempt."""
        threading.Thread(target=self._keep_loading, name="memoradb-model", daemon=True).start()
        self._tried.wait(wait_seconds)

    def close(self) -> None:
        """Stop loading and choosing."""
        self._closed.set()
        self._works_or_closed.set()

    @property
    def has_worked(self) -> bool:
        """Whether the model has been loaded and has answered."""
        return self._works.is_set()

    def is_chosen_in(self, chosen: Chosen) -> bool:
        """Return whether the model has worked, and a database wants it."""
        return self.has_worked and chosen.storage.store.notes.get(WANTED) == self.record_for(chosen)

    def record_for(self, chosen: Chosen) -> str | None:
        """Return ``record``, or its earlier form if a database has that: an upgrade must not change its vectors."""
        if self._earlier_record and chosen.storage.store.notes.get(WANTED) == self._earlier_record:
            return self._earlier_record
        return self.record

    def impose_on(self, chosen: Chosen) -> None:
        """Choose the model in a database, in the background."""
        chosen.imposed = self
        if not self.is_chosen_in(chosen):
            threading.Thread(target=self._keep_choosing, args=(chosen,), name="memoradb-choice", daemon=True).start()

    def _keep_loading(self) -> None:
        pause = RETRY_SECONDS
        while not self._closed.is_set():
            try:
                self._load()
            except Exception as error:  # third-party code may raise anything
                if self.error is None:
                    _log.warning("The server's embedding model fails, and will be retried. %s", error)
                self.error = error
            else:
                self.error = None
                self._works.set()
                self._works_or_closed.set()
                return
            finally:
                self._tried.set()
            self._closed.wait(pause)
            pause = min(2 * pause, PAUSE_SECONDS_MAX)

    def _load(self) -> None:
        if self.choice.model != "none":
            choice = pinned(self.choice)
            model = Model(choice)
            scale_of(model.embed_questions, model.embed_many)
            self._model, self.record = model, msgspec.json.encode(choice).decode()
            earlier = replace(self.choice, model=choice.model, revision=choice.files_revision)
            self._earlier_record = msgspec.json.encode(earlier).decode()

    def _keep_choosing(self, chosen: Chosen) -> None:
        pause = RETRY_SECONDS
        with suppress(DatabaseClosed):
            while not (self._closed.is_set() or self.is_chosen_in(chosen)):
                chosen.storage.snapshot()  # raises once the database is closed
                if self._works_or_closed.wait(IDLE_SECONDS) and not self._choose(chosen):
                    self._closed.wait(pause)
                    pause = min(2 * pause, IDLE_SECONDS)

    def _choose(self, chosen: Chosen) -> bool:
        """Commit the choice. Return False if the database takes no writes now, as on a follower or a full disk."""
        if self._closed.is_set() or not chosen.storage.leads:
            return False
        try:
            with chosen.storage.transactions.begin_maintenance() as transaction:
                if not self.is_chosen_in(chosen):
                    transaction.view.put_note(WANTED, self.record)
                    if self.record is None:
                        transaction.view.put_note(ACTIVE, None)
                    transaction.commit()
        except MemoraDBError:
            return False
        chosen.resume()
        return True
