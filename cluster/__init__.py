"""One database on several machines. Each member is two processes: a voter and an engine.

Start with ``engine_messages``, which the two exchange. docs/design/consensus.md gives their rules.

- ``voter`` is Raft and the log as a state machine; ``voting/`` has its parts, and ``jobs`` its disk work.
- ``replica`` is the engine's state machine, with ``log_mirror`` and ``waiters``.
- ``member`` runs both; ``processes/`` drives them, and ``peers/`` is the network between voters.
- ``roster`` lists the members, ``founding`` begins their log, and ``management/`` carries out operators' commands.
- ``local`` starts a cluster on one machine, for tests, benchmarks and ``demo``.

A member answers reads from its own graph, once it has the client's bookmark. Without one it waits for Raft's ReadIndex,
which concurrent reads share. So a client takes its first bookmark from a result, and never from a greeting.
"""

if __name__ != "memoradb.cluster":
    raise ImportError("cluster/ is the package memoradb.cluster: write `import memoradb.cluster`")
