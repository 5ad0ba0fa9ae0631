"""Import a relational database with the keys that it declares.

``addresses`` and ``urls`` recognise one. ``sqlite`` and ``alchemy`` each open a ``snapshot`` of it, from whose schema
``declared`` makes an ordinary plan. ``undeclared`` lists what that leaves unlinked. ``source`` reads the tables of a
plan, and ``values`` converts their cells.
"""
