"""The graph statistics that Cognee reports."""

from collections.abc import Mapping
from typing import Any

import numpy as np
from scipy.sparse import csgraph, csr_array


def graph_metrics(successors: Mapping[str, list[str]], include_optional: bool) -> dict[str, Any]:
    """Describe a graph given as adjacency lists. Components, paths and clustering ignore direction.

    The optional metrics take quadratic time. They are -1 if they are not requested or undefined.
    """
    number = {id: n for n, id in enumerate(successors)}
    pairs = [(number[a], number[b]) for a, targets in successors.items() for b in targets]
    nodes, edges = len(number), len(pairs)
    links = np.array([link for a, b in pairs if a != b for link in ((a, b), (b, a))], np.int32).reshape(-1, 2)
    matrix = csr_array((np.ones(len(links), bool), tuple(links.T)), shape=(nodes, nodes)).astype(float)
    sizes = np.bincount(csgraph.connected_components(matrix)[1])
    metrics = {
        "num_nodes": nodes,
        "num_edges": edges,
        "mean_degree": 2 * edges / nodes if nodes else None,
        "edge_density": edges / (nodes * (nodes - 1)) if nodes > 1 else 0,
        "num_connected_components": len(sizes),
        "sizes_of_connected_components": sorted(sizes.tolist(), reverse=True),
        "num_selfloops": sum(a == b for a, b in pairs) if include_optional else -1,
        "diameter": -1,
        "avg_shortest_path_length": -1,
        "avg_clustering": -1,
    }
    if include_optional and len(links):
        diameter = total = clustering = 0
        for node in range(nodes):
            hops = np.nan_to_num(csgraph.dijkstra(matrix, indices=node), posinf=0)
            diameter, total = max(diameter, hops.max()), total + hops.sum()
            near = hops == 1
            clustering += (matrix @ near)[near].sum() / max(1, near.sum() * (near.sum() - 1))
        metrics["diameter"] = int(diameter)
        metrics["avg_shortest_path_length"] = float(total / (sizes @ (sizes - 1)))
        metrics["avg_clustering"] = float(clustering / nodes)
    return metrics
