"""Lowering: a reading statement becomes one SQL text over Parquet tables, for DuckDB or Spark.

Start with ``statement``. ``schema`` describes the tables, and is the only module that needs no sqlglot.

- ``operators`` lowers the logical plan to ``relations``, using ``patterns``, ``scans`` and ``grouping``.
- ``expressions`` lowers expressions to typed ``terms``, using ``comparison``, ``functions`` and ``texts``.
- ``time_functions`` and ``durations`` lower the functions of ``times``, with ``integers`` and the rules of ``zones``.
- ``sql`` builds the trees, and spells them in a dialect.
"""
