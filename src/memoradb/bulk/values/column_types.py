"""The declared or guessed type of a column, and the parser for its texts."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from memoradb.core.columnar.columns import Column, lift
from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value

from .spellings import Spelling
from .text_values import BLANK_TYPES, Parser, list_parser, parser_of

ARRAY_DELIMITER: Final = ";"
"""The default separator of list items and labels."""


@dataclass(frozen=True, slots=True)
class ColumnType:
    """How the texts of a column are parsed."""

    name: str | None = None
    """One of ``text_values.TYPES``. With None, a value keeps the type that its format gives it."""
    is_list: bool = False
    options: Mapping[str, str] = field(default_factory=dict)
    spelling: Spelling | None = None
    """How the values are written, if not in the standard way."""
    marks: frozenset[str] = frozenset()
    """The texts that stand for a missing value in this column."""

    def parser(self, array_delimiter: str) -> Parser:
        """Return the parser for a cell. Blank cells are null, except in string, bytes and list columns.

        >>> ColumnType("int").parser(";")(" "), ColumnType("int", is_list=True).parser(";")("1;2")
        (None, [1, 2])
        """
        parser = parser_of(self.name or "string", self.options)
        if self.is_list:
            return list_parser(parser, array_delimiter)
        if self.name in BLANK_TYPES:
            return parser
        standard = self.spelling.standard if self.spelling else str
        return lambda text: parser(standard(text)) if text.strip(" \t") and text not in self.marks else None


UNTYPED: Final = ColumnType()


def why_unparsable(problem: Exception) -> str:
    """Return the message of a parser's error, as a part of a sentence."""
    return (problem.message if isinstance(problem, MemoraDBError) else str(problem)).removesuffix(".")


def convert_column(name: str, column: Column, convert: Callable[[Value], Value], wrong: dict[int, str]) -> Column:
    """Convert the values of a column. Those that cannot be converted become null, and are added to ``wrong``."""
    values: list[Value] = []
    for row, value in enumerate(column.values()):
        try:
            values.append(None if value is None else convert(value))
        except (MemoraDBError, ValueError) as problem:
            wrong[row] = f"column `{name}`: {why_unparsable(problem)}"
            values.append(None)
    return lift(values)
