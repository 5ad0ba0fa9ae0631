"""The ``Embedder`` protocol, and an adapter for plain functions."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from inspect import iscoroutinefunction
from typing import Any, Final, NamedTuple, Protocol, TypeAlias, runtime_checkable

import numpy as np
from numpy.typing import NDArray

from memoradb.core.concurrency import sections
from memoradb.core.errors import ArgumentError, ConfigurationError, EmbedderUnavailable
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX

TEXT_MAX: Final = 4_000
"""Characters of each text passed to the embedder. Models only read the first few hundred words."""


class Outage(EmbedderUnavailable):
    """A service fails for a reason that passes and is not the text, such as a rate limit.

    Attributes:
        is_busy: the service itself says that it will pass, which is worth a long wait.
        is_limited: it says that a rate limit is exceeded, which a smaller request may not do.
        retry_seconds: the wait that it asks for.
    """

    def __init__(
        self, message: str, *, is_busy: bool = False, is_limited: bool = False, retry_seconds: float = 0
    ) -> None:
        super().__init__(message)
        self.is_busy, self.is_limited = is_busy, is_limited
        self.retry_seconds = retry_seconds


class Misconfigured(ConfigurationError):
    """A service refuses any text until a person acts, as with a wrong key or model."""


class Embedded(NamedTuple):
    """The vectors of some consecutive texts, and how many characters of each the model has read."""

    vectors: Any
    characters: list[int]


@runtime_checkable
class Embedder(Protocol):
    """Turns texts into vectors. Several threads may call it at once."""

    name: str
    """Stored with each vector. Vectors stored under another name, or of another length, are recomputed."""

    @property
    def dimensions(self) -> int: ...

    def embed_many(self, texts: Sequence[str]) -> NDArray[np.float32]:
        """Return float32 unit vectors of shape (texts, dimensions). A text without words gives zeros."""
        ...


EmbeddingFunction: TypeAlias = Callable[[list[str]], Any]
"""Takes texts and returns a vector for each: a list of lists of numbers, or an array."""


class FunctionEmbedder:
    """Adapts a function to ``Embedder``, named after its ``name`` attribute or else its qualified name."""

    def __init__(self, function: EmbeddingFunction) -> None:
        self._function = function
        self.name = str(getattr(function, "name", None) or getattr(function, "__qualname__", type(function).__name__))
        self._dimensions = 0

    @property
    def dimensions(self) -> int:
        """The vector length, learned from the first successful call; 0 until there has been one."""
        if not self._dimensions:
            with suppress(Exception):
                self.embed_many(["text"])
        return self._dimensions

    def embed_many(self, texts: Sequence[str]) -> NDArray[np.float32]:
        """Call the function and normalise its vectors to unit length.

        Raises:
            ArgumentError: the function did not return one finite vector per text.
        """
        found = checked_vectors(self._function, texts, self.name)
        self._dimensions = found.shape[1]
        return normalised(found)


def normalised(found: NDArray[np.float32]) -> NDArray[np.float32]:
    """Scale each row to unit length; zeros stay."""
    return found / np.maximum(np.linalg.norm(found, axis=1, keepdims=True), np.finfo(np.float32).tiny)


def vectors_of(embed: EmbeddingFunction, texts: Iterable[str]) -> NDArray[np.float32]:
    """Call an embedder with copies in both directions, since it may modify its list and use its array again."""
    return np.asarray(sections.outside(embed, list(texts)), "<f4").copy()


def checked_vectors(embed: EmbeddingFunction, texts: Collection[str], name: str) -> NDArray[np.float32]:
    """Call an embedder, and return a matrix with a storable vector for each text, or raise ``ArgumentError``."""
    return checked(vectors_of(embed, texts), len(texts), name)


def checked(found: NDArray[np.float32], count: int, name: str) -> NDArray[np.float32]:
    """Return an embedder's answer, or raise ``ArgumentError`` unless it has a storable vector for each text."""
    if found.ndim != 2 or len(found) != count or not found.shape[1] or not np.isfinite(found).all():
        raise ArgumentError(f"The embedder `{name}` has to return a vector of numbers for each text.")
    if found.shape[1] > VECTOR_DIMENSIONS_MAX:
        raise ArgumentError(f"A vector has 1 to {VECTOR_DIMENSIONS_MAX} dimensions, not {found.shape[1]}.")
    return found


def as_embedder(given: Embedder | EmbeddingFunction) -> Embedder:
    """Convert the ``embedder`` argument of ``memoradb.open``, or raise ``ConfigurationError``."""
    called = (given.embed_many,) if isinstance(given, Embedder) else (given, type(given).__call__)
    if any(map(iscoroutinefunction, called)):
        hint = "MemoraDB calls it in a thread of its own, so pass a function that waits for the vectors."
        raise ConfigurationError("An embedder cannot be an `async` function.", hint=hint)
    if isinstance(given, Embedder):
        return given
    if callable(given):
        return FunctionEmbedder(given)
    hint = "To choose a model by its name, run `memoradb memory reembed NAME`."
    raise ConfigurationError(f"An embedder is a function from texts to vectors, not {given!r}.", hint=hint)
