"""Admission control by size: refuse a commit that would grow the graph, or one of its spaces, past a quota.

The size is that of the present elements and their values, whatever the files and caches hold. So it is the same on each
server, and a deletion makes room at once. The first commit under a quota measures the graph, and later ones only what
they touch. Without a quota, nothing is measured.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import Column, IntArray, TypedColumn
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import LimitError
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.scalars.vectors import Vector
from memoradb.core.spaces import DEFAULT_SPACE, SPACE
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Value

from ..changeset import Changeset
from ..view import ERASURES, Direction, Element, GraphView

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore
    from .transaction import Transaction

ELEMENT_BYTES: Final = 64
"""What a node or relationship counts, without its properties."""
VALUE_BYTES: Final = 8
"""What any value counts. A text adds its UTF-8, and a list or vector its items."""
MARK_BYTES_MAX: Final = 64
"""The largest value that can be a mark; see ``SizeQuota``."""

Marks: TypeAlias = Mapping[str, Callable[[Value], int] | None]
"""The keys of marks. If a mark can be part of a longer value, its key has a function that returns that part's bytes."""
_NO_MARKS: Final[Marks] = {}


class SizeLimits(Struct, frozen=True):
    """The bytes to which a commit may grow the whole graph, and any one space. None is no limit."""

    graph: int | None = None
    space: int | None = None


class SizeQuota:
    """The size of one database by space. Call its methods under the writer lock."""

    def __init__(
        self, limits_of: Callable[[str | None], SizeLimits], on_refusal: Callable[[], None], marks: Marks = _NO_MARKS
    ) -> None:
        """``limits_of`` takes the principal of a transaction.

        ``marks`` are the keys that take an element out of use. Setting them to short values is never refused.
        """
        self._limits_of, self._on_refusal, self._marks = limits_of, on_refusal, marks
        self._sizes = Counter[str]()
        self._position: int | None = None
        """The log position that the sizes describe. They fall behind while a cluster's member follows."""
        self.bytes = 0
        """The size of the graph, or 0 until it is measured."""

    def admit(self, store: GraphStore, transaction: Transaction, changeset: Changeset) -> Counter[str] | None:
        """Return a commit's growth by space for ``applied``, or None if no sizes are kept.

        Raises:
            LimitError: the commit would exceed a quota. One that erases, only forgets, or adds only marks, never does.
        """
        limits = self._limits_of(transaction.principal)
        if self._position != store.position:
            if limits == SizeLimits():
                return None
            self._sizes, self._position = measure(store.head()), store.position
            self.bytes = self._sizes.total()
        growth = _growth(transaction, changeset)
        changes = transaction.overlay.changes
        forgets = changes.counters.contains_updates and changes.only_forgets
        if forgets or ERASURES in dict(changeset.notes) or self._refusal(growth, limits) is None:
            return growth
        if refusal := self._refusal(_growth(transaction, changeset, self._marks), limits):
            self._on_refusal()
            raise refusal
        return growth

    def applied(self, growth: Counter[str], position: int) -> None:
        """Count a commit that was admitted."""
        self._sizes.update(growth)
        self.bytes += growth.total()
        self._position = position

    def forget(self) -> None:
        """Measure again at the next commit, because the store was replaced."""
        self._position = None

    def _refusal(self, growth: Counter[str], limits: SizeLimits) -> LimitError | None:
        if refusal := _exceeded("the database", self.bytes, growth.total(), limits.graph):
            return refusal
        for space, added in growth.items():
            what = f"the space `{space[:100]}`" if space else "the default space"
            if refusal := _exceeded(what, self._sizes[space], added, limits.space):
                return refusal
        return None


def _exceeded(what: str, size: int, added: int, limit: int | None) -> LimitError | None:
    if limit is None or added <= 0 or size + added <= limit:
        return None
    return LimitError(
        f"The write would add {added:,} bytes to {what}, and exceed the QUOTA SIZE of {limit:,} bytes. "
        f"It has {size:,}.",
        limit="QUOTA SIZE",
        value=limit,
        hint="Nothing was changed. Delete or erase something, or ask an administrator for a larger quota.",
    )


def measure(view: GraphView) -> Counter[str]:
    """Return the size of each space. A relationship counts in the space of its source."""
    return _bytes_by_space(view, slots_of(view.nodes()), view.relationships())


def _growth(transaction: Transaction, changeset: Changeset, marks: Marks = _NO_MARKS) -> Counter[str]:
    """Return the bytes that a commit adds to each space, apart from ``marks``."""
    growth = _touched_bytes(transaction.overlay, changeset, marks)
    growth.subtract(_touched_bytes(transaction.overlay.base.plain, changeset, marks))
    return growth


def _touched_bytes(view: GraphView, changeset: Changeset, marks: Marks) -> Counter[str]:
    """Return the size, in a view from before or after a changeset, of the elements that it concerns."""
    ids = {Element.NODE: [changeset.delete_nodes], Element.RELATIONSHIP: [changeset.delete_relationships]}
    for element, created in ((Element.NODE, changeset.new_nodes), (Element.RELATIONSHIP, changeset.new_relationships)):
        ids[element] += [np.arange(new.first_id, new.first_id + new.count) for new in created]
    for change in changeset.properties:
        ids[change.element].append(change.ids)
        if change.key == SPACE and change.element is Element.NODE:  # their relationships move with them
            moved = view.expand(_live_slots(view, Element.NODE, [change.ids]), None, Direction.OUT).relationship
            ids[Element.RELATIONSHIP].append(view.ids(Element.RELATIONSHIP, moved))
    nodes, relationships = (_live_slots(view, element, parts) for element, parts in ids.items())
    return _bytes_by_space(view, nodes, relationships, marks)


def _live_slots(view: GraphView, element: Element, ids: list[IntArray]) -> IntArray:
    slots = view.slots_of_ids(element, distinct(np.concatenate(ids)))
    return slots.compress(slots >= 0)


def _bytes_by_space(
    view: GraphView, nodes: IntArray, relationships: IntArray, marks: Marks = _NO_MARKS
) -> Counter[str]:
    found = Counter[str]()
    for element, all_slots in ((Element.NODE, nodes), (Element.RELATIONSHIP, relationships)):
        for start in range(0, len(all_slots), BATCH_ROWS):
            check_cancelled()
            slots = all_slots[start : start + BATCH_ROWS]
            sizes = np.full(len(slots), ELEMENT_BYTES, np.int64)
            for key, column in view.all_properties(element, slots).items():
                value_sizes = _row_bytes(column)
                if mark_bytes := marks.get(key):
                    value_sizes -= np.fromiter(map(mark_bytes, column.values()), np.int64, len(column))
                sizes += value_sizes * (value_sizes > MARK_BYTES_MAX) if key in marks else value_sizes
            owners = slots if element is Element.NODE else view.endpoints(slots)[0]
            for space, size in zip(view.property(Element.NODE, owners, SPACE).values(), sizes.tolist(), strict=True):
                found[space if type(space) is str else DEFAULT_SPACE] += size
    return found


def _row_bytes(column: Column) -> IntArray:
    """Return the ``_value_bytes`` of each row, without unpacking numbers and vectors."""
    if isinstance(column, TypedColumn | TemporalColumn):
        return np.full(len(column), VALUE_BYTES) if column.mask is None else VALUE_BYTES * ~column.mask
    if not isinstance(column, VectorColumn):
        return np.fromiter(map(_value_bytes, column.values()), np.int64, len(column))
    sizes = np.zeros(len(column), np.int64)
    if column.others is not None:
        sizes += np.fromiter(map(_value_bytes, column.others), np.int64, len(column))
    for block, positions, _ in column.by_block():
        sizes[positions] = VALUE_BYTES * (1 + block.layout.dimensions)
    return sizes


def _value_bytes(value: Value) -> int:
    match value:
        case None:
            return 0
        case str():
            return VALUE_BYTES + len(value if value.isascii() else value.encode("utf-8", "surrogatepass"))
        case bytes():
            return VALUE_BYTES + len(value)
        case list():
            return VALUE_BYTES + sum(map(_value_bytes, value))
        case Vector():
            return VALUE_BYTES * (1 + len(value.elements))
        case _:
            return VALUE_BYTES
