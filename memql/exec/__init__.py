"""Physical operators: pull-based, vectorised execution of a plan.

Start with ``runtime/operator.py``, which defines the protocol, then read a small operator such as ``rows/project.py``.
A new operator subclasses ``Operator``; the physical planner in ``memql.optimize`` instantiates it.

- ``runtime``: the protocol, per-statement state, memory accounting, spilling and profiling.
- ``scans``: access by label, type, id, index or search.
- ``paths``: expansion, reachability and shortest paths.
- ``trees``: counts, aggregates and semijoins over tree patterns, without enumerating matches.
- ``sets``: intersection, union and difference of neighbours, on bitmaps.
- ``rows``: relational operators.
- ``ranges``: the join on inequalities.
- ``subqueries``: Apply and subquery expressions.
- ``writes``: graph updates and schema commands.

Terms: a *slot* is an element's position in storage. A row's *weight* is its multiplicity. A *frame* is one activation
of a plan, and its *argument rows* are the outer rows that it runs for. A column is *live* if a later operator reads it
and *dead* otherwise; operators carry only live columns.
"""
