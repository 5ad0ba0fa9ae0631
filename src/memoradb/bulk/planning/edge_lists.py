"""Recognise edge lists, which are relationships without a table of nodes, and make nodes of their endpoints."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import numpy as np

from memoradb.core.arrays import distinct

from ..loading.bad_rows import BadRow
from ..mapping.header import ID_ROLES, IGNORED, Header
from ..mapping.mapper import with_ids
from ..mapping.rows import Choice, NodeRows
from ..readers.arrow import tables
from ..values.ids import Key, Keys
from .endpoint_names import Pair, names_edges
from .endpoint_values import candidates, holds_measures, holds_numbers, own_id, share_values
from .references import Reader, Table

_PANDAS_INTEGER: Final = re.compile(r"(?:0|-?[1-9][0-9]{0,17})\.0")
_UNNAMED_COLUMNS_MAX: Final = 4
"""Columns of a table whose first two are examined although no name suggests edges."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """The likeliest endpoints of a table, and the reason to leave its rows as nodes, if there is one."""

    pair: Pair
    doubt: str | None


def judge(table: Table) -> Verdict | None:
    """Judge whether a table is an edge list. Return None if nothing suggests it."""
    pairs = candidates(table)
    if not names_edges(table.label):
        pairs = [pair for pair in pairs if pair.is_explicit or _is_plausible(table, pair)]
    if not pairs:
        return None
    pair = next((pair for pair in pairs if not holds_measures(table, pair)), pairs[0])
    return Verdict(pair, _doubt(table, pair))


def _is_plausible(table: Table, pair: Pair) -> bool:
    if not pair.is_named and (len(table.names) > _UNNAMED_COLUMNS_MAX or table.has_named_key):
        return False
    return share_values(table, pair) and not holds_measures(table, pair)


def _doubt(table: Table, pair: Pair) -> str | None:
    both = " and ".join(f"`{table.names[place]}`" for place in pair.places)
    if holds_measures(table, pair):
        return f"{both} seem to hold dates, times or measurements"
    if name := own_id(table, pair):
        return f"`{name}` identifies them"
    if not pair.allows_numbers and holds_numbers(table, pair):
        return f"the numbers in {both} need not be ids"
    if not (pair.is_explicit or names_edges(table.label) or (pair.is_named and table.key in pair.places)):
        return f"{both} are not named like endpoints"
    if not share_values(table, pair):
        return f"{both} share no value"
    return None


def endpoint_nodes(
    headers: Sequence[Header],
    read: Reader,
    properties: Mapping[str, str],
    guesses_type: bool,
    note: Callable[[str], None],
) -> Iterator[NodeRows]:
    """Yield a node for each distinct endpoint that has no table, labelled with its id space.

    ``properties`` has the property of each label that gets the value. Whole numbers are stored as integers.
    """
    for label, keys in _distinct_endpoints(headers, read).items():
        where = next(header.where for header in headers if label in _new_spaces(header))
        id_property = properties[label]
        note(
            f"{where}: each distinct endpoint is a new node with the label `{label}` and the property `{id_property}` "
            "(to link existing nodes instead, use --match LABEL=LABEL.PROPERTY)"
        )
        for first in range(0, len(keys), tables.PART_ROWS):
            part = keys.take(np.arange(first, min(first + tables.PART_ROWS, len(keys))))
            rows = NodeRows(len(part), Choice([(label,)]), {}, label, part, partial(_bad_node, where, part))
            yield with_ids(rows, id_property, guesses_type and keys.numbers is not None)


def _new_spaces(header: Header) -> set[str]:
    return {field.space for field in header.all_fields if field.creates_nodes}


def _bad_node(where: str, keys: Keys, row: int, reason: str) -> BadRow:
    return BadRow(where, 1, reason, str(keys.key(row)))


def _distinct_endpoints(headers: Sequence[Header], read: Reader) -> dict[str, Keys]:
    """Return the ids in each space, in an order that a resumed import repeats. Rows that lack an endpoint add none."""
    found: dict[str, dict[Key | None, None]] = {}
    for header in headers:
        fields = [field if field.role in ID_ROLES or field.is_input else IGNORED for field in header.fields]
        for rows in read(replace(header, fields=fields, is_reread=True)):
            complete = np.flatnonzero(~(rows.starts[1].blanks() | rows.ends[1].blanks()))
            for space, keys in (rows.starts, rows.ends):
                if space not in _new_spaces(header):
                    continue
                keys = keys if len(complete) == rows.count else keys.take(complete)
                ids = keys.items if keys.numbers is None else distinct(keys.numbers).tolist()
                found.setdefault(space, {}).update(dict.fromkeys(ids))
    return {space: _as_numbers(list(ids)) for space, ids in found.items()}


def _as_numbers(ids: list[Key | None]) -> Keys:
    """Return distinct ids as an array if all are whole numbers. pandas writes 7.0 for 7 beside missing values."""
    texts = (id for id in ids if isinstance(id, str))
    if not all(map(_PANDAS_INTEGER.fullmatch, texts)):
        return Keys(None, ids)
    return Keys(distinct(np.array([int(id[:-2]) if isinstance(id, str) else id for id in ids], np.int64)))
