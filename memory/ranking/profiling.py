"""The parts of a recall, as EXPLAIN and PROFILE show them below its procedure call.

Times and rows are summed over the statement's calls. The time of the stages counts towards ``ReadMemories``. Rows are:

    AnalyseQuestion   search terms
    SearchPassages    passages that were chosen for ranking and passed the filters
    EmbedQuestion     1, or 0 if the embedder gave no vector
    SearchVectors     nearest memories; it scans if the spaces are small or no index of that length is online
    FilterPassages    passages that passed options such as ``since``, each time a search tested them
    RankPassages      the best ``skip + limit`` memories and four more, in case one is a newer version of a result
    FollowLinks       passages that were reached from the best hits
    ReadMemories      results
"""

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
