"""Collects lists and maps, searches for lists of words, and stores vectors, beside another commit.

make bench-against COMMIT=main ONLY=lists [STATEMENTS=collecting,searching,loading,losing]
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np

import memoradb
from bench.against.runner import Run, Stores, Workload

from .data import SEARCH_WORDS, load
from .statements import COLLECTING, LOADING, LOSING, SEARCHING

CHUNKS: Final = 500
DIMENSIONS: Final = 384


def workload(stores: Stores, scale: float) -> Workload:
    """Return the statements, for ``bench against``."""

    def build(folder: Path) -> None:
        with memoradb.open(folder, durability="relaxed") as db:
            load(db, scale)

    @contextmanager
    def reading(text: str) -> Generator[Run]:
        db = stores.opened(f"lists-{scale:g}", build)
        yield lambda: db.execute(text, {"words": SEARCH_WORDS}).rows

    @contextmanager
    def loading(text: str) -> Generator[Run]:
        db = stores.opened(f"lists-{scale:g}", build)
        vectors = np.random.default_rng(5).random((CHUNKS, DIMENSIONS)).tolist()
        data = [
            {"id": number, "text": f"Chunk {number}", "embedding": vector, "metadata": {"page": number // 10}}
            for number, vector in enumerate(vectors)
        ]
        yield lambda: db.execute(text, {"data": data}).rows

    groups = (
        ("collecting", COLLECTING, reading),
        ("searching", SEARCHING, reading),
        ("losing", LOSING, reading),
        ("loading", LOADING, loading),
    )
    statements = {
        f"{group}, {title}": partial(prepared, text)
        for group, texts, prepared in groups
        for title, text in texts.items()
    }
    return Workload(statements, short_ms=2.0)
