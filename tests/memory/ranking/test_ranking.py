"""Properties of the ranking, on small random stores whose tiny vocabulary causes many ties."""

import math
import random
from collections import Counter, defaultdict
from typing import Any, cast

import pytest

import memoradb
from memoradb.core.temporal.datetimes import DateTime
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.ranking import ranking
from memoradb.memory.ranking.later import BEYOND
from memoradb.memory.ranking.ranking import WEIGHTS
from memoradb.memory.ranking.searching import Recalled
from memoradb.memory.schema import SCHEMA, TEXT_INDEX
from memoradb.memory.selecting.corpus import Corpus
from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.text.passages import passages
from memoradb.storage.text.scoring import Scorer
from tests.memory.ranking.stores import EVERYTHING, Memory, closing_stores, recall, stored

__all__ = ["closing_stores"]  # a fixture

THINGS = "ski trip lake dog vet guitar lesson 東京 naïve parseDate".split()
WORDS = (*THINGS, *"always yesterday June Ann the of not".split())
SPEAKERS = (None, "Ann", "Bo Li", "assistant")


def a_store(chance: random.Random, count: int = 60) -> list[Memory]:
    made: list[Memory] = []
    session = None
    for number in range(count):
        before = made[-1] if made and session is not None else None
        if chance.random() < 0.2:
            session, before = chance.choice((None, 1000 + number)), None
        long = chance.random() < 0.1
        words = chance.choices(WORDS, k=chance.randint(90, 300) if long else chance.randint(0, 12))
        made.append(
            Memory(
                id=100 + number,
                text=" ".join(words) + ".",
                speaker=chance.choice(SPEAKERS),
                session=session,
                after=None if before is None else before.id,
                at=chance.choice((None, DateTime(19500 + number, 0, 0))),
                labels=chance.choice(((), ("Fact",), ("Fact", "Pinned"), ("Preference",))),
                status=chance.choice(("active", "active", "archived")),
                importance=chance.randint(1, 5),
            )
        )
    return made


def questions(chance: random.Random, count: int = 12) -> list[str]:
    openings = ("", "When did Ann ", "Did you ", "What did Bo say on 3 June 2023 of ")
    return [chance.choice(openings) + " ".join(chance.choices(WORDS, k=chance.randint(1, 4))) for _ in range(count)]


def answers(index, chance: random.Random, filters: dict = EVERYTHING) -> list[Recalled]:
    return [recall(index, question, 100, filters) for question in questions(chance)]


def plain_text_and_session(memories: list[Memory], question: str) -> dict[int, tuple[float, float]]:
    """Compute the ``text`` and ``session`` scores of each memory's best passage naively, as a reference."""
    rows, order = [], {}
    for memory in memories:
        for start, stop in passages(memory.text):
            rows.append((memory, Counter(analyzer("conversation")(memory.text[start:stop]))))
            order.setdefault(memory.id, []).append(len(rows) - 1)
    before = {}
    for memory in memories:
        own = order[memory.id]
        before |= dict(zip(own[1:], own, strict=False))
        if memory.after in order:
            before[own[0]] = order[memory.after][-1]
    after = {first: second for second, first in before.items()}
    length = sum(bag.total() for _, bag in rows) / len(rows)
    text = [0.0] * len(rows)
    for word in dict.fromkeys(analyzer("conversation")(question)):
        holding = sum(word in bag for _, bag in rows)
        idf = math.log(1 + (len(rows) - holding + 0.5) / (holding + 0.5))
        own = [idf * 2.2 * bag[word] / (bag[word] + 1.2 * (0.25 + 0.75 * bag.total() / length)) for _, bag in rows]
        for row in range(len(rows)):
            beside = ((before.get(row), 0.7), (after.get(row), 0.4), (before.get(before.get(row)), 0.3))
            text[row] += max(own[row], *(share * own[other] for other, share in beside if other is not None), 0.0)
    sessions = defaultdict(list)
    for (memory, _), value in zip(rows, text, strict=True):
        sessions[memory.session or -memory.id].append(value / (max(text) or 1.0))
    means = {session: sum(sorted(values)[-3:]) / min(3, len(values)) for session, values in sessions.items()}
    return {
        memory.id: (
            max(text[row] for row in order[memory.id]) / (max(text) or 1.0),
            means[memory.session or -memory.id] / (max(means.values()) or 1.0),
        )
        for memory in memories
    }


@pytest.mark.parametrize("seed", range(3))
def test_text_and_session_are_what_the_plain_formula_says(seed, monkeypatch):
    monkeypatch.setitem(WEIGHTS, "standing", 0.0)
    chance = random.Random(seed)
    memories = a_store(chance)
    index = stored(memories)
    for _ in range(5):
        question = " ".join(chance.choices(THINGS, k=chance.randint(1, 4)))
        expected = plain_text_and_session(memories, question)
        found = {hit.slot: hit.parts for hit in recall(index, question, 100, EVERYTHING).hits}
        for id, (text, session) in expected.items():
            parts = found.get(id, {})
            assert parts.get("text", 0.0) == pytest.approx(text), (question, id)
            assert parts.get("session", 0.0) == pytest.approx(0.6 * session * (text > 0)), (question, id)


@pytest.mark.parametrize("seed", range(3))
def test_parts_add_up_to_the_score_and_stay_within_their_weights(seed):
    chance = random.Random(seed)
    index = stored(a_store(chance))
    for found in answers(index, chance):
        assert 0 <= found.fit <= 1
        for hit in found.hits:
            assert hit.score == pytest.approx(sum(hit.parts.values()))
            for part, share in hit.parts.items():
                assert 0 < share / WEIGHTS[part] <= 1
        assert [hit.score for hit in found.hits] == sorted((hit.score for hit in found.hits), reverse=True)


@pytest.mark.parametrize("seed", range(4))
def test_an_index_that_was_changed_step_by_step_equals_one_built_at_once(seed):
    chance = random.Random(seed)
    to_come, held = a_store(chance), {}
    chance.shuffle(to_come)
    index = stored([])
    while to_come:
        count = chance.choice((1, 1, 2, 20))
        new, to_come = to_come[:count], to_come[count:]
        gone = chance.sample(sorted(held), min(len(held), chance.choice((0, 0, 1, 3))))
        for id in gone:
            del held[id]
        edited = [held[id] for id in chance.sample(sorted(held), min(len(held), chance.choice((0, 1, 3))))]
        edited = [Memory(m.id, m.text[::2], "Ann", None, m.session, m.after, m.at, m.labels) for m in edited]
        batch = [*new, *edited]
        chance.shuffle(batch)
        held |= {memory.id: memory for memory in batch}
        index = stored(batch, index, gone)
    asked = random.Random(seed).random()
    stepwise = answers(index, random.Random(asked))
    index.execute("DROP INDEX memory_text")
    index.execute(SCHEMA[TEXT_INDEX])
    assert stepwise == answers(index, random.Random(asked))


@pytest.mark.parametrize("seed", range(3))
def test_what_came_later_does_not_change_an_older_state_nor_a_branch_of_it(seed):
    chance = random.Random(seed)
    first, second, third = (a_store(chance, 30) for _ in range(3))
    second = [Memory(m.id + 50, m.text, m.speaker, None, m.session, m.after) for m in second]
    third = [Memory(m.id + 20, m.text, m.speaker, None, m.session, m.after) for m in third]
    db = stored(first)
    old, branch = db.storage.snapshot(), db.begin()
    before = answers(old, random.Random(seed))
    after = answers(stored(second, db), random.Random(seed))
    stored(third, branch, [first[0].id])
    alone = stored(third, stored(first), [first[0].id])
    assert answers(cast(Any, branch)._begun.view, random.Random(seed)) == answers(alone, random.Random(seed))
    assert answers(old, random.Random(seed)) == before
    assert answers(db, random.Random(seed)) == after


@pytest.mark.parametrize("seed", range(3))
def test_a_filter_finds_what_is_left_of_everything_found(seed):
    chance = random.Random(seed)
    memories = {memory.id: memory for memory in a_store(chance)}
    session = max(memory.session or 0 for memory in memories.values())
    index = stored(list(memories.values()))
    noon = DateTime(19530, 0, 0)
    cases = [
        (dict(EVERYTHING, types=("Fact",)), lambda m: "Fact" in m.labels),
        (dict(EVERYTHING, speaker="ann"), lambda m: m.speaker == "Ann"),
        (dict(EVERYTHING, speaker="nobody"), lambda m: False),
        (dict(EVERYTHING, session=session), lambda m: m.session == session),
        (dict(EVERYTHING, since=noon), lambda m: m.at is not None and m.at.days >= noon.days),
        (dict(EVERYTHING, until=noon), lambda m: m.at is not None and m.at.days < noon.days),
        (dict(EVERYTHING, importance=4), lambda m: m.importance >= 4),
    ]
    for filters, holds in cases:
        for question in questions(chance, 4):
            everything = recall(index, question, 1000, EVERYTHING).hits
            found = recall(index, question, 5, filters).hits
            assert found == [hit for hit in everything if holds(memories[hit.slot])][:5], (filters, question)


@pytest.mark.parametrize("seed", range(3))
def test_memories_in_other_states_are_as_if_they_were_not_there(seed):
    chance = random.Random(seed)
    memories = a_store(chance)
    index = stored(memories)
    # As if their source were removed. Archiving alone also keeps out the messages that say nothing else.
    index.execute("MATCH (m:Memory {status: 'archived'}) SET m.removed = true")
    current = stored([memory for memory in memories if memory.status == "active"])
    for question in questions(chance):
        assert recall(index, question, 100) == recall(current, question, 100, EVERYTHING)


@pytest.mark.parametrize("is_small", [True, False])
def test_another_space_changes_no_score_and_no_fit(is_small, monkeypatch):
    if not is_small:
        monkeypatch.setattr("memoradb.memory.selecting.corpus.SMALL_ROWS_MAX", 0)
    chance = random.Random(0)
    asked = questions(chance)

    def fill(db, space):
        for number in range(30):
            text = " ".join(chance.choices(WORDS, k=chance.randint(2, 12)))
            db.memory.store(text, space=space, speaker=chance.choice(SPEAKERS), session=f"chat-{number // 10}")

    def scores(db):
        found = [db.memory.recall(question, space="ours") for question in asked]
        return [[(hit.id, hit.score, hit.parts, hit.fit) for hit in hits] for hits in found]

    with memoradb.open() as db:
        fill(db, "ours")
        before = scores(db)
        fill(db, "theirs")
        assert any(before) and scores(db) == before


def test_of_equal_memories_the_newer_comes_first():
    index = stored([Memory(id, "The ski trip.") for id in (1, 2, 3)])
    assert [hit.slot for hit in recall(index, "ski trip").hits] == [3, 2, 1]


def test_a_question_without_anything_to_look_for_finds_nothing():
    index = stored([Memory(1, "The ski trip.")])
    for question in ("", "?!", "what is it", "\udcff", "xylophone"):
        assert recall(index, question) == Recalled(0.0, [])
    assert recall(stored([]), "ski") == Recalled(0.0, [])


def test_few_passages_are_read_and_the_rest_is_still_within_reach(monkeypatch):
    monkeypatch.setattr("memoradb.memory.ranking.preselection.POSTINGS_MIN", 1)
    db = stored([Memory(0, "lake " * 30_000), Memory(1, "A dog of mine and others.", "Bo")])
    db.execute(
        "UNWIND range(2, 900) AS i "
        "CREATE (:Memory {key: i, id: toString(i), content: ['ski', 'dog', 'dog lake'][i % 3]})"
    )
    db.execute("UNWIND range(1, 300) AS i CREATE (:Memory {content: 'mine'})")
    read, passage = [], Corpus.passage
    monkeypatch.setattr(Corpus, "passage", lambda space, row: read.append(row) or passage(space, row))
    assert len(recall(db, "ski dog").hits) == len(set(read)) - BEYOND == 10
    assert len(recall(db, "lake").hits) == 10
    assert [hit.slot for hit in recall(db, "ski dog", 5, {"speaker": "bo"}).hits] == [1]
    assert [hit.slot for hit in recall(db, "mine").hits] == [1]


@pytest.mark.parametrize("seed", range(3))
def test_scoring_all_rows_equals_scoring_those_that_the_index_selects(seed, monkeypatch):
    db = stored(a_store(random.Random(seed)))
    selection = dict(EVERYTHING, importance=1 + seed)
    of_all = answers(db, random.Random(seed), selection)
    monkeypatch.setattr("memoradb.memory.selecting.corpus.SMALL_ROWS_MAX", 0)
    assert answers(db, random.Random(seed), selection) == of_all


@pytest.mark.parametrize("seed", range(3))
def test_summed_words_score_as_those_that_are_looked_up(seed, monkeypatch):
    db = stored(a_store(random.Random(seed)))
    summed = answers(db, random.Random(seed))
    exact = Scorer.exact
    monkeypatch.setattr(
        Scorer, "exact", lambda self, rows, around, _: exact(self, rows, around, self.shares[: len(around)])
    )
    assert answers(db, random.Random(seed)) == summed


@pytest.mark.parametrize("count", [10, 100, 1_100])
def test_a_speaker_and_a_date_count_without_a_word_however_many_messages_match(count):
    with memoradb.open() as db:
        texts = [f"Trip x{number}" for number in range(count)]
        db.memory.store_all([{"content": text, "speaker": "Ann", "at": "2022-01-01"} for text in texts])
        db.memory.store("The zebra trip", speaker="Bo", at="2022-01-01")
        answer = db.memory.store("We sailed to Elba", speaker="Ann", at="2023-06-03")
        found = db.memory.recall("Which zebra trip did Ann take on 3 June 2023?", limit=2)
        assert answer.id in [hit.id for hit in found]


@pytest.mark.parametrize("count", [10, 100, 1_100])
@pytest.mark.parametrize("limit", [3, 200])
def test_a_speaker_counts_without_a_word_whatever_the_limit_and_the_other_matches(count, limit):
    with memoradb.open() as db:
        texts = [f"My boiler needs the part x{number} from the shop in town" for number in range(count)]
        db.memory.store_all([{"content": text, "speaker": "Bo", "session": text} for text in texts[:100]])
        db.memory.store_all([{"content": text, "speaker": "Cy", "session": text} for text in texts[100:]])
        for text in ("The boiler has a leak", "Hm", "Oh", "Well"):
            db.memory.store(text, speaker="Ann", session="chat")
        answer = db.memory.store("I called them yesterday", speaker="Bo", session="chat")
        found = db.memory.recall("When did Bo see the boiler leak?", limit=limit)
        assert answer.id in [hit.id for hit in found[:3]]


CHANGES = [
    "MATCH (m:Memory) WHERE m.key % 2 = 0 SET m.pinned = true",
    "MATCH (m:Memory) SET m.importance = 1 + m.key % 5",
    "MATCH (m:Memory) WHERE m.key % 2 = 0 SET m.content = 'I always ski by the lake.'",
    "MATCH (m:Memory)-[r:IN_SESSION]->() WHERE m.key % 2 = 0 DELETE r",
    "CREATE (s:Session {id: 'new'}) WITH s MATCH (m:Memory) WHERE m.key % 3 = 0 CREATE (m)-[:IN_SESSION]->(s)",
    "MATCH (m:Memory) WHERE m.key % 2 = 0 CREATE (m)-[:FROM]->(:Episode {at: datetime('2052-01-01T00:00Z')})",
    "MATCH (s:Session) WITH s LIMIT 1 CREATE (:Memory {key: 1, id: 'new', content: 'ski lake'})-[:IN_SESSION]->(s)",
]


@pytest.mark.parametrize("change", CHANGES)
def test_what_earlier_recalls_have_kept_never_changes_an_answer(change):
    db, layer, question = stored(a_store(random.Random(0))), MemoryLayer(), "When did Ann ski at the lake?"
    states = [db.storage.snapshot()]
    for _ in range(4):
        before = recall(db, question, 100, layer=layer)
    db.execute(change)
    assert recall(db, question, 100) != before
    for state in [db] * 4 + states + [db]:
        assert recall(state, question, 100, layer=layer) == recall(state, question, 100)


def test_a_rebuilt_index_does_not_get_the_signals_of_other_rows():
    db, layer = stored(a_store(random.Random(0))), MemoryLayer()
    db.execute("MATCH (m:Memory) WHERE m.key % 2 = 0 SET m.content = 'The ski trip.'")
    for _ in range(3):
        before = recall(db, "ski lake", 100, layer=layer)
    db.execute("DROP INDEX memory_text")
    db.execute(SCHEMA[TEXT_INDEX])
    assert recall(db, "ski lake", 100, layer=layer) == before


def test_only_the_results_are_explained(monkeypatch):
    explained, why = [], ranking.why
    monkeypatch.setattr(ranking, "why", lambda *given: explained.append(given) or why(*given))
    assert len(recall(stored(a_store(random.Random(0))), "ski lake", 3).hits) == len(explained) == 3


def test_an_older_state_does_not_get_the_sessions_that_were_added_later():
    db, layer = stored([Memory(number, "The ski trip.") for number in range(3)]), MemoryLayer()
    db.execute("CREATE (:Session {id: 'late'})")
    old = db.storage.snapshot()
    db.execute("MATCH (m:Memory), (s:Session) CREATE (m)-[:IN_SESSION]->(s)")
    for _ in range(3):
        new = recall(db, "ski", layer=layer)
    assert recall(old, "ski", layer=layer) == recall(old, "ski") != new
