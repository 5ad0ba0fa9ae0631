"""Operators that evaluate a pattern tree (``plan.tree``) without enumerating its matches.

Each propagates one kind of value from the leaves to the root. Start with ``semijoin``, the simplest.

- ``semijoin`` propagates booleans, for EXISTS.
- ``fold`` propagates match counts, lazily for the nodes of its input rows.
- ``factorised`` computes aggregates over the whole graph: ``message_passing`` traverses, ``semiring`` calculates.
- ``primitives`` holds the steps that they share.

Two operators of eager aggregation avoid enumeration too: ``merged_expand`` along a chain, ``zip_branches`` at a fork.
"""
