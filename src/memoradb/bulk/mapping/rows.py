"""The ``Source`` protocol, and the columnar parts of nodes and relationships that sources produce."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple, Protocol

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, Kind, ListColumn, TypedColumn, lift
from memoradb.core.numeric.array_sets import difference_of

from ..values.bad_row import BadRow, Describe, described
from ..values.choices import Choice
from ..values.ids import Keys

INTEGER_IDS: Final = frozenset(("integer", "int", "long"))
"""The values of ``id-type`` that store ids as integers."""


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
    """The properties that each hold ``keys``."""
    key_parts: tuple[str, ...] = ()
    """The properties that hold ``keys`` together, if these have several columns."""
    other_keys: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The further id spaces of these nodes, each with the properties that have their ids."""
    entry: object = None
    """The entry of the plan that they come from."""

    @property
    def key_properties(self) -> tuple[str, ...]:
        """The properties by which the nodes can be found in the graph, if there are any."""
        names = self.key_parts or self.id_properties[:1]
        return names if self.columns.keys() >= set(names) else ()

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


def without[R: (NodeRows, RelationshipRows)](rows: R, wrong: Mapping[int, str]) -> R:
    """Return the part with the rows in ``wrong`` moved to ``bad``, each with its reason."""
    if not wrong:
        return rows
    good = difference_of(np.arange(rows.count), np.fromiter(wrong, np.int64, len(wrong)))
    taken = rows.take(good)
    taken.bad = [*rows.bad, *(rows.describe(row, reason) for row, reason in wrong.items())]
    return taken


def with_ids(rows: NodeRows, name: str, integers: bool) -> NodeRows:
    """Add the external ids as property ``name``. With ``integers``, reject rows whose id is not an integer."""
    keys = rows.keys
    assert keys is not None
    rows.id_properties += (name,)
    if not integers:
        rows.columns[name] = ListColumn(list(keys.texts()))
        return rows
    if keys.numbers is not None:
        rows.columns[name] = TypedColumn(Kind.INTEGER, keys.numbers)
        return rows
    items = keys.listed()
    rows.columns[name] = lift([key if type(key) is int else None for key in items])
    wrong = {i: f"the id {key!r} is not an integer" for i, key in enumerate(items) if type(key) is str}
    return without(rows, wrong)


class Counted(NamedTuple):
    """What some elements have in common."""

    entry: object
    """Their entry of the plan, if they have one."""
    is_node: bool
    names: tuple[str, ...]
    """Their labels or type."""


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
