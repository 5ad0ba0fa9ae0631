"""Operators that traverse relationships. Start with ``expand``.

- ``expand``: single hops.
- ``intersect``: multiway intersection, which closes cycles in a pattern. ``common_neighbours`` only counts.
  Both read ``neighbour_lists``.
- ``connecting_relationships``: batched lookup of the relationships between node pairs, used by both operators.
- ``var_expand``: variable-length patterns, by enumerating trails (paths that repeat no relationship).
- ``reach``: variable-length patterns of which only the distinct endpoints matter.
- ``shortest_path``: shortestPath and allShortestPaths.
- ``breadth_first``, ``bidirectional``, ``closed_trails``, ``frontier``: the searches behind the last two.
- ``path_search``: path selectors, path modes and quantified paths, with ``automaton``, ``distances`` and ``selection``.
"""
