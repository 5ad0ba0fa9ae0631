"""Full-text search with BM25F ranking. Start with ``fulltext``, the index, and ``reader``, which answers queries.

- Storage: ``table`` holds the rows, ``segment`` their tokens and postings, and ``dictionaries`` the terms and
  partitions. ``settings`` makes rows from values, cutting long texts into ``passages``. A commit's rows are
  ``prepared`` before it takes the writer lock.
- Search: ``query_syntax`` parses a query, ``corpus`` gives postings and statistics, ``links`` the neighbours of rows,
  and ``scoring`` finds the best ones, with the ``ceilings`` of common terms.
- Analysis: ``analyzer`` names the analyzers of ``analysis``, which use ``tokens``, ``unspaced``, ``stop_words``,
  ``stemming`` and ``detection``.
"""
