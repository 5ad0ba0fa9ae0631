"""The ``Source`` protocol, and the columnar parts of nodes and relationships that sources produce."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

import numpy as np

from memoradb.core.array_sets import difference_of
from memoradb.core.arrays import distinct
from memoradb.core.columns import Column, IntArray

from ..loading.bad_rows import BadRow
from ..values.ids import Keys

Describe = Callable[[int, str], BadRow]
"""Builds a ``BadRow`` from a row's position in the part and a reason."""


@dataclass(frozen=True, slots=True)
class Choice:
    """A dictionary-encoded column of label sets or types. If ``codes`` is None, all rows have the first option."""

    options: Sequence[tuple[str, ...]]
    codes: IntArray | None = None

    def take(self, rows: IntArray) -> Choice:
        """Return the column restricted to the given rows."""
        return self if self.codes is None else replace(self, codes=self.codes.take(rows))

    def groups(self, count: int) -> Iterator[tuple[tuple[str, ...], IntArray | None]]:
        """Yield each option that occurs, with its rows or None if it covers them all."""
        if self.codes is None:
            if count:
                yield self.options[0], None
            return
        used = distinct(self.codes).tolist()
        for code in used:
            yield self.options[code], None if len(used) == 1 else np.flatnonzero(self.codes == code)


def choice_of(names: Sequence[tuple[str, ...]]) -> Choice:
    """Dictionary-encode the labels or type of each row."""
    codes: dict[tuple[str, ...], int] = {}
    found = np.fromiter((codes.setdefault(name, len(codes)) for name in names), np.int64, len(names))
    return Choice(list(codes), found)


@dataclass(slots=True)
class NodeRows:
    """Nodes of one part."""

    count: int
    labels: Choice
    columns: dict[str, Column]
    space: str
    keys: Keys | None
    """The nodes' external ids, or None if the input has none."""
    describe: Describe
    bytes: int = 0
    """Input bytes consumed for this part."""
    bad: list[BadRow] = field(default_factory=list)
    """The rows rejected from this part."""
    declared: frozenset[str] = frozenset()
    """The properties whose type a header declares."""
    id_properties: tuple[str, ...] = ()
    """The properties that hold ``keys``."""
    other_keys: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The further id spaces of these nodes, each with the properties that have their ids."""
    entry: object = None
    """The entry of the plan that they come from."""

    def take(self, rows: IntArray) -> NodeRows:
        """Return the part restricted to the given rows."""
        columns = {name: column.take(rows) for name, column in self.columns.items()}
        keys = None if self.keys is None else self.keys.take(rows)
        labels, describe = self.labels.take(rows), described(self.describe, rows)
        return replace(self, count=len(rows), labels=labels, columns=columns, keys=keys, describe=describe)


@dataclass(slots=True)
class RelationshipRows:
    """Relationships of one part. ``starts`` and ``ends`` are (id space, external node ids)."""

    count: int
    types: Choice
    columns: dict[str, Column]
    starts: tuple[str, Keys]
    ends: tuple[str, Keys]
    describe: Describe
    bytes: int = 0
    bad: list[BadRow] = field(default_factory=list)
    declared: frozenset[str] = frozenset()
    entry: object = None
    skips_unknown: tuple[bool, bool] = (False, False)
    """For the start and for the end, whether rows that name no node are left out without being bad."""

    def reversed(self) -> RelationshipRows:
        """Return the relationships in the opposite direction."""
        skips_start, skips_end = self.skips_unknown
        return replace(self, starts=self.ends, ends=self.starts, skips_unknown=(skips_end, skips_start))

    def take(self, rows: IntArray) -> RelationshipRows:
        """Return the part restricted to the given rows."""
        columns = {name: column.take(rows) for name, column in self.columns.items()}
        starts, ends = ((space, keys.take(rows)) for space, keys in (self.starts, self.ends))
        return replace(
            self,
            count=len(rows),
            types=self.types.take(rows),
            columns=columns,
            starts=starts,
            ends=ends,
            describe=described(self.describe, rows),
        )


def described(describe: Describe, rows: IntArray) -> Describe:
    """Adapt ``describe`` to the row numbering of a subset."""
    return lambda row, reason: describe(int(rows[row]), reason)


def without[R: (NodeRows, RelationshipRows)](rows: R, wrong: Mapping[int, str]) -> R:
    """Return the part with the rows in ``wrong`` moved to ``bad``, each with its reason."""
    if not wrong:
        return rows
    good = difference_of(np.arange(rows.count), np.fromiter(wrong, np.int64, len(wrong)))
    taken = rows.take(good)
    taken.bad = [*rows.bad, *(rows.describe(row, reason) for row, reason in wrong.items())]
    return taken


class Source(Protocol):
    """Input files of one format. Reading the same files must always produce the same parts."""

    @property
    def bytes(self) -> int:
        """The size of the input, equal to the sum of the parts' ``bytes``."""
        ...

    @property
    def files(self) -> Sequence[str]:
        """The paths that are read."""
        ...

    @property
    def notes(self) -> Sequence[str]:
        """What was detected or ignored, as lines that start with the file. It is read after the last part."""
        ...

    def identity(self) -> list[object]:
        """Return the file fingerprints and options that identify this import for resuming."""
        ...

    def nodes(self) -> Iterator[NodeRows]:
        """Yield the node parts."""
        ...

    def relationships(self) -> Iterator[RelationshipRows]:
        """Yield the relationship parts."""
        ...
