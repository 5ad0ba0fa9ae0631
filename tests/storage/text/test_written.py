"""Written words through changes, checkpoints, backfills, erasure and the guard."""

import random
from fnmatch import fnmatch
from typing import Any, cast

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.spaces import Spaces
from memoradb.fuzz import thresholds
from memoradb.memql.options import Options
from memoradb.storage.checkpoint.manifest import newest_manifests
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.check import check
from memoradb.storage.store.index_builder import IndexBuilder
from memoradb.storage.text.settings import Settings
from memoradb.storage.view import Element
from tests.campaigns import seeds
from tests.storage.archives import unpack
from tests.storage.stored.sample_layouts import WORDS, spaces
from tests.storage.text.searching import PROCEDURE, found
from tests.traces import traces

WRITES = (
    "CREATE (:N {k: $k, u: $t})",
    "MATCH (n {k: $k}) DELETE n",
    "MATCH (n {k: $k}) SET n.u = [$t, 'x']",
    "MATCH (n) WHERE n.k % 3 = $k % 3 SET n.t = $t",
)


def text_files(path):
    return [file for file in next(newest_manifests(RealVfs(), str(path))).files if file.section.startswith("text/")]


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
        chance, path = random.Random(seed), tmp_path / str(seed) / "db"
        unpack("terms-only" if seed % 2 else "terms-only-passages", path.parent)
        assert not list(path.glob("text/*written*"))
        for _ in range(4):
            with (
                thresholds.tiny([name for name in thresholds.TINY if "storage.text" in name]),
                memoradb.open(path, durability="relaxed") as db,
            ):
                change_and_compare(db, chance)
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


def test_a_state_from_before_the_backfill_finds_the_words_of_a_row_that_it_skipped(tmp_path, monkeypatch):
    monkeypatch.setattr(IndexBuilder, "renew", lambda _: None)
    unpack("terms-only", tmp_path)
    with memoradb.open(tmp_path / "db") as db:
        before = db.snapshot()
        db.execute("MATCH (n {t: 'walking'}) DELETE n")
        assert {WORDS[k] for k in found(db, "*ing")} == {"talking", "jumping"}
        assert {WORDS[slot] for slot in before.text_search("i", "*ing").slots} == {"walking", "talking", "jumping"}


def test_an_index_of_which_a_release_has_copied_only_the_head_is_built_again(tmp_path):
    unpack("head-only", tmp_path)
    assert [file.section for file in text_files(tmp_path / "db")] == ["text/index-0"]
    for _ in range(2):
        with memoradb.open(tmp_path / "db") as db:
            expected = set(db.execute("MATCH (n) WHERE n.t STARTS WITH 'walk' RETURN n.k").column("n.k"))
            assert found(db, "walk") == found(db, "wal*") == expected != set()
    assert len(text_files(tmp_path / "db")) > 1 and check(str(tmp_path / "db")).ok


@pytest.mark.parametrize("is_terms_only", [True, False])
def test_no_file_has_the_written_words_of_erased_text(tmp_path, is_terms_only):
    path = tmp_path / "db"
    if is_terms_only:
        unpack("terms-only-spaces", tmp_path)
    else:
        with memoradb.open(path) as db:
            spaces(db)
    with memoradb.open(path) as db:
        assert found(db, "quixotically*") == {0}
        db.execute("CREATE (:N {k: 2, t: 'Stalking'})")
        db.storage.checkpoint()
        assert list(path.glob("text/*written*")) and traces(path, ["quixotically"])
        db.execute("MATCH (n {k: 0}) CALL db.erase(n) YIELD erasure RETURN erasure")
        assert not found(db, "quixotically*") and found(db, "*lking") == {1, 2}
    assert not traces(path, ["quixot", "zanzib"]) and check(str(path)).ok


def test_a_restricted_transaction_and_the_past_find_words_that_the_index_lacks(tmp_path, monkeypatch):
    monkeypatch.setattr(IndexBuilder, "renew", lambda _: None)
    unpack("terms-only-spaces", tmp_path)
    with memoradb.open(tmp_path / "db") as db:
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
