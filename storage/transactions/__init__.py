"""Transactions: their lifecycle, conflict detection and commit order.

Start with ``transaction`` and ``commit_pipeline``. The ``registry`` begins transactions on the ``current_store``.
A commit takes the ``writer_lock``, passes ``validation`` and the ``disk_space`` check, and gets its log position from
the ``sequencer``. ``timeouts`` ends idle transactions.
``gil_handoff`` keeps a busy writer from starving other threads.
``preemptible`` keeps a long auto-commit statement, and ``new_indexes`` an index build, from blocking other writers.
After a conflict, writers take turns in a ``writer_queue``: ``contention`` knows where, and each transaction's
``contender`` when.
On a server, a commit also passes the ``size_quota``.
"""
