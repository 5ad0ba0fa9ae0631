"""The parts of ``cluster.voter.Voter``. None of them waits, or imports NumPy.

queued_log   writes to the log, gathered into jobs
old_entries  entries that have left memory, read by jobs
feed         committed entries on their way to the engine, and whether it keeps up
catch_up     sending and receiving a checkpoint
comparison   state hashes of all members at one position
"""
