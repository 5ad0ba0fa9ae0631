"""Query vector and full-text indexes for one row of a search."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from math import inf
from typing import Final

import numpy as np
from msgspec import Struct
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core import limits
from memoradb.core.batch import Batch
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import Column, FloatArray, IntArray, Kind, ListColumn, TypedColumn
from memoradb.core.errors import ArgumentError, LimitError, SchemaError, TypeMismatch
from memoradb.core.semantics import equals, type_name
from memoradb.core.values import Value
from memoradb.core.vectors import as_floats
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import GraphView, IndexDefinition, IndexKind, IndexState, Scored, TextHits, TextQuery

from ...kernels.compile import compile_expression
from ...plan.nodes import Ranking, SearchArm
from ...plan.properties import expressions_of
from ...syntax.suggest import did_you_mean
from ..runtime.context import Context
from .fusion import fused, probes_for
from .index_contents import explain_no_hits
from .text_syntax import explain_syntax

FUSED_HITS_MIN: Final = 50
"""The hits that each index offers to a fusion, unless LIMIT is larger."""

EXPLAINED_ROWS: Final = 1_024
"""The rows in a batch with parts or passages, which are built one by one."""


def find_index(view: GraphView, name: str, kind: IndexKind) -> IndexDefinition:
    """Return the index called ``name``; raise SchemaError if it is missing, not online or of another kind."""
    for index in view.indexes():
        if index.name == name:
            if index.kind is kind:
                state = view.index_state(name)
                if state.failure:
                    raise index_failed(index, state)
                if not state.is_online:
                    raise SchemaError(
                        f"The index `{name}` is still being built: {min(state.percent, 99.9):.1f} % are done.",
                        hint="CALL db.awaitIndexes() waits until it can be asked.",
                        code="Neo.ClientError.Schema.IndexNotFound",
                    )
                return index
            raise SchemaError(f"`{name}` is a {index.kind.value} index, not a {kind.value} one.")
    hint = did_you_mean(name, [i.name for i in view.indexes() if i.kind is kind])
    raise SchemaError(f"There is no {kind.value} index called `{name}`.", hint=hint)


def index_failed(index: IndexDefinition, state: IndexState) -> SchemaError:
    """Build the error for an index in the ``FAILED`` state."""
    return SchemaError(
        f"The index `{index.name}` could not be built: {state.failure.rstrip('.')}.",
        hint="Drop it and create it again.",
        code="Neo.ClientError.Schema.IndexNotFound",
    )


def wanted(value: Value, what: str = "LIMIT") -> int:
    """Validate and return the requested number of search hits."""
    if type(value) is not int:
        raise TypeMismatch(f"{what} of a search takes a whole number, not {type_name(value)}.")
    if value < 0:
        raise ArgumentError(f"{what} of a search takes 0 or more, not {value}.")
    if value > limits.KNN_K_MAX:
        raise LimitError(f"A search gives at most {limits.KNN_K_MAX} hits.", limit="KNN_K_MAX", value=limits.KNN_K_MAX)
    return value


class Probe(Struct, frozen=True):
    """An arm of a search with its operands evaluated."""

    view: GraphView
    index: IndexDefinition
    query: TextQuery | Sequence[float]
    weight: float

    def best(self, count: int | None, candidates: BitMap | None = None) -> Scored:
        """Return the ``count`` best hits among ``candidates``. None means all."""
        if isinstance(self.query, TextQuery):
            return self.view.text_search(self.index.name, self.query, count, candidates)
        assert count is not None
        return self.view.vector_search(self.index.name, self.query, count, candidates)

    def explained(self, count: int | None, candidates: BitMap | None = None) -> TextHits:
        """Return the ``best`` full-text hits with their parts and passages."""
        assert isinstance(self.query, TextQuery)
        return self.view.text_search(self.index.name, replace(self.query, explained=True), count, candidates)

    def explain_no_hits(self, context: Context) -> None:
        """Notify the caller if the index holds nothing that this probe could have found."""
        explain_no_hits(context, self.index, None if isinstance(self.query, TextQuery) else self.query)


class Hits(Struct, frozen=True):
    """The result of a search, best first. ``shares[i, j]`` is what probe ``i`` adds to the score of hit ``j``."""

    slots: IntArray
    scores: FloatArray
    shares: FloatArray
    probes: list[Probe]
    explained: TextHits | None = None
    """The same hits with parts and passages, if the search has already computed them."""

    def explanations(self, slots: IntArray) -> list[tuple[Probe, TextHits]]:
        """Return each full-text probe with the parts and passages that it finds for ``slots``."""
        probes = [probe for probe in self.probes if isinstance(probe.query, TextQuery)]
        return [(probe, self.explained or probe.explained(None, bitmap_of(slots))) for probe in probes]


class Ranker:
    """The compiled form of a ``Ranking``."""

    def __init__(self, ranking: Ranking) -> None:
        self._ranking = ranking
        self._operands = {id(expr): compile_expression(expr) for expr in expressions_of(ranking)}
        self._by_term = ranking.fusion is None and ranking.arms[0].index.kind is IndexKind.FULLTEXT
        self._explains = ranking.passage is not None or (ranking.parts is not None and self._by_term)

    def check_indexes(self, view: GraphView) -> None:
        """Raise SchemaError unless all indexes are online."""
        for arm in self._ranking.arms:
            find_index(view, arm.index.name, arm.index.kind)

    def operands(self, batch: Batch, context: Context) -> dict[int, Column]:
        """Evaluate the queries, weights, partitions and limit for a whole batch, by the ``id`` of each expression."""
        return {key: evaluate(batch, context) for key, evaluate in self._operands.items()}

    def hits(
        self,
        operands: dict[int, Column],
        row: int,
        best: Callable[[Probe, int | None], Scored] | None,
        context: Context,
    ) -> Hits:
        """Search for one row of ``operands``. If there is a filter, ``best`` returns the hits that pass it."""
        context.check()
        ranking = self._ranking
        values = {key: column.slice(row, row + 1).values()[0] for key, column in operands.items()}
        probes = [probe for arm in ranking.arms if (probe := _probe(arm, values, context.view)) is not None]
        for probe in probes:
            if isinstance(probe.query, TextQuery):
                explain_syntax(context, probe.index, probe.query)
        if not probes:
            return Hits(np.zeros(0, np.int64), np.zeros(0), np.zeros((0, 0)), probes)
        limit = None if ranking.limit is None else wanted(values[id(ranking.limit)])
        search = best or Probe.best
        if ranking.fusion is not None:
            depth = limit and max(limit, FUSED_HITS_MIN)
            probes = probes_for(ranking.fusion, probes)
            offers = [search(probe, depth) for probe in probes]
            for probe, offer in zip(probes, offers, strict=True):
                if not len(offer.slots):
                    probe.explain_no_hits(context)
            return Hits(*fused(ranking.fusion, probes, offers, limit), probes)
        is_one_batch = best is None and limit is not None and limit <= EXPLAINED_ROWS
        explained = probes[0].explained(limit) if self._explains and is_one_batch else None
        found = explained or search(probes[0], limit)
        if not len(found.slots):
            probes[0].explain_no_hits(context)
        return Hits(found.slots, found.scores, found.scores[np.newaxis], probes, explained)

    def columns(self, hits: Hits, chosen: slice | IntArray) -> dict[str, Column]:
        """Return the scores, parts and passages of the ``chosen`` hits, as far as the search outputs them."""
        ranking, slots = self._ranking, hits.slots[chosen]
        explanations = hits.explanations(slots) if self._explains else []
        columns: dict[str, Column] = {}
        if ranking.score is not None:
            columns[ranking.score] = TypedColumn(Kind.FLOAT, hits.scores[chosen])
        if ranking.parts is not None:
            if self._by_term:
                columns[ranking.parts] = _parts_by_term(explanations[0][1], slots)
            else:
                columns[ranking.parts] = self._parts_by_index(hits.probes, hits.shares[:, chosen])
        if ranking.passage is not None:
            columns[ranking.passage] = _passages(explanations, slots)
        return columns

    def _parts_by_index(self, probes: list[Probe], shares: FloatArray) -> Column:
        sums = {arm.index.name: np.zeros(shares.shape[1]) for arm in self._ranking.arms}
        for probe, share in zip(probes, shares, strict=True):
            sums[probe.index.name] += share
        return ListColumn([dict(zip(sums, row, strict=True)) for row in np.array([*sums.values()]).T.tolist()])


def _probe(arm: SearchArm, values: dict[int, Value], view: GraphView) -> Probe | None:
    """Check the operands of an arm; return None if it can find nothing."""
    query, weight = values[id(arm.query)], values.get(id(arm.weight), 1.0)
    if type(weight) not in (int, float):
        raise TypeMismatch(f"WEIGHT takes a number, not {type_name(weight)}.")
    if not 0 <= weight < inf:
        raise ArgumentError(f"WEIGHT takes a finite number of 0 or more, not {weight}.")
    if query is None or not weight:
        return None
    if arm.index.kind is IndexKind.VECTOR:
        return Probe(view, arm.index, as_floats(query, "A vector search"), weight)
    if type(query) is not str:
        raise TypeMismatch(f"A full-text search takes a string, not {type_name(query)}.")
    partition = None if arm.partition is None else (values[id(arm.partition)],)
    if partition is not None and not equals(*partition, *partition):  # null and NaN equal nothing
        return None
    return Probe(view, arm.index, TextQuery(query, arm.mode, partition), weight)


def _parts_by_term(found: TextHits, slots: IntArray) -> Column:
    parts = dict(zip(found.slots.tolist(), found.parts, strict=True))
    return ListColumn([parts[slot] for slot in slots.tolist()])


def _passages(explanations: list[tuple[Probe, TextHits]], slots: IntArray) -> Column:
    """Return each element's best passage in the first full-text index that has one."""
    texts: dict[int, Value] = {}
    for probe, found in explanations:
        for slot, passage in zip(found.slots.tolist(), found.passages, strict=True):
            if passage is not None and slot not in texts:
                check_cancelled()
                key, start, stop = passage
                text = probe.view.item(probe.index.element, slot, key)
                texts[slot] = (text if type(text) is str else "\n".join(text))[start:stop]
    return ListColumn([*map(texts.get, slots.tolist())])
