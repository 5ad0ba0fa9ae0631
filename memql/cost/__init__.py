"""Cardinality estimation and the cost model.

Start with ``cardinality`` (rows of scans, expands and groupings) and ``selectivity`` (fractions kept by predicates).

- ``inner`` estimates EXISTS subqueries before they are planned.
- ``assumed`` gives statistics without reading any data.
- ``scope`` tracks the labels and types of a plan's columns.
- ``corrections`` stores the estimation errors observed at run time.
- ``constants`` defines the ``Costs`` table, and ``table`` reads and writes it as ``costs.json``.
- ``evaluation`` estimates the cost of expressions.
"""
