"""The procedures that CALL can run. Start with ``registry``.

- ``registry``: signatures, argument checks and the per-database registry.
- ``builtin``: loads the built-in procedures, and defines those for the catalog and administration.
- ``history``, ``indexes``, ``paths``, ``schema``, ``statistics``, ``system``, ``transactions``, ``vectors``: the other
  built-in procedures.
- ``census``: the exact counts of labels, types and properties behind ``schema`` and ``apoc.meta``.
- ``outline``, ``examples``: the text of ``db.schema.outline``.
- ``weighted_search``: the Dijkstra, A* and Yen algorithms behind ``paths``.

To add a procedure, decorate its function with ``@procedure``. A new module must also be imported in ``builtin``.
"""
