"""The reference interpreter, which evaluates MemQL row by row over a graph of Python dictionaries.

It is small, slow, and follows the openCypher specification directly. It shares only the definition of the language with
the engine: grammar, syntax tree, expression and pattern binders, scalar semantics and scalar functions. It uses no
plan, rewrite rule, optimizer, operator, kernel or storage code, so a bug in those shows up as a mismatch.
A bug in the binder may not, so ``oracles.scoping`` has laws that need none.

Start with ``interpreter``. ``checks`` and ``check_*`` raise compile-time errors. ``clauses``, ``projection``,
``matching``, ``updates``, ``calls``, ``writers`` and ``loading`` execute clauses; ``expressions``, ``elements`` and
``aggregates`` evaluate expressions. ``graph`` holds the data and ``run`` the state of a statement.
"""
