"""Operators that change the graph or its schema through the transaction's overlay. Start with ``update``.

- ``update``: CREATE, SET, REMOVE and DELETE.
- ``maps``: ``SET n = map`` and ``SET n += map``, a property at a time.
- ``merge``: MERGE. ``merge_keys`` groups its rows and finds those that change a key.
- ``speculation``: runs a subquery for many rows and validates the result. ``deferred`` applies its SET items.
- ``schema``: commands that create, drop and list indexes and constraints.
"""
