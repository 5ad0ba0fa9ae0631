"""The full-text rows, sorted hashes and index runs that checkpoints store for mapping, and how memory counts them."""

import random
import re
import shutil
import zlib
from collections import Counter
from collections.abc import Iterator
from datetime import date
from itertools import cycle
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DiskFull, MemoryLimitExceeded, MemQLError, UniqueViolation
from memoradb.fuzz.thresholds import tiny, under
from memoradb.storage.checkpoint import files
from memoradb.storage.checkpoint.container import SEALED_MAGIC, decode_section
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.view import Element
from tests import campaigns
from tests.storage.killed import copy_as_if_killed

COUNT = campaigns.count(sample=34_000, soak=500_000)
"""Enough rows for columns of 32 bits, with their room to grow, to be regions."""
MAPPED_SIZES = {
    "text.rows.STORED_ROWS": 1 << 13,
    "text.table.STORED_ROWS": 1 << 13,
    "index.range_index.STORED_RUN_ROWS_MIN": 1 << 13,
    "properties.string_hashes.RUN_STRINGS_MIN": 1 << 13,
}
"""The sizes from which checkpoints store a structure for mapping."""
SIZES = MAPPED_SIZES | {"properties.dictionary.PACKED_MIN": 1 << 13}
KINDS = {"rows", "hashes", "runs"}
INDEXES = [
    "CREATE CONSTRAINT email FOR (p:Person) REQUIRE p.email IS UNIQUE",
    "CREATE CONSTRAINT number FOR (p:Person) REQUIRE p.number IS UNIQUE",
    "CREATE FULLTEXT INDEX bios FOR (p:Person) ON EACH [p.bio]",
]
VALUES = "{number: v * 7919 % 1000003, email: 'p' + v + '@example.org', bio: v % 13 + ' of ' + (100 + v % 7)}"
CREATE = f"UNWIND range($first, $last) AS v CREATE (p:Person {{i: v}}) SET p += {VALUES}"
SOME = "MATCH (p) WHERE $first <= p.i <= $last"
CHANGES = [
    f"{SOME} WITH p, p.i + $fresh AS v SET p += {VALUES}",
    f"{SOME} SET p.email = null, p.number = null",
    f"{SOME} REMOVE p:Person",
    f"{SOME} DELETE p",
    f"UNWIND range($fresh + $first, $fresh + $last) AS v CREATE (p:Person) SET p += {VALUES}",
]


def fill(db: memoradb.Database, count: int) -> None:
    db.execute(CREATE, {"first": 1, "last": count})
    for statement in [*INDEXES, "CALL db.awaitIndexes()"]:
        db.execute(statement)


def insert(db: memoradb.Database, number: int) -> None:
    db.execute(CREATE, {"first": -number, "last": -number})


def gauge(db: memoradb.Database) -> float:
    return db.storage.metrics()["graph_bytes"]


def mapped_files(path: Path) -> dict[Path, str]:
    """Return the kind of each file of a plain store that exists only for mapping."""
    found = {}
    for file in path.glob("nodes/index-*.bin"):
        if (kind := file.name.split("-")[1]) in KINDS:
            found[file] = kind
        elif "keys" in set(decode_section(memoryview(file.read_bytes()), "").arrays):
            found[file] = "runs"
    return found


def assert_like_a_scan(db: memoradb.Database) -> None:
    rows = db.execute("MATCH (p:Person) RETURN id(p), p.email, p.number, p.bio").rows
    for column, key in ((1, "email"), (2, "number")):
        expected = sorted((row[column], row[0]) for row in rows if row[column] is not None)
        seek = f"UNWIND $values AS value MATCH (p:Person {{{key}: value}}) RETURN value, id(p)"
        assert sorted(map(tuple, db.execute(seek, {"values": [value for value, _ in expected]}).rows)) == expected
        scan = f"MATCH (p:Person) WHERE p.{key} >= $least RETURN p.{key}, id(p) ORDER BY p.{key}"
        assert list(map(tuple, db.execute(scan, {"least": expected[0][0]}).rows)) == expected
    hits = db.execute("CALL db.index.fulltext.queryNodes('bios', '5') YIELD node RETURN collect(id(node))").value()
    assert sorted(hits) == sorted(row[0] for row in rows if row[3].startswith("5 "))


@pytest.fixture(scope="module", autouse=True)
def _smaller_sizes() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        for name, size in SIZES.items():
            patch.setattr(f"memoradb.storage.{name}", size)
        yield


@pytest.fixture
def _tiny_sizes(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr("memoradb.storage.properties.stored.SMALL_VALUES_MAX", 8)
    names = under(
        *("storage.text.rows", "storage.text.segment", "storage.text.stream", "storage.properties.string_hashes"),
        *("storage.properties.pieces", "storage.index.stored_runs", "storage.index.frozen", "storage.index.segments"),
    )
    with tiny(names):
        yield


@pytest.fixture(scope="module")
def unmapped(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A store without files for mapping, as releases up to 0.8.0 left it. It is too large for a stored sample."""
    path = tmp_path_factory.mktemp("unmapped")
    with pytest.MonkeyPatch.context() as patch:
        for name in MAPPED_SIZES:
            patch.setattr(f"memoradb.storage.{name}", 1 << 20)
        with memoradb.open(path) as db:
            fill(db, COUNT)
    assert not mapped_files(path)
    return path


@pytest.fixture
def old(unmapped: Path, tmp_path: Path) -> Path:
    return shutil.copytree(unmapped, tmp_path / "db")


@pytest.fixture
def new(old: Path) -> Path:
    with memoradb.open(old) as db:
        insert(db, 100)
        db.checkpoint()
    assert set(mapped_files(old).values()) == KINDS
    return old


def loaded_bytes(path: Path) -> float:
    """Return the gauge after an insert into a copy of a store."""
    with memoradb.open(shutil.copytree(path, path.with_name("measured"), dirs_exist_ok=True)) as db:
        db.storage.checkpointer.stop()
        insert(db, 1)
        return gauge(db)


@campaigns.SAMPLED
@pytest.mark.parametrize("store", ["old", "new"])
def test_the_gauge_does_not_depend_on_whether_recovery_or_a_statement_loaded_a_structure(store, request, tmp_path):
    path = request.getfixturevalue(store)
    with memoradb.open(path) as db:
        db.storage.checkpointer.stop()
        insert(db, 1)
        copy_as_if_killed(path, tmp_path / "killed")
        insert(db, 2)
        by_statement = gauge(db)
        assert by_statement == pytest.approx(db.storage.store.memory_bytes, rel=0.01)
    with memoradb.open(tmp_path / "killed") as db:
        db.storage.checkpointer.stop()
        insert(db, 2)
        assert gauge(db) == pytest.approx(by_statement, rel=0.01)


def test_a_stored_run_may_have_strings_that_their_dictionary_has_lost(new):
    with memoradb.open(new) as db:
        db.execute("MATCH (p:Person) WHERE p.i < 0 OR p.i > $last REMOVE p.email", {"last": COUNT - 5})
        db.checkpoint()
    with memoradb.open(new) as db:  # the index is not loaded, so its run keeps the old codes
        db.storage.store.column(Element.NODE, "email").rebuild()
        db.execute("CREATE (:Other {email: 'p1@example.org'})")
        db.checkpoint()
    with memoradb.open(new) as db:
        insert(db, 1)
        starts = "MATCH (p:Person) WHERE p.email STARTS WITH 'p33@' RETURN p.i"
        assert db.execute(starts).column("p.i") == [33]
        assert_like_a_scan(db)


def test_what_a_read_loads_counts_against_the_next_write(old):
    with memoradb.open(old) as db:
        pool = db.storage.memory
        pool.checkpoint_now = lambda: None
        db.storage.checkpointer.stop()
        pool.limit = pool.graph_bytes + 200_000
        db.execute("CREATE (:Tick)")
        db.execute("MATCH (p:Person {number: 7919}) RETURN p.i")
        with pytest.raises(MemoryLimitExceeded):
            db.execute("CREATE (:Tick)")


@pytest.mark.parametrize("is_explicit", [False, True])
def test_a_store_without_these_files_gets_them_before_a_write_is_refused(old, is_explicit):
    limit = int(loaded_bytes(old)) - 20 * COUNT
    for first in (1, 10):
        with memoradb.open(old, memory_limit=limit) as db:
            for number in range(first, first + 5):
                if is_explicit:
                    with db.transaction() as transaction:
                        transaction.execute(CREATE, {"first": -number, "last": -number})
                else:
                    insert(db, number)
            assert gauge(db) < limit
            with pytest.raises(UniqueViolation):
                db.execute("CREATE (:Person {email: 'p77@example.org'})")


def test_a_small_change_writes_none_of_these_files_again(new):
    before = mapped_files(new)
    for statement in CHANGES:
        with memoradb.open(new) as db:
            db.execute(statement, {"first": 5, "last": 5, "fresh": 900_000})
            db.checkpoint()
    assert mapped_files(new) == before


@pytest.mark.parametrize("obstacle", ["encryption", "a full disk"])
def test_where_nothing_can_be_mapped_the_refusal_names_a_limit_that_is_enough(old, tmp_path, monkeypatch, obstacle):
    def check_room(*_):
        raise DiskFull("The disk is full.")

    path = old
    if obstacle == "encryption":
        monkeypatch.setenv("MEMORADB_KEY", "a long key for this test only")
        with memoradb.open(path := tmp_path / "encrypted") as db:
            fill(db, COUNT)
        assert {file.read_bytes()[:8] for file in path.glob("nodes/index-[hr]*")} == {SEALED_MAGIC}
    with memoradb.open(path) as db, monkeypatch.context() as patch:
        if obstacle == "a full disk":
            patch.setattr(files, "check_room", check_room)
        insert(db, 1)
        db.storage.memory.limit = 30 * COUNT
        with pytest.raises(MemoryLimitExceeded) as refused:
            insert(db, 2)
        assert ("The disk is full." in refused.value.message) == (obstacle == "a full disk")
        [needed] = re.findall(r"at least (\d+)MB", refused.value.message)
        db.storage.memory.limit = int(needed) * 1_000_000
        insert(db, 2)


def test_a_stored_run_does_not_take_a_removed_value_for_zero(tmp_path):
    count = 2 * SIZES["index.range_index.STORED_RUN_ROWS_MIN"]
    with memoradb.open(tmp_path) as db:
        db.execute("UNWIND range(1, $count) AS i CREATE (:A {v: i % 1000})", {"count": count})
        db.execute("CREATE INDEX FOR (n:A) ON (n.v)")
        db.execute("CALL db.awaitIndexes()")
        db.checkpoint()
        db.execute("MATCH (n:A {v: 0}) REMOVE n.v")
        db.checkpoint()
    assert "runs" in mapped_files(tmp_path).values()
    with memoradb.open(tmp_path) as db:
        assert db.execute("MATCH (n:A {v: 0}) RETURN count(*)").value() == 0


REPEATED = {
    "rank": [0, 1, -1],
    "share": [0.0, 0.5],
    "flag": [False, True],
    "day": [date(1970, 1, 1), date(2000, 1, 1)],
    "team": ["", "red", "blue"],
}
"""The values of keys whose indexes are not unique. The first is what an array holds in place of a missing value."""
SET_REPEATED = "SET " + ", ".join(f"p.{key} = ${key}[(p.i + $fresh) % size(${key})]" for key in REPEATED)
STEPS = [
    *CHANGES,
    f"{SOME} {SET_REPEATED}",
    f"{SOME} REMOVE " + ", ".join(f"p.{key}" for key in REPEATED),
    f"{SOME} SET p:Person",
]
FAILURE = "WITH count(*) AS count RETURN count / 0"


def assert_like_the_model(db: memoradb.Database, model: memoradb.Database) -> None:
    """Compare with a database without indexes. Seek every value, also one that no node has any more."""
    everything = "MATCH (p) RETURN labels(p), p.i, p.number, p.email, p.bio ORDER BY p.i, p.bio, p.email"
    assert db.execute(everything).rows == model.execute(everything).rows
    for key, values in REPEATED.items():
        for operator in ("=", "<="):
            seek = f"UNWIND ${key} AS value MATCH (p:Person) WHERE p.{key} {operator} value RETURN value, p.i"
            found, expected = (Counter(one.execute(seek, {key: values}).rows) for one in (db, model))
            assert found == expected, seek
    assert_like_a_scan(db)


@pytest.mark.gate
@pytest.mark.usefixtures("_tiny_sizes")
@campaigns.seeds(quick=2, soak=40)
def test_mapped_indexes_find_what_a_scan_finds_through_writes_during_checkpoints_and_kills(seeds, tmp_path):
    for seed in seeds:
        with memoradb.open() as model:
            play(seed, tmp_path / str(seed), model)


def play(seed: int, folder: Path, model: memoradb.Database) -> None:
    """Take each step at least once in a store and in the model, between checkpoints, reopenings and kills."""
    chance = random.Random(seed)
    fresh = iter(range(1_000, 1_000_000, 1_000))
    steps = cycle(chance.sample(STEPS, len(STEPS)))

    def parameters() -> dict[str, object]:
        first = chance.randrange(400)
        return {"first": first, "last": first + chance.choice([0, 3, 60]), "fresh": next(fresh), **REPEATED}

    def change(probability: float = 1) -> None:
        if chance.random() < probability:
            statement, given = next(steps), parameters()
            db.execute(statement, given)
            model.execute(statement, given)

    path = folder / "db"
    with memoradb.open(path, durability="relaxed") as db:
        for one in (db, model):
            one.execute(f"{CREATE} {SET_REPEATED}", {"first": 1, "last": 400, "fresh": 0, **REPEATED})
        for statement in [*INDEXES, *(f"CREATE INDEX FOR (p:Person) ON (p.{key})" for key in REPEATED)]:
            db.execute(statement)
        db.execute("CALL db.awaitIndexes()")
    assert set(mapped_files(path).values()) == KINDS
    for turn in range(4):
        with memoradb.open(path) as db:
            for _ in range(2):
                if chance.random() < 0.7:  # otherwise the indexes may not be loaded yet at the next change
                    assert_like_the_model(db, model)
                change()
                with pytest.raises(MemQLError, match="zero"):
                    db.execute(f"{chance.choice(STEPS)} {FAILURE}", parameters())
                db.storage.checkpointer.checkpoint(lambda: change(0.005))
            for _ in range(chance.choice([0, 1, 10])):
                change()
            assert_like_the_model(db, model)
            assert list(inconsistencies(db.storage.store)) == []
            if chance.random() < 0.5:
                db.storage.checkpointer.stop()
                path = copy_as_if_killed(path, folder / str(turn))
    with memoradb.open(path) as db:
        assert_like_the_model(db, model)
    assert check(str(path), latest=True).problems == []


@pytest.mark.usefixtures("_tiny_sizes")
@pytest.mark.parametrize("is_missing", [False, True])
def test_damaged_files_are_reported_left_out_of_backups_and_written_again(tmp_path, is_missing):
    with memoradb.open(path := tmp_path / "db") as db:
        fill(db, 192)
    damaged = set(mapped_files(path))
    for file in damaged:
        content = bytearray(file.read_bytes())
        content[-64] ^= 1  # before the padding
        file.unlink()
        if not is_missing:
            file.write_bytes(content)
    assert {Path(problem.file) for problem in check(str(path), latest=True).problems} == damaged
    with memoradb.open(path) as db:
        db.backup(str(tmp_path / "backup"))
        insert(db, 1)
        assert_like_a_scan(db)
    memoradb.Backup(str(tmp_path / "backup")).restore(str(tmp_path / "restored"))
    for store in (path, tmp_path / "restored"):
        assert check(str(store), latest=True).problems == []


@pytest.mark.usefixtures("_tiny_sizes")
def test_no_file_has_the_hash_or_the_key_of_an_erased_value(tmp_path):
    number = 0x1234_5678_9ABC
    traces = [zlib.crc32(b"p7@example.org").to_bytes(4, "little"), number.to_bytes(8, "little")]

    def found() -> list[bool]:
        return [any(trace in file.read_bytes() for file in mapped_files(tmp_path)) for trace in traces]

    with memoradb.open(tmp_path) as db:
        db.execute("CREATE (:Person {number: $number, email: 'p7@example.org', bio: 'secret'})", {"number": number})
        db.execute(CREATE, {"first": 8, "last": 200})
        for statement in INDEXES:
            db.execute(statement)
        db.checkpoint()
        assert found() == [True, True]
        id = db.execute("MATCH (p {email: 'p7@example.org'}) RETURN elementId(p)").value()
        db.execute("CALL db.erase([$id], 'asked')", {"id": id})
    assert set(mapped_files(tmp_path).values()) == KINDS
    assert found() == [False, False]
