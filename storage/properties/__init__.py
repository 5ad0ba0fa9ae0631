"""Columnar property storage, updated in place, with undo records for older snapshots.

Start with ``column``. Its ``layout`` is a ``row_map`` from slots to rows, and the ``values`` of those rows. ``forms``
defines their physical representations, ``dictionary`` their string encoding. Typed lists have their ``items``, and
the rules of ``list_form``. ``key_index`` finds an element's keys, ``reclaim`` frees unused values, and ``stored``
converts columns to checkpoint sections and back.
``overwrites`` keeps a column's old values, and ``undo`` decides when to drop them. Untyped values are written to
checkpoints by ``list_writer``, as ``extents`` of ``pieces``, and read back lazily by ``pieced``. ``vector_heap`` holds
vectors and lists of floats. ``chunks`` writes typed values, and ``budget`` limits how much one checkpoint copies.
``string_order`` sorts the strings of a dictionary, and ``string_hashes`` finds their codes.
Large updates are ``blocks``, and their old values ``old_blocks``. ``remains`` patches columns for a salvage.
"""
