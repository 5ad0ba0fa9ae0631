"""Values, columns, errors and utilities that all other packages share.

Start with ``values`` (the Python types of MemQL values) and ``semantics`` (how they compare).

- ``scalars/`` has the other operations on single values, ``temporal/`` dates and times, and ``patterns/`` regular
  expressions.
- ``columnar/`` has the columns and batches that flow between operators, and ``numeric/`` helpers for NumPy and SciPy.
- ``encoding/`` turns values into bytes, and ``text/`` reads the text that people supply.
- ``ram/`` measures, caches and frees memory. ``concurrency/`` has locks, cancellation, signals and forks.
- ``host/`` knows a person's machine: its folders, repositories and default store.

The loose modules are those that most layers use:

- Errors: ``errors`` is the exception hierarchy, ``error_table`` has the status codes, ``spans`` points into the query
  text, ``warning`` reaches the user's line, and ``limits`` lists the documented limits.
- Callers: ``caller`` says who runs a statement, and decides what they may do; ``spaces`` is what they may see.
- Transactions: ``isolation`` names their levels, ``origin`` is their audit metadata, ``counters`` what they changed
  and ``outcomes`` how they can end. ``retry`` reruns one after a conflict.
- Time and chance: ``clock`` and ``rng`` are injectable for tests. Deadlines use the monotonic clock of ``clock``, which
  freezegun cannot replace. ``clock_jumps`` tells a wrong clock from time that has passed.
- Files: ``lock_file`` locks a data directory, and ``atomic_write`` replaces a file all at once.
- The package: ``version``, ``extras`` (optional dependencies) and ``lazy_modules`` (deferred imports). ``tuning``
  says whether it may change the interpreter's settings.
"""

if __name__ != "memoradb.core":
    raise ImportError("core/ is the package memoradb.core: write `import memoradb.core`")
