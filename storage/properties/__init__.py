"""Columnar property storage, updated in place, with undo records for older snapshots.

Start with ``column``. ``forms`` defines its physical representations and ``dictionary`` its string encoding.
``overwrites`` keeps a column's old values, and ``undo`` decides when to drop them. Untyped values are written to
checkpoints by ``pieces`` and read back lazily by ``pieced``. ``vector_heap`` holds vectors and lists of floats.
"""
