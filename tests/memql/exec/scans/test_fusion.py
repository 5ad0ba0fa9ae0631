"""A fusion depends on the weights, and not on the range of a model's scores, the age of a node or stop words."""

import math
import random

import numpy as np
import pytest

import memoradb

METHODS = ("RANK", "SCORE", "RELATIVE SCORE")


def indexed(texts, vectors):
    db = memoradb.open()
    db.execute("CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]")
    db.execute("CREATE VECTOR INDEX meaning FOR (n:N) ON (n.v)")
    rows = [{"i": i, "text": text, "v": vector} for i, (text, vector) in enumerate(zip(texts, vectors, strict=True))]
    db.execute("UNWIND $rows AS row CREATE (n:N) SET n = row", {"rows": rows})
    return db


def search(db, text, vector, method="RELATIVE SCORE", text_weight=0.3):
    """Return the parts of the hits by their numbers, best first."""
    arms = "FULLTEXT INDEX words FOR $text WEIGHT $w, VECTOR INDEX meaning FOR $vector WEIGHT 1 - $w"
    statement = f"MATCH (n:N) SEARCH n IN ({arms} FUSE BY {method} LIMIT 10) PARTS AS parts RETURN n.i, parts"
    return dict(db.execute(statement, {"text": text, "vector": vector, "w": text_weight}).rows)


def with_cosine(cosine):
    return [cosine, math.sqrt(1 - cosine**2)]


@pytest.mark.parametrize("count", [2, 30, 200])
def test_relative_scores_do_not_depend_on_the_range_of_a_models_scores(count):
    chance = random.Random(count)
    texts = [" ".join(chance.choices("tea rum gin ale port".split(), k=chance.randint(1, 9))) for _ in range(count)]
    closeness = [chance.random() for _ in texts]
    found = []
    for low, high in ((-1, 1), (0.7, 0.88)):
        with indexed(texts, [with_cosine(low + share * (high - low)) for share in closeness]) as db:
            found.append(search(db, "tea gin", [1.0, 0.0]))
    wide, narrow = found
    assert list(wide) == list(narrow)
    for i, parts in wide.items():
        assert narrow[i] == pytest.approx(parts, abs=1e-4)
        assert 0 <= parts["words"] <= 0.3 and 0 <= parts["meaning"] <= 0.7


@pytest.mark.parametrize("method", METHODS)
def test_among_equal_texts_the_vector_decides_whatever_the_age(method):
    vectors = np.random.default_rng(1).standard_normal((600, 8)).tolist()
    with indexed(["same words"] * 600, vectors) as db:
        for i in (0, 49, 50, 500):
            hits = search(db, "same", vectors[i], method, 0.5)
            assert next(iter(hits)) == i
            assert len({parts["words"] for parts in hits.values()}) == 1


@pytest.mark.parametrize("method", METHODS)
def test_among_equal_vectors_the_text_decides_whatever_the_age(method):
    vector, asked = np.random.default_rng(2).standard_normal((2, 67)).tolist()
    with indexed(["tea" if i == 150 else "tea with milk" for i in range(201)], [vector] * 201) as db:
        hits = search(db, "tea", asked, method)
        assert next(iter(hits)) == 150
        assert len({parts["meaning"] for parts in hits.values()}) == 1


@pytest.mark.parametrize("lengths", [[1.0], [1.0, 3.0, 0.7, 11.3]])
def test_one_hit_or_equal_scores_get_the_whole_weight(lengths):
    with indexed(["tea"] * len(lengths), [[0.3 * length, 0.1 * length] for length in lengths]) as db:
        assert list(search(db, "tea", [1.0, 2.0]).values()) == [{"words": 0.3, "meaning": 0.7}] * len(lengths)


@pytest.mark.parametrize(
    ("question", "unrelated"),
    [("how to fix a car", "How to bake a cake"), ("wie repariere ich ein Auto", "Wie ich ein Brot backe")],
)
def test_stop_words_do_not_outvote_the_vectors(question, unrelated):
    with indexed([unrelated, "Automobile engine manual", "Tax law"], map(with_cosine, (0.8, 0.9, 0.1))) as db:
        assert list(search(db, question, [1.0, 0.0], text_weight=0.9)) == [1, 0, 2]
        assert list(search(db, question, None)) == [0]
        assert list(search(db, f'"{unrelated}"', [1.0, 0.0])) == [0, 1, 2]


def test_a_hit_that_one_index_lacks_gets_nothing_from_it():
    with indexed(["tea", None], [None, [1.0, 0.0]]) as db:
        assert search(db, "tea", [1.0, 1.0]) == {1: {"words": 0, "meaning": 0.7}, 0: {"words": 0.3, "meaning": 0}}
