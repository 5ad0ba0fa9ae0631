"""How important each node is: PageRank, degree, betweenness and closeness, scaled as in GDS."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from memoradb.core.errors import ArgumentError

from .matrices import Array, ratio, scipy, summed
from .modes import WEIGHTED, Results, Run, algorithm
from .projection import distribution

_ROWS: Final = "nodeId score:FLOAT"
_SUMMARY: Final = "centralityDistribution:MAP"

_SCALERS: Final[dict[str, Callable[[Array], Array]]] = {
    "NONE": lambda x: x,
    "MINMAX": lambda x: ratio(x - x.min(), np.ptp(x)),
    "MAX": lambda x: ratio(x, x.max()),
    "MEAN": lambda x: ratio(x - x.mean(), np.ptp(x)),
    "LOG": lambda x: np.log(x, out=np.full(len(x), -np.inf), where=x > 0),
    "STDSCORE": lambda x: ratio(x - x.mean(), x.std()),
    "L1NORM": lambda x: ratio(x, x.sum()),
    "L2NORM": lambda x: ratio(x, float(np.linalg.norm(x))),
}


def _scored(scores: Array) -> Results:
    return {"score": scores, "centralityDistribution": lambda: distribution(scores)}


@algorithm(
    "pageRank",
    _ROWS,
    f"ranIterations didConverge:BOOLEAN {_SUMMARY}",
    {"dampingFactor": 0.85, "maxIterations": 20, "tolerance": 1e-7, "sourceNodes": [], "scaler": "NONE", **WEIGHTED},
)
def page_rank(run: Run) -> Results:
    """Rank nodes by the rank of those that point to them. A node that nothing points to has `1 - dampingFactor`."""
    graph, options = run.graph, run.options
    damping, sources, incoming = options["dampingFactor"], run.nodes("sourceNodes"), graph.matrix.T
    share = ratio(damping, graph.out_weights)
    ranks = np.zeros(graph.size)
    ranks[sources if len(sources) else slice(None)] = 1 - damping
    # Each round passes on only what the previous one added. As in GDS, setting the start values counts as the first.
    added, rounds, is_converged = ranks.copy(), 1, False
    while rounds < options["maxIterations"] and not is_converged:
        run.context.check()
        added = incoming @ (added * share)
        ranks += added
        added *= added > options["tolerance"]
        rounds, is_converged = rounds + 1, not added.any()
    return {**_scored(_SCALERS[options["scaler"].upper()](ranks)), "ranIterations": rounds, "didConverge": is_converged}


@algorithm("degree", _ROWS, _SUMMARY, {"orientation": "NATURAL", **WEIGHTED})
def degree(run: Run) -> Results:
    """Count each node's outgoing relationships, or add up their positive weights."""
    graph, scores = run.graph, np.zeros(run.graph.size)
    ends = {"NATURAL": [graph.source], "REVERSE": [graph.target], "UNDIRECTED": [graph.source, graph.target]}
    for nodes in ends[run.options["orientation"].upper()]:
        scores += np.bincount(nodes, np.maximum(graph.given_weights, 0), graph.size)
    return _scored(scores)


@algorithm("betweenness", _ROWS, _SUMMARY, {"samplingSize": None, "samplingSeed": None, **WEIGHTED})
def betweenness(run: Run) -> Results:
    """Count the shortest paths through each node, where equally short paths share one count."""
    graph, sample = run.graph, run.options["samplingSize"]
    if not graph.weights.all():
        raise ArgumentError(f"The weight `{graph.weight_key}` of a relationship is 0, and must be positive here.")
    sources, scores = np.arange(graph.size), np.zeros(graph.size)
    if sample is not None:  # with a chance in proportion to the degree; Efraimidis and Spirakis 2006
        keys = ratio(np.bincount(graph.source, minlength=graph.size), run.random.exponential(size=graph.size))
        sources = np.argsort(-keys)[:sample]
    for some in run.steps(np.full(len(sources), graph.size + len(graph.source))):
        scores += _dependencies(run, sources[some])
    return _scored(scores / 2 if graph.is_undirected else scores)


def _dependencies(run: Run, sources: Array) -> Array:
    """Return how much the shortest paths from ``sources`` depend on each node. Brandes 2001.

    With its nodes ordered by distance, the relationships on a source's shortest paths form a triangular matrix L. The
    numbers of paths solve (I - L) paths = start, and z = (1 + dependency) / paths solves (I - L') z = 1 / paths. So
    two substitutions replace both of Brandes' loops, for all sources at once and whatever the depth.
    """
    graph, solve = run.graph, scipy("sparse.linalg").spsolve_triangular
    distances = scipy("sparse.csgraph").dijkstra(graph.lightest, indices=sources)
    near, far = distances.take(graph.source, axis=1), distances.take(graph.target, axis=1)
    row, edge = np.nonzero((near + graph.weights == far) & (near < far))
    size, firsts = distances.size, np.arange(len(sources)) * graph.size
    every, places = np.arange(size), np.empty(size, np.int64)
    places[(np.argsort(distances, axis=1) + firsts[:, None]).ravel()] = every
    before, after = (np.append(places[firsts[row] + ends[edge]], every) for ends in (graph.source, graph.target))
    lower = summed(after, before, np.append(np.full(len(edge), -1.0), np.ones(size)), size)
    start = np.zeros(size)
    start[firsts] = 1
    paths = solve(lower, start, lower=True, unit_diagonal=True)
    if not np.isfinite(paths).all():
        raise ArgumentError("Some nodes are joined by more shortest paths than a float can count.")
    shares = solve(lower.T.tocsr(), ratio(1, paths), lower=False, unit_diagonal=True)
    dependencies = paths * (shares - ratio(1, paths))
    dependencies[firsts] = 0
    return dependencies[places].reshape(distances.shape).sum(axis=0)


@algorithm("closeness", _ROWS, _SUMMARY, {"useWassermanFaust": False})
def closeness(run: Run) -> Results:
    """Give each node the inverse of its mean distance from the nodes that reach it."""
    graph = run.graph
    reaching, total = np.full(graph.size, -1), np.zeros(graph.size)
    for some in run.steps(np.full(graph.size, graph.size + len(graph.source))):
        distances = scipy("sparse.csgraph").dijkstra(graph.lightest, indices=np.arange(some.start, some.stop))
        reaching += np.isfinite(distances).sum(axis=0)
        total += distances.sum(axis=0, where=np.isfinite(distances))
    scores = ratio(reaching, total)
    return _scored(scores * ratio(reaching, graph.size - 1) if run.options["useWassermanFaust"] else scores)
