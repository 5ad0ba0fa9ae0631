"""Nearest-neighbour search over vectors.

Start with ``vector_index``, which stores versioned vectors and chooses between exact and approximate search. ``hnsw``
wraps the optional hnswlib package that provides the approximate search.
"""
