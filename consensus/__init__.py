"""A replicated log based on Raft. Entry payloads are opaque to this package, and it does no I/O of its own.

``raft`` is the protocol's state machine; start with ``raft.core``. ``member`` drives it against a log (``log_store``)
and the application's state machine. ``transfer`` fetches large snapshots in chunks, and ``codec`` encodes messages.
See docs/design/consensus.md for the contract.
"""

if __name__ != "memoradb.consensus":
    raise ImportError("consensus/ is the package memoradb.consensus: write `import memoradb.consensus`")
