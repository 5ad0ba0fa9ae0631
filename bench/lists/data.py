"""Generated ratings, titles and documents."""

from __future__ import annotations

from typing import Any, Final

import numpy as np

import memoradb

VIEWERS, MOVIES, RATINGS = 610, 9_700, 100_000
TITLES, DOCUMENTS, DOCUMENT_WORDS = 100_000, 5_000, 280

_SYLLABLES: Final = "ba be co da de fi ga ho in ja ki lo ma ne or pa qu ri sa te ul ve wo xe yo zu".split()
_WORDS: Final = np.array([a + b + c for a in _SYLLABLES for b in _SYLLABLES for c in _SYLLABLES[:8]])
SEARCH_WORDS: Final = _WORDS[[700, 1_500, 2_900, 3_300, 5_100]].tolist()


def ratings(scale: float) -> dict[str, Any]:
    """Return the columns of distinct ratings. As in MovieLens, a few viewers and movies have most of them."""
    random = np.random.default_rng(1)
    count = round(RATINGS * scale)
    viewers = (VIEWERS * random.random(2 * count) ** 2.5).astype(np.int64)
    movies = (MOVIES * random.random(2 * count) ** 4).astype(np.int64)
    _, firsts = np.unique(viewers * MOVIES + movies, return_index=True)
    kept = np.sort(firsts)[:count]
    return {"source": viewers[kept], "target": movies[kept], "rating": random.integers(1, 11, len(kept)) / 2}


def _texts(count: int, words: int, seed: int) -> list[str]:
    chosen = _WORDS[np.random.default_rng(seed).integers(0, len(_WORDS), (count, words))]
    return [" ".join(row).capitalize() for row in chosen.tolist()]


def load(db: memoradb.Database, scale: float) -> None:
    """Create viewers who rated movies, questions with titles, and documents with one typographic apostrophe each."""
    viewers = db.import_nodes("Viewer", {"id": np.arange(VIEWERS)})
    movies = db.import_nodes("Movie", {"id": np.arange(MOVIES), "title": _texts(MOVIES, 3, 2)})
    rated = ratings(scale)
    db.import_relationships(
        "RATED", np.take(viewers, rated["source"]), np.take(movies, rated["target"]), {"rating": rated["rating"]}
    )
    titles = _texts(round(TITLES * scale), 8, 3)
    titles[::10] = [f" {title}\n" for title in titles[::10]]
    db.import_nodes("Question", {"id": np.arange(len(titles)), "title": titles})
    documents = [f"{text}\u2019s end.\n" for text in _texts(round(DOCUMENTS * scale), DOCUMENT_WORDS, 4)]
    db.import_nodes("Document", {"id": np.arange(len(documents)), "text": documents})
    for label in ("Viewer", "Chunk", "Source"):
        db.execute(f"CREATE CONSTRAINT IF NOT EXISTS FOR (n:{label}) REQUIRE n.id IS UNIQUE")
