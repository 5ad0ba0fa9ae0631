"""A graph as Parquet tables that other engines query. docs/design/tables.md has the format.

- ``manifest`` lists the files of a set of tables; start there. ``places`` reads and writes folders and object stores.
- ``export`` writes a snapshot, with the columns of ``arrays``, to which ``layout`` gives names and ids. ``iceberg``
  describes it for other tools.
- ``describe`` checks foreign files: ``sources`` finds them, ``foreign_table`` reads them, ``foreign_columns`` judges
  their values, and ``key_check`` their keys.
"""
