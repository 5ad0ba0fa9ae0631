"""Read ``(:Memory)`` nodes, their sessions and their order from the graph for indexing."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columns import IntArray
from memoradb.core.temporal import DateTime
from memoradb.core.values import Value
from memoradb.core.vectors import Vector
from memoradb.storage.view import Direction, Element, GraphView

from ..embed.embedder import Embedder
from .index import Memory

LABEL: Final = "Memory"
IN_SESSION: Final = "IN_SESSION"
NEXT: Final = "NEXT"
KEYS: Final = ("id", "content", "space", "speaker", "role", "at", "status", "importance", "confidence")
"""The properties that recall reads."""
VECTOR_KEYS: Final = ("embedding", "embedder")
"""Additional properties read when an embedder is configured."""
_MIDDLE: Final = 3
"""Default importance and confidence."""


def read_memories(view: GraphView, slots: IntArray, embedder: Embedder | None) -> dict[str | None, list[Memory]]:
    """Return the memories among these nodes, grouped by space. Vectors from other embedders are ignored."""
    slots = slots[view.has_label(slots, LABEL)]
    ids = view.ids(Element.NODE, slots).tolist()
    sessions = _linked(view, slots, IN_SESSION, Direction.OUT)
    before = _linked(view, slots, NEXT, Direction.IN)
    columns = [view.property(Element.NODE, slots, key).values() for key in KEYS]
    vectors: list[NDArray[np.float32] | None] = [None] * len(ids)
    if embedder is not None:
        values, makers = (view.property(Element.NODE, slots, key).values() for key in VECTOR_KEYS)
        vectors = [_vector(value, maker, embedder) for value, maker in zip(values, makers, strict=True)]
    found: dict[str | None, list[Memory]] = {}
    for place, (id, labels, *values) in enumerate(zip(ids, view.labels_of(slots).rows(), *columns, strict=True)):
        name, text, space, speaker, role, at, status, importance, confidence = values
        if type(name) is not str or type(text) is not str:  # an unrelated node with the same label
            continue
        session, session_link = sessions.get(place, (None, -1))
        after, order_link = before.get(place, (None, -1))
        memory = Memory(
            id,
            text,
            _text(speaker),
            _text(role),
            session,
            after,
            at if isinstance(at, DateTime) else None,
            tuple(label for label in labels if label != LABEL),
            _text(status) or "active",
            _level(importance),
            _level(confidence),
            session_link,
            order_link,
            vectors[place],
        )
        found.setdefault(_text(space), []).append(memory)
    return found


def _vector(value: Value, maker: Value, embedder: Embedder) -> NDArray[np.float32] | None:
    """Return the stored vector if it is valid and ``embedder`` produced it, else None."""
    items = value.elements if isinstance(value, Vector) else value
    if maker != embedder.name or not isinstance(items, (list, tuple)) or len(items) != embedder.dimensions:
        return None
    with suppress(TypeError, ValueError):  # the list is not numeric
        return np.array(items, np.float32)


def _linked(view: GraphView, slots: IntArray, type: str, direction: Direction) -> dict[int, tuple[int, int]]:
    """Map positions in ``slots`` to the (neighbour id, relationship id) of their newest such relationship."""
    found = view.expand(slots, (type,), direction)
    nodes, links = view.ids(Element.NODE, found.node), view.ids(Element.RELATIONSHIP, found.relationship)
    order = np.argsort(links)
    ends = zip(nodes[order].tolist(), links[order].tolist(), strict=True)
    return dict(zip(found.source_position[order].tolist(), ends, strict=True))


def _text(value: Value) -> str | None:
    return value if type(value) is str else None


def _level(value: Value) -> int:
    return value if type(value) is int and 1 <= value <= 5 else _MIDDLE
