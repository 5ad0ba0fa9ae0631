"""Delta and Iceberg tables, whose folders also hold the files of deleted and overwritten rows.

- ``rule`` replaces the files that a path covers by the current ones; start there.
- ``delta`` and ``iceberg`` read the metadata through each format's library, and return the ``table_files``.
- ``stores`` gives them a disk or an archive to read. ``open_tables.sources`` adds object stores.
"""
