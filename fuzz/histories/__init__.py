"""Consistency checkers for histories recorded by clients, independent of the database that served them.

Start with ``operations``, which defines the records. ``text`` reads and writes them, and ``verdict`` holds results.
``linearizability`` checks single-key operations against the specifications in ``models``, and ``sessions`` checks
session guarantees. ``transactions`` checks serializability: ``versions`` infers the version order, and ``cycles``
classifies dependency cycles with the algorithms in ``graph``.
"""

from .linearizability import check_linearizable
from .models import Counter, GrowingSet, Log, Register
from .operations import Append, Operation, Read, Transaction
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
    "read_history",
    "write_history",
]
