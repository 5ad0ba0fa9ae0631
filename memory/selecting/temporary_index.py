"""A temporary full-text index for states that lack one of recall's, such as past or read-only ones."""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.concurrency.pieces import checked, paced, slices
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.values import Value
from memoradb.storage.text.fulltext import FulltextIndex
from memoradb.storage.view import Element, GraphView, IndexDefinition


class TemporaryIndex:
    """An immutable index of one view. Only the nodes that differ from those of ``other`` are analysed."""

    def __init__(
        self, definition: IndexDefinition, view: GraphView, state: tuple[int, int] | None, other: TemporaryIndex | None
    ) -> None:
        self.state = state
        """The view's schema version and position, or None if it has changes. A replaced store may reuse positions."""
        self._values: dict[int, tuple[Value, ...]] = {}
        if other is None or other.index.reader(0).version.count > 2 * other.index.reader(0).corpus().size:
            self.index, known = FulltextIndex(definition), {}
        else:
            self.index, known = other.index.forked(0), other._values
        indexed = slots_of(view.nodes_with_label(*definition.labels))
        if (lacking := view.property(Element.NODE, indexed, definition.keys[0]).nulls()) is not None:
            indexed = indexed.compress(~lacking)  # few memories may have cues
        for slots in slices(indexed.tolist()):
            columns = [view.property(Element.NODE, np.array(slots), key).values() for key in definition.keys]
            self._values.update(zip(slots, zip(*columns, strict=True), strict=True))
        for slot, values in checked(known.items()):
            if self._values.get(slot) != values:
                self.index.replace(slot, values, None, 0)
        for slots in slices([slot for slot, values in paced(self._values.items()) if known.get(slot) != values]):
            columns = zip(*map(self._values.__getitem__, slots), strict=True)
            self.index.add(np.array(slots), [ListColumn(list(column)) for column in columns], 0)


class TemporaryIndexes(dict[str, TemporaryIndex]):
    """The temporary indexes of the last state that was searched, by the name of the index that it lacks."""
