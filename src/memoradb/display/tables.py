"""Lay out rows as a table, in text or HTML."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterable, Sequence
from html import escape
from typing import Final

from rich.console import Console
from rich.table import Table
from rich.text import Text

from memoradb.core.spans import truncated
from memoradb.core.values import Value

from .notation import cell

WIDTH_ELSEWHERE: Final = 100_000
"""Width when the output is not a terminal, so that nothing is wrapped in a pipe."""

COLUMN_WIDTH_MIN: Final = 8
"""A table outgrows the terminal rather than give its columns less, which would hide their text."""

PREVIEW_CHARACTERS: Final = 300
"""Characters of a value that ``print`` and notebooks show."""


def preview(rows: Iterable[Sequence[Value]]) -> list[list[str]]:
    """Return the text of each value, shortened if it is long."""
    return [[truncated(cell(value), PREVIEW_CHARACTERS) for value in row] for row in rows]


def text_table(columns: Sequence[str], rows: Iterable[Iterable[str]]) -> str:
    """Return a table of printable texts that suits the width and encoding of standard output."""
    table = Table()
    for name in columns:
        table.add_column(Text(cell(name)), overflow="fold")
    for row in rows:
        table.add_row(*map(Text, row))
    width = shutil.get_terminal_size().columns if sys.stdout and sys.stdout.isatty() else WIDTH_ELSEWHERE
    console = Console(width=max(width, COLUMN_WIDTH_MIN * len(columns)), force_jupyter=False)
    return "".join(segment.text for segment in console.render(table))


def html_table(columns: Sequence[str], rows: Iterable[Iterable[str]]) -> str:
    """Return a table for notebooks. Its classes keep MathJax from reading dollar signs as formulas."""

    def line(tag: str, texts: Iterable[str]) -> str:
        return "<tr>" + "".join(f'<{tag} style="text-align:left">{escape(text)}</{tag}>' for text in texts) + "</tr>"

    head, body = line("th", map(cell, columns)), "".join(line("td", row) for row in rows)
    return f'<table class="tex2jax_ignore mathjax_ignore"><thead>{head}</thead><tbody>{body}</tbody></table>'
