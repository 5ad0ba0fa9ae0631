"""Operators that change the graph or its schema through the transaction's overlay. Start with ``update``.

- ``update``: CREATE, SET, REMOVE and DELETE.
- ``merge``: MERGE.
- ``schema``: commands that create, drop and list indexes and constraints.
"""
