"""Count a node's neighbours other than a second node and its neighbours, as for friends of friends who are strangers.

Each distinct source of a batch gets a bitset of its neighbours, and each distinct second node a bitset of the nodes it
excludes. A row then costs one word per 64 candidates. Batches for which that does not pay are expanded and filtered.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.batch import Batch
from memoradb.core.columns import IntArray, Kind, TypedColumn
from memoradb.storage.view import Follows

from ...kernels.compile import compile_predicate
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.context import Context
from ..runtime.operator import Frame
from ..runtime.traversal import Predicate, multiplied, with_nodes
from .connecting_relationships import ranked
from .expand import Expand

LISTED_SHARE: Final = 4
"""Bitsets are used if building them reads at most 1/4 of the relationships that expanding would."""

LISTED_MAX: Final = 1 << 18
"""The maximum number of relationships read for one batch."""

WORDS_MAX: Final = 1 << 20
"""The maximum size of the bitsets of one batch, in 64-bit words."""


class ExpandExcept(Expand, kw_only=True):
    """An Expand whose target is read only by ``predicate``.

    The predicate rejects the neighbours of ``other`` along ``excluded`` and, if ``differs``, ``other`` itself.
    """

    predicate: Expr
    other: str
    differs: bool
    excluded: tuple[Follows, ...]
    shown: frozenset[str]
    _positions: Predicate | None = None

    def __post_init__(self) -> None:
        self._positions = compile_predicate(self.predicate)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        assert self._positions is not None
        for batch in context.batches(self.input, frame):
            batch, (sources,) = with_nodes(batch, self.source)
            others, counts = batch.columns[self.other], None
            if (
                batch.length > 1
                and isinstance(others, TypedColumn)
                and others.kind == Kind.NODE
                and others.mask is None
            ):
                counts = self._counts(sources, others.data, context)
            if counts is None:
                for out in self.expanded((batch,), frame, context):
                    if len(kept := self._positions(out, context)):
                        out = out.narrowed(self.shown)
                        yield out if len(kept) == out.length else out.take(kept)
            elif len(kept := np.flatnonzero(counts)):
                out = batch.narrowed(self.shown).take(kept)
                yield Batch(out.columns, out.length, out.row, multiplied(out.weight, counts.take(kept)))

    def _counts(self, sources: IntArray, others: IntArray, context: Context) -> IntArray | None:
        """Return the matches of each row, or None if bitsets do not pay or cannot represent parallel relationships."""
        view, types = context.view, self.types or None
        total = int(view.degrees(sources, types, self.direction).sum())
        if total < LISTED_SHARE * len(sources):
            return None
        (sources, source_of), (others, other_of) = ranked(sources), ranked(others)
        listed = int(view.degrees(sources, types, self.direction).sum())
        listed += sum(int(view.degrees(others, way.types or None, way.direction).sum()) for way in self.excluded)
        if not listed or listed * LISTED_SHARE > total or listed > LISTED_MAX:
            return None
        found = view.expand(sources, types, self.direction)
        banned = [(np.arange(len(others)), others)] if self.differs else []
        for way in self.excluded:
            context.check()
            near = view.expand(others, way.types or None, way.direction)
            banned.append((near.source_position, near.node))
        candidates, bits = ranked(np.concatenate([found.node, *(nodes for _, nodes in banned)]))
        words, n = len(candidates) // 64 + 1, len(found.node)
        if words * len(source_of) > 4 * total or words * (len(sources) + len(others)) > WORDS_MAX:
            return None
        reached = _bitsets(found.source_position, bits[:n], words, len(sources))
        if int(_bit_counts(reached).sum()) < n:
            return None
        allowed = ~_bitsets(np.concatenate([owners for owners, _ in banned]), bits[n:], words, len(others))
        for label in self.target_labels:
            labelled = np.flatnonzero(view.has_label(candidates, label))
            allowed &= _bitsets(np.zeros_like(labelled), labelled, words, 1)
        counts = np.zeros(len(source_of), np.int64)
        for mine, its in zip(reached, allowed, strict=True):
            context.check()
            counts += _bit_counts(mine.take(source_of) & its.take(other_of))
        return counts

    @property
    def adjacency(self) -> str:
        return "CSR or bitsets"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("expand_except",)

    def describe(self) -> str:
        return f"{super().describe()} WHERE {show(self.predicate)}"


def _bitsets(owners: IntArray, bits: IntArray, words: int, count: int) -> NDArray[np.uint64]:
    """Return ``count`` bitsets, one per column, in which ``owners[i]`` has ``bits[i]`` set."""
    sets = np.zeros(words * count, np.uint64)
    np.bitwise_or.at(sets, (bits >> 6) * count + owners, np.uint64(1) << (bits & 63).astype(np.uint64))
    return sets.reshape(words, count)


def _bit_counts(words: NDArray[np.uint64]) -> NDArray[np.uint8]:
    if hasattr(np, "bitwise_count"):  # new in NumPy 2
        return np.bitwise_count(words)
    return np.unpackbits(words.view(np.uint8)).reshape(*words.shape, 64).sum(axis=-1, dtype=np.uint8)
