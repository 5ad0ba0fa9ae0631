"""The messages that repeat what a change takes back are counted on request. Only hiding and erasing touch them."""

import pytest

import memoradb
from tests.memory.editing.sessions import CLAIM, QUESTION, by_hook, captured, marked, repeats_after, told


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def said_and_stored(db, value=5544):
    id = db.memory.store(CLAIM.format(value), project="/shop").id
    captured(db, f"Our staging database listens on port {value}.", f"Noted, {value}.", "Add a test", "Added.")
    return id


def test_a_correction_counts_the_turn_and_its_echoes_but_not_the_correcting_turn(db):
    id = said_and_stored(db)
    captured(db, "Run the migration", "Connected with psql -p 5544, and it ran.")
    captured(db, "That is wrong: it is 6655, not 5544.", "I will use 6655.")
    updated = db.memory.update(id, CLAIM.format(6655))
    counted = db.memory.repeats(updated.transaction)
    assert (
        (updated.repeats, updated.note, counted.count) == (None, None, 3) and "(3)" in counted.note and not marked(db)
    )
    echo = db.execute("MATCH (m:Memory {content: 'Noted, 5544.'}) RETURN m.id").value()
    assert [other.memory.id for other in db.memory.inspect(echo).neighbours if other.relation == "repeats"] == [id]
    db.memory.undo(updated.transaction)
    assert "Noted, 5544." in told(db)[0]


def test_a_session_that_was_given_the_memory_is_found_by_the_record(db, monkeypatch):
    monkeypatch.setattr("memoradb.memory.correcting.occasions.TURN_NS_MAX", 0)  # no session ran at the same time
    id = db.memory.store(CLAIM.format(5544), project="/shop").id
    by_hook(db, QUESTION, "given")
    captured(db, "Run the migration", "It ran on 5544.", session="given")
    captured(db, "Count the orders", "There are 5544.")
    db.memory.forget(id, "hide")
    assert marked(db) == ["It ran on 5544."]


def test_hiding_reaches_a_corrected_value_in_other_words(db):
    id = db.memory.store("Ada lives in Paris").id
    captured(db, "Book a flight", "Booked, to Paris.")
    db.memory.update(id, "Ada lives in Lisbon")
    db.memory.forget(id, "hide")
    assert marked(db) == ["Booked, to Paris."]


def test_hiding_reaches_the_repetitions_of_an_earlier_version(db):
    id = said_and_stored(db)
    db.memory.update(id, CLAIM.format(6655))
    assert db.memory.forget(id, "hide")[0].repeats == 2 and "5544" not in str(told(db))


@pytest.mark.parametrize("mode", ["retract", "archive", "hide"])
def test_a_removal_reaches_the_repetitions_and_reviving_brings_them_back(db, mode):
    id = said_and_stored(db)
    before = told(db)
    (forgotten,) = db.memory.forget(id, mode)
    assert (forgotten.repeats or repeats_after(db, forgotten)) == 2 and not forgotten.same
    assert len(marked(db)) == (2 if mode == "hide" else 0)
    assert db.execute("MATCH (m:Memory {withheld: true}) RETURN count(*)").value() == (3 if mode == "hide" else 0)
    db.memory.revive([id])
    assert not marked(db) and told(db)[0] == before[0]


def test_a_short_reply_repeats_a_claim_together_with_its_prompt(db):
    id = db.memory.store("Priya owns the billing service.").id
    replies = ["That's Priya's service, so ask her.", "Noted. I'll send billing questions to Priya."]
    captured(db, "Who owns the billing service?", replies[0], "Priya owns the billing service now", replies[1])
    captured(db, "Who owns the billing service, again?", "Marcus owns it.", "Is Priya away?", "Priya is back soon.")
    db.memory.forget(id, "hide")
    assert {text for text in marked(db) if "?" not in text} == {*replies, "Priya owns the billing service now"}


def test_a_marked_message_that_is_put_right_is_given_again(db):
    id = said_and_stored(db)
    db.memory.forget(id, "retract")
    as_released = (
        "MATCH (m:Observation), (n {id: $id}) WHERE m.content CONTAINS '5544' AND m <> n CREATE (m)-[:REPEATS]->(n)"
    )
    db.execute(as_released, {"id": id})
    said = db.execute("MATCH (m:Memory) WHERE m.content STARTS WITH 'Our' RETURN m.id").value()
    db.memory.update(said, "Our staging database listens on port 6655.")
    assert marked(db) == ["Noted, 5544."] and "6655" in by_hook(db, QUESTION)


def test_what_was_replaced_is_given_on_request_with_its_successor(db):
    id = said_and_stored(db)
    stored = db.memory.store(CLAIM.format(6655), project="/shop", supersedes=id)
    latest = db.memory.update(stored.id, CLAIM.format(7766), mode="changed")
    hook, context, *results = told(db)
    assert repeats_after(db, stored) == 2 and "5544" not in hook + context
    assert [result.endswith("7766')") for result in results if "5544" in result] == [True]
    db.memory.forget([latest.id, stored.id], "retract")
    assert "Noted, 5544." in told(db)[0]


def test_erasing_spares_a_message_that_only_shares_a_number(db):
    id = db.memory.store("The office lease ends in 2028").id
    captured(db, "Fix the date bug", "Fixed: 2028 is a leap year.", "How long is our lease?", "Until 2028.")
    for year in (2028, 2029):
        db.memory.update(id, f"The office lease ends in {year}")
        plan = db.memory.erase([id], dry_run=True)
        assert [memory.content for memory in plan.memories if memory.id != id] == ["Until 2028."]


def test_erasing_by_id_selects_the_repetitions_also_of_an_earlier_version(db):
    id = said_and_stored(db)
    db.memory.update(id, CLAIM.format(6655))
    captured(db, "Which port was it?", "It is 6655.")
    plan = db.memory.erase([id], dry_run=True)
    assert sorted(memory.why for memory in plan.memories) == [*["repeats it"] * 3, "selected"]
    db.memory.erase([id])
    assert "5544" not in str(told(db)) and "6655" not in str(told(db))


@pytest.mark.parametrize(
    ("old", "new", "texts", "expected"),
    [
        ("The staging databse is small", "The staging database is small", ["The staging databse is small", "OK"], []),
        (
            "The export job makes 2 retries",
            "The export job makes 5 retries",
            ["Do step 2", "Step 2 is done.", "How many retries does the export job make?", "It makes 2."],
            ["It makes 2."],
        ),
        ("Backups are encrypted: yes", "Backups are encrypted: no", ["Shall I push?", "yes"], []),
        (
            "Ada lives in Paris",
            "Ada lives in Lisbon now",
            ["Book a flight", "Booked, to Paris."],
            ["Booked, to Paris."],
        ),
        (
            "Commits have the trailer Shop-Session",
            "Commits have the trailer Shop-Run",
            ["Does each session give its commits a trailer?", "Yes, its commits have the trailer Shop-Session."],
            ["Yes, its commits have the trailer Shop-Session."],
        ),
    ],
    ids=["a typing error", "a common number", "a common word", "a name", "a part of a word"],
)
def test_only_a_value_counts_and_a_common_one_only_on_its_subject(db, old, new, texts, expected):
    id = db.memory.store(old).id
    captured(db, *texts)
    assert repeats_after(db, db.memory.update(id, new)) == len(expected)


def test_a_locked_or_held_message_stays_and_the_reply_says_so(db):
    id = db.memory.store(CLAIM.format(5544)).id
    prompt, reply = captured(db, "Our staging database listens on port 5544.", "Noted, 5544.")
    db.memory.lock([prompt])
    db.memory.hold([reply])
    (forgotten,) = db.memory.forget(id, "hide")
    assert not marked(db) and forgotten.repeats is None and "locked or on hold (2)" in forgotten.note


def test_another_space_is_not_counted(db):
    id = db.memory.store(CLAIM.format(5544), space="ada").id
    db.memory.add([{"role": "user", "content": CLAIM.format(5544)}], space="bo")
    assert repeats_after(db, db.memory.update(id, CLAIM.format(6655))) == 0


@pytest.mark.parametrize("mode", ["correct", "changed"])
def test_a_later_message_with_a_secret_that_was_taken_out_stays_out(db, mode):
    id = db.memory.store("The staging password is hunter2", project="/shop", keep_secrets=True).id
    updated = db.memory.update(id, "Ask Ada for the staging password", mode=mode)
    captured(db, "Log in to staging with hunter2, and restart the queue", "Restarted the queue.")
    assert "hunter2" not in str(told(db, "How do I log in to staging?"))
    db.memory.undo(updated.transaction)
    assert "with hunter2" in str(told(db, "How do I log in to staging?"))
