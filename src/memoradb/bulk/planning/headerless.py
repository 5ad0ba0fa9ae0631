"""Recognise an edge list without a header, as SNAP, KONECT and NetworkX write it, or one of triples."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import compress, takewhile
from typing import Final

from ..hints import Use
from ..mapping.header import Group
from ..readers.table import NoHeader
from .endpoint_names import named_pairs, names_edges
from .links import USUAL_TYPES, Links, type_for

PREDICATE: Final = "predicate"
"""The name for the column of a triple that holds its type."""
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
    columns: list[str]
    """The names that stand in for a header. Columns such as weights have none."""
    is_complete: bool
    """Whether each of the lines has both endpoints, and its type if it is a triple."""
    is_doubtful: bool
    """Whether only one sign points to a triple. A header may show one too, as `ID` does above Indonesia's code."""


def headerless_edges(lines: Sequence[str], delimiter: str | None) -> Headerless | None:
    """Return the layout if a file's first lines are edges. The last line may be cut off.

    >>> headerless_edges(["# friends", "1 2", "2 3"], None).comments, headerless_edges(["x,y", "1,2", "2,3"], None)
    (1, None)
    >>> headerless_edges(["Ada knows Bo", "Bo knows Cy"], None).columns
    ['source', 'predicate', 'target']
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
    rows = [row for row in rows if len(row) == len(first) and row != first]
    if 2 * (len(rows) + 1) <= len(texts) or not rows:
        return None
    if not (columns := _columns(first, rows)):
        return None
    start, end = columns.index("source"), columns.index("target")
    ends = first[start], first[end]
    recurring = {row[place] for row in rows for place in (start, end)}.intersection(ends)
    if PREDICATE in columns:
        type = columns.index(PREDICATE)
        recurring |= {row[type] for row in rows} & {first[type]}
    are_numbers = all(map(_WHOLE_NUMBER.fullmatch, (*ends, rows[0][start], rows[0][end])))
    # A network may have a node called `source`, but `n1` that recurs is a node and no column name.
    are_names = bool(named_pairs(first)) and not any(map(str.isdigit, first[0]))
    if not (are_numbers or (recurring and not are_names)):
        return None
    is_doubtful = PREDICATE in columns and len(recurring) < (1 if are_numbers else 2)
    if is_doubtful and named_pairs(first):
        return None
    is_described = any(map(_OF_A_GRAPH.search, lines[:comments]))
    is_pair_of_numbers = mark.isspace() and len(first) == 2 and are_numbers
    is_typical = _share_ids([first, *rows], start, end) and (is_described or is_pair_of_numbers)
    is_complete = all(all(compress(row, columns)) for row in rows)
    return Headerless(comments, mark, first, is_typical, columns, is_complete, is_doubtful)


def _columns(first: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the names of the columns if the first row has the form of an edge or of a triple."""
    if not all(first[:2]):
        return []
    if all(map(_ATTRIBUTE.fullmatch, filter(None, first[2:]))):
        return ["source", "target", *[""] * (len(first) - 2)]
    if len(first) != 3 or any(cell.lower() in (*USUAL_TYPES, "label") for cell in first):
        return []
    rows = [first, *rows]
    columns = ["source", "target"]
    type = 2 if _share_ids(rows, 0, 1) and not _share_ids(rows, 0, 2) else 1
    columns.insert(type, PREDICATE)
    return columns if all(_has_letters(row[type]) for row in rows if row[type]) else []


def _has_letters(text: str) -> bool:
    return any(map(str.isalpha, text))


def _share_ids(rows: Sequence[Sequence[str]], start: int, end: int) -> bool:
    return not {row[start] for row in rows}.isdisjoint(row[end] for row in rows)


def _has_header(comments: Sequence[str], delimiter: str, width: int) -> bool:
    """Return whether the last comment names the columns. Below SNAP's description, two names add nothing."""
    if not comments or delimiter == " " or (len(comments) > 1 and width == 2):
        return False
    return comments[-1].count(delimiter) == width - 1


def find_edge_list(group: Group, links: Links, delimiter: str | None, lines: Sequence[str]) -> NoHeader | str | None:
    """Return the layout of a group's first file if its first row is to be read as an edge, or else any advice."""
    edges = headerless_edges(lines, delimiter)
    if edges is None or not (verdict := _is_edge_list(group, links, edges)):
        return None
    return verdict if isinstance(verdict, str) else NoHeader(edges.comments, edges.delimiter, edges.columns)


def _is_edge_list(group: Group, links: Links, edges: Headerless) -> bool | str:
    """Decide whether a first row that seems to be an edge is one, or name the option that says so."""
    if group.has_header_line is not None:
        return not group.has_header_line
    path = group.files[0]
    named = {end.rpartition("=")[2].partition(":")[0] for end in (*links.sources, *links.targets)}
    positions = {str(number) for number, name in enumerate(edges.columns, 1) if name}
    if named.issuperset(edges.first_row[:2]) or named - {"source", "target", *positions}:  # they refer to a header
        return False
    if edges.is_doubtful:  # a header comes first, unless it would leave the relationships without a type
        return group.relationships and not group.names and not named
    if path not in links.undecided:
        return group.relationships
    if (edges.is_typical and len(links.undecided) == 1) or names_edges(os.path.basename(path)):
        return True
    if len(links.undecided) > 1 or not edges.is_complete:  # as relationships, some rows could be left out
        way = "put a header line before it"
    elif PREDICATE in edges.columns:
        way = f"add {Use('relationships', path)}"
    else:
        way = f"add {Use('relationships', (type_for(group.names[0]), path))}"
    return f"if the file is an edge list without one, {way}"
