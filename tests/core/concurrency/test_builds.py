"""A structure that a reader builds on first use is finished and kept, although the reader is cancelled."""

import threading

import pytest

import memoradb
from memoradb.core.concurrency import builds
from memoradb.core.concurrency.cancellation import CURRENT
from memoradb.core.errors import Cancelled
from memoradb.storage.graph import combined
from memoradb.storage.index import postings
from memoradb.storage.properties import string_order
from memoradb.storage.text import dictionaries

RANGE = "CREATE INDEX FOR (p:P) ON (p.x)"
CASES = {
    "strings of a run": (string_order, "_sorted", RANGE, "MATCH (p:P) WHERE p.x STARTS WITH 'user299' RETURN p.x"),
    "keys outside runs": (
        postings,
        "paced_sorted",
        "CREATE INDEX FOR (p:P) ON (p.is, p.x)",
        "MATCH (p:P {is: [1]}) WHERE p.x STARTS WITH 'user299' RETURN p.x",
    ),
    "ranks of strings": (string_order, "_sorted", RANGE, "MATCH (p:P) RETURN p.few ORDER BY p.few SKIP 2989"),
    "vocabulary": (
        dictionaries,
        "paced_sorted",
        "CREATE FULLTEXT INDEX words FOR (p:P) ON EACH [p.x]",
        "CALL db.index.fulltext.queryNodes('words', 'user299*') YIELD node RETURN node.x",
    ),
    "adjacency of all types": (
        combined,
        "_Combined",
        "UNWIND range(1, 300) AS i CREATE (:Q {i: i})-[:$('T' + toString(i))]->()",
        "MATCH (q:Q)-[r]-(o) WHERE q.i <= 11 RETURN r, o",
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_a_cancelled_reader_s_build_serves_the_next_reader(case, tmp_path, monkeypatch):
    module, name, setup, text = CASES[case]
    original, finished, may_go_on = getattr(module, name), [], threading.Event()

    def held_back(*arguments):
        assert CURRENT.get() is None and may_go_on.wait(20)
        finished.append(original(*arguments))
        return finished[-1]

    def cancel():
        raise Cancelled("The statement was cancelled.")

    with memoradb.open(tmp_path / "db") as db:
        db.execute("UNWIND range(1, 3000) AS i CREATE (:P {x: 'user' + toString(i), few: toString(i % 200), is: [1]})")
        db.execute(setup)
        monkeypatch.setattr(builds, "DETACHED_ITEMS_MIN", 100)
        monkeypatch.setattr(module, name, held_back)
        with monkeypatch.context() as patch:
            patch.setattr(builds, "check_cancelled", cancel)
            with pytest.raises(Cancelled):
                [db.execute(text, timeout_ms=20_000).rows for _ in range(50)]  # some builds wait until they pay off
        running = list(builds._running.values())
        may_go_on.set()
        assert all(done.wait(20) for done, _ in running) and len(finished) == 1
        assert len(db.execute(text).rows) == 11 and len(finished) == 1
