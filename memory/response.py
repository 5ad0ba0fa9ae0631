"""What a read returns to the layer: its result, the memories that it gave, and how many it left out."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple, Protocol

from msgspec import Struct
from msgspec.structs import replace


class _Memory(Protocol):
    id: str
    content: str


class Given(Struct, frozen=True):
    """The memories that a result quotes, as the query log records them."""

    texts: Sequence[tuple[str, str | None]] = ()
    """The id and the text of each memory."""
    why: dict[str, str] = {}
    """Why each memory was given, by its id."""
    size_bytes: int = 0
    """The length of the result, if it is not the sum of those texts."""

    @property
    def characters(self) -> int:
        """The total length of the texts."""
        return sum([len(text) for _, text in self.texts if text])

    @classmethod
    def of(cls, memories: Sequence[_Memory]) -> Given:
        """Record some memories, with the ``why`` of those that have one."""
        return cls(
            texts=[(memory.id, memory.content) for memory in memories],
            why={memory.id: getattr(memory, "why", "") for memory in memories},
        )


class Shortfall(NamedTuple):
    """The good results that lie beyond the limit of a list."""

    missing: int
    """About how many they are."""
    limit: int
    """The limit with which the next page has them."""


NO_SHORTFALL: Final = Shortfall(0, 0)


class Response[R](Struct, frozen=True):
    """An operation's result, and what the layer must know beside it. Only ``result`` reaches the caller.

    An operation that has nothing else to tell returns its bare result.
    """

    result: R
    given: Given | None = None
    """None keeps the call out of the query log."""
    shortfall: Shortfall | None = None
    """None if the results beyond the limit were not counted."""

    def with_quotes(self, quotes: Sequence[tuple[str, str]]) -> Response[R]:
        """Also record the ids and texts that were attached to the given memories, such as their corrections."""
        if not quotes or self.given is None or not self.given.texts:
            return self
        texts = list(self.given.texts)
        ids = {id for id, _ in texts}
        for id, text in quotes:
            if id not in ids:
                ids.add(id)
                texts.append((id, text))
        return replace(self, given=replace(self.given, texts=texts))


def give[M: _Memory](memories: list[M]) -> Response[list[M]]:
    """Respond with a list of memories, and record them as given."""
    return Response(memories, Given.of(memories))
