"""Operators and expressions that run an inner plan. Start with ``apply``.

- ``apply``: batched correlated subqueries, and FOREACH.
- ``independence``: which outer rows may run together through an inner plan that writes.
- ``by_names``: patterns whose labels or types differ from row to row.
- ``in_transactions``: subqueries that commit in batches.
- ``expressions``: EXISTS, COUNT and COLLECT subqueries.
- ``uncorrelated``: inner plans that run once and whose result is cached.
- ``memoize``: inner plans that run once for all equal arguments.
- ``output_slices``: chooses how many outer rows to process at a time.
"""
