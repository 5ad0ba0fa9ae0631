"""Nearest-neighbour search over vectors.

vector_index    start here: which vectors a snapshot sees, and which segment to build next
mixed           an index without a declared dimension, made of one for each length
segment         an immutable run of quantised vectors, and the three ways to search it
quantiser       one byte per dimension, with known errors
similarity      which values are indexed, and their exact scores

``core.hnsw`` builds the graphs.
"""
