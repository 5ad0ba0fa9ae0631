"""Aggregators: the running state of each aggregate function. Start with ``aggregator``.

- ``aggregator``: the base class and shared helpers.
- ``factory``: maps function names to aggregators.
- ``sums``: count, count(DISTINCT), sum and avg.
- ``extremes``: min and max.
- ``holistic``: aggregates that keep all their input, such as collect and percentiles.
"""
