"""Nearest-neighbour search over vectors.

vector_index    the index as the store sees it
mixed           an index without a declared dimension, which has a table for each length
table           start here: which vectors a snapshot sees, and which segment to build next
segment         an immutable run of quantised vectors, and its stored form
copies          members of a segment that share a code
sealing         whether a segment gets a graph, and how widely that is searched
ways            the ways to search a segment, and when their results are trusted
probe           a query's distances from codes
shortlist       the rows that may be nearest, given the errors of their codes
scoring         the best of those rows by their exact scores
quantiser       one byte per dimension, with known errors
kernels         products of codes, by NumKong or NumPy
similarity      which values are indexed, and their exact scores

``core.numeric.hnsw`` builds the graphs.

The graphs of different segments are built at the same time if cores and memory are free. One graph is always built by
one thread: with two, its recall falls below 0.6 without any error. Neither usearch nor hnswlib releases the interpreter
lock to save or load, which limits the size of a segment. Replicas and past states build codes but no graphs.

Without a library, checkpoints keep the files of unchanged graphs and mark the index as due, so that an installation
with one builds the missing graphs.
"""
