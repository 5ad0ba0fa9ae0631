"""Graph topology: element ids, slots and adjacency.

``slots`` maps ids to dense slots, encoded as ``runs``.
For traversal, start with ``adjacency``, which combines an immutable ``csr`` base with an append-only ``delta``.
``row_gather`` and ``sums`` are the kernels for expansion and for sums over neighbours.
A rare type has a ``sparse_csr``, the delta consists of ``chains``, and ``combined`` serves expansions without a type.
``bitmaps`` converts between slot arrays and roaring bitmaps.
``neighbour_sets`` holds a node's neighbours as a bitmap, and ``deletions`` lists what such a set must catch up with.
"""
