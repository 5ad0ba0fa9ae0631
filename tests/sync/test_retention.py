"""What a rule of retention deletes on one machine stays on the others."""

import pytest

from tests.memory.retention.stores import Clock
from tests.sync.folders import folder, manual, settle, store

__all__ = ["folder", "manual", "store"]  # fixtures

OLD = [f"Old fact {number}" for number in range(9)]
YOUNG = [f"Young fact {number}" for number in range(12)]


@pytest.fixture
def clock(manual_jobs):
    return Clock()


@pytest.fixture
def machines(store, folder, clock):
    """Return two machines with the same memories, of which the first has just left the group."""
    a, b = store("a", clock=clock, history="7d", durability="relaxed"), store(clock=clock)
    ids = [a.memory.store(text, space="team", about="Ada", session="s").id for text in OLD]
    a.sync.init(folder, name="laptop", spaces=["team"])
    b.sync.join(folder, name="desktop")
    clock.pass_days(40)
    b.memory.store(YOUNG[0], space="team", based_on=ids[:1])
    for text in YOUNG[1:]:
        b.memory.store(text, space="team")
    settle(a, b)
    a.sync.leave(folder)
    return a, b


def apply_rule(db):
    db.memory.set_retention(30, space="team")
    assert db.memory.apply_retention().deleted == len(OLD)
    db.memory.set_retention(remove=True, space="team")


def cut_history(db, clock):
    for _ in range(3):
        db.execute("CREATE (:Tick)")
        db.execute("CALL db.checkpoint()")
        clock.pass_days(8)
    assert db.query_engine.storage.history.horizon


def links(db):
    return sorted(db.execute("MATCH (m:Memory)-[r]->() RETURN m.content + type(r) AS link").column("link"))


@pytest.mark.parametrize("is_cut", [False, True])
def test_a_machine_that_joins_again_receives_what_its_rule_deleted(machines, folder, clock, is_cut):
    a, b = machines
    before = links(b)
    apply_rule(a)
    if is_cut:
        cut_history(a, clock)
    a.sync.join(folder, name="laptop")
    assert settle(a, b) == sorted(OLD + YOUNG)
    assert links(a) == links(b) == before

    a.execute("MATCH (m:Memory {content: $text}) DETACH DELETE m", {"text": OLD[3]})
    assert set(OLD + YOUNG) - set(settle(a, b)) == {OLD[3]}


def test_what_people_did_while_a_machine_with_a_rule_was_away_still_syncs(machines, folder):
    a, b = machines
    apply_rule(a)
    for db, deleted, erased, edited in ((a, 1, 2, 3), (b, 4, 5, 6)):
        db.execute("MATCH (m:Memory {content: $text}) DETACH DELETE m", {"text": YOUNG[deleted]})
        db.memory.erase(text=YOUNG[erased])
        ((id,),) = db.execute("MATCH (m:Memory {content: $text}) RETURN m.id", {"text": YOUNG[edited]}).rows
        db.memory.update(id, f"Edited {edited}")
    b.sync.run()
    a.sync.join(folder, name="laptop")
    assert settle(a, b) == sorted([*OLD, YOUNG[0], *YOUNG[7:], "Edited 3", "Edited 6"])
    for db in (a, b):
        db.execute("CALL db.awaitErasures(60)")
    settle(a, b)
    for db in (a, b):
        assert set(db.execute("CALL db.erasures()").column("state")) == {"purged"}


def test_a_rules_deletions_do_not_reach_a_new_group(machines, folder, tmp_path):
    a, b = machines
    apply_rule(a)
    b.sync.leave(folder)
    a.sync.init(tmp_path / "other", spaces=["team"])
    b.sync.join(tmp_path / "other")
    assert settle(a, b) == sorted(OLD + YOUNG)


def test_an_erasure_that_finds_nothing_does_not_speak_of_its_receipt(machines):
    _, b = machines
    assert "receive-only" in str(b.memory.erase(text="Young", dry_run=True).notes)
    assert "receive-only" not in str(b.memory.erase(text="nowhere", dry_run=True).notes)
