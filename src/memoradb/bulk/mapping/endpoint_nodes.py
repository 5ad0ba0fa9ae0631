"""Make the nodes of the labels that have no table, from the distinct ids that endpoints name."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final

import numpy as np

from memoradb.core.numeric.arrays import distinct

from ..hints import Use, Word
from ..readers.arrow import tables
from ..values.bad_row import BadRow
from ..values.choices import Choice
from ..values.ids import Key, Keys
from .mapper import map_tables
from .mappings import RelationshipMapping
from .rows import NodeRows, with_ids

_PANDAS_INTEGER: Final = re.compile(r"(?:0|-?[1-9][0-9]{0,17})\.0")


def endpoint_nodes(
    mappings: Sequence[RelationshipMapping],
    properties: Mapping[str, str],
    guesses_type: bool,
    note: Callable[[str], None],
) -> Iterator[NodeRows]:
    """Yield a node for each distinct endpoint that has no table, labelled with its id space.

    ``properties`` has the property of each label that gets the value. Whole numbers are stored as integers.
    """
    for label, keys in _distinct_endpoints(mappings).items():
        where = next(mapping.header.where for mapping in mappings if label in new_labels(mapping))
        id_property = properties[label]
        note(
            f"{where}: each distinct endpoint is a new node with the label `{label}` and the property `{id_property}` "
            f"(to link existing nodes instead, use {Use('match', ('LABEL', Word('LABEL.PROPERTY')))})"
        )
        for first in range(0, len(keys), tables.PART_ROWS):
            part = keys.take(np.arange(first, min(first + tables.PART_ROWS, len(keys))))
            rows = NodeRows(len(part), Choice([(label,)]), {}, label, part, partial(_bad_node, where, part))
            yield with_ids(rows, id_property, guesses_type and keys.numbers is not None)


def new_labels(mapping: RelationshipMapping) -> list[str]:
    """Return the labels whose nodes a mapping's endpoints create."""
    return [endpoint.space for endpoint in mapping.endpoints if endpoint.creates_nodes]


def _bad_node(where: str, keys: Keys, row: int, reason: str) -> BadRow:
    return BadRow(where, 1, reason, str(keys.key(row)))


def _distinct_endpoints(mappings: Sequence[RelationshipMapping]) -> dict[str, Keys]:
    """Return the ids in each space, in an order that a resumed import repeats. Rows that lack an endpoint add none."""
    found: dict[str, dict[Key | None, None]] = {}
    for mapping, rows in map_tables([mapping.without_properties() for mapping in mappings if new_labels(mapping)]):
        complete = np.flatnonzero(~(rows.starts[1].blanks() | rows.ends[1].blanks()))
        for space, keys in (rows.starts, rows.ends):
            if space not in new_labels(mapping):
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
