"""``context(recent=True)`` gives a user's newest turns, whatever the question, and nobody else's."""

import pytest

import memoradb

INTRODUCTION = "Hi, I'm Ada. I'm vegetarian and I live in Porto."
QUESTIONS = ("What's my name?", "Who am I?", "What did we talk about last time?", "What do you know about me?")


def chat(db, prompt, reply="Noted.", space="ada", **options):
    messages = [{"role": "user", "content": prompt}, {"role": "assistant", "content": reply}]
    return db.memory.add(messages, space=space, **options).ids


@pytest.fixture
def db():
    with memoradb.open() as database:
        chat(database, INTRODUCTION, session="first")
        chat(database, "I keep bees.", space="bo", session="first")
        yield database


@pytest.mark.parametrize("question", [*QUESTIONS, "Where do I live?"])
def test_a_question_gets_the_users_own_words_once(db, question):
    for memory, options in (
        (db.restricted("ada").memory, {}),
        (db.memory, {"space": "ada"}),
        (db.memory, {"space": "ada", "spaces": ["bo"]}),
    ):
        context = memory.context(question, recent=True, **options)
        assert context.text.count(INTRODUCTION) == 1 and "bees" not in context.text
        assert context.fit == memory.context(question, **options).fit


@pytest.mark.parametrize(
    "options",
    [
        {"spaces": ["ada", "bo"]},
        {},
        {"space": "ada", "session": "other"},
        {"space": "ada", "until": "2020-01-01"},
        {"space": "ada", "speaker": "assistant"},
        {"space": "ada", "metadata": {"shop": 1}},
        {"space": "ada", "project": "shop"},
        {"space": "ada", "statuses": ["archived"]},
    ],
)
def test_the_selection_applies(db, options):
    assert "Porto" not in db.memory.context("Who am I?", recent=True, **options).text


@pytest.mark.parametrize("words", [0, 20, 40, 100, 500])
def test_the_newest_turns_come_first_within_the_budget(db, words):
    for number in range(12):
        chat(db, f"Errand {number}.", "Very well. " * 200, session=f"day {number % 2}")
    context = db.memory.context("Who am I?", recent=True, space="ada", words=words)
    given = [f"Errand {number}." in context.text for number in range(12)]
    assert context.words <= words and given == sorted(given)
    assert given[-1] or words < 40


def test_only_current_turns_of_add_are_given_and_corrections_follow(db):
    db.memory.forget(chat(db, "I earn 91000."), mode="hide")
    db.memory.store("I play the oboe.", speaker="user", session="stored", space="ada")
    db.memory.update(db.memory.store("Ada lives in Porto", space="ada").id, "Ada lives in Leeds")
    text = db.memory.context("Who am I?", recent=True, space="ada").text
    assert "91000" not in text and "oboe" not in text
    assert text.index("Porto") < text.index("Leeds")
