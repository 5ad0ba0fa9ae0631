"""Keep the types that a source's first import has guessed, so that a column means the same every night."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

from msgspec import Struct

from memoradb.core.errors import ArgumentError

from ..hints import Use
from .column_types import ColumnType
from .type_guesses import Guess


class RecordedType(Struct, frozen=True, omit_defaults=True, array_like=True):
    """A guessed type, and the name of its ``Spelling`` if that is not the standard one."""

    name: str
    spelling: str = ""


class RecordedTypes:
    """The types of one import, by label or type and property."""

    def __init__(self, recorded: Mapping[str, RecordedType] | None = None, retyped: Collection[str] = ()) -> None:
        """The properties that are ``retyped`` are guessed anew."""
        self._recorded, self._retyped = recorded or {}, retyped
        self.chosen: dict[str, RecordedType] = {}
        """What this import records."""

    def is_recorded(self, kind: str, name: str) -> bool:
        return name not in self._retyped and f"{kind}.{name}" in self._recorded

    def choose(self, kind: str, name: str, guess: Guess, guessed: ColumnType) -> ColumnType:
        """Return a column's type: the recorded one if there is any, and otherwise the ``guessed`` one.

        Raises:
            ArgumentError: some value does not fit the recorded type.
        """
        key = f"{kind}.{name}"
        if not self.is_recorded(kind, name):
            if guess.type is not None:
                self.chosen[key] = RecordedType(
                    guessed.name or "string", guessed.spelling.name if guessed.spelling else ""
                )
            return guessed
        self.chosen[key] = recorded = self._recorded[key]
        if recorded.name == "string":
            return replace(guessed, name="string", spelling=None, marks=frozenset())
        spelling = guess.spelling_named(recorded.spelling, recorded.name)
        if spelling or guess.type is None or (guessed.name, recorded.name) == ("long", "double"):
            return replace(guessed, name=recorded.name, spelling=spelling, marks=guess.marks)
        if guessed.name == recorded.name:
            return guessed
        found = f"the value {guess.obstacle!r}" if guess.obstacle else f"values of type {guessed.name}"
        raise ArgumentError(
            f"`{name}`{f' of `{kind}`' if kind else ''} was imported as {recorded.name}, but now has {found}.",
            hint=f"Correct the source, or change the type with {Use('retype', name)}.",
        )
