"""Backups of a running database, and restoring them to any moment. docs/design/backup.md has the format.

- ``api`` is ``memoradb.Backup``; start there. ``procedures`` offers it to statements.
- ``target`` is the protocol of the place that holds a backup; ``folder`` and ``object_store`` (with ``aws``)
  implement it, and ``location`` chooses one. ``encryption`` wraps a target, with a key from ``keys``.
- ``catalog`` describes what a backup holds, and ``repository`` keeps it in a target as manifests and objects.
- ``source`` reads a data directory, ``plan`` finds what is new, ``sender`` sends it, and ``follower`` does so
  continuously. ``scrub`` finds damage, ``keep`` drops what is old, and ``work`` has threads and progress.
- ``restore`` (with ``moments`` and ``staging``) and ``verify`` read a backup.
"""
