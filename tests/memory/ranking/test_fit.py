"""One ``fit`` for recall, ``context`` and the hook, against a chance that is measured in the store."""

import random
import zlib

import numpy as np
import pytest

import memoradb
from bench.memory.vectors import await_vectors
from memoradb.memory.embed import questions, scale, scripts
from memoradb.memory.operations.remind import remind
from memoradb.memory.ranking import baseline

ALLERGY, RECIPE = "I cannot eat shellfish.", "Give me a paella recipe."
PAIRS = {**scale._ANSWERS, RECIPE: ALLERGY}


def direction(text):
    vector = np.random.default_rng(zlib.crc32(text.encode())).normal(size=128)
    return vector / np.linalg.norm(vector)


def model(cosines=(), pairs=PAIRS):
    """Return a model that reads only its pairs' scripts. A question has a cosine of 0.6 with its answer."""
    read = {*map(scripts.script_of, pairs)}

    def embed(text):
        if scripts.script_of(text) not in read:
            return direction("unknown letters")
        cosine = dict(cosines).get(text, 0.6)
        return (
            cosine * direction(pairs[text]) + (1 - cosine**2) ** 0.5 * direction(text)
            if text in pairs
            else direction(text)
        )

    return lambda texts: [embed(text) for text in texts]


def notes(count, words=3_000):
    rng = random.Random(count)
    return [" ".join(f"w{rng.randrange(words)}x" for _ in range(8)) for _ in range(count)]


@pytest.fixture
def filled(monkeypatch):
    monkeypatch.setattr(questions, "WAIT_SECONDS", 60)
    opened = []

    def fill(texts, embedder=None):
        opened.append(db := memoradb.open(embedder=embedder))
        db.memory.store_all([{"content": text} for text in texts])
        if embedder:
            await_vectors(db)
        return db

    yield fill
    for db in opened:
        db.close()


def fit(db, question):
    return max((found.fit for found in db.memory.recall(question)), default=0.0)


def told(db, prompt, **inputs):
    return db.memory.run(remind, {"prompt": prompt, **inputs})


@pytest.mark.parametrize("embedder", [None, model()])
def test_recall_context_and_the_hook_agree(filled, embedder):
    texts = notes(60, words=200)
    db = filled([ALLERGY, *texts], embedder)
    for question in (RECIPE, *(" ".join([*text.split()[:count], "zebra"]) for count, text in enumerate(texts[:6], 1))):
        assert fit(db, question) == db.memory.context(question, min_fit=0).fit == told(db, question).fit


def test_one_shared_name_means_more_in_a_store_that_knows_few_words(filled):
    small, large = (filled(["Ines moved to Porto.", *notes(count, words=400)]) for count in (5, 600))
    question = "Which present would delight Ines, a gardener and violinist?"
    assert fit(small, question) >= 0.55 > fit(large, question) > 0
    assert fit(small, "Ines Porto") == fit(large, "Ines Porto") == 1


@pytest.mark.parametrize("count", [2, 40, 1_500])
def test_what_is_found_by_meaning_is_given(filled, count):
    db = filled([ALLERGY, *notes(count)], model())
    assert db.memory.recall(RECIPE, min_fit=0.3)[0].content == ALLERGY
    assert ALLERGY in told(db, RECIPE).text and ALLERGY in db.memory.context(RECIPE).text
    unrelated = [f"Why is {text} so?" for text in notes(40, words=10**9)]
    assert sum(bool(told(db, prompt).text) for prompt in unrelated) <= 8


@pytest.mark.parametrize("count", [8, 200])
def test_a_model_removes_nothing_from_a_context_that_words_alone_would_give(filled, count):
    texts = notes(count, words=200)
    plain, db = filled(texts), filled(texts, model())
    for text in texts[:8]:
        for unknown in range(6):
            task = " ".join([*text.split()[:2], *(f"zebra{letter}" for letter in "abcde"[:unknown])])
            assert text not in plain.memory.context(task).text or text in db.memory.context(task).text


def test_a_weak_match_comes_with_its_text_and_is_marked(filled):
    for cosine, is_marked in ((0.36, True), (0.8, False)):
        db = filled([ALLERGY, *notes(8)], model({RECIPE: cosine}))
        for text in (told(db, RECIPE).text, db.memory.context(RECIPE).text):
            assert ALLERGY in text and ("perhaps" in text.splitlines()[0]) == is_marked
        assert (ALLERGY in told(db, RECIPE, min_fit=0.55).text) != is_marked


def test_in_a_repository_a_personal_memory_needs_a_clear_match(filled):
    db = filled(notes(8), model({RECIPE: 0.36}))
    db.memory.store(ALLERGY, personal=True)
    await_vectors(db)
    at_work = {"current_project": "example.org/shop", "branch": "main"}
    assert ALLERGY in told(db, RECIPE).text and ALLERGY not in told(db, RECIPE, **at_work).text
    assert ALLERGY in told(db, "Can I eat shellfish?", **at_work).text


def test_chance_follows_the_store(filled):
    db = filled([ALLERGY, *notes(8)], model({RECIPE: 0.35}))
    before = fit(db, RECIPE)
    db.memory.store_all([{"content": text} for text in notes(1_200)])
    await_vectors(db)
    assert before >= 0.3 > fit(db, RECIPE)


def test_a_small_store_is_measured_again_only_after_a_change(filled, monkeypatch):
    db, sizes, measure = filled([ALLERGY, *notes(8)], model()), [], baseline._measured
    monkeypatch.setattr(baseline, "_measured", lambda meaning, rows: sizes.append(len(rows)) or measure(meaning, rows))
    assert fit(db, RECIPE) == fit(db, RECIPE)
    assert sizes == [9]
    for change in ("SET m.embedding = $vector", "DETACH DELETE m"):
        given = {"text": notes(8)[0], "vector": direction("another text").tolist()}
        db.execute(f"MATCH (m:Memory {{content: $text}}) {change}", given)
        fit(db, RECIPE)
    assert sizes == [9, 9, 8]


DIARY = ["小明在公园里放风筝", "小红喜欢吃草莓蛋糕", "他们一起去海边游泳", ALLERGY]


@pytest.mark.parametrize("question", ["谁喜欢草莓蛋糕", "ความทรงจำ", "Где ключи?"])
def test_a_model_that_cannot_read_the_script_does_no_harm(filled, question):
    plain, db = filled(DIARY), filled(DIARY, model())
    with pytest.warns(Warning, match="cannot read this script.*multilingual"):
        found = db.memory.recall(question)
    assert [(one.content, one.fit) for one in found] == [
        (one.content, one.fit) for one in plain.memory.recall(question)
    ]
    assert db.memory.recall(RECIPE, min_fit=0.3)[0].content == ALLERGY


def test_a_model_that_reads_the_script_is_used(filled):
    db = filled(DIARY, model(pairs=PAIRS | scripts._ANSWERS["CJK"] | {"甜点": DIARY[1]}))
    assert db.memory.recall("甜点", min_fit=0.3)[0].content == DIARY[1]


@pytest.mark.parametrize(
    ("prompt", "is_vague"), [("Fix it", True), ("ok, do that", True), ("Fix it?", False), ("Fix the paella", False)]
)
def test_a_prompt_without_a_topic_gains_nothing_by_meaning(filled, prompt, is_vague):
    db = filled([ALLERGY, *notes(8)], model({prompt: 0.9}, PAIRS | {prompt: ALLERGY}))
    assert (fit(db, prompt) == 0) if is_vague else (fit(db, prompt) >= 0.55)
    assert (ALLERGY in told(db, prompt).text) != is_vague
