"""Facts get the room before small talk, and equal texts come once."""

import random
from datetime import timedelta

import pytest

from tests.memory.ranking.chats import MONDAY, SATURDAY, chat, opened, recalled, reminded

LANGUAGES = {
    "English": (
        "I walked {} steps.",
        ["Hello!", "Hello! How many steps did you take?", "Not sure, nice to chat.", "Nice to chat too.", "See you."],
        "How many steps did I take?",
    ),
    "German": (
        "Ich bin {} Schritte gelaufen.",
        [
            "Hallo!",
            "Hallo! Wie viele Schritte waren es?",
            "Keine Ahnung, nettes Gespräch.",
            "Nettes Gespräch.",
            "Tschüss.",
        ],
        "Wie viele Schritte waren es?",
    ),
}
BRIEFING = "Give me my morning briefing on the weather."


@pytest.fixture
def db():
    with opened()[0] as database:
        yield database


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("language", LANGUAGES)
def test_facts_get_the_room_before_evasions_and_farewells(db, language, seed):
    (fact, talk, question), chance = LANGUAGES[language], random.Random(seed)
    facts = [fact.format(steps) for steps in chance.sample(range(3_000, 15_000), 7)]
    chats = [[text, "Ok."] for text in facts] + [talk] * 12
    for hour, texts in enumerate(chance.sample(chats, len(chats))):
        chat(db.memory, MONDAY + timedelta(hours=hour), *texts)
    text = db.memory.context(question, words=150).text
    assert all(one in text for one in facts)


@pytest.mark.parametrize("answer", ["Yes.", "Yes, the sofa.", "No, I would rather keep the old grey sofa."])
def test_a_short_answer_keeps_its_question(db, answer):
    chat(db.memory, MONDAY, "Hello", "Shall I order the green sofa from Lund?", answer, "Fine.")
    for words in 45, 500:
        text = db.memory.context("sofa", words=words).text
        assert "from Lund?" in text or answer not in text
    assert answer in text


def test_a_quoted_conversation_keeps_its_changes_rather_than_its_farewell(db):
    farewell = ["Thanks, that was helpful, goodbye.", "Glad it was helpful, goodbye."]
    for day in range(30):
        chat(
            db.memory,
            MONDAY - timedelta(days=day + 1),
            f"Tell me about comet {day}.",
            f"Comet {day} is icy.",
            *farewell,
        )
    start = ["Draft the invitation for the Harlow regatta dinner.", "Whom shall the invitation name?"]
    changes = ["Name Odile, Priya and Wendell.", "Named. Anything else?", "Take Wendell off again.", "Anything else?"]
    chat(db.memory, MONDAY, *start, *changes, *farewell)
    for words in range(60, 200, 10):
        text = db.memory.context("Write the invitation for the Harlow regatta dinner", words=words).text
        assert "Take Wendell off" in text or ("goodbye" not in text and "Odile" not in text)
    assert "Take Wendell off" in text


@pytest.mark.parametrize("count", [12, 120])
def test_equal_texts_come_once_with_their_number_and_days(db, count):
    for day in range(count):
        chat(db.memory, SATURDAY - timedelta(days=count - day), BRIEFING)
    chat(db.memory, MONDAY, "Tell the weather in Celsius, please.")
    days = [str((SATURDAY - timedelta(days=count - day)).date()) for day in range(count)]
    days = days if count == 12 else [f"{days[0]}/{days[-1]}"]
    for text in db.memory.context("weather briefing").text, reminded(db, "What about my weather briefing?"):
        assert text.count(BRIEFING) == 1 and f"said {count} times: {','.join(days)}" in text
        assert "Incomplete" not in text
    (first, second), note = recalled(db, "weather briefing")
    assert (first["times"], first["days"], str(first["at"])[:10], note) == (count, days, "2026-03-13", "")
    assert "Celsius" in second["content"]
    assert {found.content for found in db.memory.recall("weather briefing")} == {BRIEFING}  # a program gets each


def test_only_the_copies_that_are_selected_and_of_the_date_are_counted(db):
    paid = "I paid $5 for parking."
    for hour in range(30):
        chat(db.memory, MONDAY - timedelta(days=10, hours=hour), paid)
        chat(db.memory, MONDAY + timedelta(hours=hour), paid, **({"space": "bo"} if hour % 3 else {}))
    assert [found["times"] for found in recalled(db, "parking")[0]] == [40]
    assert [found["times"] for found in recalled(db, "parking", since="2026-03-09")[0]] == [10]
    assert [found["times"] for found in recalled(db, "What did I pay for parking since Monday?")[0]] == [10, 30]


def test_equal_answers_to_different_questions_stay_apart(db):
    for day, drug in enumerate(["sertraline", "atorvastatin"]):
        chat(db.memory, MONDAY + timedelta(days=day), "Hello", f"How much {drug} do you take?", "20 mg.", "Ok.")
    text = db.memory.context("20 mg").text
    assert text.count("20 mg.") == 2 and "sertraline" in text and "atorvastatin" in text


def test_a_chat_of_only_yes_and_thanks_is_no_trouble(db):
    for hour in range(20):
        chat(db.memory, MONDAY + timedelta(hours=hour), "yes", "thanks", "thanks", "yes")
    for question in "yes", "thanks", "Wie viel habe ich ausgegeben?", "我花了多少钱":
        assert db.memory.context(question).words <= 500


def test_no_page_gives_a_repeated_text_without_its_number(db):
    for day in range(12):
        chat(db.memory, MONDAY - timedelta(days=20 - day), f"I spent ${day + 20} on the parking garage.", "Noted.")
    for day in range(3):
        chat(db.memory, MONDAY + timedelta(days=day), "The garage machine swallowed my coin again.", "Noted.")
    pages = [recalled(db, "parking garage", limit=5, skip=skip)[0] for skip in range(0, 30, 5)]
    assert [found["times"] for page in pages for found in page if "coin" in found["content"]] == [3]
