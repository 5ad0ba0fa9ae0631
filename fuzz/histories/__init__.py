"""Consistency checkers for histories recorded by clients, independent of the database that served them.

Start with ``operations``, which defines the records. ``text`` reads and writes them, and ``verdict`` holds results.
``linearizability`` checks single-key operations against the specifications in ``models``, and ``sessions`` checks
session guarantees. ``transactions`` checks serializability: ``versions`` infers the version order, and ``cycles``
classifies dependency cycles with the algorithms in ``graph``.

Record outcomes accurately: an unknown write that is recorded as ``failed`` causes false alarms, and a failed one that
is recorded as ``unknown`` can hide bugs. Write unique values, so that each read identifies its writer.

Here the first read shows that the unacknowledged write took effect, so the second must not return the old value:

>>> history = [
...     Operation(1, "write", "x", 1, invoked=0, returned=3),
...     Operation(2, "write", "x", 2, invoked=4, returned=9, outcome="unknown"),
...     Operation(1, "read", "x", result=2, invoked=5, returned=6),
...     Operation(3, "read", "x", result=1, invoked=7, returned=8),
... ]
>>> check_linearizable(history, Register()).answer
'invalid'
"""

from .linearizability import check_linearizable
from .models import Counter, GrowingSet, Log, Register
from .operations import Append, Operation, Read, Transaction, outcome_of, outcomes_of_batches
from .sessions import check_monotonic_reads, check_read_your_writes
from .text import read_history, write_history
from .transactions import check_transactions
from .verdict import Anomaly, Verdict

__all__ = [
    "Anomaly",
    "Append",
    "Counter",
    "GrowingSet",
    "Log",
    "Operation",
    "Read",
    "Register",
    "Transaction",
    "Verdict",
    "check_linearizable",
    "check_monotonic_reads",
    "check_read_your_writes",
    "check_transactions",
    "outcome_of",
    "outcomes_of_batches",
    "read_history",
    "write_history",
]
