"""Each file of a store is deleted, cut and flipped in turn, with a limited and the whole history, also encrypted.

A derived file costs one logged line. Any other gives right answers or an error that names it, and a salvage recovers
what the other files hold. The gate takes one case for each kind of file, and the soak all cases.
"""

import hashlib
import re
import shutil
from contextlib import contextmanager
from functools import cache
from itertools import product
from pathlib import Path
from random import Random

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import HistoryUnavailable, MemoraDBError
from memoradb.database import open_here
from memoradb.fuzz.thresholds import TINY, tiny
from memoradb.storage.checkpoint.manifest import newest_manifests
from memoradb.storage.disk.derived import is_derived
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.opening.replicated import missing_files, newest_intact
from memoradb.storage.opening.salvage import salvage
from tests import campaigns

DAY_NS = 86_400 * 10**9
DOCUMENTS = 150
SALVAGED_EVERY = 5
"""The gate salvages one copy in this many, since that takes longer than all else."""
KEY = "a long key for this test only"
THRESHOLDS = (
    *("SEGMENT_ROWS_MIN", "SEGMENT_LETTERS_MIN", "FROZEN_ROWS_MIN", "STORED_RUN_ROWS_MIN", "RUN_STRINGS_MIN"),
    *("STORED_ROWS", "CONTINUED_WORDS_MAX", "RARE_MAX", "FILE_BYTES", "PIECE_BYTES"),
)
"""These are tiny, so that a small store has every kind of file."""

INDEXES = [
    "CREATE CONSTRAINT number FOR (n:Doc) REQUIRE n.i IS UNIQUE",
    "CREATE INDEX name FOR (n:Doc) ON (n.name)",
    "CREATE TEXT INDEX letters FOR (n:Doc) ON (n.name)",
    "CREATE INDEX note FOR ()-[r:NEXT]-() ON (r.note)",
    "CREATE FULLTEXT INDEX words FOR (n:Doc) ON EACH [n.text]",
    "CREATE VECTOR INDEX near FOR (n:Doc) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 3}}",
    "CREATE VECTOR INDEX mixed FOR (n:Doc) ON n.w",
]
CREATE = """UNWIND range($first, $last) AS i
    CREATE (:Doc {i: i, name: 'name ' + toString(i * 37 % 1009),
        text: 'word' + substring('abcdefghijklm', i % 13, 1 + i % 2) + ' running fast',
        v: vector([i, i % 7, 1.0]), w: vector([1.0, i]), list: [toString(i), 'some more letters of a long value']})"""
LINK = """MATCH (a:Doc), (b:Doc {i: a.i + 1}) WHERE a.i >= $first
    CREATE (a)-[:NEXT {note: 'note ' + toString(a.i)}]->(b)"""
WORDS = "CALL db.index.fulltext.queryNodes('words', '{}') YIELD node, score RETURN node.i AS i, score ORDER BY i"
SEARCHES = [
    WORDS.format("wordc"),
    WORDS.format("wordd*"),
    "CALL db.index.vector.queryNodes('near', 5, [20.0, 3.0, 1.0]) YIELD node RETURN node.i",
    "CALL db.index.vector.queryNodes('mixed', 5, [1.0, 9.5]) YIELD node RETURN node.i",
    "MATCH (n:Doc) WHERE n.i > 140 RETURN n.name ORDER BY n.name",
    "MATCH (n:Doc) WHERE n.name >= 'name 9' RETURN n.i ORDER BY n.name",
    "MATCH (n:Doc) WHERE n.name CONTAINS 'e 11' RETURN n.i ORDER BY n.i",
    "MATCH ()-[r:NEXT]->() WHERE r.note > 'note 95' RETURN r.note ORDER BY r.note",
    "MATCH (n:Doc {i: 50})-[*1..2]-(m) RETURN m.i ORDER BY m.i",
]
NODES = "MATCH (n) RETURN id(n), labels(n), properties(n) ORDER BY id(n)"
RELATIONSHIPS = "MATCH (a)-[r]->(b) RETURN id(r), type(r), properties(r), id(a), id(b) ORDER BY id(r)"


def rows(db, statement):
    return [tuple(row) for row in db.execute(statement).rows]


class Store:
    """A closed store that was written to for 24 days, and has commits after its latest checkpoint."""

    def __init__(self, folder, history, key):
        self.history, self.key, self.path = history, key, folder / "original"
        clock = ManualClock(10**18)
        with self.open(folder / "live", clock) as db:
            db.execute(CREATE, {"first": 0, "last": DOCUMENTS})
            db.execute(LINK, {"first": 0})
            db.execute("MATCH (a:Doc {i: 5}) CREATE (a)-[:RARE {seldom: 1}]->({bare: true}), (:Secret {seldom: 2})")
            for statement in INDEXES:
                db.execute(statement)
            db.execute("MATCH (s:Secret) CALL db.erase(s) YIELD erasure RETURN erasure")
            db.execute("MATCH (n:Doc {i: 7}) DETACH DELETE n")
            for day in range(24):
                if day % 4 == 3:
                    db.execute("CREATE (:Day {day: $day})", {"day": day})
                if day == 19:  # so that earlier checkpoints have index files of their own
                    self.past = db.storage.metrics()["transactions"]
                    db.checkpoint()
                    db.execute(CREATE, {"first": DOCUMENTS + 1, "last": DOCUMENTS + 3})
                    db.execute(LINK, {"first": DOCUMENTS})
                db.storage.supervisor.run_due()
                clock.advance(DAY_NS)
            db.checkpoint()
            self.checkpointed = graph(db)
            db.execute("MATCH (n:Day {day: 3}), (m:Day {day: 7}) CREATE (n)-[:LATER]->(m) SET n.tail = true")
            db.storage._log.mark()  # otherwise the loss of that commit would look like a torn tail
            self.latest, self.now_ns = graph(db), clock.now_ns()
            assert (db.storage.history.horizon > 1) == (history != "all")
            shutil.copytree(folder / "live", self.path)
        self.files = sorted(file.relative_to(self.path).as_posix() for file in self.path.rglob("*") if file.is_file())
        self.in_latest = {file.path for file in next(newest_manifests(RealVfs(), str(self.path))).files}
        self.questions = [NODES, RELATIONSHIPS, *SEARCHES]
        self.of_the_past = [f"AS OF TRANSACTION {self.past} {question}" for question in (NODES, *SEARCHES[:3])]
        self._expected = {}

    def open(self, path, clock=None, **options):
        clock = clock or ManualClock(self.now_ns)
        return open_here(str(path), history=self.history, key=self.key, clock=clock, **options)

    def copy(self, folder):
        shutil.rmtree(folder, ignore_errors=True)
        return shutil.copytree(self.path, folder / "db")

    def answers(self, db):
        return {question: rows(db, question) for question in (*self.questions, *self.of_the_past)}

    def expected(self, use=None):
        """Return what an intact copy gives for a first use, and its answers after that."""
        if use not in self._expected:
            with self.open(self.copy(self.path.with_name("intact"))) as db:
                self._expected[use] = use and use(db, self), self.answers(db)
            assert use or all(self._expected[use][1].values())
        return self._expected[use]


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """Gives the store with a history and a key."""
    with pytest.MonkeyPatch.context() as patch, tiny([name for name in TINY if name.endswith(THRESHOLDS)]):
        patch.setattr("memoradb.storage.background.supervisor.Supervisor.uses_threads", False)
        patch.setattr("memoradb.storage.properties.stored.SMALL_VALUES_MAX", 8)
        patch.setattr("memoradb.storage.properties.dictionary.PART", 64)
        patch.setattr("memoradb.storage.properties.dictionary.PACKED_MIN", 64)
        patch.setattr(hashlib, "scrypt", cache(hashlib.scrypt))
        patch.delenv("MEMORADB_KEY", raising=False)
        yield cache(lambda history, key: Store(tmp_path_factory.mktemp("store"), history, key))


# --- damage


def delete(file, _chance):
    file.unlink()


def cut(file, chance):
    file.write_bytes(file.read_bytes()[: chance.randrange(used_bytes(file))])


def flip(file, chance):
    content = bytearray(file.read_bytes())
    if content:
        content[chance.randrange(used_bytes(file))] ^= 1 << chance.randrange(8)
        file.write_bytes(content)


def flip_in_an_array(file, _chance):
    """Leave the header intact, which opening reads."""
    content = bytearray(file.read_bytes())
    content[len(content.rstrip(b"\0")) - 1] ^= 1
    file.write_bytes(content)


def flip_the_last_byte(file, _chance):
    """It is padding, or the checksum that serves those who have no key."""
    content = file.read_bytes()
    file.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))


def used_bytes(file):
    """A segment of the log has room for further records."""
    content = file.read_bytes()
    return max(1, len(content.rstrip(b"\0") if file.suffix == ".log" else content))


DAMAGE = [delete, cut, flip]
VARIANTS = list(product(["7d", "all"], [None, KEY]))


def kind_of(name):
    """Return a file's name without its hash and numbers, such as ``text/index-N-written-N-N``."""
    return re.sub(r"\d+", "N", re.sub(r"-[0-9a-f]{16,}\b.*", "", name))


# --- what may be the first to use a derived file


def searching(db, store):
    return [rows(db, question) for question in SEARCHES]


def writing(db, store):
    db.execute("MATCH (n:Doc {i: 3}) SET n.text = 'wordde again', n.v = vector([20.0, 3.0, 1.0]), n.w = null")


def searching_in_a_transaction(db, store):
    with db.transaction() as transaction:
        transaction.execute(CREATE, {"first": 1_001, "last": 1_002})
        return [rows(transaction, question) for question in SEARCHES]


def merging_segments(db, store):
    db.execute("MATCH (n:Doc) WHERE n.i % 5 > 0 DETACH DELETE n")
    db.checkpoint()


def checkpointing(db, store):
    db.execute("DROP CONSTRAINT number")  # which gives the files of all later indexes other names
    db.checkpoint()


def backing_up(db, store):
    folder = Path(db.storage.path).parent
    db.backup(str(folder / "backup"))
    memoradb.Backup(str(folder / "backup")).restore(str(folder / "restored"))
    assert check(str(folder / "restored")).problems == []
    with store.open(folder / "restored") as restored:
        return store.answers(restored)


def erasing(db, store):
    db.execute("MATCH (n:Doc {i: 16}) CALL db.erase(n) YIELD erasure RETURN erasure")
    db.storage.purger.run()
    return rows(db, "CALL db.erasures() YIELD state")


def reading_the_past(db, store):
    return [rows(db, question) for question in store.of_the_past]


def offering_a_snapshot(db, store):
    vfs, path = RealVfs(), db.storage.path
    offered = newest_intact(vfs, path)
    return offered.number, missing_files(vfs, path, offered)


FIRST_USES = [
    searching,
    writing,
    searching_in_a_transaction,
    merging_segments,
    checkpointing,
    backing_up,
    erasing,
    reading_the_past,
    offering_a_snapshot,
]


def judge_without_writing(store, path, name):
    is_used = name in store.in_latest
    report = check(str(path), latest=is_used)
    assert [problem.file for problem in report.problems] == ([f"{path}/{name}"] if is_used else [])
    with store.open(path, opener=Engine.open_read_only) as db:
        db.storage.supervisor.run_due()
        assert store.answers(db) == store.expected()[1]


def judge_first_use(store, path, name, use, caplog):
    """Return the number of logged lines, which is 0 if nothing has read the damaged bytes before they went."""
    expected = store.expected(use)
    caplog.clear()
    with store.open(path) as db:
        assert (use(db, store), store.answers(db)) == expected
        db.execute(CREATE, {"first": 2_000, "last": 2_001})  # only a write uses the hashes of strings
        db.execute(LINK, {"first": 2_000})
        db.storage.supervisor.run_due()
        assert not db.storage.background.current()
        answers = [rows(db, question) for question in store.questions]
    lines = caplog.messages
    assert len(lines) <= 1 and all(name.removesuffix(".zst") in line for line in lines)
    assert check(str(path)).problems == []
    caplog.clear()
    with store.open(path) as db:
        assert [rows(db, question) for question in store.questions] == answers
    assert not caplog.messages
    return len(lines)


def judge_other(store, path, name):
    @contextmanager
    def right_or_refused():
        try:
            yield
        except HistoryUnavailable:
            # If the oldest segment or manifest is gone, nothing tells that from their expiry.
            if not name.startswith(("log/", "metadata/")):
                raise
        except MemoraDBError as error:
            if name.removesuffix(".zst") not in error.message:
                raise

    with right_or_refused(), store.open(path, opener=Engine.open_read_only) as db:
        for question, expected in store.expected()[1].items():
            with right_or_refused():
                assert rows(db, question) == expected


# --- salvage


def graph(db):
    """Return the facts of a graph by aspect. Elements are known by their places, since a salvage may give new ids."""
    nodes, relationships = rows(db, NODES), rows(db, RELATIONSHIPS)
    places = {row[0]: place for place, row in enumerate(nodes)}
    found = {
        "labels": {(place, label) for place, row in enumerate(nodes) for label in row[1]},
        "types": {(place, row[1]) for place, row in enumerate(relationships)},
        "endpoints": {(place, places[row[3]], places[row[4]]) for place, row in enumerate(relationships)},
        "indexes": set(rows(db, "SHOW INDEXES YIELD name WHERE NOT name STARTS WITH 'index'")),
        "receipts": set(rows(db, "CALL db.erasures() YIELD erasure")),
    }
    for folder, elements in (("nodes", nodes), ("edges", relationships)):
        values = [(place, key, repr(value)) for place, row in enumerate(elements) for key, value in row[2].items()]
        found[f"ids of {folder}"] = {(place, row[0]) for place, row in enumerate(elements)}
        found[f"keys of {folder}"] = {(place, key) for place, key, _ in values}
        found[f"values of {folder}"] = {(place, value) for place, _, value in values}
    return found


ONLY_IN = {
    "nodes/labels": {"labels"},
    "nodes/indexes": {"indexes"},
    "nodes/notes": {"receipts"},
    "edges/types": {"types"},
    **{f"{folder}/elements": {f"ids of {folder}"} for folder in ("nodes", "edges")},
    **{f"{folder}/keys": {f"keys of {folder}"} for folder in ("nodes", "edges")},
    **{f"{folder}/propert": {f"keys of {folder}", f"values of {folder}"} for folder in ("nodes", "edges")},
}
"""The aspects of which only the files with a prefix have some facts, once the log has lost its beginning."""


def judge_salvage(store, path, name):
    saved = salvage(str(path), str(path.with_name("saved")))
    assert check(saved.target).problems == []
    with store.open(saved.target) as db:
        found = graph(db)
        if saved.ok:
            assert [rows(db, question) for question in SEARCHES] == [store.expected()[1][q] for q in SEARCHES]
    if found == store.latest:
        assert saved.ok or name.startswith(("nodes/", "edges/"))  # which may have had something more
        return
    assert not saved.ok
    if name == max(file for file in store.files if file.startswith("log/") and used_bytes(store.path / file) > 1):
        assert found == store.checkpointed
        return
    assert store.history != "all" and saved.lost_parts
    right = store.checkpointed if "/elements" in name else store.latest
    differing = {aspect for aspect in right if found[aspect] != right[aspect]}
    assert differing <= next((ONLY_IN[prefix] for prefix in ONLY_IN if name.startswith(prefix)), set())
    if "/propert" in name:
        assert all(found[aspect] < right[aspect] for aspect in differing)
        keys = {key for aspect in differing if "keys" in aspect for _, key in right[aspect] - found[aspect]}
        assert all(f"`{key}`" in saved.text() for key in keys)
        assert len(keys) == 1 or "/properties-" in name


# --- the cases


@pytest.fixture
def damaged(stores, tmp_path, monkeypatch):
    """Gives a context with a store, and the path of a copy with one damaged file. ``seed`` chooses the byte."""

    @contextmanager
    def copy(variant, name, damage, seed):
        store = stores(*variant)
        path = store.copy(tmp_path / "case")
        damage(path / name, Random(seed))
        with monkeypatch.context() as patch:
            if store.key:
                patch.setenv("MEMORADB_KEY", store.key)
            try:
                yield store, path
            except BaseException as error:
                error.add_note(f"{damage.__name__} {name}, with the history and key {variant} and the seed {seed}")
                raise

    return copy


def one_of_each_kind(store):
    """Return a file of each kind, if possible of the latest checkpoint."""
    return sorted({kind_of(name): name for name in sorted(store.files, key=store.in_latest.__contains__)}.values())


@pytest.mark.gate
@pytest.mark.parametrize("number", range(len(VARIANTS)))
def test_a_file_of_each_kind(number, stores, damaged, caplog):
    names = one_of_each_kind(stores(*VARIANTS[number]))
    assert {"text/index-N-written-N-N", "vectors/index-N-N-N", "nodes/index-rows-N-N"} < set(map(kind_of, names))
    for seed, name in list(enumerate(names))[number :: len(VARIANTS)]:
        with damaged(VARIANTS[number], name, DAMAGE[seed % len(DAMAGE)], seed) as (store, path):
            if seed % SALVAGED_EVERY == 0:
                judge_salvage(store, path, name)
            if is_derived(name):
                judge_first_use(store, path, name, searching, caplog)
            else:
                judge_other(store, path, name)


@campaigns.SAMPLED
@pytest.mark.parametrize("variant", VARIANTS, ids=["limited", "limited, encrypted", "whole", "whole, encrypted"])
def test_every_file(variant, stores, damaged, caplog):
    cases = list(enumerate(product(stores(*variant).files, DAMAGE), campaigns.SOAK_SEED))
    for seed, (name, damage) in campaigns.sample(cases, every=101, start=17 * VARIANTS.index(variant)):
        with damaged(variant, name, damage, seed) as (store, path):
            judge_salvage(store, path, name)
            if is_derived(name):
                judge_without_writing(store, path, name)
                judge_first_use(store, path, name, Random(seed).choice(FIRST_USES), caplog)
            else:
                judge_other(store, path, name)


@pytest.mark.parametrize("use", FIRST_USES)
@pytest.mark.parametrize("kind", ["text/index-N", "text/index-N-written-N-N", "vectors/index-N-N-N"])
def test_each_use_may_be_the_first_to_find_a_flipped_bit(kind, use, stores, damaged, caplog):
    name = next(name for name in one_of_each_kind(stores(*VARIANTS[0])) if kind_of(name) == kind)
    with damaged(VARIANTS[0], name, flip_in_an_array, 0) as (store, path):
        assert judge_first_use(store, path, name, use, caplog) == 1


@pytest.mark.parametrize("name", ["text/index-N-N", "nodes/index-segment-N"])
@pytest.mark.parametrize("variant", VARIANTS[:2], ids=["plain", "encrypted"])
def test_bytes_that_nothing_reads_are_verified_by_the_checkpoint_after_a_use(variant, name, stores, damaged, caplog):
    def use(db, store):
        searching(db, store)
        db.checkpoint()

    name = next(file for file in one_of_each_kind(stores(*variant)) if kind_of(file) == name)
    with damaged(variant, name, flip_the_last_byte, 0) as (store, path):
        assert judge_first_use(store, path, name, use, caplog) == 1


@pytest.mark.parametrize("damage", DAMAGE)
def test_each_segment_and_manifest_of_a_limited_history(damage, stores, damaged):
    for name in stores(*VARIANTS[0]).files:
        if name.startswith(("log/", "metadata/")):
            with damaged(VARIANTS[0], name, damage, 0) as (store, path):
                judge_salvage(store, path, name)
                judge_other(store, path, name)


def test_a_salvage_recovers_what_the_other_files_hold_of_each_kind(stores, damaged):
    for name in one_of_each_kind(stores(*VARIANTS[0])):
        if name.startswith(("nodes/", "edges/")) and not is_derived(name):
            with damaged(VARIANTS[0], name, delete, 0) as (store, path):
                judge_salvage(store, path, name)
