"""Regular expressions from users, matched without blocking other threads or outliving their statement.

Python's ``re`` defines the syntax and the results, but it backtracks while holding the interpreter lock. ``pattern``
therefore picks an engine for each subject, using the bounds of ``cost``. ``translation`` rewrites a pattern for RE2 and
``regex``, and ``process`` runs long matches where they can be killed. All work on the parse tree of ``re._parser``,
whose nodes are (opcode, argument) pairs.
"""
