"""The terms of a set expression whose anchors are known, and their evaluation on bitmaps.

A term is evaluated *within* the result so far, where None stands for all nodes. A complement is thus a difference, and
an empty result reads no further operand. No bitmap is ever modified, because storage shares its own.
"""

from __future__ import annotations

from math import prod
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.columnar.weights import multiplied
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Follows, NeighbourSet, reads_of

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from .expression import Label

KEPT_DEGREE_MIN: Final = 1_024
"""The least degree for which a union asks for a node's own bitmap. Listing fewer takes no longer than asking."""


class Neighbours(Struct, eq=False):
    """The neighbours of one node. All terms of a run share one instance for it."""

    slot: int
    follows: Follows
    degree: int
    found: NeighbourSet | None = None

    def read(self, context: Context) -> NeighbourSet:
        """Return the set, which storage is asked for only once."""
        if self.found is None:
            self.found = context.view.neighbour_set(self.slot, self.follows.types or None, self.follows.direction)
        return self.found


class Listed(Struct, frozen=True):
    """The neighbours of any of several nodes of low degree, which are read together."""

    slots: IntArray
    follows: Follows
    degrees: IntArray


class Complement(Struct, frozen=True):
    """The nodes that are not in ``operand``."""

    operand: Term


class Intersection(Struct, frozen=True):
    """The nodes that are in all operands; all nodes if there is no operand."""

    operands: list[Term]


class Union(Struct, frozen=True):
    """The nodes that are in any operand."""

    operands: list[Term]


Term: TypeAlias = Neighbours | Listed | Label | Complement | Intersection | Union


def members_of(term: Term, within: BitMap | None, context: Context) -> BitMap:
    """Return the nodes of ``term`` that are also ``within``."""
    if within is not None and not within:
        return within
    context.check()
    view = context.view
    match term:
        case Neighbours():
            found = term.read(context).nodes
        case Intersection(operands):
            for operand in sorted(operands, key=_only_narrows):
                within = members_of(operand, within, context)
            return view.nodes() if within is None else within
        case Union(operands):
            found = BitMap()
            for operand in operands:
                found |= members_of(operand, within, context)
            return found
        case Complement(operand):
            return (view.nodes() if within is None else within) - members_of(operand, within, context)
        case Label(name):
            if within is not None and reads_of(view) is not None:
                # Reading the whole label would make the transaction conflict with every new node that has it.
                slots = slots_of(within)
                return within - bitmap_of(slots[~view.has_label(slots, name)])
            found = view.nodes_with_label(name)
        case Listed(slots, follows, degrees):
            found = BitMap()
            for start, stop in degree_slices(degrees, context.expand_rows_max):
                context.check()
                found |= bitmap_of(view.far_ends(slots[start:stop], follows.types or None, follows.direction))
    return found if within is None else within & found


def _only_narrows(term: Term) -> tuple[bool, bool]:
    """Sort neighbours before labels, and those before complements."""
    return isinstance(term, Complement), isinstance(term, Label)


def share_of(term: Term, nodes: int) -> float:
    """Estimate the share of ``nodes`` possible centres that are in ``term``, as if operands were independent."""
    match term:
        case Neighbours():
            return min(1.0, term.degree / nodes)
        case Listed():
            return min(1.0, int(term.degrees.sum()) / nodes)
        case Label() | Complement(Label()):
            return 1.0
        case Complement(operand):
            return 1.0 - share_of(operand, nodes)
        case Intersection(operands):
            return prod(share_of(operand, nodes) for operand in operands)
        case Union(operands):
            return 1.0 - prod(1.0 - share_of(operand, nodes) for operand in operands)


def multiplicities(slots: IntArray, parallel: list[NeighbourSet]) -> IntArray | None:
    """Return the matches of each member, given the hops that have parallel relationships. None stands for ones."""
    weights = None
    for hop in parallel:
        places = hop.repeated.searchsorted(slots)
        is_repeated = hop.repeated.take(places, mode="clip") == slots
        weights = multiplied(weights, np.where(is_repeated, hop.counts.take(places, mode="clip"), 1))
    return weights


def match_counts(members: BitMap, parallel: list[NeighbourSet]) -> IntArray:
    """Return weights that sum to the matches of ``members``. Only those with parallel relationships are listed."""
    repeated = BitMap()
    for hop in parallel:
        repeated |= members & bitmap_of(hop.repeated)
    single = np.array([len(members) - len(repeated)], np.int64)
    weights = multiplicities(slots_of(repeated), parallel) if repeated else None
    return single if weights is None else np.concatenate([single[single > 0], weights])
