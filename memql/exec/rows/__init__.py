"""Relational operators. Start with ``project`` and ``filter``.

- ``filter``, ``project``, ``unwind``, ``limit``, ``union``, ``procedure``, ``results``: streaming operators.
- ``aggregate``, ``distinct``: hash grouping; ``coded_groups`` is a fast path for one string key.
- ``sort``: ORDER BY and top-k; ``sorted_runs`` is the external merge sort.
- ``hash_join``, ``hash_table``: the grace hash join; ``value_join`` is its adaptive form for equal values.
- ``shared_join``: a hash join in an inner plan, whose build side runs once for all equal arguments.
- ``eager``: a barrier between reads and writes.
- ``weights``: expansion of weighted rows into duplicates; ``merge_rows`` does the opposite.
"""
