"""The vectors on which search is compared with its peers.

Two sets embed passages of BEAM's chats, by methods that need seconds where a transformer would need an hour. The others
are generated. Queries are further passages, which are not stored.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache, partial
from itertools import chain
from pathlib import Path
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from bench.datasets import clone
from bench.memory.data import beam
from bench.parts import CACHE

from .data import LATENT, TOPICS

Matrix: TypeAlias = NDArray[np.float32]

QUERIES: Final = 200
MODEL: Final = "sentence-transformers/all-MiniLM-L6-v2"


@dataclass(frozen=True)
class VectorSet:
    """Unit vectors, with their texts unless they are generated."""

    vectors: Matrix
    queries: Matrix
    texts: Sequence[str] = ()
    questions: Sequence[str] = ()

    def scaled(self, scale: float) -> VectorSet:
        """Return the set with only that share of its vectors."""
        count = round(scale * len(self.vectors))
        return VectorSet(self.vectors[:count], self.queries, self.texts[:count], self.questions)


def _passages(count: int, length: int) -> list[str]:
    """Return distinct passages of ``length`` words that do not overlap, in random order."""
    messages = chain.from_iterable(chat.messages for chat in beam(clone("beam")))
    words = re.findall(r"[^\W_]+", " ".join(message.text for message in messages).lower())
    passages = sorted({" ".join(words[start : start + length]) for start in range(0, len(words), length)})
    return [passages[number] for number in np.random.default_rng(0).choice(len(passages), count, replace=False)]


def _counts(documents: Sequence[Sequence[int]], terms: int) -> Any:
    """Return a sparse matrix of how often each document has each term."""
    from scipy.sparse import csr_array

    rows = np.repeat(np.arange(len(documents)), list(map(len, documents)))
    return csr_array((np.ones(len(rows), np.float32), (rows, np.concatenate(documents))), (len(documents), terms))


def _lsa(texts: Sequence[str]) -> Matrix:
    """Latent semantic analysis: reduce the texts' TF-IDF weights to 128 dimensions."""
    from scipy.sparse.linalg import svds

    terms: dict[str, int] = {}
    documents = [[terms.setdefault(word, len(terms)) for word in text.split()] for text in texts]
    weights = _counts(documents, len(terms))
    rarity = np.log(len(texts) / np.bincount(weights.indices))
    weights.data = ((1 + np.log(weights.data)) * rarity[weights.indices]).astype(np.float32)
    _, _, directions = svds(weights, 128, v0=np.ones(min(weights.shape), np.float32))
    return weights @ np.asarray(directions).T


def _static(texts: Sequence[str]) -> Matrix:
    """Add up the token embeddings of a sentence model, without running its layers."""
    from huggingface_hub import hf_hub_download

    from memoradb.memory.embed.bert import FILES, Bert

    paths = [hf_hub_download(MODEL, name) for name in FILES]
    model = Bert(Path(paths[0]).parent)
    tokens = [model._tokenizer.encode(text).ids[1:-1] for text in texts]  # without the marks of start and end
    return _counts(tokens, len(model._words)) @ np.array(model._words, np.float32)


def _normalised(matrix: NDArray[Any]) -> Matrix:
    return matrix / np.linalg.norm(matrix, axis=1, keepdims=True)


def _of_text(name: str, count: int, words: int, embed: Callable[[Sequence[str]], Matrix]) -> VectorSet:
    texts, file = _passages(count + QUERIES, words), CACHE / f"vectors-{name}.npy"
    if not file.exists():
        np.save(file, _normalised(embed(texts)))
    matrix = np.load(file)
    return VectorSet(matrix[:count], matrix[count:], texts[:count], texts[count:])


def generated(count: int, dimensions: int) -> VectorSet:
    """Return vectors that cluster by topic, and vary in few directions within one. Any count has the same queries."""
    random = np.random.default_rng(dimensions)
    normal = partial(random.standard_normal, dtype=np.float32)
    topics, directions = normal((TOPICS, LATENT)) @ normal((LATENT, dimensions)), normal((LATENT, dimensions))

    def drawn(rows: int) -> Matrix:
        return _normalised(topics[random.integers(TOPICS, size=rows)] + normal((rows, LATENT)) @ directions)

    queries = drawn(QUERIES)
    return VectorSet(drawn(count), queries)


SETS: Final[dict[str, Callable[[], VectorSet]]] = {
    "lsa": cache(partial(_of_text, "lsa", 100_000, 15, _lsa)),
    "static": cache(partial(_of_text, "static", 30_000, 48, _static)),
    "wide": partial(generated, 10_000, 1_536),
    "base": partial(generated, 15_000, 64),
    "tenfold": partial(generated, 150_000, 64),
}
