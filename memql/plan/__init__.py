"""The logical algebra: the immutable trees that the binder builds and the optimizer reads.

Start with ``nodes`` (logical operators) and ``expr`` (bound expressions); ``logical`` wraps a whole statement.

- ``pattern`` represents a MATCH as a graph, and ``tree`` an acyclic part of it as a rooted tree.
- ``properties`` derives columns and effects; ``failure`` decides which expressions cannot raise errors.
- ``transform`` traverses plans, ``memo`` caches what is derived from them, and ``printer`` formats them.
- ``schema_rows`` defines the output of SHOW INDEXES and SHOW CONSTRAINTS.
"""
