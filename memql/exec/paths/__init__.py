"""Operators that traverse relationships. Start with ``expand``.

- ``expand``: single hops.
- ``intersect``: multiway intersection, which closes cycles in a pattern. ``common_neighbours`` only counts.
  Both read ``neighbour_lists``.
- ``connecting_relationships``: batched lookup of the relationships between node pairs, used by both operators.

A repeated relationship has three operators, by what the query reads. The first two derive from ``repetition``.

- ``reach``: its distinct ends and their lengths, with ``breadth_first``, ``closed_trails`` and ``witnessed``.
- ``var_expand``: all its trails or their number, with ``trails`` and ``meeting``. ``length_bound`` stops it early.
- ``path_search``: its shortest paths, with ``automaton``, ``distances``, ``selection`` and
  ``long_walks``. It also matches path modes and repeated chains.
- They share ``hops``, ``bidirectional``, ``components`` and ``gathering``. Their searches advance in
  ``groups``, and keep their state in ``runtime.sparse_array``. Deep searches go on in the loops of ``deep``.

Repeated tests of existence switch to one backward search, which costs at most twice the better strategy. Weighted paths
are procedures, because patterns have no syntax for their options. Adjacency matrices and bitsets of neighbours are not
used: they help among a thousand nodes, and no longer fit among ten thousand.
"""
