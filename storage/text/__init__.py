"""Full-text search with BM25F ranking.

Start with ``fulltext``, which holds the index and scores queries. ``analyzer`` turns text into terms, ``postings``
stores the inverted lists of one field, and ``query_syntax`` parses search strings.
"""
