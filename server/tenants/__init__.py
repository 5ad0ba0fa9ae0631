"""The databases of a server that has several. Start with ``databases``, which opens and closes them.

- ``bucket_databases`` takes them from an object store instead of a folder.
- ``database_statements`` creates and drops them. ``grace`` keeps dropped ones for some days, and ``sync_directory``
  lets their sync files go with them.
- ``quotas`` limits each database and user.
- ``merged_recall`` asks several databases at once.
- ``retention_job`` applies the rules of retention of the closed ones, at their ``due_times``.
"""
