"""Run MemQL reads over Parquet tables on another engine. ``memql/lower/`` writes the SQL.

Start with ``tables``, which is ``memoradb.tables``. ``engine`` is what it needs of ``duck`` and ``spark``.
``objects`` lets DuckDB read an object store.
"""
