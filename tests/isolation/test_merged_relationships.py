"""Transactions that look for relationships conflict only with commits that change those very relationships."""

from contextlib import nullcontext

import pytest

import memoradb
from memoradb.core.errors import WriteConflict
from memoradb.storage.overlay import read_set

BOUND = "MATCH (p:P {id: 0}), (q:P {id: 1}), (r:P {id: 2}), (old:P {id: 3}) "

INDEPENDENT = [
    ("MERGE (p)-[:K]->(q)", "MERGE (p)-[:K]->(r)"),
    ("MERGE (p)<-[:K]-(q)", "MERGE (p)<-[:K]-(r)"),
    ("MERGE (p)-[:K]-(q)", "MERGE (r)-[:K]-(p)"),
    ("MERGE (p)-[:K]->(q)", "MERGE (q)-[:K]->(p)"),
    ("MERGE (p)-[:K]->(q)", "MERGE (p)-[:L]->(q)"),
    ("MERGE (p)-[:K {x: 1}]->(q)", "MERGE (p)-[:K {x: 1}]->(r)"),
    ("MERGE (p)-[:K {x: 1}]->(q)", "MERGE (p)-[:K {x: 2}]->(q)"),
    ("MERGE (p)-[k:K]->(q) ON CREATE SET k.x = 1 RETURN k", "MERGE (p)-[k:K]->(r) SET k.x = 1"),
    ("MERGE (p)-[:K]->(:P {id: 100})", "MERGE (p)-[:K]->(:P {id: 101})"),
    ("MERGE (p)<-[:K]-(:T {x: 1})", "MERGE (p)<-[:K]-(:T {x: 2})"),
    ("MERGE (n:P {id: 100}) MERGE (p)-[:K]->(n)", "MERGE (n:P {id: 101}) MERGE (p)-[:K]->(n)"),
    ("UNWIND range(1, 20) AS x MERGE (p)-[:K {x: x}]->(q)", "MERGE (p)-[:K {x: 21}]->(q)"),
    ("MERGE (p)-[:K]->(q)", "MATCH (p)-[k:K]->(old) DELETE k"),
    ("WHERE NOT (p)-[:K]->(q) CREATE (p)-[:K]->(q)", "MERGE (p)-[:K]->(r)"),
    ("MERGE (p)-[:$(toUpper('k'))]->(q)", "MERGE (p)-[:K]->(r)"),
]

CONFLICTING = [
    *((merge, merge) for merge, _ in INDEPENDENT),
    ("MERGE (p)-[:K]-(q)", "CREATE (q)-[:K]->(p)"),
    ("MERGE (p)-[:K]-(p)", "CREATE (p)-[:K]->(p)"),
    ("MERGE (p)-[:K {x: [1]}]->(q)", "CREATE (p)-[:K {x: [1.0], y: 2}]->(q)"),
    ("MERGE (p)-[:K {x: 1}]->(old)", "MATCH (p)-[k:K]->(old) SET k.x = 1"),
    ("MERGE (p)-[:K]->({x: 1})", "SET old.x = 1"),
    ("MERGE (p)-[:K]->(:T)", "SET old:T"),
    ("MERGE (p)-[:K]->({id: 1})", "CREATE (p)-[:K]->(q)"),
    ("MERGE (p)-[:K]->(old) CREATE ()", "MATCH (p)-[k:K]->(old) DELETE k"),
    ("MERGE (p)-[:K]->()-[:L]->(q)", "CREATE (old)-[:L]->(q)"),
    ("MERGE (p)-[:K]->()-[:L]->()", "CREATE (old)-[:L]->(q)"),
    ("MERGE (p)-[:K {x: COUNT { (p)-->() }}]->(q)", "CREATE (p)-[:K]->(r)"),
    ("MERGE (p)-[k:K]->(q) ON CREATE SET k.x = COUNT { (p)-->() }", "CREATE (p)-[:K]->(r)"),
    ("WHERE NOT (p)--(q) CREATE ()", "CREATE (q)-[:L]->(p)"),
]


def race(mine: str, theirs: str, degree: int, conflicts: bool) -> None:
    with memoradb.open(None) as db:
        db.execute("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        db.execute("UNWIND range(0, 60) AS id CREATE (:P {id: id})")
        db.execute("MATCH (p:P {id: 0}), (q:P) WHERE 3 <= q.id < 3 + $n CREATE (p)-[:K]->(q)", {"n": degree})
        transaction = db.begin()
        transaction.execute(BOUND + mine)
        db.execute(BOUND + theirs)
        with pytest.raises(WriteConflict) if conflicts else nullcontext():
            transaction.commit()


@pytest.mark.parametrize("degree", [1, 50])
@pytest.mark.parametrize(("mine", "theirs"), INDEPENDENT)
def test_different_relationships_of_one_node_do_not_conflict(mine, theirs, degree):
    race(mine, theirs, degree, conflicts=False)


@pytest.mark.parametrize("degree", [1, 50])
@pytest.mark.parametrize(("mine", "theirs"), dict.fromkeys(CONFLICTING))
def test_a_commit_that_changes_what_was_looked_for_conflicts(mine, theirs, degree):
    race(mine, theirs, degree, conflicts=True)


def test_lookups_beyond_the_limit_still_conflict(monkeypatch):
    monkeypatch.setattr(read_set, "LINK_KEYS_MAX", 0)
    race("MERGE (p)-[:K]->(q)", "MERGE (p)-[:K]->(q)", 1, conflicts=True)
