"""Access paths: operators that find elements by label, type, id, index or search. Start with ``node_scan``.

- ``node_scan``: label scans, and the leaf that emits a frame's argument rows.
- ``index_scan``: nodes by id, or by equality, range or prefix on one indexed property.
- ``index_search``: every other lookup, and unions of lookups; ``index_lookup`` describes and runs them.
- ``ordered_scan``: the first rows in the order of an index, which ``index_order`` reads within ``key_bounds``.
- ``search``: ranked vector and full-text search. ``search_request`` queries the indexes; ``fusion`` merges their hits;
  ``search_filter`` applies conditions before the limit. ``index_contents`` says why an index finds nothing.
- ``load_csv``: LOAD CSV, which opens files through ``import_directory`` or ``download`` and parses them with
  ``csv_rows``.
- ``error_check``: finds the elements on which a predicate fails although a join skips them.
"""
