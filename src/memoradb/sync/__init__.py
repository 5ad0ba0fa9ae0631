"""One memory in several stores, which exchange files through a passive target. ``memory.sync`` merges their contents.

- ``api`` is ``db.sync``; start there. It calls ``procedures``, so that rounds run in the process that holds the store.
- ``syncer`` joins and leaves groups and runs rounds, and ``background`` starts rounds by itself.
- ``targets`` opens a target, and ``files`` names, reads and writes what a group keeps there.
- ``server_target`` is the target that a MemoraDB server keeps.
"""
