"""A corpus counts the documents of a term in its own state, and only once."""

import numpy as np
import pytest

import memoradb
from tests.storage.work import calls_to


@pytest.fixture
def db():
    with memoradb.open() as db:
        db.execute("CREATE FULLTEXT INDEX words FOR (a:A) ON EACH [a.text]")
        db.execute("UNWIND range(1, 20) AS i CREATE (:A {i: i, text: 'tea'})")
        yield db


@pytest.mark.parametrize(
    ("change", "count"), [("MATCH (a {i: 1}) DELETE a", 19), ("UNWIND range(1, 40) AS i CREATE (:A {text: 'tea'})", 60)]
)
def test_neither_deleted_nor_later_documents_are_counted(db, change, count):
    before = db.storage.snapshot()
    db.execute(change)
    for view, expected in ((db.storage.snapshot(), count), (before, 20)):
        assert view.text_reader("words").corpus().documents(["tea"]).tolist() == [expected]


def test_a_count_needs_no_postings_and_is_remembered(db):
    corpus = db.storage.snapshot().text_reader("words").corpus()
    assert calls_to(corpus.postings, corpus.documents, ["tea"]) == 0
    assert calls_to(corpus.bounds, corpus.documents, ["tea"]) == 0


@pytest.mark.parametrize("search_cost", [0, 1_000])
def test_values_are_the_same_whether_rows_are_searched_or_indexed(db, search_cost, monkeypatch):
    monkeypatch.setattr("memoradb.storage.text.corpus.SEARCH_COST", search_cost)
    db.execute("CREATE (:A {text: 'milk milk'})")
    corpus = db.storage.snapshot().text_reader("words").corpus()
    for _ in range(2):  # a common term keeps its values by row from its second use
        values = corpus.values_at(corpus.postings(["tea", "milk"]), np.array([20, -1, 3, 20]))
        assert values.tolist() == [[0, 0, 1, 0], [2, 0, 0, 2]]
