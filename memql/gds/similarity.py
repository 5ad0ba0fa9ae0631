"""Which nodes are alike: by their neighbours, by their properties, and as embeddings.

Both searches are exact. They compare a few nodes with all others in each step, and keep only the best pairs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import Column, TypedColumn, ragged_positions
from memoradb.core.columnar.vector_columns import matrix_of
from memoradb.core.errors import ArgumentError

from .matrices import Array, Matrix, ratio, rows_of, scipy, summed
from .modes import WEIGHTED, Results, Run, algorithm, lists
from .options import REQUIRED, listed, named
from .projection import distribution

_Pairs: TypeAlias = tuple[Array, Array, Array]
"""The first node, second node and similarity of some pairs."""

_ROWS: Final = "node1 node2 similarity:FLOAT"
_SUMMARY: Final = "nodesCompared similarityPairs similarityDistribution:MAP"


def _best(run: Run, steps: Iterable[_Pairs], compared: int) -> dict[str, object]:
    """Keep the best pairs of each node, and of those the best overall. Ties go to the lower id."""
    options, kept = run.options, [(np.zeros(0, np.int64), np.zeros(0, np.int64), np.zeros(0))]
    sign, count = (1, options["bottomK"]) if options.get("bottomK") else (-1, options["topK"])
    for first, second, score in steps:
        order = np.flatnonzero((first != second) & (score >= options["similarityCutoff"]))
        order = order[np.lexsort((second[order], sign * score[order], first[order]))]
        order = order[np.arange(len(order)) - np.searchsorted(first[order], first[order]) < count]
        run.memory.add(64 * len(order))
        kept.append((first[order], second[order], score[order]))
    first, second, score = (np.concatenate(arrays) for arrays in zip(*kept, strict=True))
    if overall := options.get("bottomN") or options.get("topN"):
        order = np.argsort(score if options["bottomN"] else -score, kind="stable")[:overall]
        first, second, score = first[order], second[order], score[order]
    rows = {"node1": run.graph.ids[first], "node2": run.graph.ids[second], "similarity": score}
    summary = {"nodesCompared": compared, "similarityPairs": len(score)}
    return {**rows, **summary, "similarityDistribution": lambda: distribution(score)}


def _of_sets(metric: str, shared: Array, left: Array, right: Array) -> Array:
    """Return the similarity of sets from their sizes and that of their intersection."""
    if metric == "COSINE":
        return ratio(shared, np.sqrt(left * right))
    return ratio(shared, left + right - shared if metric == "JACCARD" else np.minimum(left, right))


def _least_sums(some: Matrix, transposed: Matrix) -> Matrix:
    """Multiply two matrices, but add up the lesser of two values instead of their product."""
    offsets, cells = ragged_positions(transposed.indptr.astype(np.int64), some.indices)
    rows, weights = (np.repeat(values, np.diff(offsets)) for values in (rows_of(some), some.data))
    least = np.minimum(weights, transposed.data[cells])
    return summed(rows, transposed.indices[cells], least, some.shape[0], transposed.shape[1])


@algorithm(
    "nodeSimilarity",
    _ROWS,
    _SUMMARY,
    {"similarityMetric": "JACCARD", "similarityCutoff": 1e-42, "degreeCutoff": 1, "upperDegreeCutoff": None}
    | {"topK": 10, "bottomK": None, "topN": 0, "bottomN": 0, **WEIGHTED},
    hints="useComponents",
)
def node_similarity(run: Run) -> Results:
    """Pair each node with those that point to the most of the same nodes."""
    graph, options = run.graph, run.options
    metric, degrees = options["similarityMetric"].upper(), np.diff(graph.matrix.indptr)
    nodes = np.flatnonzero((degrees >= options["degreeCutoff"]) & (degrees <= (options["upperDegreeCutoff"] or np.inf)))
    sets = graph.matrix[nodes] if graph.weight_key else graph.matrix[nodes].sign()
    sizes, transposed = (sets.multiply(sets) if metric == "COSINE" else sets).sum(axis=1), sets.T.tocsr()
    with_zeros = options["similarityCutoff"] == 0
    work = np.bincount(rows_of(sets), np.diff(transposed.indptr)[sets.indices], len(nodes)) + with_zeros * len(nodes)

    def steps() -> Iterator[_Pairs]:
        for some in run.steps(work):
            is_product = metric == "COSINE" or not graph.weight_key
            shared = sets[some] @ transposed if is_product else _least_sums(sets[some], transposed)
            if with_zeros:
                (row, column), values = np.indices(shared.shape).reshape(2, -1), shared.toarray().ravel()
            else:
                row, column, values = rows_of(shared), shared.indices, shared.data
            yield nodes[some][row], nodes[column], _of_sets(metric, values, sizes[some][row], sizes[column])

    return _best(run, steps(), len(nodes))


def _numbers(run: Run, key: str) -> Array:
    """Return a node property as a matrix with a row for each node."""
    column = run.property(key)
    if isinstance(column, TypedColumn):
        matrix = column.data[np.isfinite(column.data) & (True if column.mask is None else ~column.mask), None]
    else:
        first = column.item(0)
        run.memory.add(24 * len(column) * (width := 1 if type(first) in (int, float, type(None)) else len(first)))
        if type(first) in (int, float):
            column = lists(np.array([v if type(v) in (int, float) else np.nan for v in column.values()])[:, None])
        matrix = matrix_of(column, width)[1] if width else np.zeros((0, 0))
    if len(matrix) < len(column):
        hint = "Select the nodes that have it with `nodeLabels`, or project it with a `defaultValue`."
        raise ArgumentError(f"Every node needs `{key}`, with equally many finite numbers.", hint=hint)
    return matrix.astype(np.float64)


def _unit_rows(matrix: Array) -> Array:
    return ratio(matrix, np.linalg.norm(matrix, axis=1, keepdims=True))


def _has_integer_lists(column: Column) -> bool:
    first = column.item(0)
    return type(first) is list and all(type(one) is int for one in first)


def _measure(run: Run, key: str, metric: object) -> Callable[[slice], Array]:
    """Return a function that gives the similarities of some nodes to all nodes by one property, from 0 to 1."""
    column, name = run.property(key), str(metric or "DEFAULT").upper()
    if name == "DEFAULT":
        is_number = type(column.item(0)) in (int, float)
        name = "EUCLIDEAN" if is_number else "JACCARD" if _has_integer_lists(column) else "COSINE"
    if name in ("JACCARD", "OVERLAP"):
        values = column.values()
        if not all(type(one) is list and None not in one for one in values):
            raise ArgumentError(f"Every node needs a list of numbers as `{key}`.")
        items = np.unique([item for one in values for item in one], return_inverse=True)[1]
        rows = np.repeat(np.arange(len(values)), list(map(len, values)))
        sets = summed(rows, items, np.ones(len(items)), len(values), len(items) + 1).sign()
        sizes, transposed = sets.sum(axis=1), sets.T.tocsr()
        return lambda some: _of_sets(name, (sets[some] @ transposed).toarray(), sizes[some, None], sizes)
    matrix = _numbers(run, key)
    if name == "EUCLIDEAN":
        return lambda some: 1 / (1 + scipy("spatial.distance").cdist(matrix[some], matrix))
    if name not in ("COSINE", "PEARSON"):
        raise ArgumentError(f"The metric of `{key}` is one of COSINE, EUCLIDEAN, PEARSON, JACCARD and OVERLAP.")
    units = _unit_rows(matrix - matrix.mean(axis=1, keepdims=True) if name == "PEARSON" else matrix)
    return lambda some: np.clip((1 + units[some] @ units.T) / 2, 0, 1)


@algorithm(
    "knn",
    _ROWS,
    f"{_SUMMARY} ranIterations didConverge:BOOLEAN nodePairsConsidered",
    {"nodeProperties": REQUIRED, "topK": 10, "similarityCutoff": 0},
    hints="sampleRate deltaThreshold maxIterations randomJoins initialSampler randomSeed perturbationRate",
)
def nearest_neighbours(run: Run) -> Results:
    """Pair each node with those whose properties are most similar. The search is exact and compares all pairs."""
    size = run.graph.size
    measures = [_measure(run, *one) for one in named(run.options["nodeProperties"], "properties").items()]
    if not measures:
        raise ArgumentError("`nodeProperties` names at least one property.")
    beaten = max(0, size - 1 - run.options["topK"])  # the node itself may be among the best

    def steps() -> Iterator[_Pairs]:
        for some in run.steps(np.full(size, size)):
            scores = np.mean([measure(some) for measure in measures], axis=0)
            row, column = np.nonzero(scores >= np.partition(scores, beaten, axis=1)[:, beaten, None])
            yield row + some.start, column, scores[row, column]

    return _best(run, steps(), size) | {
        "ranIterations": 1,
        "didConverge": True,
        "nodePairsConsidered": size * size - size,
    }


@algorithm(
    "fastRP",
    "nodeId embedding:LIST",
    "nodeCount",
    {"embeddingDimension": REQUIRED, "iterationWeights": [0.0, 1.0, 1.0], "nodeSelfInfluence": 0.0}
    | {"normalizationStrength": 0.0, "featureProperties": [], "propertyRatio": 0.0, "randomSeed": None, **WEIGHTED},
    node_bytes=lambda options: 48 * options["embeddingDimension"],
)
def fast_random_projection(run: Run) -> Results:
    """Give each node a vector, so that nodes with similar surroundings get similar ones."""
    # Chen and others 2019: sparse random vectors, averaged over ever wider neighbourhoods.
    graph, options = run.graph, run.options
    width, keys = options["embeddingDimension"], listed(options["featureProperties"])
    featured = int(width * options["propertyRatio"])

    def sparse_random(rows: int, columns: int) -> Array:
        return np.array([-1.0, 0, 0, 0, 0, 1])[run.random.integers(6, size=(rows, columns), dtype=np.int8)]

    degrees = np.maximum(np.bincount(graph.source, minlength=graph.size), 1.0)
    vectors = sparse_random(graph.size, width - featured) * degrees[:, None] ** options["normalizationStrength"]
    if featured:
        if not keys:
            raise ArgumentError("`propertyRatio` needs `featureProperties`.")
        features = np.hstack([_numbers(run, key) for key in keys])
        run.memory.add(9 * features.shape[1] * featured)
        vectors = np.hstack([vectors, features @ sparse_random(features.shape[1], featured)])
    total = options["nodeSelfInfluence"] * _unit_rows(vectors)
    for weight in options["iterationWeights"]:
        work = (1 + np.diff(graph.matrix.indptr).astype(np.int64)) * (1 + width // 16)
        vectors = np.vstack([_unit_rows(graph.matrix[some] @ vectors) for some in run.steps(work)])
        total += weight * vectors
    return {"embedding": lists(total), "nodeCount": graph.size}
