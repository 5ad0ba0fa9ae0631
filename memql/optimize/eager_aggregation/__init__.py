"""Eager aggregation: below a grouping, shrink the rows before later operators multiply them.

``step`` is the entry point. ``pipeline`` describes the operators below the grouping, ``branches`` separates those that
are independent of each other, and ``merges`` chooses where equal rows merge.

When matches are counted, hops of one MATCH that could share a relationship merge only before the last of them. Separate
MATCH clauses may share relationships, and merge before every hop.
"""
