"""Embedders for benchmarks: a model behind a cache on disk, and sums of random word vectors.

The model takes about seven minutes of CPU time for both data sets, once.
"""

from __future__ import annotations

import sqlite3
import zlib
from collections.abc import Sequence
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any, Final

import numpy as np

import memoradb
from memoradb.memory.embed.choice import DEFAULT_MODEL, Choice
from memoradb.memory.embed.models import Model, pinned

DIMENSIONS: Final = 384
"""Those of ``word_sums``."""


class CachedModel:
    """An embedding function that computes each text once, also across interrupted runs."""

    def __init__(self, path: Path, model: str = DEFAULT_MODEL) -> None:
        self._model, self._path = Model(pinned(Choice(model))), path
        self.name = self._model.name
        with closing(sqlite3.connect(path)) as file:
            file.execute("CREATE TABLE IF NOT EXISTS vectors (model, text, vector, PRIMARY KEY (model, text))")
            self._known = dict(file.execute("SELECT text, vector FROM vectors WHERE model = ?", [self.name]))

    def __call__(self, texts: Sequence[str]) -> list[Any]:
        if new := [text for text in dict.fromkeys(texts) if text not in self._known]:
            self._known.update(zip(new, map(np.ndarray.tobytes, self._model.embed_many(new)), strict=True))
            with closing(sqlite3.connect(self._path)) as file, file:
                rows = [(self.name, text, self._known[text]) for text in new]
                file.executemany("INSERT OR IGNORE INTO vectors VALUES (?, ?, ?)", rows)
        return [np.frombuffer(self._known[text], np.float32) for text in texts]


@cache
def _word_vector(word: str) -> Any:
    return np.random.default_rng(zlib.crc32(word.encode())).normal(size=DIMENSIONS).astype(np.float32)


def word_sums(texts: Sequence[str]) -> list[Any]:
    """Embed texts without a model."""
    return [sum(map(_word_vector, text.lower().split()), _word_vector("")) for text in texts]


def await_vectors(database: memoradb.Database) -> None:
    """Wait until every memory has a vector."""
    while database.execute("MATCH (m:Memory) WHERE m.embedder IS NULL RETURN count(*)").value():
        database.storage.history.wait_beyond(database.storage.position, 0.05)
