"""Notifications about a string that is stored in another spelling, and their cost."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.memql.comparisons import CHECK_INTERVAL_NS, CHECKS_AT_ONCE
from memoradb.memql.options import Options
from tests.memql.work import calls

AS_MODEL = Options(caller=Caller(is_model=True))
LOOKUP = "MATCH (k:Kind {name: $name}) RETURN k.name"


def said(db, text, options=None, **parameters):
    notes = db.execute(text, parameters, **({"options": options} if options else {})).summary.notifications
    return " ".join(note.description for note in notes if note.code.endswith("OtherSpelling"))


@pytest.fixture
def clock():
    return ManualClock(1_800_000_000 * 10**9)


@pytest.fixture
def db(clock):
    with memoradb.open(clock=clock) as db:
        db.execute(
            "CREATE (:Kind {name: 'Seafood'})-[:IS {name: 'Seafood'}]->(:Kind {name: 'Pâté'}), (:Kind {name: 1})"
        )
        yield db


@pytest.mark.parametrize(
    "text",
    [
        LOOKUP,
        f"AS OF TRANSACTION 1 {LOOKUP}",
        "MATCH (k {name: 'SEAFOOD'}) RETURN k",
        "MATCH (k:Kind|Other) WHERE 'seafood' = k.name RETURN count(*)",
        "MATCH (k:Kind) WITH k AS j WHERE j.name IN ['x', $name] RETURN collect(j)",
        "MATCH (k:Kind) WHERE k.name IN $names RETURN k",
        "MATCH (k:Kind) WHERE k.name CONTAINS 'FOO' RETURN k",
        "MATCH (k) WHERE EXISTS { (k)-[:IS {name: $name}]->() } RETURN k",
        "MATCH ()-[r]->() WHERE r.name STARTS WITH 'sea' RETURN r",
    ],
)
@pytest.mark.parametrize("hot_runs", [0, 20])
def test_an_empty_result_names_the_stored_spelling(db, text, hot_runs):
    db.query_engine.compiler.hot_runs = hot_runs
    assert said(db, text, name="seafood", names=[None, "seafood"]).endswith(": 'Seafood'.")


def test_accents_and_uncommitted_values_count(db):
    assert "'Pâté'" in said(db, LOOKUP, name="pate")
    with db.transaction() as transaction:
        transaction.execute("CREATE (:Kind {name: 'Tea'})")
        assert "'Tea'" in said(transaction, LOOKUP, name="tea")


@pytest.mark.parametrize("name", ["Seafood", "Meat", "", None, 2, ["seafood"]])
def test_a_hit_and_a_plain_miss_get_none(db, name):
    assert not said(db, LOOKUP, name=name)


def test_a_model_is_also_told_of_partial_matches_and_of_absent_values(db):
    assert not said(db, LOOKUP, AS_MODEL, name="Seafood")
    assert said(db, LOOKUP, AS_MODEL, name="Meat").startswith("No value in `name` of `Kind` equals 'Meat'.")
    assert said(db, LOOKUP, AS_MODEL, name="food").endswith("contain it: 'Seafood'.")
    assert "'Seafood'" in said(db, "MATCH (k:Kind) WHERE k.name <> 'seafood' RETURN k", AS_MODEL)
    db.execute("CREATE (:Kind {name: 'SeaFood'})")
    assert "'SeaFood'" in said(db, LOOKUP, AS_MODEL, name="Seafood")


def test_absence_is_not_claimed_from_a_part_of_the_values(db):
    db.execute("UNWIND range(1, 100) AS i CREATE (:Kind {name: $long + i})", {"long": "x" * 50_000})
    assert not said(db, LOOKUP, AS_MODEL, name="Meat")


def test_secrets_and_memories_are_not_named(db):
    db.execute(
        "CREATE (:User {password: 'Hunter', note: 'Hunter: the password is abc123'}), (:Memory {text: 'Hunter'})"
    )
    for key in ("password", "note", "text"):
        assert "Hunter" not in said(db, f"MATCH (n) WHERE n.{key} CONTAINS 'hunt' RETURN n", AS_MODEL)


def test_repeated_misses_in_a_large_index_cost_about_as_much_as_hits(db, clock):
    db.execute("CREATE INDEX FOR (k:Kind) ON k.name")
    db.execute("UNWIND range(1, 5000) AS i CREATE (:Kind {name: 'Kind ' + i})")
    for number in range(1, CHECKS_AT_ONCE + 1):
        assert f"'Kind {number}'" in said(db, LOOKUP, name=f"kind {number}")

    def cost(name):
        return min(calls(lambda: db.execute(LOOKUP, {"name": name})) for _ in range(3))

    assert cost("kind 7") <= cost("Kind 7") + 4
    clock.advance(CHECK_INTERVAL_NS)
    assert "'Kind 7'" in said(db, LOOKUP, name="kind 7")
