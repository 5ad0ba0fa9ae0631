"""APOC's functions and procedures, under its names and with its results. Start with ``declare``.

- ``names``: loads all declarations, and says what to write for a name that is not built.
- ``lists``, ``maps``, ``text``, ``dates``, ``convert`` and ``aggregates``: functions of values.
- ``filters``: the filters of labels and relationships.
- ``elements``, ``paths``, ``trees``, ``meta`` and ``schema`` read the graph; ``create`` and ``refactor`` change it.
- ``merge_batches``: many calls of ``apoc.merge.*`` at once.
- ``operands``: the checks of the procedures whose calls are planned as clauses.
- ``statements``: procedures that run statements, also in batches.

All of them use the statement's view, so that they have exactly the caller's rights.
"""
