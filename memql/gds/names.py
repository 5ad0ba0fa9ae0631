"""Load the names of GDS, and say what to write for those that are not built."""

from __future__ import annotations

import re
from typing import Final

from . import centrality, communities, functions, paths, projecting, similarity  # noqa: F401 - they declare the names

_ROWS: Final = "Project the rows that you want: MATCH (a)-->(b) WHERE ... RETURN gds.graph.project('name', a, b)."

_INSTEAD: Final = {
    r"(alpha|beta)\.(closeness|leiden|scc|allshortestpaths|similarity|graph\.(project|relationships\.stream))": (
        "Leave out `alpha.` or `beta.`."
    ),
    r"graph\.create": "Write gds.graph.project.",
    r"toundirected": "Project the relationships with {orientation: 'UNDIRECTED'}.",
    r"graph\.(filter|subgraph|sample|project\.remote)|collapsepath": _ROWS,
    r"graph\.(stream|write|remove)nodepropert": "Write gds.graph.nodeProperties.stream, .write or .drop.",
    r"writerelationship|relationshipproperties\.write": "Write gds.graph.relationship.write.",
    r"relationshipproperties|streamrelationship": "Write gds.graph.relationshipProperty.stream.",
    r"export|backup": "Store the results with the mode `write`, and run `memoradb export`.",
    r"articlerank|eigenvector|hits|influencemax": "Rank nodes with gds.pageRank.",
    r"harmonic": "Use gds.closeness.",
    r"astar": "Use gds.shortestPath.dijkstra, or db.path.cheapest with its option `place`.",
    r"bellmanford": "Use gds.allShortestPaths.dijkstra, whose weights must not be negative.",
    r"\.[bd]fs|randomwalk|dag\.|spanningtree|steinertree": "Match a path: (a)-[*]->(b), or ANY SHORTEST (a)-->+(b).",
    r"kmeans|hdbscan": "Link similar nodes with gds.knn.mutate, and group them with gds.louvain.",
    r"modularity|sllpa|kcore|k1coloring|maxkcut|conductance": "Find communities with gds.louvain or gds.leiden.",
    r"node2vec|graphsage|hashgnn": "Compute embeddings with gds.fastRP.",
    r"\.filtered": "Leave out `.filtered`, and filter the rows with WHERE.",
    r"\.triangles": "Use gds.triangleCount, or MATCH (a)--(b)--(c)--(a).",
    r"scaleproperties|onehot": "Compute the values in the statement that projects them.",
    r"pipeline|model|\.ml\.|linkprediction": "Stream gds.fastRP or gds.nodeSimilarity, and train in your program.",
    r"monitor": "SHOW TRANSACTIONS lists what is running.",
    r"^gds\.(pagerank|wcc|scc|louvain|leiden|degree|betweenness|knn|nodesimilarity|fastrp)(\.estimate)?$": (
        "Add a mode after the algorithm's name: .stream, .stats, .mutate or .write."
    ),
}


def instead(name: str) -> str | None:
    """Return what to write for a lower-case name that is not built, if more can be said than a spelling hint."""
    return next((hint for pattern, hint in _INSTEAD.items() if re.search(pattern, name)), None)
