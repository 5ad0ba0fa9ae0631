"""Values and columns, whatever their format.

``column_types`` and ``text_values`` parse texts, ``type_guesses`` finds their types, and ``flattening`` turns nested
data into properties. ``ids`` compares the values that identify rows.
"""
