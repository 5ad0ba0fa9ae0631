"""The options of an import that concern values, and so apply to every format."""

from __future__ import annotations

import math
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from memoradb.core.errors import ConfigurationError

from .column_types import ARRAY_DELIMITER

ID_TYPES: Final = ("string", "integer")


@dataclass(frozen=True, kw_only=True)
class ValueOptions:
    """Arguments of ``Database.import_csv`` that the other imports share. None leaves the choice to the format.

    Each reader applies ``nulls`` and ``trim`` itself, since they must precede parsing and linking. ``conversion``
    applies most others to the parts.
    """

    array_delimiter: str = ARRAY_DELIMITER
    id_type: str | None = None
    id_property: str | None = None
    guess_types: bool | None = None
    trim: bool | None = None
    nulls: tuple[str, ...] = ()
    dates: str | None = None
    vectors: tuple[str, ...] = ()
    encoding: str | None = None

    def __post_init__(self) -> None:
        if self.id_type is not None and str(self.id_type).lower() not in ID_TYPES:
            raise ConfigurationError(f"The id type is one of {', '.join(ID_TYPES)}, not {self.id_type!r}.")
        if self.dates not in (None, "day-first", "month-first"):
            raise ConfigurationError(f"Dates are day-first or month-first, not {self.dates!r}.")

    def row_identity(self) -> list[object]:
        """Return what the options add to the identity of an import: nothing for the defaults, as databases store it."""
        delimiter = "" if self.array_delimiter == ARRAY_DELIMITER else self.array_delimiter
        given = [delimiter, bool(self.guess_types), bool(self.trim), self.nulls, self.dates or "", self.vectors]
        return [given] if any(given) else []

    @property
    def cleans(self) -> bool:
        """Whether ``cleaned`` may change a value."""
        return bool(self.trim or self.nulls)

    @cached_property
    def null_numbers(self) -> list[float]:
        """The numbers among ``nulls``, such as -999, for formats in which numbers are not text."""
        numbers: list[float] = []
        for text in self.nulls:
            with suppress(ValueError):
                numbers.append(float(text))
        return numbers

    def cleaned(self, value: Any) -> Any:
        """Return a value without the spaces around it, or None if it stands for a missing one, as the options say.

        >>> [ValueOptions(trim=True, nulls=("n/a", "-1")).cleaned(value) for value in (" a ", " n/a", -1, 2)]
        ['a', None, None, 2]
        """
        if type(value) is str:
            text = value.strip(" \t") if self.trim else value
            return None if text in self.nulls else text
        if type(value) is float and math.isnan(value):
            return None if any(map(math.isnan, self.null_numbers)) else value
        return None if type(value) in (int, float) and value in self.null_numbers else value

    def cleaned_members(self, members: dict[str, Any]) -> dict[str, Any]:
        """Apply ``cleaned`` to the members of a flat object."""
        return {key: self.cleaned(value) for key, value in members.items()} if self.cleans else members


NO_OPTIONS: Final = ValueOptions()
