"""Aggregators: the running state of each aggregate function. Start with ``aggregator``.

- ``aggregator``: the base class and shared helpers.
- ``factory``: maps function names to aggregators.
- ``sums``: count, count(DISTINCT), sum and avg. ``sorted_set`` keeps the keys of count(DISTINCT).
- ``extremes``: min and max.
- ``carried``: a grouping key that other keys decide.
- ``collect``: the lists of groups. It and ``carried`` keep their values in the columns of ``pieces``.
- ``statistics``: deviations and percentiles, from the lists of ``collect``.
- ``holistic``: other aggregates that keep all their input, as Python objects.
"""
