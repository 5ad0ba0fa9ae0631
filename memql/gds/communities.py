"""Groups of nodes: components, Louvain, Leiden, label propagation and triangles.

A group is known by the least id among its nodes, unless the call asks for consecutive ids or gives seeds.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Kind, TypedColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct

from .matrices import STEP_CELLS, Array, Matrix, components, ratio, rows_of, summed
from .modes import WEIGHTED, Results, Run, algorithm, lists
from .projection import distribution

_TURNS_MIN: Final = 24
"""The turns into which a sweep divides the nodes. Those of one turn move at once, unaware of each other."""


def _seeds(run: Run) -> Array | None:
    """Return the group that each node starts in, if the call names a property. A node without it gets a new one."""
    if (key := run.options.get("seedProperty")) is None:
        return None
    column = run.property(key)
    if not isinstance(column, TypedColumn) or column.kind is not Kind.INTEGER:
        raise ArgumentError(f"The seed `{key}` must hold integers.")
    given = np.ones(len(column), np.bool_) if column.mask is None else ~column.mask
    return np.where(given, column.data, column.data[given].max(initial=0) + 1 + run.graph.ids)


def _names(run: Run, groups: Array) -> Array:
    """Return the name of each node's group."""
    if run.options["consecutiveIds"]:
        return _numbered(groups)
    seeds, least = _seeds(run), np.full(len(groups), np.iinfo(np.int64).max)
    np.minimum.at(least, groups, run.graph.ids if seeds is None else seeds)
    if seeds is not None:  # of the groups into which a seed has split, only the first keeps its name
        used = distinct(groups)
        later = np.delete(used, np.unique(least[used], return_index=True)[1])
        least[later] = seeds.max() + 1 + np.arange(len(later))
    return least[groups]


def _numbered(groups: Array) -> Array:
    return np.unique(groups, return_inverse=True)[1]


def _grouped(run: Run, word: str, groups: Array, levels: list[Array] | None = None) -> dict[str, object]:
    """Return the results for a partition, without the rows of groups below the least size."""
    sizes, least = np.bincount(groups), run.options.get(f"min{word.title()}Size")
    shown = sizes[groups] >= least if least else slice(None)
    ids = run.graph.ids[shown]

    def intermediate() -> object:
        if not run.options["includeIntermediateCommunities"]:
            return [None] * len(ids)
        return lists(np.stack([_names(run, level)[shown] for level in levels or ()], axis=1))

    return {
        "nodeId": ids,
        f"{word}Id": lambda: _names(run, groups)[shown],
        f"{word}Count": int(np.count_nonzero(sizes)),
        f"{word}Distribution": lambda: distribution(sizes[sizes > 0]),
        "intermediateCommunityIds": intermediate,
    }


_COMPONENTS: Final = "nodeId componentId", "componentCount componentDistribution:MAP"


@algorithm(
    "wcc",
    *_COMPONENTS,
    {"threshold": None, "seedProperty": None, "minComponentSize": 0, "consecutiveIds": False, **WEIGHTED},
)
def weak_components(run: Run) -> Results:
    """Group the nodes that are connected in any direction, by relationships that weigh more than `threshold`."""
    graph, threshold = run.graph, run.options["threshold"]
    if graph.weight_key is None:
        if threshold:  # clients send 0 by default
            raise ArgumentError("`threshold` needs `relationshipWeightProperty`.")
        return _grouped(run, "component", components(graph.matrix))
    kept = graph.given_weights > (-np.inf if threshold is None else threshold)
    return _grouped(run, "component", _joined_by(graph.source[kept], graph.target[kept], graph.size))


def _joined_by(source: Array, target: Array, size: int) -> Array:
    return components(summed(source, target, np.ones(len(source)), size))


@algorithm("scc", *_COMPONENTS, {"consecutiveIds": False})
def strong_components(run: Run) -> Results:
    """Group the nodes that can all reach each other along the direction of the relationships."""
    return _grouped(run, "component", components(run.graph.matrix, "strong"))


def _sweep(run: Run, links: Matrix, groups: Array, degrees: Array, penalty: float) -> bool:
    """Move each node to the neighbouring group that suits it best, and return whether any has moved.

    A group's worth is the weight of the node's ``links`` into it, less ``penalty`` times the product of their degrees.
    """
    size, has_moved = len(groups), False
    totals = np.bincount(groups, degrees, size)
    turns = min(size, max(_TURNS_MIN, links.nnz // STEP_CELLS))
    for nodes in np.array_split(run.random.permutation(size), turns):
        run.context.check()
        some, own, every = links[nodes], groups[nodes], np.arange(len(nodes))
        cells = np.append(rows_of(some), every), np.append(groups[some.indices], own)
        votes = summed(*cells, np.append(some.data, np.zeros(len(nodes))), len(nodes), size)
        row, group = rows_of(votes), votes.indices
        is_own, degree = group == own[row], degrees[nodes][row]
        worth = votes.data - penalty * degree * (totals[group] - is_own * degree)
        # Chance breaks ties, except that a node stays where it is.
        worth += 1e-9 * degree * np.where(is_own, 2, run.random.random(len(row)))
        best, chosen = worth == np.maximum.reduceat(worth, votes.indptr[:-1])[row], own.copy()
        chosen[row[best]] = group[best]
        chosen = np.where(best[is_own], own, chosen)
        np.subtract.at(totals, own, degrees[nodes])
        np.add.at(totals, chosen, degrees[nodes])
        groups[nodes], has_moved = chosen, has_moved or bool((chosen != own).any())
    return has_moved


def _without_loops(matrix: Matrix, groups: Array | None = None) -> Matrix:
    """Drop the diagonal, and with ``groups`` the cells between different groups."""
    row, column = rows_of(matrix), matrix.indices
    kept = (row != column) & (True if groups is None else groups[row] == groups[column])
    return summed(row[kept], column[kept], matrix.data[kept], matrix.shape[0])


def _modularity(matrix: Matrix, groups: Array, degrees: Array, gamma: float) -> float:
    inside = matrix.data[np.repeat(groups, np.diff(matrix.indptr)) == groups[matrix.indices]].sum()
    total = degrees.sum() or 1.0
    return float(inside / total - gamma * ((np.bincount(groups, degrees) / total) ** 2).sum())


def _by_modularity(run: Run, refines: bool) -> Results:
    """Move nodes between groups, merge each group into one node, and repeat. Blondel and others 2008.

    With ``refines``, only connected parts of a group are merged, so that later levels can still move them apart. This
    is the greedy form of Traag, Waltman and van Eck 2019.
    """
    graph, options, seeds = run.graph, run.options, _seeds(run)
    gamma, tolerance = options.get("gamma", 1.0), options["tolerance"]
    matrix = graph.matrix if graph.is_undirected else (graph.matrix + graph.matrix.T).tocsr()
    merged = np.arange(graph.size)
    groups = merged.copy() if seeds is None else _numbered(seeds)
    levels, scores, is_converged = [], [], False
    while len(levels) < options["maxLevels"] and not is_converged:
        links, degrees, size = _without_loops(matrix), matrix.sum(axis=1), len(groups)
        penalty = gamma / (degrees.sum() or 1.0)
        first = score = _modularity(matrix, groups, degrees, gamma)
        for _ in range(options.get("maxIterations", 10)):
            _sweep(run, links, groups, degrees, penalty)
            before, score = score, _modularity(matrix, groups, degrees, gamma)
            if score - before <= tolerance:
                break
        parts = groups = _numbered(groups)
        if refines:
            inner, parts = _without_loops(matrix, groups), np.arange(size)
            groups = components(inner)
            score = _modularity(matrix, groups, degrees, gamma)
            _sweep(run, inner, parts, degrees, penalty)
            parts = components(_without_loops(inner, parts))
        is_converged = score - first <= tolerance and (bool(levels) or seeds is None)
        if not levels or not is_converged:
            run.memory.add(16 * graph.size)
            levels.append(groups[merged])
            scores.append(score)
        count = int(parts.max()) + 1
        matrix, merged = summed(parts[rows_of(matrix)], parts[matrix.indices], matrix.data, count), parts[merged]
        groups = groups[np.unique(parts, return_index=True)[1]].astype(np.int64)
    summary = {"ranLevels": len(levels), "modularity": scores[-1], "modularities": scores, "didConverge": is_converged}
    return _grouped(run, "community", levels[-1], levels) | summary | {"nodeCount": graph.size}


_COMMUNITIES: Final = "communityCount communityDistribution:MAP"
_LEVELS: Final = f"{_COMMUNITIES} ranLevels modularity:FLOAT modularities:LIST"
_NESTED: Final = "nodeId communityId intermediateCommunityIds:LIST?"
_SHARED: Final = {"seedProperty": None, "minCommunitySize": 0, "consecutiveIds": False, **WEIGHTED}
_THETA: Final = 0.01
"""The randomness of Leiden's refinement that clients send by default, which is next to none."""
_BY_LEVELS: Final = {"maxLevels": 10, "tolerance": 1e-4, "includeIntermediateCommunities": False, **_SHARED}


@algorithm("louvain", _NESTED, _LEVELS, {"maxIterations": 10, **_BY_LEVELS})
def louvain(run: Run) -> Results:
    """Find communities with many relationships inside and few between them. Directions are ignored."""
    return _by_modularity(run, refines=False)


@algorithm(
    "leiden",
    _NESTED,
    f"{_LEVELS} nodeCount didConverge:BOOLEAN",
    {"gamma": 1.0, "theta": _THETA, "randomSeed": None, **_BY_LEVELS},
)
def leiden(run: Run) -> Results:
    """Find communities as Louvain does, each of them connected. A higher `gamma` makes them smaller."""
    if run.options["theta"] != _THETA:
        raise ArgumentError("Another `theta` is not supported here.", hint="Leave it out: refinement is not random.")
    run.require_undirected()
    return _by_modularity(run, refines=True)


@algorithm(
    "labelPropagation",
    "nodeId communityId",
    f"{_COMMUNITIES} ranIterations didConverge:BOOLEAN",
    {"maxIterations": 10, **_SHARED},
)
def label_propagation(run: Run) -> Results:
    """Let each node join the community that most of its relationships point to, until none moves."""
    links, seeds = _without_loops(run.graph.matrix), _seeds(run)
    groups = np.arange(run.graph.size) if seeds is None else _numbered(seeds)
    rounds, has_moved = 0, True
    while has_moved and rounds < run.options["maxIterations"]:
        rounds, has_moved = rounds + 1, _sweep(run, links, groups, run.graph.out_weights, 0.0)
    results = _grouped(run, "community", groups) | {"ranIterations": rounds, "didConverge": not has_moved}
    if seeds is not None and not run.options["consecutiveIds"]:  # the seeds themselves have spread
        results["communityId"] = distinct(seeds)[groups][is_in(run.graph.ids, np.asarray(results["nodeId"]))]
    return results


def _triangles(run: Run) -> tuple[Array, Array]:
    """Return each node's number of triangles and of neighbours."""
    run.require_undirected()
    links, size = _without_loops(run.graph.matrix), run.graph.size
    degrees, row, column = np.diff(links.indptr).astype(np.int64), rows_of(links), links.indices
    # Pointing each relationship at its end of higher degree keeps the products small around hubs.
    rank = degrees * size + np.arange(size)
    kept = rank[row] < rank[column]
    up = summed(row[kept], column[kept], np.ones(np.count_nonzero(kept)), size)
    down, widths, counts = up.T.tocsr(), np.diff(up.indptr), np.zeros(size)
    for some in run.steps(up @ widths + down @ widths):
        closed = (up[some] @ up).multiply(up[some])  # by lowest and highest node
        counts += closed.sum(axis=0)
        counts[some] += closed.sum(axis=1) + (down[some] @ up).multiply(up[some]).sum(axis=1)
    return counts.astype(np.int64), degrees


@algorithm("triangleCount", "nodeId triangleCount", "globalTriangleCount nodeCount", {})
def triangle_count(run: Run) -> Results:
    """Count the triangles that each node belongs to."""
    counts = _triangles(run)[0]
    return {"triangleCount": counts, "globalTriangleCount": int(counts.sum()) // 3, "nodeCount": len(counts)}


@algorithm(
    "localClusteringCoefficient",
    "nodeId localClusteringCoefficient:FLOAT",
    "averageClusteringCoefficient:FLOAT nodeCount",
    {},
)
def clustering(run: Run) -> Results:
    """Give each node the share of the pairs of its neighbours that are neighbours themselves."""
    counts, degrees = _triangles(run)
    shares = ratio(2 * counts, degrees * (degrees - 1))
    summary = {"averageClusteringCoefficient": float(shares.mean()), "nodeCount": len(counts)}
    return {"localClusteringCoefficient": shares, **summary}
