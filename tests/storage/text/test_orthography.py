"""The usual spellings of a word find each other, and an index of the earlier analysis is rebuilt while it answers."""

# ruff: noqa: RUF001 (letters of other scripts are meant)

import time

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.database import open_here
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.store.index_builder import IndexBuilder
from memoradb.storage.text.analyzer import ANALYZERS, origin_of_words
from memoradb.storage.text.fulltext import FulltextIndex
from tests.storage.text.searching import fill, found, indexed


@pytest.mark.parametrize(
    ("analyzer", "query", "text"),
    [
        ("arabic", "احم*", "أحمد"),
        ("arabic", "كتا*", "الكتاب"),
        ("arabic", "الكت*", "الكتاب"),
        ("arabic", "كتاب", "والكتاب"),
        ("arabic", "مصطفي", "مصطفى"),
        ("arabic", "2024", "٢٠٢٤"),
        ("hindi", "फोल्डर", "फ़ोल्डर"),
        ("hindi", "हिंदी", "हिन्दी"),
        ("hindi", "लेना", "लेकर"),
        ("hindi", '"हिंदी फोल्डर"', "हिन्दी फ़ोल्डर"),
        ("hindi", "हिन*", "हिन्दी"),
        ("hindi", "2024", "२०२४"),
        ("hindi", "२०*", "2024"),
        ("persian", "1402", "۱۴۰۲"),
        ("persian", "علي", "علی"),
        ("bengali", "2024", "২০২৪"),
        ("thai", "2567", "ปี ๒๕๖๗"),
        ("standard-folding", "gudrun", "Guðrún"),
        ("standard-folding", "thor", "Þór"),
        ("standard-folding", "ham*", "Ħamrun"),
        ("turkish", "Türkiye", "Türkiye’nin"),
        ("turkish", "Brien", "O'Brien'in"),
        ("turkish", "Türkiye'n*", "Türkiye'nin"),
    ],
)
def test_a_usual_spelling_finds_the_word(analyzer, query, text):
    with indexed([text, "other"], analyzer) as db:
        assert found(db, query) == {0}


def test_a_turkish_ending_is_no_word():
    with indexed(["Türkiye'de", "Ali'nin"], "turkish") as db:
        assert found(db, "Türkiye'nin") == {0}


@pytest.mark.parametrize("query", [r"New\ York", '"New York"', r"t:New\ York", r"+New\ York", r"New\ York OR Rome"])
def test_a_keyword_with_a_space_is_one_word(query):
    with indexed(["New York", "York", "New"], "keyword") as db:
        assert found(db, query) == {0}


def test_earlier_analyzers_keep_the_fingerprint_that_releases_have_stored():
    for name, recipe in ANALYZERS.items():
        earlier = origin_of_words(name, is_earlier=True)
        assert earlier.startswith(f"{name}, rules 4, Snowball")
        assert (earlier == origin_of_words(name)) == (recipe.earlier is None)


@pytest.fixture
def outdated(tmp_path, monkeypatch):
    """A closed database whose index has the analysis of 0.7.0, which does not fold Þ."""
    create = FulltextIndex.__init__
    with monkeypatch.context() as patch:
        patch.setattr(FulltextIndex, "__init__", lambda self, definition, _=True: create(self, definition, True))
        patch.setattr(IndexBuilder, "renew", lambda _: None)
        with memoradb.open(tmp_path) as db:
            fill(db, ["Þór", "thor", "secret"], "{analyzer: 'standard-folding'}")
    return tmp_path


def test_an_outdated_index_answers_as_before_when_it_cannot_be_rebuilt(outdated, monkeypatch):
    monkeypatch.delattr(FulltextIndex, "_extend")
    with open_here(str(outdated), opener=Engine.open_read_only) as db:
        assert (found(db, "Þór"), found(db, "thor"), found(db, "þó*")) == ({0}, {1}, {0})
    monkeypatch.undo()
    assert check(str(outdated)).problems == []


@pytest.mark.usefixtures("manual_jobs")
def test_an_outdated_index_takes_writes_erasures_and_checkpoints_until_it_is_rebuilt(outdated):
    for number in (3, 4):
        with memoradb.open(outdated) as db:
            with db.transaction() as transaction:
                transaction.execute("CREATE (:N {k: $k, t: 'Þór'})", {"k": number})
                assert found(transaction, "Þór") == {0, 3, number}
            db.execute("MATCH (n {k: 2}) CALL db.erase(n) YIELD erasure RETURN erasure")
            assert found(db, "thor") == {1} and not found(db, "secret")
        assert check(str(outdated)).problems == []


@pytest.mark.usefixtures("manual_jobs")
def test_the_rebuilt_index_has_the_writes_beside_its_build_and_is_kept(outdated, monkeypatch):
    with memoradb.open(outdated, clock=(clock := ManualClock(time.time_ns()))) as db:
        before = db.snapshot()

        def write_meanwhile(_):
            db.execute("CREATE (:N {k: 3, t: 'Þór'})")
            db.execute("MATCH (n {k: 1}) DELETE n")
            db.execute("MATCH (n {k: 2}) SET n.t = 'Thor'")
            assert found(db, "thor") == {2}

        db.storage.store.builder.pace = write_meanwhile
        clock.advance(10**9)
        db.storage.supervisor.run_due()
        assert found(db, "thor") == found(db, "þó*") == {0, 2, 3}
        assert before.text_search("i", "thor").slots.tolist() == [1]
    assert check(str(outdated)).problems == []
    monkeypatch.delattr(FulltextIndex, "_extend")
    with open_here(str(outdated), opener=Engine.open_read_only) as db:
        assert found(db, "thor") == {0, 2, 3}
