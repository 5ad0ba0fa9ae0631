"""The built-in embedder, which hashes words and character n-grams. It is lexical, not semantic.

Each word and each of its 3- to 5-grams adds a signed weight to one of 256 dimensions (feature hashing, Weinberger et
al. 2009). Weights grow with the logarithm of the count, and the vector is normalised. Texts that share words or parts
of words are close: *parse* and *parsing*, but not *car* and *automobile*. It needs no model, network or dependency.
Semantic models plug in through ``Embedder``.
"""

from __future__ import annotations

import math
import re
import zlib
from collections.abc import Sequence
from functools import lru_cache
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from memoradb.core.concurrency.pieces import spend
from memoradb.core.scalars.strings import at_word_breaks

DIMENSIONS = 256
_WORD = re.compile(r"[^\W_]+")
_CAMEL = re.compile(r"(?<=[a-z0-9])(?=[A-Z])")
# Weight of a whole word; its n-grams together have norm 1. At 2.0 the word dominates (cosine 0.08 for parse/parsing,
# 0.02 for parse/bread). At 0.7 the n-grams matter (0.27 and 0.05), and a shared word still counts about half.
_WORD_WEIGHT = 0.7
_STOP = frozenset(
    "a an and are as at be by can do for from has have if in is it its may not of on or that the then this to was were "
    "when which will with you your".split()
)


def _features(word: str) -> tuple[NDArray[np.intp], NDArray[np.float64]]:
    """Return the dimensions and signed weights of a word and its n-grams, including boundary markers."""
    spend(8 * len(word))
    marked = f"<{word}>"
    grams = [marked[i : i + n] for n in (3, 4, 5) for i in range(len(marked) - n + 1)]
    hashes = [zlib.crc32(b"w" + word.encode("utf-8", "surrogatepass"))]
    hashes += [zlib.crc32(b"g" + g.encode("utf-8", "surrogatepass")) for g in grams]
    weights = [_WORD_WEIGHT] + [1.0 / math.sqrt(len(grams))] * len(grams)
    signed = [w if h & 0x100 else -w for h, w in zip(hashes, weights, strict=True)]
    return np.array([h & 0xFF for h in hashes], np.intp), np.array(signed)


_cached_features = lru_cache(maxsize=65_536)(_features)


def _vector(text: str) -> NDArray[np.float64]:
    counts: dict[str, int] = {}
    for piece in at_word_breaks(text):
        for word in _WORD.findall(_CAMEL.sub(" ", piece)):
            word = word.lower()
            if word not in _STOP:
                counts[word] = counts.get(word, 0) + 1
    vector = np.zeros(DIMENSIONS)
    rest = iter(counts.items())
    while some := list(islice(rest, 256)):
        features = [(_cached_features if len(word) <= 64 else _features)(word) for word, _ in some]
        weights = [f[1] if n == 1 else f[1] * (1.0 + math.log(n)) for f, (_, n) in zip(features, some, strict=True)]
        np.add.at(vector, np.concatenate([f[0] for f in features]), np.concatenate(weights))
        spend(8 * len(some))
    # Use fsum for reproducibility: the summation order of a BLAS dot product depends on the machine.
    norm = math.sqrt(math.fsum((vector * vector).tolist()))
    return vector / (norm or 1.0)


def embed_many(texts: Sequence[str]) -> NDArray[np.float32]:
    """Return float32 unit vectors of shape (texts, 256)."""
    if not texts:
        return np.zeros((0, DIMENSIONS), np.float32)
    return np.stack([_vector(t) for t in texts]).astype(np.float32)


def embed(text: str) -> list[float]:
    """Return the vector of one text as a list of 256 floats.

    >>> len(embed("parse a date")), embed("parse a date") == embed("Parse a DATE!")
    (256, True)
    """
    return embed_many([text])[0].astype(np.float64).tolist()
