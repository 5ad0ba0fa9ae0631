"""The latest graph in memory, its snapshots, and the code that applies changesets.

Start with ``graph_store``. ``apply`` writes one changeset to it after ``constraints`` has checked it, and ``replay``
writes many at once. Readers use a ``snapshot``, whose nodes and relationships come from ``elements``. ``statistics``
and ``facts`` serve the optimizer, ``index_builder`` builds indexes in the background, and ``state_hash`` compares
stores. ``prepared`` shortens the time for which a large ``apply`` holds the writer lock. ``requests`` detects retries.
``search_indexes`` defers the import of full-text and vector indexes. ``hidden`` finds what a guard hides.
``elements`` joins ``label_reads``, ``property_reads`` and ``relationship_reads``, which share the state in ``pinned``.
``neighbour_reads`` adds a node's neighbours as a set, which ``hub_cache`` keeps across commits.
``pinned_dict`` holds labels and type counts, ``visible`` a guard's part of them, and ``names`` lists names on demand.
``null_proofs`` keeps the costliest kind of fact across commits, and ``spaces_cache`` what restricted callers cache.
``reclaimer`` frees what no snapshot can read. ``long_values`` names the properties for which batches must be small.
``repeats`` finds possible duplicates for ``constraints``.
"""
