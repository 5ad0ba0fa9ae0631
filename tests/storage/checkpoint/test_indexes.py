"""Range, composite, text and point indexes in checkpoints."""

import random
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DiskFull
from memoradb.fuzz.thresholds import TINY, tiny
from memoradb.storage.checkpoint import files
from memoradb.storage.checkpoint.container import SEALED_MAGIC, decode_section
from memoradb.storage.disk.derived import is_derived
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.index import trigrams
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.opening.replicated import missing_files, newest_intact
from memoradb.storage.properties import string_order
from tests.storage.killed import copy_as_if_killed
from tests.storage.store.builds import Gate

INDEXES = [
    "CREATE INDEX number FOR (n:P) ON (n.k)",
    "CREATE INDEX name FOR (n:P) ON (n.name)",
    "CREATE INDEX both FOR (n:P) ON (n.k, n.name)",
    "CREATE INDEX dated FOR (n:P) ON (n.even, n.day)",
    "CREATE TEXT INDEX letters FOR (n:P) ON (n.name)",
    "CREATE POINT INDEX place FOR (n:P) ON (n.at)",
]
VALUES = """{k: v % 7, name: 'name ' + toString(v * 37 % 5003), at: point({x: v % 11, y: v % 13}), even: v % 2 = 0,
    day: CASE WHEN v % 5 > 0 THEN date({year: 2000 + v % 9}) END}"""
CREATE = f"UNWIND range($first, $last) AS v CREATE (n:P {{i: v}}) SET n += {VALUES}"
SOME = "MATCH (n) WHERE $first <= n.i <= $last"
CHANGES = [
    CREATE,
    f"{SOME} WITH n, n.i + $last AS v SET n += {VALUES}",
    f"{SOME} SET n.name = null, n.at = null",
    "MATCH (n {i: $first}) SET n.name = $last, n.k = 3.0, n.at = 'nowhere'",
    f"{SOME} REMOVE n:P",
    f"{SOME} SET n:P",
    f"{SOME} DELETE n",
]
PREDICATES = [
    "n.k = 3",
    "n.name >= 'name 3'",
    "n.k = 2 AND n.name STARTS WITH 'name 1'",
    "n.even = true AND n.day > date({year: 2004})",
    "n.even = false",
    "n.name CONTAINS 'e 12'",
    "n.name CONTAINS '7'",
    "point.distance(n.at, point({x: 3, y: 3})) < 2",
]


def assert_like_a_scan(db: memoradb.Database) -> None:
    for predicate in PREDICATES:
        found = db.execute(f"MATCH (n:P) WHERE {predicate} RETURN collect(id(n))").value()
        scanned = db.execute(f"MATCH (n:P) RETURN collect(CASE WHEN {predicate} THEN id(n) END)").value()
        assert sorted(found) == sorted(scanned), predicate


def fill(db: memoradb.Database, count: int) -> None:
    db.execute(CREATE, {"first": 1, "last": count})
    for statement in INDEXES:
        db.execute(statement)


def index_files(path: Path) -> set[Path]:
    return {file for file in path.glob("*/*") if is_derived(file.as_posix())}


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("indexed")
    with memoradb.open(path) as db:
        fill(db, 1_500)
    return path


@pytest.fixture
def path(original: Path, tmp_path: Path) -> Path:
    return shutil.copytree(original, tmp_path / "db")


@pytest.fixture
def built(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The number of strings in each sort, and in each extraction of trigrams."""
    counts, inverted, sort = [0], trigrams._inverted, string_order._sorted
    monkeypatch.setattr(trigrams, "_inverted", lambda slots, texts: counts.append(len(slots)) or inverted(slots, texts))
    monkeypatch.setattr(string_order, "_sorted", lambda of, codes: counts.append(len(codes)) or sort(of, codes))
    return counts


@pytest.fixture
def tiny_segments() -> Iterator[None]:
    with tiny([name for name in TINY if "SEGMENT_ROWS_MIN" in name or "FROZEN_ROWS_MIN" in name]):
        yield


@pytest.mark.parametrize("seed", range(2))
def test_indexes_find_what_a_scan_finds_through_writes_during_checkpoints_and_kills(seed, tmp_path, tiny_segments):
    chance, path = random.Random(seed), tmp_path / "db"

    def change(probability: float = 1) -> None:
        if chance.random() < probability:
            first = chance.randrange(600)
            db.execute(chance.choice(CHANGES), {"first": first, "last": first + chance.choice([0, 0, 3, 40, 200])})

    with memoradb.open(path) as db:
        fill(db, 600)
    for turn in range(3):
        with memoradb.open(path) as db:
            for _ in range(2):
                change(0.7)
                db.storage.checkpointer.checkpoint(lambda: change(0.02))
                assert_like_a_scan(db)
            for _ in range(chance.choice([1, 30])):
                change()
            assert list(inconsistencies(db.storage.store)) == []
            db.storage.checkpointer.stop()
            copy_as_if_killed(path, path := tmp_path / str(turn))
    assert check(str(path), latest=True).problems == []


@pytest.mark.parametrize("commits", [2, 40])
@pytest.mark.usefixtures("without_invariants")
def test_opening_after_a_kill_leaves_the_tail_of_the_log_to_the_first_use(path, tmp_path, built, monkeypatch, commits):
    monkeypatch.setattr("memoradb.storage.store.graph_store.ONLINE_ROWS_MIN", 1)
    with memoradb.open(path) as db:
        for i in range(commits):
            db.execute(CHANGES[i % 2], {"first": 1_480 + i, "last": 1_480 + i})
        copy_as_if_killed(path, tmp_path / "killed")
    with memoradb.open(tmp_path / "killed") as db:
        assert not any(index.is_settled for index in db.storage.store.indexes.values())
        assert_like_a_scan(db)
        db.execute("MATCH (n:P) RETURN n.name ORDER BY n.name")
        assert max(built) <= commits
        assert list(inconsistencies(db.storage.store)) == []


@pytest.mark.parametrize("statement", [CREATE, CHANGES[1], CHANGES[-1], "DROP INDEX number"])
def test_a_small_change_writes_no_segment_and_no_order(path, statement):
    before = index_files(path)
    with memoradb.open(path) as db:
        db.execute(statement, {"first": 5, "last": 5})
    assert not [file for file in index_files(path) - before if "segment" in file.name or "order" in file.name]


def flip(file: Path) -> None:
    content = bytearray(file.read_bytes())
    content[-64] ^= 1  # before the padding
    file.write_bytes(content)


@pytest.mark.parametrize(
    ("damage", "names"),
    [(flip, "*"), (flip, "[so]*"), (flip, "o*"), (Path.unlink, "s*"), (lambda file: file.write_bytes(b""), "*")],
)
def test_damaged_indexes_are_reported_left_out_of_copies_and_rebuilt(path, tmp_path, damage, names, caplog, built):
    damaged = list(path.glob(f"nodes/index-{names}"))
    for file in damaged:
        damage(file)
    assert {Path(problem.file) for problem in check(str(path), latest=True).problems} == set(damaged) != set()
    assert missing_files(RealVfs(), str(path), newest_intact(RealVfs(), str(path))) == []
    with memoradb.open(path) as db:
        db.backup(str(tmp_path / "backup"))
        db.execute(CREATE, {"first": 0, "last": 0})  # uses every index
        assert_like_a_scan(db)
    assert "rebuilt from the data" in caplog.text
    memoradb.Backup(str(tmp_path / "backup")).restore(str(tmp_path / "restored"))
    assert check(str(tmp_path / "restored"), latest=True).problems == []
    assert check(str(path), latest=True).problems == []
    built.clear()
    with memoradb.open(path) as db:
        assert_like_a_scan(db)
    assert max(built) == 1


@pytest.mark.usefixtures("without_invariants")
def test_check_compares_stored_indexes_with_the_data(path):
    with memoradb.open(path) as db:
        db.execute(CHANGES[1], {"first": 5, "last": 6})
        for index in db.storage.store.indexes.values():
            index.segments.changed.clear()
    problems = " ".join(problem.message for problem in check(str(path)).problems)
    assert "`letters`" in problems and "`place`" in problems


@pytest.mark.parametrize("is_overwritten", [False, True])
def test_no_file_has_a_trigram_of_an_erased_text(tmp_path, is_overwritten):
    def is_stored() -> bool:
        sections = (decode_section(memoryview(file.read_bytes()), "") for file in index_files(tmp_path))
        return any(trigrams.trigrams("QXZ")[0] in section.arrays.get("grams", ()) for section in sections)

    with memoradb.open(tmp_path) as db:
        db.execute("CREATE (:P {i: 0, name: 'QXZ'})")
        fill(db, 1_100)
        db.storage.checkpoint()
        assert is_stored()
        if is_overwritten:
            db.execute("MATCH (n {i: 0}) SET n.name = 'other'")
        db.execute("CALL db.erase([$id], 'asked')", {"id": db.execute("MATCH (n {i: 0}) RETURN elementId(n)").value()})
    assert index_files(tmp_path) and not is_stored()


def test_the_index_files_of_an_encrypted_database_are_encrypted(tmp_path, monkeypatch, built):
    monkeypatch.setenv("MEMORADB_KEY", "a long key for this test only")
    with memoradb.open(tmp_path) as db:
        fill(db, 1_100)
    assert {file.read_bytes()[:8] for file in index_files(tmp_path)} == {SEALED_MAGIC}
    for file in tmp_path.glob("nodes/index-segment-[0-3]-*"):
        flip(file)
    built.clear()
    with memoradb.open(tmp_path) as db:
        assert_like_a_scan(db)
    assert not built


def test_a_checkpoint_leaves_out_the_indexes_for_which_there_is_no_room(path, monkeypatch):
    def check_room(vfs, directory, size, borrows):
        if not borrows:
            raise DiskFull("The disk is full.")

    monkeypatch.setattr(files, "check_room", check_room)
    with memoradb.open(path) as db:
        db.execute(CREATE, {"first": 2_000, "last": 3_100})
        assert db.storage.checkpointer.checkpoint(is_forced=True)
        assert_like_a_scan(db)
    with memoradb.open(path) as db:
        assert_like_a_scan(db)


def test_a_background_build_ends_in_runs_and_segments():
    with memoradb.open(None) as db:
        Gate(db.storage).opened.set()
        fill(db, 5_000)
        db.execute("CALL db.awaitIndexes()")
        indexes = db.storage.store.indexes
        assert not any(indexes[name]._entries.held for name in ("number", "name", "both", "dated"))
        assert not indexes["letters"]._lists.recent
        assert_like_a_scan(db)
