"""Graph algorithms under the names of Neo4j's Graph Data Science library (GDS). Start with ``modes``.

- ``projection``: a copy of part of the graph as arrays, and the matrix that an algorithm runs on.
- ``projecting``: the three ways to make a projection.
- ``catalogue``: where projections are kept, who sees them, and the procedures that read them.
- ``options``: the configuration maps.
- ``progress``: the list of running algorithms.
- ``modes``: ``@algorithm``, which derives ``stream``, ``stats``, ``mutate``, ``write`` and their estimates.
- ``centrality``, ``communities``, ``similarity``, ``paths``: the algorithms.
- ``functions``: ``gds.util.*`` and ``gds.similarity.*``.
- ``matrices``: the calls to SciPy.
- ``names``: the family's entry point; see ``memql.functions.registry``.
"""
