"""Seeded memories, questions and vectors for the retrieval benchmarks.

Words are invented and follow Zipf's law. None is a stop word, so the commonest occurs in most texts, which is harder
than natural language. The first word of a text names the topic of its session, and vectors cluster by topic.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache
from itertools import islice, product
from typing import Any, Final
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

VOCABULARY: Final = 50_000
WORDS: Final = 30
"""Words per memory."""
SESSION: Final = 50
"""Memories per session."""
TOPICS: Final = 500
DIMENSIONS: Final = 384
LATENT: Final = 32
"""Dimensions in which the vectors of one topic differ. Real embeddings also vary in few directions."""
SPEAKERS: Final = ("Ada", "Grace", "Linus", "Barbara", "Edsger", "assistant")
K: Final = 10
"""Results per search."""
BUCKETS: Final = 1_000


@cache
def _vocabulary() -> tuple[NDArray[Any], NDArray[np.float64]]:
    """Return the words, commonest first, and their cumulative probabilities."""
    syllables = ["".join(pair) for pair in product("bdfgklmnprtvz", "aiou")]
    words = ("".join(parts) + "k" for length in (2, 3) for parts in product(syllables, repeat=length))
    weights = np.cumsum(1 / np.arange(1, VOCABULARY + 1))
    return np.array(list(islice(words, VOCABULARY)), object), weights / weights[-1]


def _session(number: int) -> list[list[str]]:
    """Return the words of each memory of a session."""
    words, cumulative = _vocabulary()
    ranks = np.searchsorted(cumulative, np.random.default_rng(number).random((SESSION, WORDS)))
    ranks[:, 0] = VOCABULARY - 1 - number % TOPICS
    return words[ranks].tolist()


def memories(count: int, start: int = 0) -> Iterator[dict[str, Any]]:
    """Yield ``count`` items for ``storeAll``, beginning with memory number ``start``."""
    for session in range(start // SESSION, (start + count) // SESSION + 1):
        for number, words in enumerate(_session(session), session * SESSION):
            if start <= number < start + count:
                speaker = SPEAKERS[(session + number % 2) % len(SPEAKERS)]
                yield {"content": " ".join(words), "speaker": speaker, "session": f"session {session}"}


def questions(count: int, stored: int, words: int = 8) -> list[str]:
    """Return questions that each consist of the topic and other words of one of the first ``stored`` memories."""
    chance = np.random.default_rng([stored, words])
    texts = (_session(number // SESSION)[number % SESSION] for number in chance.integers(stored, size=count).tolist())
    return [" ".join([topic, *chance.choice(rest, words - 1, replace=False)]) for topic, *rest in texts]


@cache
def _tables() -> list[NDArray[np.float32]]:
    """Return the latent vectors of hashed words, and two projections: for the topic and for the whole text."""
    chance = np.random.default_rng(0)
    shapes = (1 << 14, LATENT), (LATENT, DIMENSIONS), (LATENT, DIMENSIONS)
    return [chance.standard_normal(shape, np.float32) for shape in shapes]


def embed(texts: Sequence[str]) -> NDArray[np.float32]:
    """Return a unit vector for each text, in microseconds. Can be passed to ``memoradb.open`` as ``embedder``."""
    latent, of_topic, of_text = _tables()
    hashes = [np.array([*map(crc32, dict.fromkeys(text.encode().split(b" ")))]) % len(latent) for text in texts]
    means = np.array([latent[some].sum(0) / len(some) ** 0.5 for some in hashes], np.float32)
    found = latent[[some[0] for some in hashes]] @ of_topic + means @ of_text
    return found / np.linalg.norm(found, axis=1, keepdims=True)


def batches(count: int, size: int, start: int = 0) -> Iterator[list[dict[str, Any]]]:
    """Yield the items of ``memories`` in lists of ``size``."""
    items = memories(count, start)
    while batch := list(islice(items, size)):
        yield batch


def bucket(number: Any) -> Any:
    """Spread a memory's number, or an array of them, evenly over ``BUCKETS``, whatever the topic."""
    return (number * 617 + number // BUCKETS * 389) % BUCKETS
