"""A cut answer says so, a complete one does not, and the advice reaches every match."""

import re
from datetime import timedelta
from itertools import chain

import pytest

from memoradb.memory.writing.lines import without_own_text
from tests.memory.ranking.chats import FRIDAY, MONDAY, chat, opened, recalled, reminded

QUESTION = "How much did I spend on parking?"


@pytest.fixture
def db():
    with opened()[0] as database:
        for topic in "bees", "violins", "tides", "sourdough":
            database.memory.store(f"The user reads about {topic}.")
        yield database


def pay(memory, count, is_spoken, **options):
    texts = [f"I spent ${number}.25 on parking." for number in range(count)]
    at = [MONDAY + timedelta(minutes=number) for number in range(count)]
    if is_spoken:
        turns, a_chat = [(text, f"Noted: {text[8:]}") for text in texts], 1 + count // 10
        for start in range(0, count, a_chat):
            chat(memory, at[start], *chain(*turns[start : start + a_chat]), **options)
    else:
        items = [{"content": text, "at": time} for text, time in zip(texts, at, strict=True)]
        memory.store_all(items, similar=False, **options)
    return texts


def said_count(text):
    return int(found[1]) if (found := re.search(r"Incomplete: about (\d+) more", text)) else 0


@pytest.mark.parametrize("is_spoken", [False, True])
@pytest.mark.parametrize(("count", "words"), [(3, 500), (25, 60), (25, 200), (200, 500)])
def test_context_counts_what_it_lacks_and_its_advice_gets_all(db, is_spoken, count, words):
    texts = pay(db.memory, count, is_spoken)
    context = db.memory.context(QUESTION, words=words)
    lacking = sum(text not in context.text for text in texts)
    assert context.words <= words and said_count(context.text) == context.missing
    assert lacking * 0.8 <= context.missing <= lacking * 1.25
    assert without_own_text(context.text).strip() == ""
    if advice := re.search(r"words=(\d+)", context.text):
        whole = db.memory.context(QUESTION, words=int(advice[1]))
        assert all(text in whole.text for text in texts) and not whole.missing
    assert bool(advice) == (lacking > 0)


def test_payments_are_counted_beside_a_budget_that_matches_better(db):
    chat(db.memory, MONDAY, "My parking budget is $30 a week.", "Good luck.")
    texts = pay(db.memory, 40, is_spoken=True)
    context = db.memory.context("Am I within my parking budget?", words=200)
    assert "$30" in context.text and context.missing >= 0.8 * sum(text not in context.text for text in texts) > 0


def test_one_good_answer_among_weak_matches_is_complete(db):
    pay(db.memory, 60, is_spoken=False)
    db.memory.store("The parking permit for the harbour garage expires in June.")
    context = db.memory.context("When does the harbour garage parking permit expire?", words=40)
    assert context.left_out > 10 and "Incomplete" not in context.text


@pytest.mark.parametrize("price", ["", " for $400"])
@pytest.mark.parametrize("question", ["Who serviced the boiler in the flat?", "boiler flat"])
@pytest.mark.parametrize("limit", [1, 5, 10])
def test_weak_matches_that_are_alike_are_no_list_below_an_answer(db, price, question, limit):
    for hour, thing in enumerate("sofa lamp table rug shelf desk mirror bed chair wardrobe bench stool".split()):
        chat(db.memory, MONDAY + timedelta(hours=hour), f"I want a {thing} for the flat{price}.", "Good idea.")
    chat(db.memory, FRIDAY, "Hendry and Sons serviced the boiler in the flat.", "Good to know.")
    found, note = recalled(db, question, limit=limit)
    assert "Hendry" in found[0]["content"] and not note
    assert not db.memory.context(question, words=12 * limit).missing


@pytest.mark.parametrize("limit", [3, 10, 12])
def test_the_advised_call_gets_good_matches_that_rank_below_weak_ones(db, limit):
    texts = pay(db.memory, 12, is_spoken=False)
    for number in range(30):
        chat(db.memory, MONDAY + timedelta(hours=number), f"Is parking zone {number} open?")
    told = "You spent $7 on parking, says the receipt."
    chat(db.memory, FRIDAY, "Read this receipt.", told)
    found, note = recalled(db, QUESTION, limit=limit)
    skip, further = map(int, re.findall(r"`(?:skip|limit)` (\d+)", note))
    rest, note = recalled(db, QUESTION, skip=skip, limit=further)
    assert {memory["content"] for memory in found + rest} == {*texts, told} and not note


@pytest.mark.parametrize("is_spoken", [False, True])
@pytest.mark.parametrize(("count", "limit"), [(4, 10), (10, 10), (14, 10), (14, 3), (130, 60)])
@pytest.mark.parametrize("question", [QUESTION, None])
def test_a_model_that_pages_while_it_is_told_to_gets_every_match(db, question, is_spoken, count, limit):
    texts, seen, pages = pay(db.memory, count, is_spoken), [], 0
    while True:
        found, note = recalled(db, question, limit=limit, skip=pages * limit)
        seen += [memory["content"] for memory in found]
        seen += [memory["in_reply_to"]["content"] for memory in found if memory["in_reply_to"]]
        pages += 1
        if not note:
            break
        assert found and (not question or said_count(note) >= 0.8 * len(set(texts) - set(seen)) > 0)
    assert set(texts) <= set(seen)


@pytest.mark.parametrize(("count", "is_cut"), [(4, False), (14, True), (200, True)])
def test_a_reminder_says_that_it_is_cut(db, count, is_cut):
    texts = pay(db.memory, count, is_spoken=False)
    text = reminded(db, QUESTION)
    lacking = sum(one not in text for one in texts)
    assert bool(lacking) == is_cut and 0.9 * lacking <= said_count(text) <= 1.1 * lacking
    assert without_own_text(text).strip() == ""


@pytest.mark.parametrize("count", [3, 150])
@pytest.mark.parametrize("barrier", ["space", "metadata", "hidden", "until"])
def test_a_count_has_only_what_its_reader_may_see(db, barrier, count):
    own = {"metadata": {"user": "ada"}} if barrier == "metadata" else {}
    texts = pay(db.memory, count, is_spoken=False, **own)
    others = [{"content": f"I spent ${number}.75 on parking."} for number in range(20)]
    stored = db.memory.store_all(others, similar=False, **({"space": "bo"} if barrier == "space" else {}))
    if barrier == "hidden":
        db.memory.forget([memory.id for memory in stored], mode="hide")
    selection = own | ({"until": "2026-03-12"} if barrier == "until" else {})
    context = db.memory.context(QUESTION, **selection)
    assert context.missing <= 1.05 * sum(text not in context.text for text in texts)
    assert said_count(recalled(db, QUESTION, **selection)[1]) == max(0, count - 10)


def test_a_day_with_many_memories_and_none_of_the_words_is_counted(db):
    texts = pay(db.memory, 130, is_spoken=False)
    context = db.memory.context("Write my standup for last Monday")
    assert context.missing == pytest.approx(sum(text not in context.text for text in texts), rel=0.1)


@pytest.mark.gate  # a cut listing must say how much it lacks
def test_a_listing_counts_the_memories_that_it_has_not_read(db):
    db.memory.store_all([{"content": f"Use port {number}.", "type": "decision"} for number in range(60)], similar=False)
    found, note = recalled(db, "List all decisions", limit=5)
    assert (len(found), said_count(note)) == (5, 55)
