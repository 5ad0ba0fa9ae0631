"""The best memories do not depend on how many passages are read or selected."""

import random

import pytest

import memoradb

WORDS = "kayak river paddle tent lantern compass always never yesterday".split()


@pytest.fixture
def memory():
    with memoradb.open() as db:
        yield db.memory


@pytest.mark.parametrize("seed", range(3))
def test_a_short_list_begins_like_the_whole_although_few_texts_are_read(memory, seed):
    chance = random.Random(seed)

    def sentence():
        return " ".join(chance.choices(WORDS, [9, 9, 9, 9, 9, 9, 1, 1, 1], k=chance.randint(4, 9))) + "."

    texts = [" ".join(sentence() for _ in range(chance.choice((1, 1, 60)))) for _ in range(60)]
    memory.store_all([{"content": text} for text in texts])
    for word in WORDS[:6]:
        # The short list comes first, because reading a text lowers its upper bound for later recalls.
        short, whole = (memory.recall(f"When was the {word} there?", limit=limit) for limit in (3, 100))
        assert [(hit.id, hit.score) for hit in short] == [(hit.id, hit.score) for hit in whole[:3]]


def test_the_passages_of_one_long_text_leave_room_for_memories_with_a_commoner_word(memory, monkeypatch):
    monkeypatch.setattr("memoradb.memory.selecting.corpus.SMALL_ROWS_MAX", 0)
    monkeypatch.setattr("memoradb.memory.ranking.preselection.CANDIDATES", 8)
    monkeypatch.setattr("memoradb.memory.ranking.preselection.POSTINGS_MIN", 1)
    long = memory.store("The kayak lay on the bank beside the old mill for a week. " * 800)
    memory.store_all([{"content": f"river {number}"} for number in range(600)])
    found = memory.recall("kayak river", limit=4)
    assert len(found) == 4 and found[0].id == long.id


@pytest.mark.parametrize(("question", "counts_less"), [("Which tent?", True), ("Which tent did you suggest?", False)])
def test_a_reply_counts_less_unless_the_question_asks_for_one(memory, question, counts_less):
    memory.store("The green tent is lighter.", speaker="assistant")
    (hit,) = memory.recall(question)
    assert ("assistant" in hit.parts) == counts_less


def test_reading_goes_on_past_better_matches_that_turn_out_to_name_no_time(memory):
    dated = memory.store("kayak trip yesterday evening")
    memory.store_all([{"content": f"kayak trip x{letter}"} for letter in "abcdefghijklmnopqrstuvwxyz"])
    assert memory.recall("When was the kayak trip?", limit=1)[0].id == dated.id


def test_a_worse_passage_that_is_read_later_does_not_replace_the_best_one(memory):
    filler = "The old mill stands beside the quiet water. " * 60
    memory.store(f"Kayak, kayak, kayak, kayak. {filler} Kayak, kayak, kayak. {filler}")
    first, again = (memory.recall("When was the kayak there?") for _ in range(2))
    assert first == again and first[0].passage[0] == 0
