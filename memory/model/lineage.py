"""What comes of a memory, and so is hidden with it although its own properties do not say so."""

from __future__ import annotations

from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.graph.bitmaps import bitmap_of, contained
from memoradb.storage.view import Direction, GraphView

RUNS: Final = "Distillation"


def with_surroundings(view: GraphView, memories: BitMap) -> BitMap:
    """Return some memories, their surroundings, and the model runs that may quote them."""
    if not memories:
        return memories
    return memories | surroundings(view, memories) | view.nodes_with_label(RUNS)


def with_foreign(view: GraphView, foreign: BitMap) -> BitMap:
    """Return the nodes without a space that belong to memories of other spaces, as earlier releases stored them."""
    if not shares_nodes(view):
        return BitMap()
    return surroundings(view, foreign & view.nodes_with_label("Memory"))


def shares_nodes(view: GraphView) -> bool:
    """Return whether a state is one from before ``graph.separating``."""
    return any(index.name == "memory_session" and len(index.keys) == 1 for index in view.indexes())


def surroundings(view: GraphView, memories: BitMap) -> BitMap:
    """Return the raw texts and traces of some memories, and the sessions and names that nothing else links to."""
    texts = _ends(view, memories, "FROM", Direction.OUT) & view.nodes_with_label("Episode")
    return texts | _traces(view, memories) | _used_only_by(view, memories)


def _traces(view: GraphView, memories: BitMap) -> BitMap:
    steps = _ends(view, memories, "DECIDED", Direction.IN)
    traces = _ends(view, steps, "STEP", Direction.IN)
    steps |= _ends(view, traces, "STEP", Direction.OUT)
    return traces | steps | _ends(view, steps, "CALL", Direction.OUT)


def _used_only_by(view: GraphView, memories: BitMap) -> BitMap:
    """Return the sessions and names whose incoming relationships all start at some memories."""
    named = _ends(view, memories, "ABOUT", Direction.OUT) | _ends(view, memories, "IN_SESSION", Direction.OUT)
    if not named:
        return named
    # Counting takes as long for a name with a million memories as for one with few, and this runs after each commit.
    ends = view.expand(slots_of(memories), None, Direction.OUT).node
    slots, counts = np.unique(ends.compress(contained(ends, named)), return_counts=True)
    return bitmap_of(slots.compress(view.degrees(slots, None, Direction.IN) == counts))


def _ends(view: GraphView, nodes: BitMap, type: str, direction: Direction) -> BitMap:
    if not nodes or type not in view.relationship_types():
        return BitMap()
    return bitmap_of(view.expand(slots_of(nodes), (type,), direction).node)
