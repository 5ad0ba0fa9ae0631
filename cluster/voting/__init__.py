"""The parts of ``cluster.voter.Voter``. None of them waits, or imports NumPy.

- ``queued_log`` gathers writes to the log into jobs; ``old_entries`` reads entries that have left memory.
- ``feed`` sends committed entries to the engine, and sees whether it keeps up.
- ``commit_notices`` lets a new commit index travel with the next entries.
- ``catch_up`` sends and receives checkpoints; ``backfill`` then fetches the history before them.
- ``loan`` lets the engine rewrite old files after an erasure.
- ``comparison`` collects the state hashes of all members at one position.
"""
