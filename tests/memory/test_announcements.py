"""A replacement that begins in the future leaves the present alone."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.parse import parse_datetime

OLD, NEW, OTHER = (f"The rent is {euros} euros" for euros in (900, 1000, 950))
MARCH = "2027-03-01"
RENT = {"subject": "flat", "predicate": "rent", "functional": True}
VALIDITY = "MATCH (m:Memory {id: $id}) RETURN m.status, toString(date(m.valid_to)), m.ended_by"


@pytest.fixture
def clock():
    return ManualClock(parse_datetime("2026-12-01T12:00Z", 0).utc_ns())


@pytest.fixture
def db(clock):
    with memoradb.open(None, clock=clock) as db:
        yield db


def wait(clock, days):
    clock.advance(days * DAY_NS)


def holding(db):
    """Return the texts that recall gives as true today."""
    found = db.memory.recall("rent")
    assert not any(one.outdated_by for one in found)
    return sorted(one.content for one in found if one.valid_from is None)


def validity(db, id):
    return tuple(db.execute(VALIDITY, {"id": id}).rows[0])


def by_supersedes(memory):
    old = memory.store(OLD).id
    return old, memory.store(NEW, supersedes=old, valid_from=MARCH).id


def by_key(memory):
    return memory.store(OLD, key="rent").id, memory.store(NEW, key="rent", valid_from=MARCH).id


def by_key_in_one_call(memory):
    items = [{"content": OLD, "key": "rent"}, {"content": NEW, "key": "rent", "valid_from": MARCH}]
    return [stored.id for stored in memory.store_all(items)]


def by_update(memory):
    old = memory.store(OLD).id
    return old, memory.update(old, NEW, mode="changed", valid_from=MARCH).id


def by_fact(memory):
    return memory.store(OLD, object="900", **RENT).id, memory.store(NEW, object="1000", valid_from=MARCH, **RENT).id


def by_updated_fact(memory):
    old = memory.store(OLD, object="900", **RENT).id
    return old, memory.update(old, NEW, mode="changed", object="1000", valid_from=MARCH).id


def by_review(memory):
    old, new = memory.store(OLD).id, memory.store(NEW, valid_from=MARCH).id
    memory.decide([new, old], "supersede")
    return old, new


def by_moving_the_start(memory):
    old = memory.store(OLD).id
    new = memory.store(NEW, supersedes=old).id
    memory.update(new, mode="correct", valid_from=MARCH)
    return old, new


def by_reviving(memory):
    old, new = by_supersedes(memory)
    memory.forget(new, "retract")
    memory.revive(new)
    return old, new


WAYS = [by_supersedes, by_key, by_key_in_one_call, by_update, by_fact, by_updated_fact, by_review]
WAYS += [by_moving_the_start, by_reviving]


@pytest.mark.parametrize("announce", WAYS)
def test_the_old_memory_holds_until_its_replacement_begins(db, clock, announce):
    old, new = announce(db.memory)
    assert holding(db) == [OLD]
    assert validity(db, old) == ("active", MARCH, new)
    assert not [case for case in db.memory.review().cases if case.kind != "new"]
    wait(clock, 100)
    assert holding(db) == [NEW]
    assert db.memory.get(old).status == "ended"


@pytest.mark.parametrize("announce", WAYS)
def test_retracting_the_announcement_takes_the_end_away(db, clock, announce):
    old, new = announce(db.memory)
    db.memory.forget(new, "retract")
    wait(clock, 100)
    assert holding(db) == [OLD] and validity(db, old) == ("active", None, None)


@pytest.mark.parametrize("announce", [by_supersedes, by_key, by_update, by_fact, by_updated_fact])
def test_undo_takes_the_end_away(db, announce):
    old, new = announce(db.memory)
    db.memory.undo(db.memory.history(new).revisions[0].transaction)
    assert validity(db, old) == ("active", None, None)


def test_a_model_is_told_from_when_an_announcement_holds(db):
    old = db.memory.store(OLD, pinned=True).id
    db.memory.update(old, NEW, mode="changed", valid_from=MARCH)
    reminder = db.execute("CALL memory.remind('How much is the rent?') YIELD text RETURN text").value()
    for text in (db.memory.context("rent").text, db.memory.briefing().text, reminder):
        (old_line,), (new_line,) = ([line for line in text.splitlines() if said in line] for said in (OLD, NEW))
        assert f"valid_from={MARCH}" in new_line and "valid_from" not in old_line and "outdated" not in old_line


@pytest.mark.parametrize("announce", [by_supersedes, by_updated_fact])
def test_a_change_before_the_announced_one_ends_the_old_memory_at_once(db, clock, announce):
    old, new = announce(db.memory)
    wait(clock, 10)
    other = db.memory.store(OTHER, **({"supersedes": old} if announce is by_supersedes else RENT | {"object": "950"}))
    assert other.ended == [old] and holding(db) == [OTHER]
    assert validity(db, old) == ("ended", "2026-12-11", other.id)
    db.memory.forget(other.id, "retract")
    assert validity(db, old) == ("active", MARCH, new)


@pytest.mark.parametrize(("expiry", "end"), [("2027-01-15", "2027-01-15"), ("2027-09-01", MARCH)])
def test_the_earlier_of_two_ends_counts_and_the_given_one_is_kept(db, expiry, end):
    old = db.memory.store(OLD, valid_to=expiry).id
    new = db.memory.store(NEW, supersedes=old, valid_from="2027-02-01").id
    db.memory.update(new, mode="correct", valid_from=MARCH)
    assert validity(db, old) == ("active", end, new)
    db.memory.forget(new, "retract")
    assert validity(db, old) == ("active", expiry, None)


def test_an_announcement_that_is_replaced_never_holds(db, clock):
    _, new = by_update(db.memory)
    db.memory.update(new, OTHER, mode="changed", valid_from=MARCH)
    assert sorted(one.content for one in db.memory.recall("rent")) == [OLD, OTHER]
    wait(clock, 100)
    assert holding(db) == [OTHER]


def test_announcing_again_changes_nothing(db):
    old, new = by_key(db.memory)
    assert db.memory.store(NEW, key="rent").ended == []
    assert validity(db, old) == ("active", MARCH, new)


def test_a_memory_whose_replacement_has_begun_can_be_revived(db, clock):
    old, _ = by_supersedes(db.memory)
    wait(clock, 100)
    db.memory.revive(old)
    assert validity(db, old) == ("active", None, None)


def test_a_time_of_saying_that_is_ahead_is_no_announcement(db):
    db.memory.store(NEW, supersedes=db.memory.store(OLD).id, at="in 2 hours")
    assert holding(db) == [NEW]


@pytest.mark.parametrize("announce", [by_supersedes, by_updated_fact])
def test_another_machine_waits_too(db, clock, announce, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    old, new = announce(db.memory)
    db.memory.expire([old], "2027-09-01")
    db.sync.init(str(tmp_path / "target"))
    with memoradb.open(None, clock=clock) as other:
        other.sync.join(str(tmp_path / "target"))
        assert validity(other, old) == ("active", MARCH, new)
        other.memory.forget(new, "retract")
        other.sync.run()
        db.sync.run()
        assert validity(db, old) == validity(other, old) == ("active", "2027-09-01", None)
