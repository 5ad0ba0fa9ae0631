"""Where the embeddings of memories are stored, and their vector index."""

from __future__ import annotations

from typing import Final, NamedTuple

from memoradb.storage.view import Element, GraphView, IndexDefinition, IndexKind

from ..schema import VECTOR_INDEX


class Place(NamedTuple):
    """The properties that hold a memory's vector and the name of its embedder."""

    vector: str
    name: str


CURRENT: Final = Place("embedding", "embedder")
NEXT: Final = Place("next_embedding", "next_embedder")
"""Used only during a switch to another model."""
_VECTOR_PLACE: Final = IndexKind.VECTOR, Element.NODE, ("Memory",), (CURRENT.vector,)


def vector_index(view: GraphView) -> IndexDefinition | None:
    """Return the vector index on the embeddings of memories, whatever its name."""
    return next((i for i in view.indexes() if (i.kind, i.element, i.labels, i.keys) == _VECTOR_PLACE), None)


def missing_vector_index(view: GraphView, dimensions: int) -> IndexDefinition | None:
    """Return the index to create for embeddings of this length, if any. A user's own index is left alone."""
    options = ("dimensions", dimensions), ("provisional", True), ("similarity", "cosine")
    index = vector_index(view) or next((i for i in view.indexes() if i.name == VECTOR_INDEX), None)
    if index is None or (index.is_provisional and dict(index.options) != dict(options)):
        return IndexDefinition(VECTOR_INDEX, *_VECTOR_PLACE, options)
    return None
