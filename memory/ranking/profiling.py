"""The parts of a recall, as EXPLAIN and PROFILE show them below its procedure call."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from ..embed.choice import questions_of
from ..schema import TEXT_INDEX

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

    from ..state import State


def recall_stages(state: State, view: GraphView) -> Iterator[tuple[str, str]]:
    """Yield the name and description of each stage that PROFILE measures in a search of a view."""
    from ..selecting.corpus import has_text_index
    from .meaning import online_index

    yield "AnalyseQuestion", "terms, speaker, dates"
    yield "SearchPassages", f"FULLTEXT INDEX {TEXT_INDEX}" if has_text_index(view) else "a temporary full-text index"
    if questions := questions_of(state):
        yield "EmbedQuestion", questions.name
        if index := online_index(view):
            dimensions = dict(index.options).get("dimensions", "any")
            yield "SearchVectors", f"VECTOR INDEX {index.name} (for {dimensions} dimensions)"
        else:
            yield "SearchVectors", "a scan of all embeddings"
    yield "FilterPassages", "by the options, during the search"
    yield "RankPassages", "by all parts of the score"
    yield "FollowLinks", "from the best hits: ABOUT, relations, aliases and names, for up to two steps"
    yield "ReadMemories", "properties of the hits"
