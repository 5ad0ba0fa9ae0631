"""Aggregators: the running state of each aggregate function. Start with ``aggregator``.

- ``aggregator``: the base class and shared helpers.
- ``factory``: maps function names to aggregators.
- ``sums``: count, count(DISTINCT), sum and avg. ``sorted_set`` keeps the keys of count(DISTINCT).
- ``extremes``: min and max.
- ``carried``: a grouping key that other keys decide.
- ``holistic``: aggregates that keep all their input, such as collect and percentiles.
"""
