"""Eager aggregation: below a grouping, shrink the rows before later operators multiply them.

``step`` is the entry point. ``pipeline`` describes the operators below the grouping, ``branches`` separates those that
are independent of each other, and ``merges`` chooses where equal rows merge.
"""
