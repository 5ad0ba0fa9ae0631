"""The order of rows: an element's passages in turn, then those of the node that a relationship leads to.

Links are derived from the graph when a search needs them, from the links of another state where there is one. Two nodes
of one partition are linked if the same relationship is the newest to leave one and the newest to reach the other.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import distinct, slots_of

from ..view import Direction, GraphView
from .last_rows import SPARSE_NODES_PER_ROW, SparseLastRows
from .segment import Numbers
from .table import Version

LINKED_NODES: Final = 16_384
"""Nodes linked between cancellation checks."""
EXTENDED_MAX: Final = 256
"""Maximum number of new relationships that are followed one by one."""


class Graph(Struct, frozen=True):
    """A view, with the number of its relationship slots and the deleted ones, which identify its relationships."""

    view: GraphView
    top: int
    deleted: BitMap


class Links(Struct, frozen=True):
    """Each row's predecessor and successor, or -1. A spare last entry makes those of -1 be -1 as well."""

    before: Numbers
    after: Numbers
    last: Numbers | SparseLastRows
    """Each node's last row or -1, by slot, also with a spare entry."""
    extent: tuple[int, int, int]
    """The numbers of rows, dead rows and relationship slots that the links reflect."""
    deleted: BitMap
    nodes_top: int
    """No relationship that the links reflect has a node from this slot on."""
    may_link: bool
    """False if no row has a neighbour."""

    def precedes(self, version: Version, graph: Graph) -> bool:
        """Return whether the links are of this state or an earlier one."""
        rows, deaths, top = self.extent
        is_older = self.deleted is graph.deleted or self.deleted <= graph.deleted
        return is_older and rows <= version.count and deaths <= len(version.dead) and top <= graph.top


class Neighbourhood:
    """The shares that a row gets of the rows before and after it, nearest first. Without links it has only its own."""

    def __init__(self, links: Links | None, before: Sequence[float], after: Sequence[float]) -> None:
        self.links, self._steps = links, (len(before), len(after))
        self.shares = np.array((1.0, *before, *after) if links else (1.0,))[:, None]

    def are_alone(self, rows: Numbers) -> bool:
        """Return whether none of some rows has a neighbour."""
        links = self.links
        if links is None or not links.may_link or not len(rows):
            return True
        if links.after.item(rows.item(0)) >= 0:  # this settles it for nearly all messages
            return False
        return not np.count_nonzero(np.maximum(links.before.take(rows), links.after.take(rows)) >= 0)

    def around(self, rows: Numbers, visible: BoolArray | None, receiving: bool) -> Numbers:
        """Return, in shape (shares, rows), the rows that each gets a share of, or else those ``receiving`` its own."""
        found, links = [rows], self.links
        if links is not None:
            ways = (links.after, links.before) if receiving else (links.before, links.after)
            for way, steps in zip(ways, self._steps, strict=True):
                reached = rows
                for _ in range(steps):
                    reached = way.take(reached)
                    if visible is not None:
                        reached[~visible.take(reached)] = -1
                    found.append(reached)
        return np.array(found, np.intp)


def linked(version: Version, graph: Graph, type: str, known: Links | None) -> Links:
    """Return the links along relationships of ``type``. ``known`` are those of the same or an earlier state."""
    view, extent = graph.view, (version.count, len(version.dead), graph.top)
    if known is not None and known.extent == extent and len(known.deleted) == len(graph.deleted):
        return known
    if known is None or graph.top - known.extent[2] > max(version.count, LINKED_NODES):
        first, last = 0, _last_rows(version, view.nodes_top, None)
        before, after = np.full((2, version.count + 1), -1, np.int32)
        nodes = distinct(version.slots.compress(version.alive()).astype(np.int64))
    else:
        first, deaths, top = known.extent
        changed = np.arange(top, graph.top)
        if len(known.deleted) < len(graph.deleted):
            changed = np.concatenate((changed, slots_of(graph.deleted - known.deleted)))
        if (first, deaths) == extent[:2] and type not in view.relationship_type(changed):
            return Links(known.before, known.after, known.last, extent, graph.deleted, view.nodes_top, known.may_link)
        before, after = _longer(known.before, version.count), _longer(known.after, version.count)
        last, dead = _last_rows(version, view.nodes_top, known), version.dead[deaths:]
        born, ended = version.slots[first:], version.slots.take(dead)
        only_grew = len(known.deleted) == len(graph.deleted) and not len(dead) and (born >= known.nodes_top).all()
        if only_grew and _extend_chains(version, view, type, changed, first, last, before, after):
            nodes = changed[:0]
        else:
            nodes = distinct(np.concatenate((born, ended, *view.endpoints(changed))))
            nodes = distinct(np.concatenate((nodes, view.far_ends(nodes, (type,), Direction.BOTH))))
            nodes = nodes.compress(last.take(nodes) >= 0)
    parts, partitions = version.columns["part"], version.columns["partition"]
    if len(inner := parts[first:].nonzero()[0] + first):
        before[inner], after[inner - 1] = inner - 1, inner
    for start in range(0, len(nodes), LINKED_NODES):
        check_cancelled()
        some = nodes[start : start + LINKED_NODES]
        own = last.take(some)
        others = last.take([_partners(view, some, type, direction) for direction in (Direction.IN, Direction.OUT)])
        others[partitions.take(others) != partitions.take(own)] = -1
        before[own - parts.take(own)] = others[0]
        after[own] = np.maximum(others[1] - parts.take(others[1]), -1)
    may_link = len(inner) > 0 or type in view.relationship_types() or (known is not None and known.may_link)
    return Links(before, after, last, extent, graph.deleted, view.nodes_top, may_link)


def _last_rows(version: Version, nodes_top: int, known: Links | None) -> Numbers | SparseLastRows:
    """Return ``Links.last``, from that of an earlier state if both are arrays."""
    if nodes_top > SPARSE_NODES_PER_ROW * version.count:
        return SparseLastRows(version)
    if known is None or isinstance(known.last, SparseLastRows):
        return version.last_rows(nodes_top + 1)
    first, deaths, _ = known.extent
    last, dead = _longer(known.last, nodes_top), version.dead[deaths:]
    last[version.slots[first:]] = np.arange(first, version.count)
    if len(dead):
        ended = version.slots.take(dead)
        last[ended.compress(last.take(ended) == dead)] = -1
    return last


def newest_neighbours(view: GraphView, nodes: IntArray, type: str, direction: Direction) -> IntArray:
    """Return the other end of each node's newest relationship of ``type``, or -1."""
    found, ends = view.expand(nodes, (type,), direction), np.full(len(nodes), -1)
    ends[found.source_position] = found.node
    return ends


def _extend_chains(
    version: Version,
    view: GraphView,
    type: str,
    added: IntArray,
    first: int,
    last: Numbers | SparseLastRows,
    *links: Numbers,
) -> bool:
    """Follow a few ``added`` relationships that each lead from the end of a chain to a node with rows from ``first``.

    This needs no adjacency. Return False at any other relationship; the caller then links all their nodes anew.
    """
    if not 0 < len(added) <= EXTENDED_MAX:
        return not len(added)
    (before, after), parts, partitions = links, version.columns["part"], version.columns["partition"]
    for name, source, target in zip(view.relationship_type(added), *view.endpoints(added), strict=True):
        if name == type:
            end, new = last.item(source), last.item(target)
            if end < 0 or new < first or end == new or partitions[end] != partitions[new]:
                return False
            start = new - parts.item(new)
            if after[end] >= 0 or before[start] >= 0:
                return False
            before[start], after[end] = end, start
    return True


def _partners(view: GraphView, nodes: IntArray, type: str, direction: Direction) -> IntArray:
    """Return the node that each node is linked to, or -1."""
    others = newest_neighbours(view, nodes, type, direction)
    unique, places = np.unique(np.where(others < 0, nodes, others), return_inverse=True)  # expands a hub only once
    back = newest_neighbours(view, unique, type, direction.reversed).take(places)
    return np.where((back == nodes) & (others != nodes), others, -1)


def _longer(array: Numbers, count: int) -> Numbers:
    longer = np.empty(max(len(array), count + 1), np.int32)
    longer[: len(array)], longer[len(array) :] = array, -1
    return longer
