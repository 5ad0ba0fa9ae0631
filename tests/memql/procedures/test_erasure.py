"""``db.erase`` and its receipts."""

from datetime import UTC, datetime

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, DeadlineExceeded, MemoraDBError, TypeMismatch, WriteConflict
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.storage.erasure.register import Copy, Kind
from tests.traces import traces

ERASE = "CALL db.erase($ids)"


@pytest.fixture(params=["disk", "memory"])
def db(request, tmp_path):
    with memoradb.open(tmp_path if request.param == "disk" else None) as db:
        yield db


def rows(db, text, **parameters):
    return [tuple(row) for row in db.execute(text, parameters).rows]


def test_a_receipt_has_the_time_and_counts_live_elements_of_both_kinds(db, monkeypatch):
    monkeypatch.setattr(db.query_engine, "clock", ManualClock(1_900_000_000 * 10**9))
    [ids] = rows(db, "CREATE (a), ()-[r:R]->(), ()-[s:R]->() RETURN elementId(a), elementId(r), elementId(s)")
    assert rows(db, ERASE, ids=[None, *ids]) == [(1, 1, 2)]
    assert rows(db, "CALL db.erasures() YIELD time") == [(datetime.fromtimestamp(1_900_000_000, UTC),)]
    assert rows(db, "MATCH (n) RETURN count(n), sum(COUNT { (n)--() })") == [(4, 0)]


@pytest.mark.parametrize(
    ("behind", "seconds", "for_backups", "waited"),
    [
        ([Kind.BACKUP], 0, None, 0),
        ([Kind.BACKUP], 0.22, None, 0.25),
        ([Kind.BACKUP], 0.22, 0.07, 0.1),
        ([Kind.BACKUP], 0.07, 0.22, 0.1),
        ([Kind.BACKUP, Kind.TARGET], 0.22, 0, 0.25),
    ],
)
def test_waiting_ends_at_its_timeout_and_sooner_if_only_backups_are_left(
    monkeypatch, behind, seconds, for_backups, waited
):
    with memoradb.open() as db:
        db.execute("CREATE (n) WITH n CALL db.erase(n) YIELD nodes RETURN nodes")
        purger, pauses = db.storage.purger, []
        purger.run()
        for kind in behind:
            purger.register.record(Copy(kind, "away"))
        monkeypatch.setattr(purger, "pause", pauses.append)
        with pytest.raises(DeadlineExceeded, match="still held by backup away"):
            rows(db, "CALL db.awaitErasures($seconds, $backups)", seconds=seconds, backups=for_backups)
        assert sum(pauses) == pytest.approx(waited)


@pytest.mark.parametrize("seconds", [-0.5, float("nan")])
def test_a_timeout_is_a_number_from_zero(db, seconds):
    with pytest.raises(ArgumentError, match="0 seconds or more"):
        rows(db, "CALL db.awaitErasures($seconds)", seconds=seconds)


def test_a_remote_administrator_may_give_up_any_copy_but_a_backup(db):
    remote = Options(caller=Caller(is_local=False))
    for kind in (Kind.BACKUP, Kind.MACHINE):
        db.storage.purger.register.record(Copy(kind, kind.name))
    for name in ("BACKUP", "backup BACKUP"):
        with pytest.raises(MemoraDBError, match="A client of a server may not"):
            db.execute("CALL db.giveUpCopy($name)", {"name": name}, options=remote)
    assert db.execute("CALL db.giveUpCopy('MACHINE')", options=remote).value() == "machine MACHINE"
    assert rows(db, "CALL db.copies() YIELD state, followed") == [("ok", None), ("given up", None)]


def test_a_restricted_caller_sees_only_the_receipts_of_its_principal(db):
    for principal in ("ada", "bo", "cy"):
        erase = "CREATE (n) WITH n CALL db.erase(n) YIELD nodes RETURN nodes"
        db.execute(erase, options=Options(origin=Origin(principal)))
    listed = db.restricted("bo").execute("CALL db.erasures()", options=Options(origin=Origin("bo")))
    assert listed.column("principal") == ["bo"]


def test_a_deleted_node_goes_from_all_times_with_the_relationships_that_it_ever_had(db, tmp_path):
    [ids] = rows(
        db, "CREATE (a {t: 'zanzibar'})-[r:R {t: 'zanzibar'}]->(b {t: 'kept'}) RETURN elementId(a), elementId(r)"
    )
    assert len(rows(db, then := "AS OF TRANSACTION 1 MATCH (n) RETURN n.t")) == 2
    db.execute("MATCH (a {t: 'zanzibar'}) DETACH DELETE a")
    erased = db.execute("CALL db.erase($id, 'asked')", {"id": ids[0]}, options=Options(origin=Origin("ada")))
    assert tuple(erased.rows[0]) == (1, 1, 1)
    db.execute("CALL db.awaitErasures(60)")
    assert rows(db, "CALL db.erasures() YIELD erasure, principal, reason, elements, state, waiting_for") == [
        (1, "ada", "asked", list(ids), "purged", [])
    ]
    assert rows(db, then) == [("kept",)] and rows(db, "CALL db.history($id)", id=ids[0]) == []
    assert rows(db, "CALL db.changes(null) YIELD after") == [({"t": "kept"},)] and not traces(tmp_path, ["zanzibar"])
    assert rows(db, ERASE, ids=[*ids, ids[0] + "99"]) == [(None, 0, 0)]


def test_a_relationship_is_erased_without_its_ends_and_a_rollback_erases_nothing(db, tmp_path):
    db.execute("CREATE (:A)-[:R {t: 'zanzibar'}]->(:B)")
    erase = "MATCH ()-[r]->() CALL db.erase(r) YIELD nodes, relationships RETURN nodes, relationships"
    with db.transaction() as transaction:
        transaction.execute(erase)
        with pytest.raises(ArgumentError, match="part of a transaction"):
            transaction.execute("CALL db.awaitErasures()")
        transaction.rollback()
    assert rows(db, "CALL db.erasures()") == [] and rows(db, erase) == [(0, 1)]
    assert rows(db, "MATCH (n) RETURN count(n)") == [(2,)]
    db.close()
    assert not traces(tmp_path, ["zanzibar"])


def test_of_two_concurrent_erasures_the_second_must_run_again(db):
    [(a, b)] = rows(db, "CREATE (a), (b) RETURN elementId(a), elementId(b)")
    first, second = db.transaction(), db.transaction()
    first.execute(ERASE, {"ids": a})
    second.execute(ERASE, {"ids": b})
    first.commit()
    with pytest.raises(WriteConflict):
        second.commit()
    assert rows(db, ERASE, ids=b) == [(2, 1, 0)]


@pytest.mark.parametrize(
    ("ids", "error"), [([], ArgumentError), (None, ArgumentError), (["n:x:1"], ArgumentError), ([3], TypeMismatch)]
)
def test_a_bad_selection_is_refused(db, ids, error):
    with pytest.raises(error):
        db.execute(ERASE, {"ids": ids})


def test_a_model_cannot_erase(db):
    with pytest.raises(MemoraDBError, match="A model cannot erase"):
        db.execute(
            "CREATE (n) WITH n CALL db.erase(n) YIELD nodes RETURN 1", options=Options(caller=Caller(is_model=True))
        )


def test_a_restricted_caller_erases_only_in_its_writable_spaces(db):
    made = "UNWIND ['mine', 'read', 'other'] AS s UNWIND [true, false] AS gone "
    made += "CREATE (n {space: s, gone: gone}) RETURN elementId(n)"
    ids = [id for (id,) in rows(db, made)]
    db.execute("MATCH (n {gone: true}) DELETE n")
    mine = db.restricted(spaces=["mine"], read_spaces=["read"])
    with pytest.raises(MemoraDBError, match="may not write in the space 'read'"):
        mine.execute(ERASE, {"ids": ids})
    assert rows(mine, ERASE, ids=ids[:3] + ids[4:]) == [(1, 2, 0)]
    db.execute("CALL db.erase($ids, 'private')", {"ids": ids[5]}, options=Options(origin=Origin("owner")))
    assert rows(mine, "CALL db.erasures() YIELD elements") == [(ids[:2],)]


def test_questions_and_activity_lose_the_text_and_other_changes_can_be_undone(db, tmp_path):
    kept = db.memory.store("The ferry leaves at nine", about="ferry")
    db.memory.store("The ferry's captain is from Zanzibar", about="ferry")
    changed = db.memory.update(kept.id, "The ferry leaves at ten")
    db.execute("CALL memory.recall('ferry Zanzibar')", options=Options(origin=Origin("Phone")))
    assert "Zanzibar" in str(db.memory.activity()) and "Zanzibar" in str(db.memory.questions())
    db.execute("MATCH (m:Memory) WHERE m.content CONTAINS 'Zanzibar' CALL db.erase(m) YIELD nodes RETURN nodes")
    db.execute("CALL db.awaitErasures(60)")
    assert "Zanzibar" not in f"{db.memory.activity()} {db.memory.questions()}" and not traces(tmp_path, ["zanzib"])
    assert [(asked.client, asked.question) for asked in db.memory.questions()] == [("Phone", "(erased)")]
    for number in (changed.transaction - 1, changed.transaction + 1):
        with pytest.raises(ArgumentError, match="changed no memory"):
            db.memory.undo(number)
    db.memory.undo(changed.transaction)
    assert [hit.content for hit in db.memory.recall("ferry")] == ["The ferry leaves at nine"]
