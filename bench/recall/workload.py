"""What the stores hold, and what is asked and written. All systems get the same."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Final, NamedTuple

from .texts import Texts


@dataclass(frozen=True)
class Contents:
    """A kind of store. Its counts are relative to the size of the run."""

    text: Callable[[Texts], str] = Texts.fact
    is_chat: bool = False
    has_vectors: bool = False
    memories_share: float = 1
    corrections_share: float = 0
    """Every store has at least one correction, since a search could skip work in a store without any."""
    spaces_share: float = 0

    def memories(self, size: int) -> int:
        return max(1, round(size * self.memories_share))

    def corrections(self, size: int) -> int:
        return max(1, round(size * self.corrections_share))

    def space_of(self, number: int, size: int) -> str | None:
        """Return the space of the memory with this number. None is the default space."""
        spaces = round(size * self.spaces_share)
        return f"user{number % spaces}" if spaces else None


STORES: Final = {
    "facts": Contents(),
    "chat": Contents(Texts.message, is_chat=True),
    "corrections": Contents(corrections_share=0.2),
    "spaces": Contents(spaces_share=0.1),
    "documents": Contents(Texts.document, memories_share=0.05),
    "fact vectors": Contents(has_vectors=True),
    "chat vectors": Contents(Texts.message, is_chat=True, has_vectors=True),
}


class Step(NamedTuple):
    """A question, and the texts that are written just before it."""

    question: str
    space: str | None
    written: list[str]


@lru_cache(maxsize=1)
def stored_texts(store: str, size: int) -> list[str]:
    contents, texts = STORES[store], Texts(0)
    return [contents.text(texts) for _ in range(contents.memories(size))]


def steps(store: str, size: int, seed: str, count: int, *, writes: bool) -> list[Step]:
    """Return questions about stored texts. With ``writes``, each follows a new memory, or in a chat a new turn."""
    contents, stored, texts = STORES[store], stored_texts(store, size), Texts(seed)
    texts_a_write = 2 if contents.is_chat else 1
    found = []
    for _ in range(count):
        number = texts.randrange(len(stored))
        written = [contents.text(texts) for _ in range(texts_a_write)] if writes else []
        found.append(Step(texts.question(stored[number]), contents.space_of(number, size), written))
    return found
