"""Test oracles, which decide whether the result of a generated query is correct.

Start with ``agreement``, which compares the engine with the interpreter in ``reference/``. ``engine`` runs a query on
both, and ``outcomes`` normalises their results. ``metamorphic`` reruns a query in ways that must not change its result.
``round_trip`` checks printing and encoding. ``on_tables`` runs a query as SQL on the exported graph.
``one_by_one`` sends the rows of an import at once and singly. ``spilling`` runs a query with little memory.
``loads`` runs a subquery that writes in batches and row by row.
``poison`` puts values on which a query would fail outside its matches.
``scoping`` renames variables and adds idle clauses; ``renamings`` chooses the names, and ``declarations`` checks them.
"""
