"""Recognise an edge list without a header, as SNAP, KONECT and NetworkX write it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Final

from .endpoint_names import named_pairs

_DELIMITERS: Final = ",;\t| "
_COLUMNS_MAX: Final = 4
"""Two endpoints, a weight and a time. A wider file of numbers is more likely a matrix."""
_COMMENT: Final = re.compile(r"\s*(?:[#%]|```|$)")
_WHOLE_NUMBER: Final = re.compile(r"-?\d+(?:\.0)?")
_OF_A_GRAPH: Final = re.compile(r"(?i)\b(?:(?:un)?directed|edges|a?sym)\b")
_ATTRIBUTE: Final = re.compile(r"[-+]?[\d.]+(?:[eE][-+]?\d+)?|\{\}")
"""A weight, a time, or the empty attributes of NetworkX."""


@dataclass(frozen=True, slots=True)
class Headerless:
    """The layout of a file whose first row seems to be an edge."""

    comments: int
    """The number of lines above the first row."""
    delimiter: str
    first_row: Sequence[str]
    is_typical: bool
    """Whether the columns share ids, and a comment or the form (two numbers and white space) points to a graph."""

    @property
    def columns(self) -> list[str]:
        """The names that stand in for a header. Further columns have none."""
        return ["source", "target", *[""] * (len(self.first_row) - 2)]


def headerless_edges(lines: Sequence[str], delimiter: str | None) -> Headerless | None:
    """Return the layout if a file's first lines are edges. The last line may be cut off.

    >>> headerless_edges(["# friends", "1 2", "2 3"], None), headerless_edges(["x,y", "1,2", "2,3"], None)
    (Headerless(comments=1, delimiter=' ', first_row=['1', '2'], is_typical=True), None)
    """
    if lines[0].startswith("%%MatrixMarket"):  # its first row is the size of the matrix
        return None
    comments = len(list(takewhile(_COMMENT.match, lines)))
    texts = [line.rstrip("\r") for line in lines[comments:] if line.strip()]
    mark = next((mark for mark in delimiter or _DELIMITERS if texts and mark in texts[0]), None)
    if mark is None:
        return None
    first, *rows = ([cell.strip(' "') for cell in text.split(mark)] for text in texts)
    if len(first) > _COLUMNS_MAX or _has_header(lines[:comments], mark, len(first)):
        return None
    if not all(first[:2]) or not all(map(_ATTRIBUTE.fullmatch, filter(None, first[2:]))):
        return None
    rows = [row for row in rows if len(row) == len(first) and row != first]
    if 2 * (len(rows) + 1) <= len(texts) or not rows:
        return None
    ids = {cell for row in rows for cell in row[:2]}
    are_numbers = all(map(_WHOLE_NUMBER.fullmatch, (*first[:2], *rows[0][:2])))
    # A network may have a node called `source`, but `n1` that recurs is a node and no column name.
    are_names = bool(named_pairs(first)) and not any(map(str.isdigit, first[0]))
    is_data = are_numbers or (not ids.isdisjoint(first[:2]) and not are_names)
    share_ids = not {row[0] for row in (first, *rows)}.isdisjoint(row[1] for row in (first, *rows))
    is_described = any(map(_OF_A_GRAPH.search, lines[:comments]))
    is_typical = share_ids and (is_described or (mark.isspace() and len(first) == 2 and are_numbers))
    return Headerless(comments, mark, first, is_typical) if is_data else None


def _has_header(comments: Sequence[str], delimiter: str, width: int) -> bool:
    """Return whether the last comment names the columns. Below SNAP's description, two names add nothing."""
    if not comments or delimiter == " " or (len(comments) > 1 and width == 2):
        return False
    return comments[-1].count(delimiter) == width - 1
