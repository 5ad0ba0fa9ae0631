"""The options of a CSV import."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from memoradb.core.errors import ConfigurationError

AUTO: Final = "auto"
"""The ``quote`` that asks for detection, since None disables quoting."""
ID_TYPES: Final = ("string", "integer")


@dataclass(frozen=True, slots=True)
class CsvOptions:
    """The arguments of ``Database.import_csv`` that concern parsing. Most are detected if they are None."""

    delimiter: str | None = None
    quote: str | None = AUTO
    array_delimiter: str = ";"
    multiline: bool | None = None
    encoding: str | None = None
    id_type: str = "string"
    id_property: str | None = None
    guess_types: bool | None = None
    trim: bool | None = None
    skip_lines: int | None = None
    nulls: tuple[str, ...] = ()
    dates: str | None = None

    def __post_init__(self) -> None:
        marks = {"delimiter": self.delimiter, "quote": self._quote, "array delimiter": self.array_delimiter}
        for name, mark in marks.items():
            if mark is None and name != "array delimiter":
                continue
            if not isinstance(mark, str) or len(mark) != 1 or not mark.isascii() or mark in "\r\n":
                raise ConfigurationError(f"The {name} is one ASCII character, not {mark!r}.")
        if self._quote and self._quote in (self.delimiter, self.array_delimiter):
            raise ConfigurationError("The quote and the delimiters must be different characters.")
        if self.id_type not in ID_TYPES:
            raise ConfigurationError(f"The id type is one of {', '.join(ID_TYPES)}, not {self.id_type!r}.")
        if self.dates not in (None, "day-first", "month-first"):
            raise ConfigurationError(f"Dates are day-first or month-first, not {self.dates!r}.")
        if (self.skip_lines or 0) < 0:
            raise ConfigurationError("The number of lines to skip cannot be negative.")

    @property
    def _quote(self) -> str | None:
        return '"' if self.quote == AUTO else self.quote

    def identity(self) -> str:
        """Describe the options for resuming. Databases store a hash of this text, so its form must not change."""
        more = (self.guess_types, self.trim, self.skip_lines, *self.nulls, *filter(None, [self.dates]))
        return (
            f"CsvOptions(delimiter={self.delimiter or ','!r}, quote={self._quote!r}, "
            f"array_delimiter={self.array_delimiter!r}, multiline={bool(self.multiline)}, "
            f"encoding={self.encoding or 'utf-8'!r}, id_type={self.id_type!r}, id_property={self.id_property!r})"
        ) + ("" if set(more) == {None} else repr(more))
