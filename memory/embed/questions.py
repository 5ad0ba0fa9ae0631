"""Embed questions in other threads, so that a slow or loading embedder cannot stall recall."""

from __future__ import annotations

import threading
import time
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.cancellation import check_cancelled

from .embedder import TEXT_MAX, Embedder, EmbeddingFunction, checked_vectors
from .scale import Scale, scale_of

WAIT_SECONDS: Final = 1.0
"""Longest wait for a question's vector. After a miss, it is ``GLANCE_SECONDS`` until the embedder is in time again."""
GLANCE_SECONDS: Final = 0.03
RUNNING_MAX: Final = 32
"""Questions being embedded at once. Further ones get no vector."""


class Questions:
    """Embeds the questions for one embedder; with ``embed`` if it treats them unlike memories."""

    def __init__(self, embedder: Embedder, embed: EmbeddingFunction | None = None, *, is_slow: bool = False) -> None:
        self.name = embedder.name
        self.scale: Scale | None = None
        self._embedder, self._embed = embedder, embed or embedder.embed_many
        self._dimensions = 0
        """The length of the last vector; 0 if the scale has to be measured."""
        self._is_slow = is_slow
        self._running = threading.Semaphore(RUNNING_MAX)

    def calibrate(self) -> None:
        """Measure the ``scale``, which also loads the model."""
        self.scale = scale_of(self._embed, self._embedder.embed_many)
        self._is_slow = False

    def vector(self, question: str) -> NDArray[np.float32] | None:
        """Return a question's vector, or None if the embedder gives no usable one in time."""
        if not question.strip() or not self._running.acquire(blocking=False):
            return None
        answer: SimpleQueue[NDArray[np.float32] | None] = SimpleQueue()
        deadline = time.monotonic() + (GLANCE_SECONDS if self._is_slow else WAIT_SECONDS)
        threading.Thread(target=self._answer, args=(question, answer), name="memoradb-question", daemon=True).start()
        while time.monotonic() < deadline:
            with suppress(Empty):
                return answer.get(timeout=0.01)
            check_cancelled()
        self._is_slow = True
        return None

    def _answer(self, question: str, answer: SimpleQueue[NDArray[np.float32] | None]) -> None:
        vector = None
        if not self._dimensions:
            with suppress(Exception):  # third-party code may raise anything
                self.calibrate()
        started = time.monotonic()
        with suppress(Exception):
            vector = checked_vectors(self._embed([question[:TEXT_MAX]]), 1, self.name)[0]
            self._dimensions = len(vector) if self._dimensions in (0, len(vector)) else 0
        self._is_slow = time.monotonic() - started > WAIT_SECONDS
        self._running.release()
        answer.put(vector if vector is not None and vector.any() else None)
