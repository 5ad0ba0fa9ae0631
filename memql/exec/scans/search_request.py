"""Query vector and full-text indexes for the rows of a search."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from math import inf
from typing import Any, Final

import numpy as np
from msgspec import Struct
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core import limits
from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, FloatArray, IntArray, Kind, ListColumn, TypedColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError, LimitError, SchemaError, TypeMismatch
from memoradb.core.scalars.vectors import as_floats
from memoradb.core.semantics import equals, type_name
from memoradb.core.values import Value
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import (
    GraphView,
    IndexDefinition,
    IndexKind,
    IndexState,
    Scored,
    TextHits,
    TextQuery,
    VectorHits,
)

from ...kernels.compile import compile_expression
from ...plan.nodes import Ranking, SearchArm
from ...plan.properties import expressions_of
from ...syntax.suggest import did_you_mean
from ..runtime.context import Context
from .fusion import fused, hits_to_fetch, probes_for
from .index_contents import explain_no_hits

EXPLAINED_ROWS: Final = 1_024
"""The rows in a batch with parts or passages, which are built one by one."""

QUERIES_MAX: Final = 128
"""The vector queries that are searched together. With this many, the fixed cost of a search no longer matters."""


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


def text_hits(context: Context, index: IndexDefinition, query: TextQuery, count: int | None) -> TextHits:
    """Search a full-text index, and notify the caller of an index that can find nothing."""
    hits = context.view.text_search(index.name, query, count)
    if not len(hits.slots):
        explain_no_hits(context, index)
    return hits


def queries_together(counts: Sequence[Value]) -> int:
    """Return how many of some vector queries to search at once, given the unchecked number of hits that each wants."""
    most = max((count for count in counts if type(count) is int), default=1)
    return max(1, min(len(counts), limits.BATCH_ROWS // max(most, 1)))


def note_ways(hits: Scored, context: Context) -> None:
    """Tell PROFILE in which ways a vector search has found ``hits``."""
    if context.profile is not None and isinstance(hits, VectorHits):
        context.profile.took(hits.ways)


class Probe(Struct, frozen=True):
    """An arm of a search with its operands evaluated."""

    view: GraphView
    index: IndexDefinition
    query: TextQuery | Sequence[float]
    weight: float
    effort: float = 1
    """The factor by which a vector search is wider than usual; infinite if it is exact."""

    def best(self, count: int | None, candidates: BitMap | None = None) -> Scored:
        """Return the ``count`` best hits among ``candidates``. None means all."""
        return best_of([self], count, candidates)[0]

    def explained(self, count: int | None, candidates: BitMap | None = None) -> TextHits:
        """Return the ``best`` full-text hits with their parts and passages."""
        assert isinstance(self.query, TextQuery)
        return self.view.text_search(self.index.name, replace(self.query, explained=True), count, candidates)

    def explain_no_hits(self, context: Context) -> None:
        """Notify the caller if the index holds nothing that this probe could have found."""
        explain_no_hits(context, self.index, None if isinstance(self.query, TextQuery) else self.query)


def best_of(probes: Sequence[Probe], count: int | None, candidates: BitMap | None = None) -> Sequence[Scored]:
    """Return ``Probe.best`` for each of some probes that have the same index and effort."""
    first = probes[0]
    queries: list[Any] = [probe.query for probe in probes]  # all of the index's kind
    if first.index.kind is IndexKind.FULLTEXT:
        return [first.view.text_search(first.index.name, query, count, candidates) for query in queries]
    assert count is not None
    return first.view.vector_searches(first.index.name, queries, count, candidates, first.effort)


Searcher = Callable[[Sequence[Probe], int | None], Sequence[Scored]]
"""``best_of`` with a filter."""


class _Request(Struct, frozen=True):
    """What one row asks for."""

    probes: list[Probe]
    limit: int | None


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

    def rows_together(self, operands: dict[int, Column], start: int, stop: int) -> int:
        """Return how many of the rows from ``start`` to ``stop`` to search at once. Only vector searches gain by it."""
        if stop - start == 1 or all(arm.index.kind is IndexKind.FULLTEXT for arm in self._ranking.arms):
            return 1
        return queries_together(operands[id(self._ranking.limit)].slice(start, stop).values())

    def hits(self, operands: dict[int, Column], rows: range, best: Searcher | None, context: Context) -> list[Hits]:
        """Search for some ``rows`` of ``operands``. If there is a filter, ``best`` returns the hits that pass it."""
        context.check()
        columns = [column.slice(rows.start, rows.stop).values() for column in operands.values()]
        requests = [self._request(dict(zip(operands, row, strict=True)), context) for row in zip(*columns, strict=True)]
        fusion, limit = self._ranking.fusion, requests[0].limit
        # Hits that fit into one batch are explained by the search that finds them.
        explains = self._explains and self._by_term and best is None and limit is not None and limit <= EXPLAINED_ROWS
        offers = self._offers(requests, _explained if explains else best or best_of, context)
        found = []
        for request in requests:
            probes = request.probes
            if not probes:
                found.append(Hits(np.zeros(0, np.int64), np.zeros(0), np.zeros((0, 0)), probes))
            elif fusion is not None:
                own = [offers[id(probe)] for probe in probes]
                found.append(Hits(*fused(fusion, probes, own, request.limit), probes))
            else:
                offer = offers[id(probes[0])]
                explained = offer if explains and isinstance(offer, TextHits) else None
                found.append(Hits(offer.slots, offer.scores, offer.scores[np.newaxis], probes, explained))
        return found

    def _request(self, values: dict[int, Value], context: Context) -> _Request:
        """Check the operands of one row."""
        ranking = self._ranking
        probes = [probe for arm in ranking.arms if (probe := _probe(arm, values, context.view)) is not None]
        limit = None if ranking.limit is None or not probes else wanted(values[id(ranking.limit)])
        return _Request(probes if ranking.fusion is None else probes_for(ranking.fusion, probes), limit)

    def _offers(self, requests: list[_Request], search: Searcher, context: Context) -> dict[int, Scored]:
        """Return the hits of each probe by its ``id``. Probes that differ only in their query are searched together."""
        groups: dict[tuple[str, float, int | None], list[Probe]] = {}
        for request in requests:
            count = request.limit
            if self._ranking.fusion is not None:
                count = hits_to_fetch(self._ranking.fusion, count)
            for probe in request.probes:
                groups.setdefault((probe.index.name, probe.effort, count), []).append(probe)
        offers = {}
        for (_, _, count), probes in groups.items():
            for probe, offer in zip(probes, search(probes, count), strict=True):
                offers[id(probe)] = offer
                note_ways(offer, context)
                if not len(offer.slots):
                    probe.explain_no_hits(context)
        return offers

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
        return Probe(view, arm.index, as_floats(query, "A vector search"), weight, _effort(arm, values))
    if type(query) is not str:
        raise TypeMismatch(f"A full-text search takes a string, not {type_name(query)}.")
    assert arm.mode != "exact"
    partition = None if arm.partition is None else (values[id(arm.partition)],)
    if partition is not None and not equals(*partition, *partition):  # null and NaN equal nothing
        return None
    return Probe(view, arm.index, TextQuery(query, arm.mode, partition), weight)


def _effort(arm: SearchArm, values: dict[int, Value]) -> float:
    if arm.effort is None:
        return inf if arm.mode == "exact" else 1
    effort = values[id(arm.effort)]
    if type(effort) not in (int, float):
        raise TypeMismatch(f"EFFORT takes a number, not {type_name(effort)}.")
    if not effort >= 1:
        raise ArgumentError(f"EFFORT takes a number of 1 or more, not {effort}.")
    return effort


def _explained(probes: Sequence[Probe], count: int | None) -> list[TextHits]:
    return [probe.explained(count) for probe in probes]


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
