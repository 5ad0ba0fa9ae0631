"""Facts are proven once, and a proof serves exactly the snapshots for which it is true."""

import pytest

import memoradb
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.overwrites import Overwrites
from memoradb.storage.store import facts
from memoradb.storage.store.null_proofs import NullProofs
from memoradb.storage.view import EndsLabelled, NeverNull
from tests.storage.graphs import a_graph, star
from tests.storage.work import calls_to

ENDS = EndsLabelled("T", True, "B")
HAS_KEY = NeverNull("B", "k")


@pytest.fixture
def db():
    with memoradb.open() as db:
        db.execute("CREATE (b:B:N {k: 1})<-[:T {k: 1}]-(:A:N)")
        yield db


def test_facts_about_nothing_hold(db):
    view = db.storage.snapshot()
    assert view.fact(EndsLabelled("Absent", True, "B")) and view.fact(NeverNull("Absent", "k"))


@pytest.mark.parametrize(
    ("fact", "change", "avoided"),
    [
        (HAS_KEY, "CREATE ()", NullProofs.all_have),
        (HAS_KEY, "MATCH ()-[r]->() REMOVE r.k", NullProofs.all_have),
        (ENDS, "CREATE ()", bitmap_of),
        (ENDS, "CREATE (:B)", bitmap_of),
        (ENDS, "MATCH (a)-->(b) CREATE (a)-[:T]->(b)", facts._ends_within),
    ],
)
def test_a_harmless_change_does_not_repeat_a_proof(db, fact, change, avoided):
    assert calls_to(avoided, db.storage.snapshot().fact, fact) == 1
    db.execute(change)
    view = db.storage.snapshot()
    assert calls_to(avoided, view.fact, fact) == 0 and view.fact(fact)


def test_a_label_of_all_nodes_needs_no_look_at_the_relationships(db):
    assert calls_to(bitmap_of, db.storage.snapshot().fact, EndsLabelled("T", True, "N")) == 0


@pytest.mark.parametrize(
    ("fact", "exception", "repair"),
    [
        (ENDS, "CREATE ()-[:T]->(:X)", "DETACH DELETE x"),
        (HAS_KEY, "CREATE (:B:X)", "SET x.k = 1"),
        (NeverNull("X", "unused"), "CREATE (:X)", "DELETE x"),
    ],
)
def test_a_proof_does_not_reach_back_before_a_repair(db, fact, exception, repair):
    db.execute(exception)
    before = db.storage.snapshot()
    db.execute(f"MATCH (x:X) {repair}")
    assert db.storage.snapshot().fact(fact) and not before.fact(fact)


def test_a_newer_proof_of_an_unchanged_column_needs_no_undo(db):
    before = db.storage.snapshot()
    db.execute("CREATE ()")
    assert db.storage.snapshot().fact(HAS_KEY)
    assert calls_to(Overwrites.since, before.fact, HAS_KEY) == 0


def test_a_removal_ends_a_proof_and_one_value_shows_it(db):
    assert db.storage.snapshot().fact(HAS_KEY)
    db.execute("MATCH (b:B) REMOVE b.k")
    view = db.storage.snapshot()
    assert calls_to(PropertyColumn.gather, view.fact, HAS_KEY) == 0 and not view.fact(HAS_KEY)


@pytest.mark.parametrize("nodes", [6, 5_000])
def test_the_ends_of_a_base_are_nodes_and_not_rows(nodes):
    with a_graph(nodes, T=star(5)) as db:
        assert list(facts.ends_of(db.storage.snapshot().adjacency_state("T"), True)) == [1, 2, 3, 4, 5]
