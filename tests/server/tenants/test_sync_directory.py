"""The sync files of a database go with it."""

import shutil
from functools import partial

import pytest

import memoradb
from memoradb.core.errors import DatabaseLocked, MemoraDBError, StorageError, TargetUnavailable
from memoradb.server.tenants import databases, sync_directory
from memoradb.sync.server_target import ServerTarget
from tests.server.fleet.servers import Servers
from tests.server.several_databases import several
from tests.waiting import eventually

TEXT = b"The ferry leaves at nine"


@pytest.fixture
def serving(tmp_path):
    return partial(several, tmp_path / "databases", sync_directory=tmp_path / "sync")


def group(served, name="acme"):
    return ServerTarget(f"{served.http_url}/db/{name}/group")


def run(served, *statements):
    with memoradb.connect(served.wire_url) as admin:
        for statement in statements:
            admin.execute(statement)


def has_text(tmp_path):
    return any(path.name == "a" for path in (tmp_path / "sync").rglob("*"))


def write_as_before(tmp_path, name="acme", server=""):
    """Leave a file as version 0.2.0 did."""
    (folder := tmp_path / "sync" / server / name / "group" / "segments").mkdir(parents=True)
    (folder / "a").write_bytes(TEXT)


@pytest.mark.parametrize(
    "statements", [("DROP DATABASE `a.b`", "CREATE DATABASE `a.b`"), ("CREATE OR REPLACE DATABASE `a.b`",)]
)
def test_the_next_database_of_a_name_gets_no_memories_of_the_dropped_one(tmp_path, serving, statements):
    with serving("a.b", "other") as served, memoradb.open() as laptop, memoradb.open() as newcomer:
        laptop.memory.store(TEXT.decode())
        laptop.sync.init(address := group(served, "a.b").location)
        group(served, "other").write("segments/b", b"kept")
        run(served, *statements)
        assert [path.name for path in (tmp_path / "sync").iterdir()] == ["other"]
        for store in (partial(newcomer.sync.join, address), laptop.sync.run):
            with pytest.raises(TargetUnavailable, match="no sync group"):
                store()
        assert group(served, "other").read("segments/b") == b"kept"


def test_a_drop_that_is_refused_keeps_the_files(tmp_path, serving, monkeypatch):
    def refuse(path):
        raise DatabaseLocked("A command has it open.")

    with serving("acme") as served:
        group(served).write("segments/a", TEXT)
        monkeypatch.setattr(databases, "_delete", refuse)
        with pytest.raises(DatabaseLocked):
            run(served, "DROP DATABASE acme")
        with pytest.raises(StorageError, match="DatabaseNotFound"):
            group(served, "missing").read("segments/a")
    (tmp_path / "databases" / "acme").rename(tmp_path / "away")
    with serving():
        assert has_text(tmp_path)


def test_a_drop_that_was_interrupted_is_finished_at_the_next_start(tmp_path, serving, monkeypatch):
    def crash(folder):
        raise StorageError("The power is gone.")

    with serving("acme") as served, monkeypatch.context() as patch:
        group(served).write("segments/a", TEXT)
        patch.setattr(sync_directory, "_delete", crash)
        with pytest.raises(StorageError):
            run(served, "DROP DATABASE acme")
    with serving():
        assert not has_text(tmp_path)


@pytest.mark.parametrize("statement", ["CREATE DATABASE acme", "DROP DATABASE acme IF EXISTS"])
def test_what_an_earlier_release_left_is_named_and_goes_with_the_next_statement(tmp_path, serving, caplog, statement):
    write_as_before(tmp_path)
    with serving() as served:
        assert has_text(tmp_path) and "DROP DATABASE `acme` IF EXISTS" in caplog.text
        run(served, statement)
        assert not has_text(tmp_path)


def test_the_files_of_an_earlier_release_stay_with_their_database_and_reach_no_other(tmp_path, serving):
    with serving("acme", "other"):
        write_as_before(tmp_path)
    with serving() as served:
        assert group(served).read("segments/a") == TEXT
    shutil.rmtree(tmp_path / "databases" / "acme")
    (tmp_path / "databases" / "other").rename(tmp_path / "databases" / "acme")
    with serving() as served:
        assert group(served).read("segments/a") is None and not has_text(tmp_path)


def test_all_servers_of_a_fleet_delete_their_files(tmp_path):
    with Servers(tmp_path).start("x", "y", "z", syncs=True) as servers:
        name = servers.create("x")
        for served in servers.served.values():
            group(served, name).write("segments/a", TEXT)
        servers.stop("z")
        run(servers.served["y"], f"DROP DATABASE {name}")
        eventually(lambda: not any((tmp_path / "sync" / server / name).exists() for server in "xy"))
        with pytest.raises(MemoraDBError, match="no database"):
            group(servers.served["y"], name).write("segments/a", TEXT)
        run(servers.served["y"], f"CREATE DATABASE {name}")
        servers.start("z", syncs=True)
        eventually(lambda: not (tmp_path / "sync" / "z" / name).exists())


def test_a_server_that_has_not_heard_of_a_drop_does_not_serve_the_files(tmp_path):
    with Servers(tmp_path).start("x", "y", syncs=True) as servers:
        name = servers.create("x")
        group(servers.served["y"], name).write("segments/a", TEXT)
        servers.served["x"].server.endpoint.databases.on_drop = lambda: None
        run(servers.served["x"], f"CREATE OR REPLACE DATABASE {name}")
        assert group(servers.served["y"], name).read("segments/a") is None and not has_text(tmp_path)


def test_a_fleet_deletes_what_an_earlier_release_left_of_a_dropped_database(tmp_path):
    with Servers(tmp_path).start("x") as servers:
        run(servers.served["x"], "CREATE DATABASE acme", "DROP DATABASE acme")
        write_as_before(tmp_path, server="y")
        servers.start("y", syncs=True)
        eventually(lambda: not (tmp_path / "sync" / "y" / "acme").exists())
