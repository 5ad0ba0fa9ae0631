"""The tree of a full-text query."""

from __future__ import annotations

from typing import Final, TypeAlias

from msgspec import Struct


class Term(Struct, frozen=True):
    """Plain text, a phrase or a pattern to search for in ``field``, or in all fields if that is None."""

    text: str
    field: str | None = None
    phrase: bool = False
    prefix: bool = False
    boost: float = 1.0
    edits: int | None = None
    """By how many edits a matching word may differ."""
    slop: int = 0
    """By how many moves the words of a phrase may be out of place."""
    wildcard: bool = False
    regex: bool = False

    @property
    def is_pattern(self) -> bool:
        """Whether it matches written words, and not terms."""
        return self.prefix or self.wildcard or self.regex or self.edits is not None


class Group(Struct, frozen=True):
    """A boolean query: all of ``must``, none of ``must_not`` and, if ``must`` is empty, any of ``should``."""

    must: tuple[Query, ...] = ()
    should: tuple[Query, ...] = ()
    must_not: tuple[Query, ...] = ()


Query: TypeAlias = Term | Group

EVERYTHING: Final = Group(must_not=(Term(""),))
"""Excludes nothing."""
