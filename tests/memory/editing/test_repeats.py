"""What was taken back is no longer told by the messages that repeat it."""

import random
from datetime import UTC, datetime
from itertools import count

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.origin import Origin
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options
from tests.campaigns import seeds

MODEL = Options(origin=Origin("assistant"), caller=Caller(is_model=True))
CLAIM, QUESTION = "The staging database listens on port {}", "Which port does the staging database listen on?"
NUMBERS = count()


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def captured(db, *texts, session=None, at=None):
    """Store a coding session, and return the ids of its new messages."""
    turns = [Turn(str(next(NUMBERS)), folder="/shop", branch="main") for _ in texts[::2]]
    for place, text in enumerate(texts):
        turns[place // 2].add(Message(("user", "assistant")[place % 2], text, at or datetime.now(UTC)))
    Capture(db, session or f"session-{next(NUMBERS)}", is_here=False).store(turns)
    stored = db.execute("MATCH (m:Memory) WHERE m.content IN $texts RETURN m.id AS id ORDER BY id", {"texts": texts})
    return stored.column("id")


def by_hook(db, prompt, session=None):
    given = {"prompt": prompt, "current_project": "/shop", "branch": "main", "brief": True, "session": session}
    return db.execute(remind.statement, remind.statement_parameters(given), options=MODEL).rows[0][0]


def told(db, question=QUESTION):
    """Return what a model gets from the hook, from ``context`` and from ``recall``."""
    recalled = "CALL memory.recall($question) YIELD content, in_reply_to, reply, follow_up, successor RETURN "
    recalled += "in_reply_to.content, content, reply.content, follow_up.content, successor.content"
    results = db.execute(recalled, {"question": question}, options=MODEL).rows
    return [by_hook(db, question), db.memory.context(question, current_project="/shop").text, *map(str, results)]


def marked(db):
    return db.execute("MATCH (m)-[:REPEATS|STATED]->() RETURN DISTINCT m.content AS text ORDER BY text").column("text")


def said_and_stored(db, value=5544):
    id = db.memory.store(CLAIM.format(value), project="/shop").id
    captured(db, f"Our staging database listens on port {value}.", f"Noted, {value}.", "Add a test", "Added.")
    return id


def test_a_correction_marks_the_turn_and_its_echoes_but_not_the_correcting_turn(db):
    id = said_and_stored(db)
    assert "5544" in by_hook(db, QUESTION, "later")
    long_ago = datetime(2020, 1, 1, tzinfo=UTC)
    captured(db, "Run the migration", "Connected with psql -p 5544, and it ran.", session="later", at=long_ago)
    captured(db, "That is wrong: it is 6655, not 5544.", "I will use 6655.")
    updated = db.memory.update(id, CLAIM.format(6655))
    assert updated.repeats == 3 and "(3)" in updated.note
    assert not any("6655" in text for text in marked(db))
    assert all("5544" not in text.replace("6655, not 5544", "") for text in told(db))
    assert [memory.repeats for memory in db.memory.recall(limit=20) if memory.content == "Noted, 5544."] == [id]
    db.memory.undo(updated.transaction)
    assert not marked(db) and "Noted, 5544." in told(db)[0]


def test_a_session_that_was_given_the_memory_is_found_by_the_record(db, monkeypatch):
    monkeypatch.setattr("memoradb.memory.search.repeats.TURN_NS_MAX", 0)  # no session ran at the same time
    id = db.memory.store(CLAIM.format(5544), project="/shop").id
    by_hook(db, QUESTION, "given")
    captured(db, "Run the migration", "It ran on 5544.", session="given")
    captured(db, "Count the orders", "There are 5544.")
    db.memory.update(id, CLAIM.format(6655))
    assert marked(db) == ["It ran on 5544."]


def test_a_repetition_that_no_structure_links_comes_only_with_the_correction(db, monkeypatch):
    monkeypatch.setattr("memoradb.memory.search.repeats.TURN_NS_MAX", 0)
    db.memory.record_questions(False)
    db.memory.update(said_and_stored(db), CLAIM.format(6655))
    hook, context, *results = told(db)
    assert "5544" not in hook + context
    assert [result.rindex("6655") > result.rindex("5544") for result in results if "5544" in result] == [True]


@pytest.mark.parametrize("mode", ["retract", "archive", "hide"])
def test_a_removal_reaches_the_repetitions_and_reviving_brings_them_back(db, mode):
    id = said_and_stored(db)
    before = told(db)
    (forgotten,) = db.memory.forget(id, mode)
    assert forgotten.repeats == 2 and not forgotten.same and "5544" not in str(told(db))
    assert db.execute("MATCH (m:Memory {withheld: true}) RETURN count(*)").value() == (3 if mode == "hide" else 0)
    db.memory.revive([id])
    assert not marked(db) and told(db)[0] == before[0]


def test_a_short_reply_repeats_a_claim_together_with_its_prompt(db):
    id = db.memory.store("Priya owns the billing service.").id
    replies = ["That's Priya's service, so ask her.", "Noted. I'll send billing questions to Priya."]
    captured(db, "Who owns the billing service?", replies[0], "Priya owns the billing service now", replies[1])
    captured(db, "Who owns the billing service, again?", "Marcus owns it.", "Is Priya away?", "Priya is back soon.")
    captured(db, "So Priya owns the billing service?", "No, Marcus owns billing.")
    db.memory.forget(id, "retract")
    assert set(marked(db)) == {*replies, "Priya owns the billing service now", "So Priya owns the billing service?"}
    assert {memory.content for memory in db.memory.recent(limit=20) if memory.repeats == id} == set(marked(db))


def test_a_marked_message_that_is_put_right_is_given_again(db):
    db.memory.forget(said_and_stored(db), "retract")
    said = db.execute("MATCH (m:Memory) WHERE m.content STARTS WITH 'Our' RETURN m.id").value()
    db.memory.update(said, "Our staging database listens on port 6655.")
    assert marked(db) == ["Noted, 5544."] and "6655" in by_hook(db, QUESTION)


def test_a_successor_that_names_the_old_value_still_follows_the_messages(db):
    id = db.memory.store("Always squash commits when merging a pull request.").id
    captured(db, "How should I merge this pull request?", "Use a squash merge, as the team does.")
    db.memory.store("Always rebase when merging a pull request; never squash.", supersedes=[id])
    assert marked(db) == ["Use a squash merge, as the team does."]


def test_a_claim_without_a_number_is_found_by_its_words(db):
    id = db.memory.store("The user is allergic to cashews").id
    chat = ["I am allergic to cashews.", "Then leave them out.", "No, I am not allergic to cashews, but to sesame."]
    db.memory.add([{"role": ("user", "assistant")[place % 2], "content": text} for place, text in enumerate(chat)])
    db.memory.forget(id)
    assert marked(db) == chat[:1]


def test_what_was_replaced_is_given_on_request_with_its_successor(db):
    id = said_and_stored(db)
    stored = db.memory.store(CLAIM.format(6655), project="/shop", supersedes=id)
    latest = db.memory.update(stored.id, CLAIM.format(7766), mode="changed")
    hook, context, *results = told(db)
    assert stored.repeats == 2 and "5544" not in hook + context
    assert [result.endswith("7766')") for result in results if "5544" in result] == [True]
    db.memory.forget([latest.id, stored.id])
    assert "Noted, 5544." in told(db)[0]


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
    db.memory.update(id, new)
    assert marked(db) == expected


def test_a_locked_or_held_message_stays_and_the_reply_says_so(db):
    id = db.memory.store(CLAIM.format(5544)).id
    prompt, reply = captured(db, "Our staging database listens on port 5544.", "Noted, 5544.")
    db.memory.lock([prompt])
    db.memory.hold([reply])
    (forgotten,) = db.memory.forget(id, "hide")
    assert not marked(db) and forgotten.repeats is None and "locked or on hold (2)" in forgotten.note


def test_another_space_is_not_marked(db):
    id = db.memory.store(CLAIM.format(5544), space="ada").id
    db.memory.add([{"role": "user", "content": CLAIM.format(5544)}], space="bo")
    assert db.memory.update(id, CLAIM.format(6655)).repeats is None


def test_undoing_and_merging_dispute_nothing(db):
    stored = db.memory.store(CLAIM.format(5544))
    captured(db, "Our staging database listens on port 5544.", "Noted, 5544.")
    db.memory.undo(stored.transaction)
    ids = [db.memory.store(text).id for text in ("Staging has the port 5544", "The port of staging is 5544")]
    db.memory.merge(ids)
    assert not marked(db)


@seeds(quick=3, soak=300)
def test_after_any_history_a_value_that_was_taken_back_is_absent_or_followed_by_its_correction(seeds):
    subjects = ["staging database", "billing gateway", "search cluster"]
    questions = [f"Which port does the {subject} listen on?" for subject in subjects]
    for seed in seeds:
        chance, values = random.Random(seed), count(5_000, 7)
        with memoradb.open() as db:
            current, wrong, changes = {}, set(), []
            for subject in subjects:
                value = next(values)
                current[subject] = db.memory.store(f"The {subject} listens on port {value}", project="/shop").id, value
                captured(db, f"Our {subject} listens on port {value}.", f"Noted, {value}.")
            before, first = [told(db, question) for question in questions], dict(current)
            has_echoes = seed % 2
            for _ in range(5):
                if not current:
                    break
                subject = chance.choice(sorted(current))
                id, value = current.pop(subject)
                if has_echoes:
                    captured(db, f"Connect to the {subject}", f"Connected on {value}.")
                how, new = chance.choice(["correct", "correct", "changed", "retract", "archive", "hide"]), next(values)
                if how in ("correct", "changed"):
                    result = db.memory.update(id, f"The {subject} listens on port {new}", mode=how)
                    current[subject] = result.id, new
                else:
                    (result,) = db.memory.forget(id, how)
                changes.append(result.transaction)
                wrong.add((subject, value))
                if getattr(result, "restored", None):  # what it had replaced holds again
                    restored = db.memory.get(result.restored[0])
                    current[subject] = restored.id, int(restored.content.split()[-1])
                    wrong.discard((subject, current[subject][1]))
                for question in questions:
                    for text in told(db, question):
                        for own, old in (pair for pair in wrong if str(pair[1]) in text):
                            assert text.rfind(str(current[own][1])) > text.rfind(str(old)), (seed, text)
            for transaction in reversed(changes):
                db.memory.undo(transaction)
            assert not marked(db), seed
            for subject, question, earlier in zip(subjects, questions, before, strict=True):
                now = told(db, question)
                assert str(first[subject][1]) in now[0], seed
                assert has_echoes or now == earlier, seed
