"""The nodes around memories, which the guard hides with them although their own properties do not say so.

That concerns withheld memories, and those of other spaces in a state whose spaces still share sessions and entities.
"""

from __future__ import annotations

import numpy as np
from pyroaring import BitMap

from memoradb.core.arrays import slots_of

from ..graph.bitmaps import bitmap_of, contained
from ..view import Direction, GraphView


def shares_nodes(view: GraphView) -> bool:
    """Return whether a state is one from before ``memory.graph.separating``."""
    return any(index.name == "memory_session" and len(index.keys) == 1 for index in view.indexes())


def surroundings(view: GraphView, memories: BitMap) -> BitMap:
    """Return the raw texts and traces of some memories, and the sessions and names that nothing else links to."""
    found = _ends(view, memories, "FROM", Direction.OUT) & view.nodes_with_label("Episode")
    steps = _ends(view, memories, "DECIDED", Direction.IN)
    traces = _ends(view, steps, "STEP", Direction.IN)
    steps |= _ends(view, traces, "STEP", Direction.OUT)
    found |= traces | steps | _ends(view, steps, "CALL", Direction.OUT)
    named = _ends(view, memories, "ABOUT", Direction.OUT) | _ends(view, memories, "IN_SESSION", Direction.OUT)
    links = view.expand(slots := slots_of(named), None, Direction.IN)
    is_used = np.bincount(links.source_position.compress(~contained(links.node, memories)), minlength=len(slots)) > 0
    return found | bitmap_of(slots.compress(~is_used))


def with_derived(view: GraphView, withheld: BitMap) -> BitMap:
    """Return withheld memories, the summaries and model runs that may quote them, and the surroundings of all."""
    if not withheld:
        return withheld
    memories = withheld | _ends(view, withheld, "BASED_ON", Direction.IN) & view.nodes_with_label("Summary")
    return memories | surroundings(view, memories) | view.nodes_with_label("Distillation")


def _ends(view: GraphView, nodes: BitMap, type: str, direction: Direction) -> BitMap:
    return bitmap_of(view.expand(slots_of(nodes), (type,), direction).node)
