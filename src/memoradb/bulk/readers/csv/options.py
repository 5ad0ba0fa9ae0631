"""The options of a CSV import."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from memoradb.core.errors import ConfigurationError

from ...hints import Use, no_effect
from ...values.options import ValueOptions

AUTO: Final = "auto"
"""The ``quote`` that asks for detection, since None disables quoting."""


@dataclass(frozen=True, kw_only=True)
class CsvOptions(ValueOptions):
    """The arguments of ``Database.import_csv`` that concern parsing. Most are detected if they are None."""

    delimiter: str | None = None
    quote: str | None = AUTO
    multiline: bool | None = None
    skip_lines: int | None = None

    def check(self) -> None:
        """Raise ``ConfigurationError`` if CSV text cannot be parsed with these options."""
        marks = {"delimiter": self.delimiter, "quote": self._quote, "array delimiter": self.array_delimiter}
        for name, mark in marks.items():
            if mark is None and name != "array delimiter":
                continue
            if not isinstance(mark, str) or len(mark) != 1 or not mark.isascii() or mark in "\r\n":
                raise ConfigurationError(f"The {name} is one ASCII character, not {mark!r}.")
        if self._quote and self._quote in (self.delimiter, self.array_delimiter):
            raise ConfigurationError("The quote and the delimiters must be different characters.")
        if (self.skip_lines or 0) < 0:
            raise ConfigurationError("The number of lines to skip cannot be negative.")

    @property
    def _quote(self) -> str | None:
        return '"' if self.quote == AUTO else self.quote

    def notes_without_text(self, reason: str) -> list[str]:
        """Return a note for each given option about CSV text, for an import that parses none."""
        given = {
            Use("delimiter"): self.delimiter is not None,
            Use("quote"): self.quote != AUTO,
            Use("multiline_fields", bool(self.multiline)): self.multiline is not None,
            Use("encoding"): self.encoding is not None,
            Use("skip_lines"): self.skip_lines is not None,
        }
        return [no_effect(name, reason) for name, is_given in given.items() if is_given]

    def identity(self) -> str:
        """Describe the options for resuming. Databases store a hash of this text, so its form must not change."""
        more = (self.guess_types, self.trim, self.skip_lines, *self.nulls, *filter(None, [self.dates]))
        id_type = (self.id_type or "string").lower()
        return (
            f"CsvOptions(delimiter={self.delimiter or ','!r}, quote={self._quote!r}, "
            f"array_delimiter={self.array_delimiter!r}, multiline={bool(self.multiline)}, "
            f"encoding={self.encoding or 'utf-8'!r}, id_type={id_type!r}, id_property={self.id_property!r})"
        ) + ("" if set(more) == {None} else repr(more))
