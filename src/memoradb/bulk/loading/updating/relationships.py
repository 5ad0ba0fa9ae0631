"""Compare the relationships of a source with those of the graph, by their type and ends.

Most rows find an equal relationship at once. The others wait until the source is read, since among parallel
relationships a later row may be the one that equals what this row would change.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, IntArray, concat
from memoradb.core.encoding.serde import encode
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct, run_starts, stably_sorted
from memoradb.core.scalars.stored_equality import are_same
from memoradb.storage.memory_limit import reservation_for
from memoradb.storage.view import Element

from ..graph import joined_ids
from ..ledger import Ledger
from ..loader import columns_at
from ..ownership import Holder, Kind, owners
from .difference import PROVISIONAL, Difference

_LINK: Final = Element.RELATIONSHIP


class _Rows(NamedTuple):
    """Relationships of the source."""

    kind: Kind
    starts: IntArray
    ends: IntArray
    columns: Mapping[str, Column]

    def take(self, rows: IntArray) -> _Rows:
        return _Rows(self.kind, self.starts.take(rows), self.ends.take(rows), columns_at(self.columns, rows))


def paired(ordered: IntArray, codes: IntArray) -> IntArray:
    """Return a position in a sorted array for each code, or -1. The nth of equal codes gets the nth of their positions.

    >>> paired(np.array([1, 1, 4]), np.array([4, 1, 2, 4, 1])).tolist()
    [2, 0, -1, -1, 1]
    """
    found = np.full(len(codes), -1)
    if len(ordered) and len(codes):
        wanted, order = stably_sorted(codes)
        firsts = run_starts(wanted)
        ranks = np.arange(len(wanted)) - np.repeat(firsts, np.diff(firsts, append=len(wanted)))
        places = ordered.searchsorted(wanted) + ranks
        found[order] = np.where((places < len(ordered)) & (ordered.take(places, mode="clip") == wanted), places, -1)
    return found


class TypeComparison:
    """The relationships of one type. If the source has made none, it adopts those that equal a row in their ends."""

    def __init__(
        self, ledger: Ledger, difference: Difference, type: str, keeps_missing: bool, keeps_columns: bool
    ) -> None:
        self._graph = graph = ledger.graph
        self._difference, self._keeps_missing, self._keeps_columns = difference, keeps_missing, keeps_columns
        self._groups = [group for group in ledger.record.made.of(_LINK) if group.kind.names == (type,)]
        self._properties = {key for group in self._groups for key in group.properties}
        if self._groups and not ledger.record.is_partial:
            ids = joined_ids(group.ids() for group in self._groups)
        else:
            ids = graph.typed(type)
            ids = ids[owners([group for record in ledger.others for group in record.made.of(_LINK)], ids) < 0]
        ids, starts, ends = graph.ends(ids)
        self._top = int(ends.max(initial=0)) + 1
        self._codes, order = stably_sorted(self._code(starts, ends))
        self._ids, self._starts, self._ends = ids.take(order), starts.take(order), ends.take(order)
        self._is_taken: BoolArray = np.zeros(len(ids), np.bool_)
        self._waiting: list[_Rows] = []
        self._holders: set[Holder] = set()
        self._given: set[str] = set()
        """The columns that the source has for this type."""
        self.memory_bytes = 5 * ids.nbytes
        self.added = 0

    def _code(self, starts: IntArray, ends: IntArray) -> IntArray:
        """Return a number for each pair. Different pairs may share one, so ``_link_alike`` confirms a match."""
        return starts * self._top + ends

    def _link_alike(self, places: IntArray, rows: _Rows) -> IntArray:
        """Return the rows whose place has a relationship with their ends which no other row has taken."""
        found = np.flatnonzero(places >= 0)
        at = places.take(found)
        are_ends_alike = (self._starts.take(at) == rows.starts.take(found)) & (
            self._ends.take(at) == rows.ends.take(found)
        )
        return found[are_ends_alike & ~self._is_taken.take(at)]

    def _compared(self, columns: Mapping[str, Column]) -> list[str]:
        """Return the properties in which a relationship must equal its row."""
        return sorted((self._properties & self._given if self._keeps_columns else self._properties).union(columns))

    def _take(self, places: IntArray, rows: _Rows) -> None:
        self._is_taken[places] = True
        absent = self._properties - self._given if self._keeps_columns else ()
        self._difference.keep(rows.kind, self._ids.take(places), (*rows.columns, *absent))

    def _add(self, rows: _Rows) -> None:
        if len(rows.starts):
            self.added += len(rows.starts)
            self._difference.add_relationships(*rows)

    def compare(self, kind: Kind, starts: IntArray, ends: IntArray, columns: Mapping[str, Column]) -> None:
        """Take the relationships that equal the rows of a part, and put the other rows aside."""
        self._holders.add(kind.holder)
        self._given.update(columns)
        rows = _Rows(kind, starts, ends, columns_at(columns, None))
        if (is_new := (starts >= PROVISIONAL) | (ends >= PROVISIONAL)).any():
            self._add(rows.take(np.flatnonzero(is_new)))
            rows = rows.take(np.flatnonzero(~is_new))
        places = paired(self._codes, self._code(rows.starts, rows.ends))
        equal = self._link_alike(places, rows)
        for key in self._compared(rows.columns):
            given = rows.columns[key].take(equal) if key in rows.columns else ConstantColumn(None, len(equal))
            equal = equal[are_same(self._graph.values(_LINK, self._ids.take(places.take(equal)), key), given)]
        self._take(places.take(equal), rows)
        if len(equal) < len(rows.starts):
            waiting = rows.take(np.delete(np.arange(len(rows.starts)), equal))
            self._waiting.append(waiting)
            self.memory_bytes += 2 * waiting.starts.nbytes + sum(map(reservation_for, waiting.columns.values()))

    def finish(self) -> None:
        """Give each waiting row an equal relationship if there is one, or else any with its ends, or else a new one."""
        kinds = dict.fromkeys(rows.kind for rows in self._waiting)
        waiting = [_joined([rows for rows in self._waiting if rows.kind == kind]) for kind in kinds]
        self._waiting = []
        for rows in [self._without_equal(rows) for rows in waiting]:
            free = np.flatnonzero(~self._is_taken)
            if self._keeps_missing:  # a file of changes does not say which of several parallel ones it means
                free = free[~is_in(self._codes.take(free), _repeated(self._codes))]
            places = _among(free, paired(self._codes.take(free), self._code(rows.starts, rows.ends)))
            alike = self._link_alike(places, rows)
            changed, at = rows.take(alike), places.take(alike)
            for key in self._compared(changed.columns) if len(at) else ():
                self._difference.set_values(_LINK, self._ids.take(at), key, changed.columns.get(key))
            self._take(at, changed)
            self._add(rows.take(np.delete(np.arange(len(rows.starts)), alike)))

    def _without_equal(self, rows: _Rows) -> _Rows:
        """Take the relationships that equal some rows, where there is a choice among parallel ones."""
        free, codes = np.flatnonzero(~self._is_taken), self._code(rows.starts, rows.ends)
        own = self._codes.take(free)
        parallel = joined_ids(map(_repeated, (own, np.sort(codes))))
        free, candidates = free[is_in(own, parallel)], np.flatnonzero(is_in(codes, parallel))
        if not (len(free) and len(candidates)):
            return rows
        keys, chosen = self._compared(rows.columns), rows.take(candidates)
        stored = [self._graph.values(_LINK, self._ids.take(free), key) for key in keys]
        given = [chosen.columns.get(key) or ConstantColumn(None, len(candidates)) for key in keys]
        numbers: dict[bytes, int] = {}
        ordered, order = stably_sorted(_numbered(numbers, self._starts.take(free), self._ends.take(free), stored))
        places = _among(free.take(order), paired(ordered, _numbered(numbers, chosen.starts, chosen.ends, given)))
        self._take(places[places >= 0], chosen.take(np.flatnonzero(places >= 0)))
        return rows.take(np.delete(np.arange(len(codes)), candidates[places >= 0]))

    def missing(self, read_nodes: IntArray) -> tuple[int, IntArray, IntArray, IntArray]:
        """Return how many relationships the source has made, and the ids, starts and ends of those that go.

        If missing rows are kept, only those go that a foreign key of one of the ``read_nodes`` no longer has.
        """
        numbers = owners(self._groups, self._ids)
        goes = (numbers >= 0) & ~self._is_taken
        for number in distinct(numbers[goes]).tolist() if self._keeps_missing else ():
            kind, stays = self._groups[number].kind, goes & (numbers == number)
            if kind.holder and kind.holder in self._holders:
                stays &= ~is_in(self._starts if kind.holder is Holder.START else self._ends, read_nodes)
            self._difference.keep(kind, self._ids[stays], self._groups[number].properties)
            goes &= ~stays
        return int((numbers >= 0).sum()), self._ids[goes], self._starts[goes], self._ends[goes]


def _repeated(ordered: IntArray) -> IntArray:
    return ordered[1:][ordered[1:] == ordered[:-1]]


def _among(positions: IntArray, places: IntArray) -> IntArray:
    """Return the position at each place, or -1."""
    return np.append(positions, -1).take(places)


def _numbered(numbers: dict[bytes, int], starts: IntArray, ends: IntArray, columns: Sequence[Column]) -> IntArray:
    """Give each relationship a number that only those with the same ends and values share."""
    rows = zip(starts.tolist(), ends.tolist(), *(column.values() for column in columns), strict=True)
    return np.array([numbers.setdefault(row, len(numbers)) for row in map(encode, map(list, rows))], np.int64)


def _joined(parts: Sequence[_Rows]) -> _Rows:
    keys = dict.fromkeys(key for part in parts for key in part.columns)
    columns = {
        key: concat([part.columns.get(key) or ConstantColumn(None, len(part.starts)) for part in parts]) for key in keys
    }
    return _Rows(
        parts[0].kind, joined_ids(part.starts for part in parts), joined_ids(part.ends for part in parts), columns
    )
