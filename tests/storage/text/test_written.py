"""Written words through changes, checkpoints of both formats, backfills, erasure and the guard."""

import random
from fnmatch import fnmatch
from typing import Any, cast

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.spaces import Spaces
from memoradb.fuzz import thresholds
from memoradb.memql.options import Options
from memoradb.storage.checkpoint.manifest import FORMAT, TERMS_ONLY_FORMAT
from memoradb.storage.opening.check import check
from memoradb.storage.store.index_builder import IndexBuilder
from memoradb.storage.text.settings import Settings
from memoradb.storage.view import Element
from tests.campaigns import seeds
from tests.storage.archives import unpack
from tests.storage.text.searching import PROCEDURE, fill, found
from tests.traces import traces

WORDS = [stem + ending for stem in ("walk", "talk", "jump") for ending in ("", "s", "ed", "ing")]
WRITES = (
    "CREATE (:N {k: $k, u: $t})",
    "MATCH (n {k: $k}) DELETE n",
    "MATCH (n {k: $k}) SET n.u = [$t, 'x']",
    "MATCH (n) WHERE n.k % 3 = $k % 3 SET n.t = $t",
)


def compare(view, chance):
    pattern = chance.choice(("*ing", "?alks", "jumpe*", "w*d"))

    def matches(slot):
        values = (view.item(Element.NODE, slot, key) or "" for key in "tu")
        text = " ".join(value if isinstance(value, str) else value[0] for value in values)
        return any(fnmatch(word, pattern) for word in text.split())

    assert sorted(view.text_search("i", pattern).slots) == list(filter(matches, view.nodes()))


def change_and_compare(db, chance):
    states = [db.snapshot()]
    for _ in range(10):
        with db.transaction() as transaction:
            text = "x " * chance.choice((0, 0, 200)) + chance.choice(WORDS)
            transaction.execute(chance.choice(WRITES), {"k": chance.randrange(12), "t": text})
            if chance.random() < 0.3:
                compare(cast(Any, transaction)._begun.view, chance)
        states = [*states[-2:], db.snapshot()]
        if chance.random() < 0.5:
            db.storage.store.indexes["i"].add_written_words(states[-1], states[-1].position)
        if chance.random() < 0.3:
            compare(chance.choice(states), chance)
        if chance.random() < 0.15:
            db.storage.checkpoint()


@seeds(quick=0, long=2, soak=100)
def test_patterns_find_what_a_scan_finds_in_every_state(seeds, tmp_path, monkeypatch):
    monkeypatch.setattr(IndexBuilder, "renew", lambda _: None)
    for name in ("text.segment.OPEN_SIZE", "text.stream.REWRITTEN_SIZE_MAX"):
        monkeypatch.setattr(f"memoradb.storage.{name}", 4)
    monkeypatch.setattr("memoradb.storage.store.graph_store.PRUNE_CHANGES", 4)
    for seed in seeds:
        chance, path = random.Random(seed), tmp_path / str(seed)
        for opening, format in enumerate((TERMS_ONLY_FORMAT, FORMAT, FORMAT, TERMS_ONLY_FORMAT, FORMAT)):
            with (
                thresholds.tiny([name for name in thresholds.TINY if "storage.text" in name]),
                memoradb.open(path, durability="relaxed") as db,
            ):
                cast(Any, db.storage.checkpointer).format = lambda format=format: format
                if not opening:
                    fill(db, WORDS, f"{{passages: {seed % 2 == 0}}}")
                change_and_compare(db, chance)
            assert opening or not list(path.glob("text/*written*"))
            assert check(str(path)).problems == [], seed


def test_an_index_of_the_last_release_gains_its_words_once_and_plain_searches_do_not_wait(tmp_path, monkeypatch):
    unpack("59da1a4-documents", tmp_path)
    search = "CALL db.index.fulltext.queryNodes('words', $q) YIELD node RETURN node.number ORDER BY node.number"
    with monkeypatch.context() as patch:
        patch.setattr(IndexBuilder, "renew", lambda _: None)
        patch.delattr(Settings, "written_words")
        with memoradb.open(tmp_path / "db") as db:
            expected = db.execute(search, {"q": "+running"}).rows
    with memoradb.open(tmp_path / "db") as db:
        db.execute("CALL db.awaitIndexes()")
    monkeypatch.delattr(Settings, "written_words")
    with memoradb.open(tmp_path / "db") as db:
        assert db.execute(search, {"q": "*nning"}).rows == expected != []


@pytest.mark.parametrize("format", [TERMS_ONLY_FORMAT, FORMAT])
def test_no_file_has_the_written_words_of_erased_text(tmp_path, format):
    with memoradb.open(tmp_path) as db:
        cast(Any, db.storage.checkpointer).format = lambda: format
        fill(db, ["Quixotically Zanzibar.com", "Walking"])
    with memoradb.open(tmp_path) as db:
        assert found(db, "quixotically*") == {0}
        db.execute("CREATE (:N {k: 2, t: 'Talking'})")
        db.storage.checkpoint()
        assert list(tmp_path.glob("text/*written*")) and traces(tmp_path, ["quixotically"])
        db.execute("MATCH (n {k: 0}) CALL db.erase(n) YIELD erasure RETURN erasure")
        assert not found(db, "quixotically*") and found(db, "*lking") == {1, 2}
    assert not traces(tmp_path, ["quixot", "zanzib"]) and check(str(tmp_path)).ok


def test_a_restricted_transaction_and_the_past_find_words_that_the_index_lacks(tmp_path, monkeypatch):
    monkeypatch.setattr(IndexBuilder, "renew", lambda _: None)
    with memoradb.open(tmp_path) as db:
        cast(Any, db.storage.checkpointer).format = lambda: TERMS_ONLY_FORMAT
        fill(db, ["walking", "talking"])
        db.execute("MATCH (n {k: 0}) SET n.space = 'ada'")
    with memoradb.open(tmp_path) as db:
        with db.restricted("ada").transaction() as transaction:
            transaction.execute("CREATE (:N {k: 2, t: 'jumping'})")
            assert found(transaction, "*ing") == {0, 2}
        assert found(db.restricted("ada"), "*ing") == {0, 2} and found(db, "*ing") == {0, 1, 2}
        db.execute("MATCH (n) SET n.t = 'gone'")
        assert found(db, "*ing", f"AS OF TRANSACTION 3 {PROCEDURE}") == {0, 1}


def test_words_of_other_spaces_and_of_withheld_memories_change_no_match_and_no_score():
    with memoradb.open(None) as db:
        ada = Options(caller=Caller(spaces=Spaces(hides_withheld=True)))
        statement = PROCEDURE.replace("'i'", "'memory_text'").replace("node.k, score", "node.content, round(score, 12)")

        def answers():
            queries = "walk*", "*alk*", "walkaa~2", "/walk.+/", "home -walka*"
            return [db.restricted("ada").execute(statement, {"q": query}, options=ada).rows for query in queries]

        db.memory.store("Ada walked home.", space="ada")
        before, letters = answers(), "abcdefghijklmnopqrstuvwxyz0123456789"
        hidden = " ".join(f"walk{first}{second}" for first in letters for second in letters)
        db.memory.store(hidden, space="bo")
        db.memory.store(hidden, space="ada")
        db.execute("MATCH (m:Memory {space: 'ada', content: $text}) SET m.withheld = true", {"text": hidden})
        assert answers() == before and all(before)
