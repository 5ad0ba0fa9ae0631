"""Regular expressions from users, matched without blocking other threads or outliving their statement.

Java's ``java.util.regex`` defines the syntax and the results, as in Neo4j. ``translation`` rewrites a pattern for three
engines, with the classes of ``characters``. Python's ``re`` backtracks while holding the interpreter lock, so
``pattern`` picks an engine for each subject, using the bounds that ``cost`` computes from the tree of ``re._parser``.
``process`` runs long matches where they can be killed.
"""
