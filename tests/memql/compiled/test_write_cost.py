"""A one-row commit runs on cold caches, so its time follows its number of calls, in Python and in C."""

import json
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

import memoradb
from memoradb.core.concurrency.sections import ready_to_hold
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.storage.log import writer
from tests.harness.tree import ROOT
from tests.memql.work import calls

WRITES = {
    "set": ("MATCH (p:P {id: $id}) SET p.x = p.x + 1", 445),
    "create": ("MATCH (p:P {id: $id}) CREATE (p)-[:K]->(:Q {id: $id, text: 'new'})", 565),
    "merge": ("MATCH (p:P {id: $id}), (q:P {id: 99}) MERGE (p)-[:K]->(q)", 520),
    "delete": ("MATCH (:P {id: $id})-[k:K]->() WITH k LIMIT 1 DELETE k", 470),
}
"""Statements, each with the most calls that it may make."""


def fewest_calls(path, text):
    # A commit otherwise swaps each signal handler of the process, with seven calls each.
    with memoradb.open(path) as db, ready_to_hold():
        db.execute("CREATE INDEX FOR (p:P) ON (p.id)")
        db.execute("UNWIND range(0, 99) AS i CREATE (:P {id: i, x: 0})-[:K]->(:Q)")
        engine, counts = db.query_engine, []
        engine.compiler.hot_runs = 0
        for id in range(8):
            options = Options(origin=Origin(request=f"request {id}"), answer=lambda result: b"answer")
            counts.append(calls(partial(engine.execute, text, {"id": id}, options=options)))
        assert engine.compiler.runs == len(counts)
        return min(counts)  # some commits also grow an array, or ask for the free space


@pytest.fixture(scope="module")
def counts(tmp_path_factory):
    """Count in a new process, since what earlier tests have left in this one can add calls."""
    command = [sys.executable, "-m", "tests.memql.compiled.test_write_cost", tmp_path_factory.mktemp("writes")]
    return json.loads(subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout)


@pytest.mark.parametrize("name", WRITES)
def test_a_one_row_commit_makes_few_calls(counts, name):
    _, calls_max = WRITES[name]
    assert counts[name] <= calls_max, counts


if __name__ == "__main__":
    writer.PROBE_US = 1 << 62  # or a slow machine would make more calls
    print(json.dumps({name: fewest_calls(Path(sys.argv[1], name), text) for name, (text, _) in WRITES.items()}))
