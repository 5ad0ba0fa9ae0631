"""Merge the rows that have equal keys into one node, and make each of that node's links once.

The tables are read twice. The first reading keeps a hash of each value instead of the value, so that its memory does
not depend on the size of the properties. The second yields the first row of each key.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, ListColumn, lift
from memoradb.core.errors import ArgumentError
from memoradb.core.numeric.array_sets import is_in, union_of
from memoradb.core.values import Value

from ..values.ids import IdMap, Keys, id_text, shown
from .header import Header
from .mappings import NodeMapping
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

    def __init__(self) -> None:
        self._late_values: dict[str, list[tuple[IntArray, list[Value]]]] = {}
        """By property, the nodes whose first row lacks it, in ascending runs, with the values of later rows."""
        self._numbering = _Numbering()
        self._hashes: dict[str, IntArray] = {}
        self._parts: defaultdict[Header, list[_Part]] = defaultdict(list)

    def examine(self, mapping: NodeMapping, rows: NodeRows) -> None:
        """Take the next part of the first reading."""
        self._parts[mapping.header].append(self._examine(rows, self._numbering, self._hashes))

    def end_first_reading(self) -> None:
        """Free what the second reading does not need."""
        self._numbering = _Numbering()
        self._hashes = {}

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

    def new_nodes(self, mapping: NodeMapping, number: int, rows: NodeRows) -> NodeRows:
        """Return the nodes that a part adds when it is read again. Rows that disagree with others are bad."""
        parts = self._parts[mapping.header]
        if number >= len(parts) or (part := parts[number]).count != rows.count:
            raise ArgumentError(f"{mapping.header.where} has changed while it was read.")
        nodes = rows.take(part.first_rows)
        nodes.bad = [*rows.bad, *(rows.describe(row, reason) for row, reason in _reasons(rows, part).items())]
        self._add_late_values(nodes, part.first_node)
        return nodes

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


class DistinctLinks:
    """Makes each link of an entry once, however many of its node's rows have it."""

    def __init__(self) -> None:
        self._starts = _Numbering()
        self._ends = _Numbering()
        self._seen = np.zeros(0, np.int64)

    def new_links(self, rows: RelationshipRows) -> RelationshipRows:
        """Return a part without the rows whose endpoints are those of an earlier row, or that lack one."""
        pairs = self._starts.numbers(rows.starts[1]) << 32 | self._ends.numbers(
            rows.ends[1]
        )  # negative if one is blank
        first_rows = _first_rows(pairs)
        pairs = pairs.take(first_rows)
        is_new = (pairs >= 0) & ~is_in(pairs, self._seen)
        self._seen = union_of(self._seen, pairs[is_new])
        return rows.take(first_rows[is_new])
