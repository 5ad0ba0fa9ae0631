"""Merge the rows that have equal keys into one node, and make each of that node's links once.

The tables are read twice. The first reading keeps a hash of each value instead of the value, so that its memory does
not depend on the size of the properties. The second yields the first row of each key.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from memoradb.core.array_sets import is_in, union_of
from memoradb.core.columns import BoolArray, Column, IntArray, ListColumn, lift
from memoradb.core.errors import ArgumentError
from memoradb.core.values import Value

from ..values.ids import IdMap, Keys, id_text, shown
from .header import Header
from .rows import NodeRows, RelationshipRows


class _Numbering:
    """Numbers keys from 0, in the order in which they first occur."""

    def __init__(self) -> None:
        self._ids = IdMap()

    def __len__(self) -> int:
        return len(self._ids)

    def numbers(self, keys: Keys) -> IntArray:
        """Return the number of each key, or -1 if it is blank."""
        found = self._ids.find(keys)
        rows = np.flatnonzero((found < 0) & ~keys.blanks())
        unknown = keys.take(rows)
        if unknown.numbers is None:
            new = Keys(None, list(dict.fromkeys(unknown.listed())))
        else:
            new = unknown.take(_first_rows(unknown.numbers))
        self._ids.add(new, np.arange(len(self), len(self) + len(new)))
        found[rows] = self._ids.find(unknown)
        return found


def _first_rows(numbers: IntArray) -> IntArray:
    """Return the first position of each distinct number, in ascending order."""
    return np.sort(np.unique(numbers, return_index=True)[1])


@dataclass(frozen=True, slots=True)
class _Part:
    """What the first reading found in one part."""

    count: int
    first_node: int
    """The number of the first node that it adds. The others follow."""
    first_rows: IntArray
    """The rows that add a node."""
    conflicts: dict[str, IntArray]
    """By property, the rows whose value differs from that of an earlier row."""
    keyless: IntArray
    """The rows that have values but no key."""


class MergedNodes:
    """The nodes of the tables of one id space. Each property has the first value that a row of the node gives it."""

    def __init__(self, headers: Sequence[Header], read: Callable[[Header], Iterator[Any]]) -> None:
        """Read the tables for the first time."""
        self._read = read
        self._late_values: dict[str, list[tuple[IntArray, list[Value]]]] = {}
        """By property, the nodes whose first row lacks it, in ascending runs, with the values of later rows."""
        numbering = _Numbering()
        hashes: dict[str, IntArray] = {}
        self._parts: dict[Header, list[_Part]] = {}
        for header in headers:
            self._parts[header] = [self._examine(rows, numbering, hashes) for rows in read(header)]

    def _examine(self, rows: NodeRows, numbering: _Numbering, hashes: dict[str, IntArray]) -> _Part:
        """Compare a part with the ``hashes`` of each node's properties, in which 0 stands for no value yet."""
        assert rows.keys is not None
        first_node = len(numbering)
        nodes = numbering.numbers(rows.keys)
        new = np.flatnonzero(nodes >= first_node)
        first_rows = new.take(_first_rows(nodes.take(new)))
        is_first = np.zeros(rows.count, np.bool_)
        is_first[first_rows] = True
        has_values = np.zeros(rows.count, np.bool_)
        conflicts: dict[str, IntArray] = {}
        for name, column in _compared(rows).items():
            is_given = _is_given(column)
            has_values |= is_given
            given = np.flatnonzero(is_given & (nodes >= 0))
            owners = nodes.take(given)
            found = _hashes(column.take(given))
            known = hashes.get(name, np.zeros(0, np.int64))
            known = hashes[name] = np.pad(known, (0, len(numbering) - len(known)))
            unset = np.flatnonzero(known.take(owners) == 0)
            setting = unset.take(np.unique(owners.take(unset), return_index=True)[1])
            known[owners.take(setting)] = found.take(setting)
            late = given.take(setting)
            late = late[~is_first.take(late)]
            if len(late) and name in rows.columns:
                self._late_values.setdefault(name, []).append((nodes.take(late), column.take(late).values()))
            conflicts[name] = given[known.take(owners) != found]
        return _Part(rows.count, first_node, first_rows, conflicts, np.flatnonzero(has_values & (nodes < 0)))

    def parts(self, header: Header) -> Iterator[NodeRows]:
        """Yield the nodes that one file adds. Rows that disagree with an earlier one are bad."""
        parts = iter(self._parts[header])
        for rows in self._read(header):
            part = next(parts, None)
            if part is None or part.count != rows.count:
                raise ArgumentError(f"{header.where} has changed while it was read.")
            nodes = rows.take(part.first_rows)
            nodes.bad = [*rows.bad, *(rows.describe(row, reason) for row, reason in _reasons(rows, part).items())]
            self._add_late_values(nodes, part.first_node)
            yield nodes

    def _add_late_values(self, rows: NodeRows, first_node: int) -> None:
        for name, runs in self._late_values.items():
            filled: dict[int, Value] = {}
            for nodes, values in runs:
                start, stop = nodes.searchsorted([first_node, first_node + rows.count]).tolist()
                filled.update(zip((nodes[start:stop] - first_node).tolist(), values[start:stop], strict=True))
            if filled:
                own = rows.columns[name].values() if name in rows.columns else [None] * rows.count
                rows.columns[name] = lift(list(map(filled.get, range(rows.count), own)))


def _compared(rows: NodeRows) -> dict[str, Column]:
    """Return the columns in which the rows of one node must agree."""
    columns = {name: column for name, column in rows.columns.items() if name not in rows.id_properties}
    if rows.labels.codes is not None:
        options = ListColumn([":".join(sorted(labels)) for labels in rows.labels.options])
        columns[":LABEL"] = options.take(rows.labels.codes)
    return columns


def _is_given(column: Column) -> BoolArray:
    nulls = column.nulls()
    return np.ones(len(column), np.bool_) if nulls is None else ~nulls


def _hashes(column: Column) -> IntArray:
    """Return a hash other than 0 for each value. It is that of the text, since ``hash(-1) == hash(-2)``."""
    values = column.values()
    texts = map(id_text if float in map(type, values) else str, values)  # JSON may write 7.0 as 7
    return np.fromiter(map(hash, texts), np.int64, len(values)) | 1


def _reasons(rows: NodeRows, part: _Part) -> dict[int, str]:
    assert rows.keys is not None
    reasons = dict.fromkeys(part.keyless.tolist(), f"the key of `{rows.space}` is missing")
    columns = _compared(rows)
    for name, conflicts in part.conflicts.items():
        for row in conflicts.tolist():
            value = id_text(columns[name].item(row))
            reasons.setdefault(
                row,
                f"`{name}` of `{rows.space}` differs from an earlier row with the same key, whose node keeps its value "
                f"and gets this row's links: the key {shown(rows.keys.key(row))} has {value!r} here",
            )
    return reasons


def distinct_links(parts: Iterable[RelationshipRows]) -> Iterator[RelationshipRows]:
    """Yield the parts without the rows whose endpoints are those of an earlier row, or that lack one."""
    start_numbering = _Numbering()
    end_numbering = _Numbering()
    seen = np.zeros(0, np.int64)
    for rows in parts:
        starts = start_numbering.numbers(rows.starts[1])
        ends = end_numbering.numbers(rows.ends[1])
        pairs = starts << 32 | ends  # negative if one is blank
        first_rows = _first_rows(pairs)
        pairs = pairs.take(first_rows)
        is_new = (pairs >= 0) & ~is_in(pairs, seen)
        seen = union_of(seen, pairs[is_new])
        yield rows.take(first_rows[is_new])
