"""Apply a ``plan`` to the columns of tables, which gives the ``rows`` of nodes and relationships.

``header`` reads what the names of columns declare. ``binding`` combines that with the plan into ``mappings``, and
``mapper`` applies one to each batch. ``nested_arrays``, ``merging`` and ``endpoint_nodes`` are the kinds of mapping
that need more than one row at a time. ``conversion`` applies the options on values to any source.
"""
