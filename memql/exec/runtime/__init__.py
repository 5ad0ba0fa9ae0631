"""Infrastructure shared by all operators. Start with ``operator``, then ``context``.

- ``operator``: the operator protocol and frames.
- ``arguments``: which argument rows of a frame are the same.
- ``context``: per-statement state, cancellation and memory accounting.
- ``accounting``: the ledger of large values around a run of either engine.
- ``calls``: the interfaces through which procedures run nested statements.
- ``deferred_errors``: row-at-a-time error semantics for batches.
- ``spill``, ``partitions``, ``arrival``: temporary files, hash partitioning, and the order of rows after it.
- ``traversal``: helpers for operators that follow relationships.
- ``row_count``: the counts of SKIP and LIMIT.
- ``sparse_array``: the state of searches, which starts sparse and turns dense.
- ``materialise``, ``path_values``: conversion of slots into result values.
- ``profile``: per-operator measurements.
- ``reads``: how an operator declares what it reads from the graph.
- ``disjoint_rows``: which rows of a batch can be updated together.
- ``lookahead``: external calls for a whole batch, before its rows are written one at a time.
- ``write_log``: the rows whose SET items a speculative run defers.
"""
