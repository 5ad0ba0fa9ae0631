"""Reads of a snapshot's labels."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.columnar.name_sets import NameSets
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.numeric.arrays import is_run

from ..graph.bitmaps import bitmap_of, contained
from ..view import Element
from .names import Names
from .pinned import MASK_SLOTS_PER_LOOKUP, Pinned

if TYPE_CHECKING:
    from .pinned_dict import LabelSets
    from .visible import VisibleLabels

LABELS_AT_ONCE_MIN: Final = 64
"""Minimum number of nodes for which labels are read per label instead of per node."""

LABEL_MASKS_MAX: Final = 60
"""Maximum number of labels within a batch's range of slots for which reading all labels caches a mask of each."""


class LabelReads(Pinned):
    """The part of a snapshot that relates nodes and labels."""

    _labels_read = 0
    _all_labels: tuple[NDArray[np.uint8], list[tuple[str, ...]]] | None = None
    """The ``NameSets`` of all slots, built once ``_labels_read`` exceeds their number, if there are few sets."""

    def labels(self) -> Sequence[str]:
        return Names(self._labels.keys, self._labels.get)

    @property
    def label_sets(self) -> LabelSets | VisibleLabels:
        """The node bitmap of every label ever used, in order of first use. Do not modify."""
        return self._labels

    def nodes_with_label(self, label: str) -> BitMap:
        found = self._labels.get(label)
        return BitMap() if found is None else found

    def has_label(self, slots: IntArray, label: str) -> BoolArray:
        bitmap = self._labels.get(label)
        if bitmap is None:
            return np.zeros(len(slots), np.bool_)
        if len(slots) < 64:
            return contained(slots, bitmap)
        return self._members(label, bitmap, Element.NODE, slots)

    def label_reader(self, label: str) -> Callable[[int], bool]:
        return self.nodes_with_label(label).__contains__

    def node_labels(self, slot: int) -> tuple[str, ...]:
        return self._labels.of_node(slot)

    def in_label_order(self, labels: Collection[str]) -> list[str]:
        """Order labels as a node would list them. Leave out those whose place only their first commit decides."""
        return self._labels.in_order(labels)

    def label_changes(self, since: LabelReads) -> dict[str, BitMap]:
        """Return, for each label, the nodes that gained or lost it since an older snapshot."""
        before, found = since._labels, {}
        for name in self._labels.changed_since(before):
            known, nodes = before.get(name), self._labels[name]
            if known is not nodes:  # bitmaps are copy-on-write, so the same object means no change
                found[name] = nodes if known is None else nodes ^ known
        return found

    def labels_of(self, slots: IntArray) -> NameSets:
        if len(slots) < LABELS_AT_ONCE_MIN:
            few = slots.tolist()
            near = self._labels.among(BitMap(few)).items()
            return NameSets.of_rows([tuple([name for name, nodes in near if slot in nodes]) for slot in few])
        before = self._labels_read
        self._labels_read += len(slots)
        if before <= self.nodes_top < before + len(slots) and self.mask_size(Element.NODE):
            self._all_labels = self._encode_all_labels()
        if self._all_labels is None:
            return self._label_sets(slots)
        codes, sets = self._all_labels
        found = codes[slots.item(0) : slots.item(-1) + 1] if is_run(slots) else codes.take(slots)
        return NameSets(found.astype(np.int64), sets)

    def _encode_all_labels(self) -> tuple[NDArray[np.uint8], list[tuple[str, ...]]] | None:
        codes, known = np.empty(self.nodes_top, np.uint8), dict[tuple[str, ...], int]()
        for start in range(0, len(codes), BATCH_ROWS):
            stop = min(start + BATCH_ROWS, len(codes))
            part = self._label_sets(np.arange(start, stop))
            numbers = [known.setdefault(names, len(known)) for names in part.sets]
            if len(known) > LABELS_AT_ONCE_MIN:  # a batch must not have more sets than nodes
                return None
            codes[start:stop] = np.take(numbers, part.codes)
        return codes, list(known)

    def _label_sets(self, slots: IntArray) -> NameSets:
        span = BitMap(range(int(slots.min()), int(slots.max()) + 1))
        is_sparse = len(slots) * MASK_SLOTS_PER_LOOKUP < len(span)
        wanted = bitmap_of(slots) if is_sparse else span
        near = self._labels.among(wanted).items()
        if len(near) <= LABEL_MASKS_MAX:
            masks = ((name, None if wanted.issubset(nodes) else self.has_label(slots, name)) for name, nodes in near)
        else:
            masks = ((name, contained(slots, nodes & wanted)) for name, nodes in near)
        return NameSets.of_masks(masks, len(slots))
