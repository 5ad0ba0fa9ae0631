"""The binder: resolves names, checks types and translates a syntax tree into a logical plan.

Start with ``statement.plan_statement``. Errors that do not depend on the data are raised in this stage.

- Clauses: ``patterns`` and ``labels`` (MATCH), ``projection`` (WITH, RETURN), ``updates``, ``call`` (procedures),
  ``subquery`` and ``arguments``, ``loading`` (LOAD CSV, IN TRANSACTIONS), ``search`` (SEARCH).
- ORDER BY and WHERE of a projection: ``subclauses``; ``grouped`` and ``resolved`` find the items that they repeat,
  ``returned_maps`` the entries of a map projection, and ``substitution`` replaces those.
- Path selectors, path modes and quantified paths: ``searched_paths``, ``search_order``.
- Expressions: ``expressions``, ``functions``, ``aggregation``, ``iteration``.
- Schema commands: ``schema``, ``definitions``, ``index_options``.
- Name lookup: ``scope`` for variables, ``catalog`` for everything else.
- ``text_comparisons`` lists the strings whose spelling is checked after a run.
- ``remarks`` produces notifications for statements that are valid but suspicious. ``empty_reads`` adds those that
  need the types and labels of variables, which ``uses`` collects.
"""
