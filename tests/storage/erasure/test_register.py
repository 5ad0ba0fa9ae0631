"""A receipt says `purged` only when no known copy holds the text, apart from those that it lists as given up."""

from contextlib import contextmanager

import pytest

import memoradb
from memoradb.backup.folder import Folder
from memoradb.bucket.bucket import Bucket
from memoradb.core.errors import ArgumentError, TargetUnavailable
from memoradb.memory.sync.segments import decode
from memoradb.storage.erasure.register import Kind, given_up, pending
from tests.bucket.test_bucket import readings
from tests.cli.command import memoradb as command

MARKER = "quokka4711"


@pytest.fixture
def db(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    with memoradb.open(tmp_path / "db") as database:
        database.memory.store(f"The safe opens with {MARKER}")
        database.memory.store("Ada keeps bees")
        yield database


def holds(folder):
    for file in filter(lambda path: path.is_file(), folder.rglob("*")):
        if file.suffix == ".parquet":
            texts = [repr(pytest.importorskip("pyarrow.parquet").read_table(file).to_pylist()).encode()]
        elif file.suffix in (".segment", ".base"):
            texts = [repr(decode(file.read_bytes())).encode()]
        else:
            texts = readings(file.read_bytes())
        if any(MARKER.encode() in text for text in texts):
            return True
    return False


@contextmanager
def backup(db, place):
    yield lambda: db.execute("CALL backup.create($place)", {"place": str(place)})


@contextmanager
def target(db, place):
    db.sync.init(place)
    yield db.sync.run


@contextmanager
def machine(db, place):
    db.sync.init(place.with_name("shared"), name="desk")
    with memoradb.open(place) as other:
        other.sync.join(place.with_name("shared"), name="laptop")
        yield lambda: (other.sync.run(), db.sync.run())


@contextmanager
def tables(db, place):
    pytest.importorskip("pyiceberg")
    yield lambda: db.export_tables(place)


def receipt(db):
    return tuple(
        db.execute("CALL db.erasures() YIELD state, waiting_for, given_up RETURN state, waiting_for, given_up").rows[0]
    )


# Caches are tested below, and members in tests/cluster/test_erasure.py. A new kind fails here until it has a function.
@pytest.mark.parametrize("kind", [kind for kind in Kind if kind not in (Kind.MEMBER, Kind.CACHE)])
def test_a_receipt_names_each_kind_of_copy_until_it_is_clean(db, tmp_path, kind):
    place = tmp_path / "copy"
    with globals()[kind.name.lower()](db, place) as follow:
        follow()
        db.memory.erase(text=MARKER)
        db.backend.local().storage.purger.run()
        if kind is Kind.MACHINE:
            db.sync.run()
            db.execute("CALL db.awaitErasures(0)")
        state, (waiting,), _ = receipt(db)
        assert holds(place) and state == "pending" and waiting.startswith(kind)
        title = waiting.rpartition(": ")[0]
        assert (
            f"{title}: given up; last followed"
            in command("status", "--data", tmp_path / "db", "--give-up", title).output
        )
        assert receipt(db) == ("purged", [], [title])
        follow()
        assert receipt(db) == ("purged", [], []) and not holds(place)


def test_the_cache_of_a_dead_server_counts_until_it_starts_again(tmp_path):
    root = Folder(str(tmp_path / "store"))
    root.write("names/system", b"", durable=True)
    Bucket(root, str(tmp_path / "dead")).open("ada", create=True).engine.close()
    engine = Bucket(root, str(tmp_path / "next")).open("ada").engine
    register = engine.purger.register
    (cache,) = register.copies([Kind.CACHE])
    assert pending([cache], 1) and cache.name.endswith("dead")
    register.give_up(cache.name)
    assert given_up(register.copies(), 1) == [cache.title]
    Bucket(root, str(tmp_path / "dead"))
    assert not register.copies([Kind.CACHE]) and not (tmp_path / "dead/.copies").exists()
    engine.close()


def test_stopped_sync_is_told_until_it_goes_on(db, tmp_path):
    from memoradb.cli.doctor import _stopped_sync

    db.sync.init(tmp_path / "shared")
    (tmp_path / "shared").rename(tmp_path / "away")
    with pytest.raises(TargetUnavailable):
        db.sync.run()
    assert "stopped; last followed" in command("status", "--data", tmp_path / "db").output
    assert "Sync has stopped" in _stopped_sync(str(tmp_path / "db"))
    (tmp_path / "away").rename(tmp_path / "shared")
    db.sync.run()
    assert db.execute("CALL db.copies() YIELD state").rows[0][0] == "ok"
    with pytest.raises(ArgumentError, match="knows no copy"):
        db.execute("CALL db.giveUpCopy('nobody')")


def test_a_machine_that_joins_again_is_awaited_once_and_confirms_no_undecided_erasure(db, tmp_path):
    for number in range(30):
        db.memory.store(f"Locker {number} opens with {MARKER}{number}")
    db.sync.init(tmp_path / "shared")
    with memoradb.open(tmp_path / "other") as other:
        other.sync.join(tmp_path / "shared")
        other.sync.leave(tmp_path / "shared")
        other.sync.join(tmp_path / "shared")
        db.memory.erase(text=MARKER)
        db.backend.local().storage.purger.run()
        for store in (db, other, db):
            store.sync.run()
        assert len(receipt(db)[1]) == 1 and holds(tmp_path / "other")
        other.sync.run(allow_deleting=True)
        db.sync.run()
        assert receipt(db) == ("purged", [], []) and not holds(tmp_path / "other")
