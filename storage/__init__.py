"""The storage engine: a multi-version graph in memory, made durable by a write-ahead log and checkpoints.

Start with ``engine``, which opens a database and connects its parts, and ``view``, the interface that queries use.
A commit is in ``transactions.commit_pipeline``.

- ``overlay`` buffers a transaction's writes, ``transactions`` validates them, ``changeset`` encodes them for the log.
- ``store`` holds the latest graph and its snapshots, built from ``graph`` (topology) and ``properties`` (values).
- ``guard`` hides the spaces that a caller may not see. ``samples`` reads the few values that notifications need.
- ``index``, ``text`` and ``vector`` are the secondary indexes; ``vector_costs`` estimates vector searches.
- ``log`` and ``checkpoint`` write to ``disk``; ``opening`` recovers from them, and ``history`` reads past states.
- ``erasure`` removes elements from all times and all files, and ``expunged`` lists those that rules delete.
- ``background`` runs the jobs that no caller waits for, and ``maintenance`` schedules those of a store.
- ``following`` applies what was committed elsewhere, and ``forking`` prepares a database for a fork of its process.
- ``merge_policy`` decides when columns and indexes are rewritten without their dead entries.
- ``memory_limit`` enforces the memory budget, and ``memory_relief`` makes room under it.
- ``distributions`` builds histograms, ``arrow`` converts Arrow arrays, and ``invariants`` turns costly checks on.
"""

if __name__ != "memoradb.storage":
    raise ImportError("storage/ is the package memoradb.storage: write `import memoradb.storage`")
