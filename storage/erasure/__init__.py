"""Erasure: removing elements from every time and every file, while all other history stays.

An erasure is an ordinary commit that deletes elements and records their ids (``receipts``). Each copy of the database
then cleans its own files: ``purger`` schedules that, ``scrub`` rebuilds checkpoints, and ``history.redaction``
rewrites the log. ``register`` knows the copies, and how far each has followed. ``reused`` copes with the
receipts of earlier releases, which may name a later element. A weekly purge also removes the nodes of
``storage.expunged``. ``compactor`` uses the same steps to give ordinary deletions a deadline.
``purging`` connects all this to an engine.
"""
