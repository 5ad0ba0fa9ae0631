"""Full-text search with BM25F ranking. Start with ``fulltext``, the index, and ``reader``, which answers queries.

- Storage: ``table`` holds the rows, with a ``stream`` of their terms and their ``written`` words. A ``segment`` has
  tokens and postings, and ``dictionaries`` the words and partitions. ``settings`` makes rows from values, cutting long
  texts into ``passages``, and ``batches`` does so for many at once. A commit's rows are ``prepared`` before it takes
  the writer lock. ``compaction`` drops dead rows, ``dump`` lists the files, and ``rows`` maps the rows' columns.
- Search: ``query_syntax`` parses a ``query``, with ``query_words`` for the operators within a word. ``matching``
  evaluates it, ``corpus`` gives postings and statistics, ``links`` the neighbours of rows, and ``scoring`` finds the
  best ones, with the ``ceilings`` of common terms. ``phrases`` steps over the parts of identifiers, and
  ``whole_words`` ranks a joined word above its parts, and ``closed_forms`` spells it without its signs.
- Patterns: ``patterns`` finds the rows with matching written words. ``regex_syntax`` makes an ``automaton``, which runs
  over the ``letters`` of a vocabulary.
- Analysis: ``analyzer`` names the analyzers of ``analysis``, which use ``tokens``, ``unspaced``, ``stop_words``,
  ``stemming``, ``orthography`` and ``detection``. ``spelling`` finds the written words.
"""
