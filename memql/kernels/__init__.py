"""Vectorised expression evaluation, grouping and sorting. Start with ``compile``.

A *kernel* computes an operation on whole columns. It returns None for inputs that it does not support, and the caller
falls back to row-by-row scalar evaluation, which defines the semantics.

- ``compile``: turns expressions into closures; ``repeated`` finds common subexpressions.
- ``boolean``: short-circuit evaluation of AND, OR, CASE and coalesce.
- ``arithmetic``, ``numeric``, ``compare``, ``membership``, ``strings``, ``temporal``, ``lists``, ``paths`` and
  ``vectors``: kernels.
- ``ragged``: array operations that the kernels of lists share.
- ``bounds``, ``score_bounds``: similarities that are computed exactly only for the rows that need it.
- ``vector_matrices``: reads vector arguments as matrices; ``vector_conversion`` rounds vectors.
- ``large``: lists the kernels for large batches only, which are in ``list_functions`` and ``temporal_functions``.
- ``operands``: types columns of Python values.
- ``per_value``: evaluates any pure function once for each distinct value of its coded arguments.
- ``elements``: the kernels for ``id``, ``labels`` and other functions of nodes and relationships.
- ``per_string``: serves the string kernels, which need not decode a dictionary. ``long_texts`` serves strings that
  have no dictionary, and ``byte_search`` tests both kinds as bytes.
- ``grouping``: groups and sorts one batch.
- ``group_numbers``, ``integer_table``, ``wide_keys``: hash tables that group across batches.

Kernels run from ``KERNEL_ROWS_MIN`` rows, or from 64 if they must prepare arrays. These cases still go row by row:

- temporal constructors with patterns, week dates or zone names in a text, times of day from a text or map, and
  durations from a text or fractions;
- temporal arithmetic and truncation with a map of overrides, years beyond 125 million, or named zones with under two
  rows for each day;
- slices of lists of mixed types, and lists that come out with over 64 items on average;
- sorting by a list, and joining on one. Grouping by lists does so from the first batch that does not fit the arrays.
"""
