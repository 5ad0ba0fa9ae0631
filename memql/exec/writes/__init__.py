"""Operators that change the graph or its schema through the transaction's overlay. Start with ``update``.

- ``update``: CREATE, SET, REMOVE and DELETE.
- ``maps``: ``SET n = map`` and ``SET n += map``, a property at a time.
- ``merge``: MERGE. ``merge_keys`` groups its rows and finds those that change a key.
- ``speculation``: tries a subquery for many rows, and falls back. Its attempts are ``logged_updates``, whose SET items
  ``deferred`` applies, and ``waves``, for which ``footprints`` records what each row has touched.
- ``schema``: commands that create, drop and list indexes and constraints.
"""
