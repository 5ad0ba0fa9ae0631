"""Randomised testing of queries, client histories and clusters; the code behind ``memoradb fuzz``.

Start with ``campaign``, which runs query campaigns. ``strategies/`` generates graphs and queries, and ``examine``
passes each case to the checks in ``oracles/``. ``shrink`` minimises a failing case, ``script`` saves it
(``regressions/`` holds past ones), and ``coverage`` counts the language features that were exercised.
``thresholds`` lets small graphs reach the code for large ones.

``histories/`` checks recorded client histories for linearizability and serializability. ``simulator/`` runs a Raft
cluster deterministically in one process and injects faults; ``processes/`` injects them into real members.
``sync`` edits three stores offline and checks that syncing makes them equal. ``takeovers`` lets servers fight over a
database in an object store.
"""

if __name__ != "memoradb.fuzz":
    raise ImportError("fuzz/ is the package memoradb.fuzz: write `import memoradb.fuzz`")
