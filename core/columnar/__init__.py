"""Columnar data. Start with ``columns``, and ``batch``, in which they flow between operators.

- ``weights`` adds and multiplies the weights of rows.
- Further kinds of column: ``list_columns``, ``vector_columns``, ``text_column`` for imports, and ``detached_strings``
  for results. Those of dates are in ``core.temporal``.
- ``encoded_strings`` holds many strings as one array, ``encoded_order`` sorts them, and ``derived_dictionary`` numbers
  them. ``name_sets`` encodes labels and keys.
- ``python_columns`` converts a result's column to Python's own types.
"""
