"""Compile the physical plan of a hot, short statement into one Python function that works a row at a time.

For ten rows, operators and columns cost several times as much as reading the data. The function has nested loops over
scalar readers instead. It has no semantics of its own: it gives the rows of the batch engine in the same order, or it
gives up without effect, and the batch engine runs the statement. See docs/design/execution.md.

- ``tier`` counts the runs of a plan, and ``runner`` compiles it, runs the function and handles its giving up.
- ``source`` writes Python text. ``pipeline`` has the produce and consume scheme that all pieces follow.
- One *piece* translates each operator: ``scans``, ``hops``, ``clauses``, ``subqueries`` and ``writes``. ``statement``
  translates the root, and ``expressions`` each kind of expression.
- ``prices`` says what each kind of work takes from the budget of a run.
- Generated code calls the functions of ``support``, ``searches``, ``nearest`` and ``effects``.

SKIP, LIMIT, ``collect`` and paging must select the same rows before and after a statement becomes hot. So the compiler
translates the plan that the statement already has. Where nested loops would give another order, a function gives up
unless it has one row or the order cannot matter. A sum of floats is left to batches, since its rounding depends on
them.

Hash joins, intersections, ordered index scans, path selectors, most conditions inside a repetition and subqueries that
write have no translation. SEARCH has one only for a single query of one index, with a LIMIT and without a filter.

Each kind of view makes its own scalar readers, so they respect snapshots, spaces, a transaction's writes and its read
set. They are made again for each run, since they keep the database's files mapped. Cached code holds no values: those
belong to the plan, which an erasure drops.
"""
