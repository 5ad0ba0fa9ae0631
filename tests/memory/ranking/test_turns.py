"""Recall in captured sessions gives answers, with the words around them."""

import pytest

import memoradb
from bench.memory.vectors import await_vectors
from tests.memory.ranking.captured_sessions import CORRECTION, LINT, MORE, PLAN, captured, linting, rounding


def texts(found):
    return [memory.content for memory in found]


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def test_a_prompt_stands_for_its_answer_and_narration_comes_last(db):
    prompt, narration, answer = linting(db)
    found = db.memory.recall("How do I run the linter?")
    assert [memory.id for memory in found] == [answer, narration]
    assert (found[0].in_reply_to.id, found[0].speaker, found[0].session) == (prompt, "assistant", "captured:lint")
    assert found[0].why.startswith("answers a prompt")


def test_a_short_answer_without_marks_is_found_behind_narration(db):
    captured(db, "s", ("user", "Which port is it?"), ("assistant", "Looking."), ("assistant", "8042."), ("user", "Ta"))
    first = db.memory.recall("Which port is it?")[0]
    assert (first.content, first.in_reply_to.content, first.reply.content) == ("8042.", "Which port is it?", "Ta")


def test_stored_memories_come_before_answers_and_those_before_orders(db):
    captured(db, "order", ("user", "Deploy the shop"))
    captured(db, "answer", ("user", "And now?"), ("assistant", f"Deploy the shop with `ship`.{MORE}", True))
    db.memory.store("Deploy the shop only on Mondays")
    assert [memory.speaker for memory in db.memory.recall("deploy the shop")] == [None, "assistant", "user"]


def test_a_correction_is_found_itself_and_comes_with_the_plan_that_it_refuses(db):
    rounding(db)
    first = db.memory.recall("How does the ledger round?")[0]
    assert (first.content, first.reply.content) == (CORRECTION, "Changed.")
    found = db.memory.recall("The refund export rounds totals differently")
    assert [memory.reply.content for memory in found if memory.content == PLAN] == [CORRECTION]


def test_an_answer_does_not_match_by_the_words_of_narration_or_of_another_turn(db):
    first = ("user", "Rename it"), ("assistant", "Now the linter."), ("assistant", f"Renamed.{MORE}", True)
    captured(db, "s", *first, ("user", "And the walrus?"), ("assistant", "Asleep."))
    assert texts(db.memory.recall("linter")) == ["Now the linter."]
    assert texts(db.memory.recall("walrus")) == ["Asleep."]


def test_a_prompt_that_is_near_in_meaning_stands_for_its_answer():
    def embed(texts):
        return [[1.0, 0.0] if text in ("How do I run the linter?", "style?") else [0.0, 1.0] for text in texts]

    with memoradb.open(embedder=embed) as db:
        prompt, _, answer = linting(db)
        rounding(db)
        await_vectors(db)
        found = [memory.id for memory in db.memory.recall("style?")]
        assert answer in found and prompt not in found


def test_a_filter_holds_for_the_answer_too(db):
    linting(db)
    (found,) = db.memory.recall("How do I run the linter?", speaker="user")
    assert (found.speaker, found.reply.content) == ("user", LINT)


@pytest.mark.parametrize("mode", ["retract", "archive", "hide"])
def test_a_forgotten_message_is_neither_given_nor_quoted(db, mode):
    db.memory.forget([linting(db)[2], rounding(db)[2]], mode=mode)
    for question in ("How do I run the linter?", "invoice export", None):
        found = str(db.memory.recall(question))
        assert "make tidy" not in found and "half down" not in found


def test_what_a_user_told_a_chatbot_stays_the_result_and_comes_with_its_turn(db):
    linting(db)
    db.memory.add([{"role": "user", "content": "I keep bees"}, {"role": "assistant", "content": "Bees need room"}])
    found = db.memory.recall("bees")
    assert texts(found) == ["I keep bees", "Bees need room"]
    assert "assistant" in found[1].parts and found[1].in_reply_to.content == "I keep bees"
    assert found[0].reply.content == "Bees need room"


def test_pages_follow_each_other(db):
    for number in range(12):
        captured(db, number, ("user", f"Is heron {number} grey?"), ("assistant", f"Heron {number} is.{MORE}", True))
    for question in ("Is the heron grey?", None):
        pages = [memory.id for skip in (0, 5, 10) for memory in db.memory.recall(question, limit=5, skip=skip)]
        assert pages == [memory.id for memory in db.memory.recall(question, limit=20)] and len(pages) == 12


def test_the_own_session_is_left_out_until_it_is_compacted(db):
    linting(db)
    assert db.memory.recall("linter", current_session="lint") == db.memory.recall(current_session="lint") == []
    assert LINT in texts(db.memory.recall("linter", current_session="other"))
    db.memory.briefing(session="lint", compacted=True)
    db.memory.store("Now the linter is slow", speaker="user", session="captured:lint", at="2999-01-01")
    found = texts(db.memory.recall("linter", current_session="lint"))
    assert LINT in found and "Now the linter is slow" not in found


def test_a_list_has_stored_memories_first_and_no_narration(db):
    db.memory.store("Old and here", at="2020-01-01", project="here")
    db.memory.store("Newer but elsewhere", at="2021-01-01", project="there")
    linting(db)
    assert texts(db.memory.recall(current_project="here")) == ["Old and here", "Newer but elsewhere", LINT]
    assert texts(db.memory.recall(since="2020-06-01", until="2022-01-01")) == ["Newer but elsewhere"]
    assert db.memory.recall("") == []
