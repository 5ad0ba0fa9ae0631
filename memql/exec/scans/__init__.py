"""Access paths: operators that find elements by label, type, id, index or search. Start with ``node_scan``.

- ``node_scan``: label scans, and the leaf that emits a frame's argument rows.
- ``relationship_scan``: relationships by type or id.
- ``index_scan``: nodes by id, or by equality, range or prefix on one indexed property.
- ``index_search``: composite, text, point and relationship indexes; ``index_lookup`` describes their conditions.
- ``search``: ranked vector and full-text search.
"""
