"""Embed questions in other threads, so that a slow or loading embedder cannot stall recall."""

from __future__ import annotations

import math
import threading
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.cancellation import check_cancelled

from .embedder import TEXT_MAX, Embedder, EmbeddingFunction, checked_vectors
from .scale import Scale, scale_of
from .scripts import Scripts

WAIT_SECONDS: Final = 1.0
"""Longest wait for a question's vector. After a miss, it is ``GLANCE_SECONDS`` until the embedder is in time again."""
GLANCE_SECONDS: Final = 0.03
RUNNING_MAX: Final = 32
"""Questions being embedded at once. Further ones get no vector."""
IDLE_SECONDS: Final = 0.05
"""How long a thread waits for another question, so that it needs no closing. Starting one takes far less."""

_Answer: TypeAlias = SimpleQueue[NDArray[np.float32] | None]
_Inbox: TypeAlias = SimpleQueue[tuple[str, _Answer]]


class Questions:
    """Embeds the questions for one embedder; with ``embed`` if it treats them unlike memories."""

    def __init__(
        self,
        embedder: Embedder,
        embed: EmbeddingFunction | None = None,
        *,
        is_slow: bool = False,
        may_load: threading.Event | None = None,
    ) -> None:
        """Until ``may_load`` is set, no question gets a vector."""
        self._may_load = may_load
        self.name = embedder.name
        self.scale: Scale | None = None
        self._embedder, self._embed = embedder, embed or embedder.embed_many
        self._scripts: Scripts | None = None
        self._dimensions = 0
        """The length of the last vector; 0 if the scale has to be measured."""
        self._is_slow = is_slow
        self._took_seconds = 0.0
        """How long the last vector took; infinite after a miss."""
        self._running = threading.Semaphore(RUNNING_MAX)
        self._idle: list[_Inbox] = []

    def calibrate(self) -> None:
        """Measure the ``scale``, which also loads the model."""
        self.scale = scale_of(self._embed, self._embedder.embed_many)
        self._scripts = self.scale and Scripts(self.scale, self._embed, self._embedder.embed_many)
        self._is_slow = False

    def reads(self, text: str) -> bool:
        """Return whether the model reads a text's script. Without a ``scale``, its vectors count little anyway."""
        return (scripts := self._scripts) is None or scripts.reads(text)

    def has_refused(self, question: str) -> bool:
        """Return whether ``vector`` has found that the model cannot read a question's script."""
        return (scripts := self._scripts) is not None and scripts.is_known_unread(question)

    def vector(self, question: str, seconds: float | None = None) -> NDArray[np.float32] | None:
        """Return a question's vector, or None if the embedder gives no usable one in time, or within ``seconds``."""
        if self._may_load is not None and not self._may_load.is_set():
            return None
        if not question.strip() or self.has_refused(question) or not self._running.acquire(blocking=False):
            return None
        answer: _Answer = SimpleQueue()
        is_slow = self._is_slow or (seconds is not None and self._took_seconds > seconds)
        deadline = monotonic() + (GLANCE_SECONDS if is_slow else seconds or WAIT_SECONDS)
        self._inbox().put((question, answer))
        while monotonic() < deadline:
            with suppress(Empty):
                return answer.get(timeout=0.01)
            check_cancelled()
        self._is_slow, self._took_seconds = self._is_slow or seconds is None, math.inf
        return None

    def _inbox(self) -> _Inbox:
        """Return the queue of an idle thread, or else of a new one."""
        with suppress(IndexError):
            return self._idle.pop()
        inbox: _Inbox = SimpleQueue()
        threading.Thread(target=self._serve, args=(inbox,), name="memoradb-question", daemon=True).start()
        return inbox

    def _serve(self, inbox: _Inbox) -> None:
        """Answer questions until none has come for ``IDLE_SECONDS``."""
        while True:
            try:
                question, answer = inbox.get(timeout=IDLE_SECONDS)
            except Empty:
                with suppress(ValueError):  # a caller has just taken the inbox
                    return self._idle.remove(inbox)
                continue
            vector = self._embedded(question)
            self._idle.append(inbox)
            self._running.release()
            answer.put(vector)

    def _embedded(self, question: str) -> NDArray[np.float32] | None:
        vector = None
        if not self._dimensions:
            with suppress(Exception):  # third-party code may raise anything
                self.calibrate()
        with suppress(Exception):
            if not self.reads(question):
                return None
        started = monotonic()
        with suppress(Exception):
            vector = checked_vectors(self._embed, [question[:TEXT_MAX]], self.name)[0]
            measured = self.scale.probes.shape[1] if self.scale else self._dimensions
            if measured not in (0, len(vector)):  # another model has taken the name
                self._dimensions = 0
                self.calibrate()
            self._dimensions = len(vector)
        self._took_seconds = monotonic() - started
        self._is_slow = self._took_seconds > WAIT_SECONDS
        return vector if vector is not None and vector.any() else None
