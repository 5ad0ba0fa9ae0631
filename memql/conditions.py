"""Conditions on the data under which a remark is given.

``preparation`` drops the remarks whose condition is refuted at planning, which is the usual case, so that a correct
statement pays nothing when it runs. The others are checked again after each run, which reads only values that are new.
"""

from __future__ import annotations

from typing import ClassVar

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.samples import SAMPLE_MAX, SampledView, bounded_values, of_types, spread, untracked
from memoradb.storage.view import Element, GraphView


class Condition(Struct, kw_only=True):
    """A claim that some elements do not exist. A cached plan shares it among the callers with the same spaces."""

    is_presumed: ClassVar[bool] = False
    """Whether the binder's catalog has already suggested it, so that it also counts where there is no view."""
    _is_refuted: bool = False

    def is_refuted(self, view: GraphView) -> bool:
        """Return whether such an element has been seen. That holds until the statement is planned again."""
        if not self._is_refuted and self._has_counterexample(untracked(view)):
            self._is_refuted = True
        return self._is_refuted

    def holds(self, view: GraphView) -> bool:
        """Return whether the claim is true, and not merely because a label has no nodes."""
        return not self.is_refuted(view) and self._has_elements(untracked(view))

    def is_excused(self, view: GraphView) -> bool:
        """Return whether the data shows that a correct statement can meet the condition too."""
        return False

    def _has_counterexample(self, view: SampledView) -> bool:
        raise NotImplementedError

    def _has_elements(self, view: SampledView) -> bool:
        raise NotImplementedError


class _OnValues(Condition, kw_only=True):
    """A claim about the property ``key`` of the elements with any of ``labels``, which may be types."""

    element: Element
    labels: tuple[str, ...]
    key: str
    _checked: tuple[object, BitMap | None] = (None, None)
    """A ``property_stamp``, and the elements that have passed under it."""

    def _has_counterexample(self, view: SampledView) -> bool:
        owners = self._owners(view)
        if not owners:
            return False
        stamp = view.property_stamp((self.key,), self.element)
        checked_stamp, checked = self._checked
        unchecked = owners - checked if checked and stamp is not None and stamp == checked_stamp else owners
        if unchecked and self._is_refuted_by(view, unchecked):
            return True
        self._checked = stamp, owners
        return False

    def _owners(self, view: SampledView) -> BitMap:
        """Return the elements that may have the property. A type has no bitmap, so ``_members`` tests that later."""
        if self.element is Element.RELATIONSHIP:
            return view.possible_owners(self.element, self.key)
        owners = BitMap()
        for label in self.labels:
            owners |= view.possible_owners(self.element, self.key, view.nodes_with_label(label))
        return owners

    def _members(self, view: SampledView, owners: IntArray) -> IntArray:
        return owners if self.element is Element.NODE else of_types(view, owners, self.labels)

    def _is_refuted_by(self, view: SampledView, owners: BitMap) -> bool:
        raise NotImplementedError

    def _has_elements(self, view: SampledView) -> bool:
        known = view.labels() if self.element is Element.NODE else view.relationship_types()
        return any(label in known for label in self.labels)


class NoneHasProperty(_OnValues):
    """None of the elements has the property."""

    _was_removed: bool = False

    def is_excused(self, view: GraphView) -> bool:
        """A property that was removed, such as a lock or a flag, has not been confused with another label's."""
        return self._was_removed or not any(untracked(view).possible_owners(element, self.key) for element in Element)

    def _is_refuted_by(self, view: SampledView, owners: BitMap) -> bool:
        if self._any_has_value(view, self._members(view, np.array([owners.min(), owners.max()], np.int64))):
            return True  # the usual case
        # Only planning may look for a rare type among all owners. Otherwise many owners count as a refutation.
        is_first_check = self._checked[1] is None
        if len(owners) > SAMPLE_MAX and (not is_first_check or len(self._members(view, spread(owners, SAMPLE_MAX)))):
            return True
        members = self._members(view, slots_of(owners))
        self._was_removed |= len(members) > 0
        return len(members) > SAMPLE_MAX or self._any_has_value(view, members)

    def _any_has_value(self, view: SampledView, slots: IntArray) -> bool:
        if not len(slots):
            return False
        nulls = view.property(self.element, slots, self.key).nulls()
        return nulls is None or not nulls.all()


class NoneHasType(_OnValues):
    """None of a sample of the elements has a value of one of ``types``."""

    is_presumed: ClassVar[bool] = True
    types: frozenset[type | None]

    def _is_refuted_by(self, view: SampledView, owners: BitMap) -> bool:
        values = bounded_values(view, self.element, self._members(view, spread(owners, SAMPLE_MAX)), self.key)
        return not self.types.isdisjoint(map(type, values))


class NoneLeads(Condition):
    """No relationship of ``type`` leads from a node with the label ``source`` to one with the label ``target``."""

    is_presumed: ClassVar[bool] = True
    source: str
    type: str
    target: str

    def _has_counterexample(self, view: SampledView) -> bool:
        return view.may_connect(self.source, self.type, self.target)

    def _has_elements(self, view: SampledView) -> bool:
        return self.type in view.relationship_types()


class NoneHasBoth(Condition):
    """No node has one of ``labels`` and also one of ``others``."""

    labels: tuple[str, ...]
    others: tuple[str, ...]

    def _has_counterexample(self, view: SampledView) -> bool:
        for label in self.labels:
            nodes = view.nodes_with_label(label)
            if any(nodes.intersect(view.nodes_with_label(other)) for other in self.others):
                return True
        return False

    def _has_elements(self, view: SampledView) -> bool:
        return any(map(view.nodes_with_label, self.labels)) and any(map(view.nodes_with_label, self.others))
