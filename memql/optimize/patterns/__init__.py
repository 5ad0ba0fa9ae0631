"""Join ordering and access path selection for one pattern graph.

Start with ``planner`` (dynamic programming); ``greedy`` takes over for large patterns. Both produce ``steps``.

- ``bitsets`` indexes the pattern, ``subgraphs`` enumerates its connected parts, ``partial_plan`` is the search state.
- ``extensions`` adds a node or relationship to a partial plan, and ``joins`` combines two plans.
- ``ranges`` prices the joins on inequalities, and ``or_shares`` derives tests of single elements from an OR.
- ``lookups`` and ``index_conditions`` find the usable scans and lookups, each an ``access_path``.
- ``estimates`` caches degrees and selectivities; ``parts`` names them for run-time feedback.
"""
