"""Random generators of values, graphs and queries.

Start with ``drawing``, the source of all random decisions. ``values`` and ``graphs`` generate data. ``queries``
assembles statements from ``expressions``, ``patterns``, ``projections`` and ``updates``. ``vocabulary`` holds the names
that graphs and queries share, and ``given`` wraps the generators for Hypothesis. ``searched_paths`` adds GQL paths.
``repeated_patterns`` spells one variable-length pattern in many ways. ``imports`` makes statements that write for each
of many rows, and ``loads`` wraps several such writes in a subquery.
``grouped_matches`` aggregates over chains and branches, and ``unequal_joins`` joins on inequalities and on OR.
"""
