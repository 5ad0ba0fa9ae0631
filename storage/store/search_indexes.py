"""Access to ``text`` and ``vector``, which a database imports only once it has such an index."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeGuard

from pyroaring import BitMap

from memoradb.core.lazy_modules import LazyModule

from ..index.index import Index
from ..view import IndexKind, TextHits, TextQuery, TextTerm, VectorHits

if TYPE_CHECKING:
    from ..text import fulltext as fulltext
    from ..text import links as links
    from ..text.reader import TextReader
    from ..vector import mixed as mixed
    from ..vector import segment as segment
    from ..vector import similarity as similarity
    from ..vector import vector_index as vector_index
else:
    fulltext = LazyModule("memoradb.storage.text.fulltext")
    links = LazyModule("memoradb.storage.text.links")
    mixed = LazyModule("memoradb.storage.vector.mixed")
    segment = LazyModule("memoradb.storage.vector.segment")
    similarity = LazyModule("memoradb.storage.vector.similarity")
    vector_index = LazyModule("memoradb.storage.vector.vector_index")


def is_fulltext(index: Index) -> TypeGuard[fulltext.FulltextIndex]:
    """Return whether this is a full-text index, and not the stand-in for a populating or failed one."""
    return index.definition.kind is IndexKind.FULLTEXT and isinstance(index, fulltext.FulltextIndex)


def is_vector(index: Index) -> TypeGuard[vector_index.VectorIndex]:
    """Return whether this is a vector index, and not the stand-in for a populating or failed one."""
    return index.definition.kind is IndexKind.VECTOR and isinstance(index, vector_index.VectorIndex)


class VectorSearches:
    """Gives a view ``vector_search``, in terms of ``vector_searches``."""

    def vector_searches(
        self, name: str, queries: Sequence[Sequence[float]], k: int, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        raise NotImplementedError

    def vector_search(self, name: str, query: Sequence[float], k: int, candidates: BitMap | None = None) -> VectorHits:
        return self.vector_searches(name, (query,), k, candidates, 1)[0]


class TextSearches:
    """Gives a view its full-text methods, in terms of ``text_reader``."""

    def text_reader(self, name: str) -> TextReader:
        raise NotImplementedError

    def text_search(
        self, name: str, query: str | TextQuery, k: int | None = None, candidates: BitMap | None = None
    ) -> TextHits:
        return self.text_reader(name).search(query, k, candidates)

    def text_terms(self, name: str, slot: int | None = None) -> list[TextTerm]:
        return self.text_reader(name).terms(slot)
