"""Recall on natural-language questions."""

import numpy as np
import pytest

from memoradb.core.temporal.datetimes import DateTime
from memoradb.memory.embed.embedder import FunctionEmbedder
from memoradb.memory.embed.upkeep import VectorUpkeep
from memoradb.memory.layer import MemoryLayer
from tests.memory.ranking.stores import Memory, closing_stores, recall, stored

__all__ = ["closing_stores"]  # a fixture


def said(*lines: str, speaker: str = "Ann", session: int | None = 1, first: int = 1, day: int = 0) -> list[Memory]:
    """Build consecutive memories of one speaker."""
    at = DateTime(day, 0, 0) if day else None
    return [
        Memory(first + i, line, speaker, None, session, first + i - 1 if i and session else None, at)
        for i, line in enumerate(lines)
    ]


def best(question: str, *memories: Memory, now: DateTime | None = None) -> str:
    """Return the text of the top hit."""
    return recall(stored(memories), question, now=now).hits[0].passage.text


def test_an_answer_is_found_by_the_question_before_it():
    memories = said("What is your dog called?", "Rex!", "Nice weather.", "Indeed.")
    hits = recall(stored(memories), "How is the dog called?").hits
    assert [(hit.slot, round(hit.parts["text"], 3)) for hit in hits] == [(1, 1.0), (2, 0.7), (3, 0.3)]
    assert hits[1].why == "was said next to a match; its session is about this"


def test_a_long_text_is_returned_by_the_passage_that_matters():
    filler = "Nothing of note happened in the garden on that grey and quiet afternoon.\n" * 20
    assert "umbrella" in best("Where is my umbrella?", *said(filler + "The umbrella is in the car.\n" + filler))
    assert len(best("umbrella", *said(filler + "The umbrella is in the car.\n" + filler)).split()) <= 80


@pytest.mark.parametrize(
    ("question", "now"),
    [
        ("What did you do on 10 June 2024?", None),
        ("What happened on 2024-06-10?", None),
        ("What did we do yesterday?", DateTime(19885, 0, 0)),
        ("What did we do two days ago?", DateTime(19886, 0, 0)),
    ],
)
def test_a_date_in_the_question_finds_what_was_said_then(question, now):
    memories = [
        *said("We did the shopping.", day=19800),
        *said("We went to the lake.", first=2, session=2, day=19884),
        *said("We did nothing.", first=3, session=3, day=19920),
    ]
    assert best(question, *memories, now=now) == "We went to the lake."


def test_the_one_who_is_named_comes_first_and_a_name_alone_finds_what_they_said():
    memories = [*said("I like tea."), *said("I like tea too.", speaker="Bo Li", first=2, session=2)]
    assert best("Does Ann like tea?", *memories) == "I like tea."
    assert best("does bo like tea?", *memories) == "I like tea too."
    assert [hit.slot for hit in recall(stored(memories), "What of Bo?").hits] == [2]


def test_a_name_that_is_a_word_counts_as_a_name_only_with_a_capital():
    memories = [*said("The plan is ready.", speaker="Will"), *said("The plan is ready now.", first=2, session=2)]
    assert "speaker" in recall(stored(memories), "What did Will plan?").hits[0].parts
    assert "speaker" not in recall(stored(memories), "what will be the plan?").hits[0].parts


def test_people_count_more_than_assistants_unless_the_question_is_about_answers():
    memories = [
        *said("I want to bake bread at home."),
        *said("Bake bread at 230 degrees: bread needs heat.", speaker="assistant", first=2, session=2),
    ]
    assert best("How do I bake bread?", *memories) == memories[0].text
    assert best("At which heat did you say to bake bread?", *memories) == memories[1].text


def test_a_question_for_a_time_prefers_what_names_one():
    memories = said("The trip was great.", "The trip was last week.", session=None)
    assert best("When was the trip?", *memories) == "The trip was last week."


def test_what_holds_from_then_on_comes_before_what_was_once():
    memories = said("Always write dates as numbers please.", "She wrote the dates as numbers once.", session=None)
    assert best("How to write dates?", *memories) == memories[0].text


@pytest.mark.parametrize(
    ("text", "question"),
    [
        ("我昨天去了东京看朋友。", "东京"),
        ("昨日、東京で猫を見ました。", "猫"),
        ("어제 서울에서 친구를 만났습니다.", "서울"),
        ("เมื่อวานฉันไปกรุงเทพ", "กรุงเทพ"),
        ("Ich war gestern in der Straße.", "STRASSE"),
        ("Nous étions au café.", "cafe"),
        ("नमस्ते, मैं दिल्ली में रहता हूँ", "दिल्ली"),
        ("Вчера я был в гостях", "ГОСТЯХ"),
        ("Call parseDate() first.", "how to parse a date"),
        ("see user_account_id", "account"),
    ],
)
def test_words_are_found_in_any_script_and_in_names_of_code(text, question):
    memories = said("Something else altogether.", text, "その他のこと", session=None)
    found = recall(stored(memories), question)
    assert found.hits[0].slot == 2
    assert found.fit == 1.0


def test_with_an_embedder_a_text_is_found_by_its_meaning_alone():
    def embed(text: str) -> np.ndarray:
        asked.append(text)
        return np.array([1, 0] if "dog" in text.lower() or "hound" in text else [0, 1], np.float32)

    asked: list[str] = []
    texts = ["A hound barks.", *(f"Number {i} of the garden." for i in range(9))]
    index = stored([Memory(i, text, "Ann") for i, text in enumerate(texts)])
    embedder = FunctionEmbedder(lambda texts: list(map(embed, texts)))
    VectorUpkeep(index, embedder).step()
    assert index.execute("SHOW VECTOR INDEXES YIELD name").value() == "memory_embedding"
    (hit,) = recall(index, "Ann's dog?", layer=MemoryLayer(embedder)).hits[:1]
    assert asked[-1] == "dog?"
    assert (hit.slot, hit.why) == (0, "said by Ann; near in meaning")
    assert hit.parts["meaning"] == pytest.approx(0.3)
    assert recall(index, "the dog?").hits == []


def test_fit_tells_what_was_spoken_of_from_what_was_not():
    index = stored(said("We went skiing in Norway.", "The dog has a cold.", "Dinner was late again."))
    assert recall(index, "Did we like skiing in Norway?").fit > 0.4
    assert recall(index, "Which guitar did the dentist recommend?").fit == 0.0
