"""Opening, recovering, checking and salvaging a data directory.

Start with ``directory`` (layout, identity and locking) and ``recovery`` (load a checkpoint, then replay the log).

- ``sole_writer`` keeps to one writer when the lock file is removed.
- ``replicated`` recovers a cluster member's directory, repairs it, and installs checkpoints from other members.
- ``past`` keeps the history from before such a checkpoint.
- ``copies`` holds a checkpoint and its log, and lists what a copy of a running database needs.
- ``check`` verifies all files, and uses ``integrity`` to verify the graph's in-memory structures.
- ``key_slots`` wraps the data key of an encrypted store, and ``encrypting`` converts a store or changes its keys.
- ``salvage`` copies the intact part of a damaged database to a new directory.
"""
