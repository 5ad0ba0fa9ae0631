"""Later words stay as long as the claim that they may update."""

import pytest

from memoradb.memory.retention import later_words, running
from tests.memory.retention.stores import texts, turn

UPDATE = "later words that may update what stays"
MARK = "perhaps updated by deleted words of"
OLD, NEW = "Ada takes 20 mg of warfarin daily", "Ada now takes 5 mg of warfarin daily, no longer 20 mg"


@pytest.mark.parametrize("space", [None, "ada"])
def test_an_update_stays_as_long_as_its_claim(space, db, clock, after):
    memory, question = db.memory, "How much warfarin does Ada take?"
    memory.set_retention(30, importance_below="high")
    claim = memory.store(OLD, importance="high", space=space).id
    clock.pass_days(5)
    memory.store(NEW, space=space)
    memory.store("The boiler is in the cellar", space=space)
    memory.store(NEW, space="another")
    clock.pass_days(31)
    before = memory.context(question, space=space).text
    preview = memory.set_retention(30, importance_below="high", dry_run=True)
    assert (preview.due, preview.spared) == (2, {UPDATE: 1})
    assert after(0) == 2 and after(400) == 0
    assert "perhaps outdated" in before and memory.context(question, space=space).text == before
    memory.update(claim, importance="low")
    assert after(31) == 2


@pytest.mark.parametrize("is_pinned_message", [False, True])
@pytest.mark.parametrize(
    ("claim", "later", "question"),
    [
        ("Bo is allergic to peanuts", "It turns out I am not allergic to peanuts after all", "Any allergies?"),
        ("Bo works at Bramble", "I left Bramble last week", "Where does Bo work?"),
        ("Bo lives in Lisbon", "We moved from Lisbon to Porto", "Where does Bo live?"),
        ("Bo has a cat called Miso", "Miso died. " + "The flat is very quiet these days. " * 8, "Has Bo a cat?"),
    ],
)
def test_a_message_that_may_update_a_claim_stays_with_its_turn(claim, later, question, is_pinned_message, db, after):
    bo = db.restricted("bo").memory
    db.memory.set_retention(30, types=["message"])
    if is_pinned_message:
        db.memory.pin(bo.add(turn(claim), session="first").ids[0])
    else:
        bo.store(claim, type="fact", importance="high")
    after(5)
    bo.add(turn(later, "Noted."), session="second")
    bo.add(turn("Which train goes north?", "The red one."), session="third")
    was_given = later[:9] in bo.context(question).text
    assert after(31) == 2 and later.strip() in map(str.strip, texts(db))
    assert later[:9] in bo.context(question).text or not was_given


def test_a_topic_on_which_every_message_shares_a_word_keeps_the_store_bounded(db, after):
    memory, counts = db.memory, []
    memory.set_retention(30, types=["message"])
    claim = memory.store("The greenhouse has twelve tomato plants", type="fact").id
    for week in range(20):
        after(7)
        for day in range(3):
            memory.add(turn(f"I watered row {3 * week + day} of the greenhouse", f"Good, {week}."), session=f"w{week}")
        counts.append(len(texts(db)))
    assert max(counts[10:]) <= max(counts[:10])
    after(31)
    assert len(texts(db)) <= 7 and "I watered row 59 of the greenhouse" in texts(db)
    assert MARK in memory.context("How many tomato plants?").text
    assert memory.recall("twelve tomato plants")[0].later_deleted
    memory.decide(claim, "keep")
    assert memory.recall("twelve tomato plants")[0].later_deleted is None


def test_a_claim_that_is_pinned_during_a_run_keeps_its_update(db, clock, monkeypatch):
    monkeypatch.setattr(running, "BATCH", 1)
    db.memory.set_retention(30)
    ids = []
    for text in ("It rains", OLD, NEW, "The boiler is in the cellar"):
        ids.append(db.memory.store(text).id)
        clock.pass_days(1)
    clock.pass_days(31)
    job = next(job for job in db.storage.supervisor.jobs if job.policy.task == "memory_retention")
    job.run()
    db.memory.pin(ids[1])
    for _ in range(6):
        job.run()
    assert texts(db) == {OLD, NEW}


def test_a_run_does_not_search_again_while_only_kept_words_are_due(db, clock, after, monkeypatch):
    db.memory.set_retention(30, importance_below="high")
    db.memory.store(OLD, importance="high")
    clock.pass_days(5)
    db.memory.store(NEW)
    after(31)
    monkeypatch.delattr(later_words.Search, "updates")
    assert after(1) == 0


def test_the_same_reply_on_another_topic_casts_no_doubt(db, after):
    db.memory.set_retention(30, types=["message"])
    db.memory.store(OLD, pinned=True)
    for session, prompt in enumerate(
        ["My doctor lowered my warfarin to 5 mg", *(f"I cooked soup {n}" for n in range(4))]
    ):
        after(1)
        db.memory.add(turn(prompt, "Noted."), session=str(session))
    assert after(40) == 8
    text = db.memory.context("warfarin dose?").text
    assert "to 5 mg" in text and MARK not in text
