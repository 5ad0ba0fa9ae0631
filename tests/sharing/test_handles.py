"""The handles of one directory in a process share an engine, which closes with the last of them."""

import gc
import logging
import shutil
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

import memoradb
from memoradb import ConfigurationError, DatabaseClosed
from memoradb.core.clock import ManualClock
from memoradb.sharing.holder import holder_of
from memoradb.storage.transactions.commit_pipeline import CommitPipeline
from tests.sharing.elsewhere import open_elsewhere
from tests.waiting import eventually
from tests.windows.skips import needs_symlinks

COUNT = "MATCH (n) RETURN count(n)"


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path / "store"


@pytest.fixture(params=["held", "joined"])
def first(request, store):
    """Yield this process's first handle of the store."""
    with ExitStack() as stack:
        if request.param == "joined":
            stack.enter_context(open_elsewhere(store))
        yield stack.enter_context(memoradb.open(store))


def is_open(store):
    return holder_of(str(store)) is not None


@pytest.mark.parametrize("spelling", ["same", "relative", pytest.param("link", marks=needs_symlinks)])
def test_a_second_open_starts_no_thread_and_uses_no_socket(first, store, spelling, monkeypatch):
    if spelling == "link":
        (store.parent / "link").symlink_to(store)
    first.execute("CREATE ()")
    path, me, started = {"same": store, "relative": "./store/", "link": "link"}[spelling], threading.get_ident(), []

    def noting(original):
        def call(self, *arguments, **named):
            if threading.get_ident() == me:
                started.append(original)
            return original(self, *arguments, **named)

        return call

    monkeypatch.setattr(threading.Thread, "start", noting(threading.Thread.start))
    monkeypatch.setattr(socket.socket, "__init__", noting(socket.socket.__init__))
    with memoradb.open(path, embedder=lambda texts: [[1.0]] * len(texts)) as second:
        assert second.execute(COUNT).value() == 1 and second.backend.role == first.backend.role
    assert not started


def test_closing_a_handle_ends_only_its_own_work(first, store):
    with memoradb.open(store) as second, ThreadPoolExecutor(2) as pool:
        feeds = [pool.submit(list, handle.changes(follow=True)) for handle in (first, second)]
        with second.transaction() as kept, second.outside_transaction():
            kept.execute("CREATE ()")
            lost = first.transaction()
            lost.execute("CREATE (), ()")
            with pytest.raises(DatabaseClosed), lost:
                first.close()
            assert feeds[0].result(60) == [] and not lost.is_open
        for use in (lambda: first.execute(COUNT), first.snapshot, lambda: first.import_nodes("N", {"n": [1]})):
            with pytest.raises(DatabaseClosed):
                use()
        assert second.execute(COUNT).value() == 1 and not feeds[1].done()
        second.close()


def test_the_engine_closes_with_the_last_handle(store):
    handles = [memoradb.open(store) for _ in range(3)]
    for handle in handles:
        assert is_open(store)
        handle.close()
        handle.close()
    assert not is_open(store)


def test_the_first_handle_chooses_the_engines_settings_and_all_are_checked(store):
    history = "SHOW SETTINGS YIELD name, value WHERE name ENDS WITH 'history' RETURN value"
    with memoradb.open(store, history="7d"), memoradb.open(store, history="1d") as second:
        assert second.execute(history).value() == "7d"
        for wrong in ({"history": "soon"}, {"durability": "none"}, {"memory_limit": "much"}, {"values": "plain"}):
            with pytest.raises(ConfigurationError):
                memoradb.open(store, **wrong)
    memoradb.open(store, history="3d")  # dropped at once
    with memoradb.open(store, history="1d") as later:
        assert later.execute(history).value() == "1d"


def test_each_handle_needs_the_key(store):
    with memoradb.open(store, key="the right key of this test") as db:
        for key in ("another key of this test", None):
            with pytest.raises(ConfigurationError):
                memoradb.open(store, key=key)
        memoradb.open(store, key="the right key of this test").close()
        db.execute("CREATE ()")


def test_each_handle_has_its_own_import_directory_and_hosts(first, store, tmp_path):
    def load(runner, address="file:///a.csv"):
        return runner.execute("LOAD CSV FROM $address AS row RETURN row[0]", {"address": address}).value()

    for name in ("left", "right"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "a.csv").write_text(name)
    with (
        memoradb.open(store, import_directory=tmp_path / "left") as left,
        memoradb.open(store, import_directory=tmp_path / "right") as right,
        memoradb.open(store, import_directory=None) as off,
    ):
        for _ in range(2):
            assert [load(left), load(right), left.transaction(load), right.transaction(load)] == ["left", "right"] * 2
        for handle in (off, first):
            with pytest.raises(memoradb.MemoraDBError):
                load(handle)


def test_a_directory_that_was_created_again_is_another_database(store):
    old = memoradb.open(store)
    old.execute("CREATE ()")
    try:
        shutil.rmtree(store)
    except PermissionError:
        old.close()
        pytest.skip("Windows cannot delete open files")
    with pytest.raises(memoradb.MemoraDBError):
        memoradb.open(store, create=False)
    with memoradb.open(store) as new:
        assert new.execute(COUNT).value() == 0
        new.execute("CREATE (), ()")
        with pytest.raises(memoradb.StorageError):
            old.execute("CREATE ()")
        old.close()
        with memoradb.open(store) as third:
            assert third.execute(COUNT).value() == 2
    with memoradb.open(store) as later:
        assert later.execute(COUNT).value() == 2


def test_all_handles_follow_a_takeover(store):
    with open_elsewhere(store) as holder, memoradb.open(store) as one, memoradb.open(store) as other:
        holder.close()
        one.execute("CREATE ()")
        assert other.backend.role == "" and other.storage is one.storage
        one.close()
        assert other.execute(COUNT).value() == 1
    assert not is_open(store)


def test_a_dropped_handle_releases_the_directory_and_its_threads(store):
    before = set(threading.enumerate())
    db = memoradb.open(store)
    db.memory.store("Ada likes tea.")
    db.import_nodes("N", {"n": [1]})
    db.register_procedure("x.nothing", [], [], lambda: None)
    del db
    eventually(lambda: not is_open(store) and set(threading.enumerate()) <= before)


def test_a_dropped_handle_writes_no_checkpoint_into_a_folder_that_may_be_going(store):
    memoradb.open(store, durability="relaxed").execute("CREATE ()")
    eventually(lambda: not is_open(store))
    assert not list(store.glob("metadata/snapshot-*"))
    with memoradb.open(store) as db:
        assert db.execute(COUNT).value() == 1
    assert list(store.glob("metadata/snapshot-*"))


@pytest.mark.parametrize("kept", ["transaction", "feed", "restricted", "memory", "snapshot", "storage"])
def test_what_came_from_a_dropped_handle_keeps_the_engine_open(store, kept):
    db = memoradb.open(store)
    db.execute("CREATE ()")
    take, use = {
        "transaction": (lambda db: db.begin(), lambda tx: tx.execute(COUNT).value()),
        "feed": (lambda db: db.changes(), lambda feed: next(feed).transaction),
        "restricted": (lambda db: db.restricted(""), lambda view: view.execute(COUNT).value()),
        "memory": (lambda db: db.memory, lambda memory: len(memory.recall("tea")) + 1),
        "snapshot": (lambda db: db.snapshot(), lambda view: len(view.nodes())),
        "storage": (lambda db: db.storage, lambda storage: storage.position),
    }[kept]
    held, inner = take(db), db.backend._database
    del db
    gc.collect()
    memoradb.open(store).close()  # this would close an engine that nothing uses
    assert is_open(store) and use(held) == 1
    del held
    if kept in ("snapshot", "storage"):
        inner.close()
    eventually(lambda: not is_open(store))


def test_a_handle_that_is_collected_during_a_commit_closes_after_it(store, tmp_path, monkeypatch):
    other_store, write = tmp_path / "other", CommitPipeline._write
    dropped = [memoradb.open(store), memoradb.open(other_store)]

    def drop_and_write(*arguments):
        dropped.clear()
        return write(*arguments)

    monkeypatch.setattr(CommitPipeline, "_write", drop_and_write)
    memoradb.open(store).execute("CREATE ()")
    eventually(lambda: not is_open(store) and not is_open(other_store))
    with memoradb.open(store) as db:
        assert db.execute(COUNT).value() == 1


@pytest.mark.parametrize("is_in_memory", [True, False])
def test_slow_statements_are_logged_without_their_passwords_and_parameters(store, is_in_memory, caplog):
    clock = ManualClock(10**18)
    with memoradb.open(None if is_in_memory else store, clock=clock, slow_statement_ms=50) as db:
        db.register_procedure("x.wait", [("ms", "INTEGER")], [], lambda ms: clock.advance(ms * 1_000_000))
        db.execute("CALL x.wait($ms)", {"ms": 49})
        db.transaction(lambda tx: tx.execute("CALL x.wait($ms)\n", {"ms": 77}))
    assert caplog.record_tuples == [
        ("memoradb.statements", logging.WARNING, r"A statement took 77.0 ms: 'CALL x.wait($ms)\n'")
    ]
    with memoradb.open(slow_statement_ms=0) as db, pytest.raises(memoradb.MemoraDBError):
        db.execute("CREATE USER ada IDENTIFIED BY 'secret'")
    assert "CREATE USER" in caplog.text and "secret" not in caplog.text
