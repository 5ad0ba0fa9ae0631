"""The output of EXPLAIN and PROFILE. Start with ``report``.

- ``report``: collects plans, fired rules, statistics and measurements.
- ``lines``: flattens a plan tree into one line per operator.
- ``text``, ``tree``: render a report as text or as JSON-compatible maps.
- ``wording``: formats numbers, facts and statistics, and wraps text.
"""
