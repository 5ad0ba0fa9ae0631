"""The shortcuts of ranking change no result."""

import random

import numpy as np
import pytest

import memoradb
from memoradb.memory.ranking import likeness
from memoradb.memory.selecting import corpus
from memoradb.storage.text.links import Neighbourhood

SPOKEN = "kayak river paddle tent always yesterday".split()
WRITTEN = "invoice ledger audit tax budget receipt".split()


def test_results_are_the_same_without_the_shortcuts(monkeypatch):
    chance = random.Random(0)

    def text(words, count):
        return " ".join(chance.choices(words, k=count))

    notes = [{"content": text(WRITTEN + SPOKEN[:2], 4)} for _ in range(30)]
    messages = [
        {"content": text(SPOKEN, 4), "speaker": "Ada", "session": f"trip {number // 4}"} for number in range(13)
    ]
    questions = [text(words, 2) for words in (WRITTEN, SPOKEN, WRITTEN + SPOKEN) for _ in range(8)]
    with memoradb.open() as db:
        db.memory.store_all(notes + messages)
        quick = [db.memory.recall(question) for question in questions]
        assert all(quick)
        monkeypatch.setattr(Neighbourhood, "are_alone", lambda self, rows: False)
        monkeypatch.setattr(corpus, "may_lapse", lambda view: True)
        assert [db.memory.recall(question) for question in questions] == quick


@pytest.mark.parametrize("size", [50, 50_000, 1 << 40], ids=["array", "narrow pairs", "wide pairs"])
@pytest.mark.parametrize("count", [0, 200])
def test_shared_weights_do_not_depend_on_the_size_of_the_store(size, count):
    chance = np.random.default_rng(0)
    cells, terms, weights = (
        chance.integers(size - 50, size, count),
        np.sort(chance.integers(0, 9, count)),
        chance.random(9),
    )
    found, sums = likeness._summed(cells, np.bincount(terms, minlength=9).tolist(), weights, size)
    assert found.tolist() == sorted(set(cells.tolist()))
    assert sums.tolist() == pytest.approx([weights[terms[cells == cell]].sum() for cell in found])
