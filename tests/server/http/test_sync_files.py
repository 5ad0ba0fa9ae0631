"""A server as the target of sync."""

import pytest

import memoradb
from memoradb.core.errors import ConfigurationError, DiskFull, StorageError, TargetUnavailable
from memoradb.sync.server_target import ServerTarget
from tests.server.served import serve


def test_a_server_keeps_files_within_its_limits(tmp_path, monkeypatch):
    with serve(token="secret", sync_directory=str(tmp_path), sync_bytes_max=300_000, body_bytes_max=250_000) as served:
        target = ServerTarget(f"{served.http_url}/home")
        with pytest.raises(StorageError, match="refuses") as refused:
            target.list("keys")
        assert "MEMORADB_SYNC_TOKEN" in refused.value.hint
        monkeypatch.setenv("MEMORADB_SYNC_TOKEN", "secret")
        assert target.list("keys") == [] and target.read("keys/a") is None
        assert target.create("keys/a", b"") and not target.create("keys/a", b"other")
        target.write("keys/b", large := bytes(range(250)) * 800)
        assert (target.read("keys/a"), target.read("keys/b")) == (b"", large)
        assert target.stat("keys")["keys/b"].size == len(large)
        assert ServerTarget(f"{served.http_url}/work").list("keys") == []
        with pytest.raises(DiskFull):
            target.write("keys/c", large)
        with pytest.raises(StorageError, match="longer than"):
            target.write("keys/c", large * 2)
        for name in ("../a", "keys/..", "keys/%2e%2e%2fa", "keys/.lock", "keys/a/b", "keys/" + "a" * 201):
            with pytest.raises(StorageError, match="nothing at"):
                target.write(name, b"x")
        target.delete(["keys/a", "keys/b", "none/c"])
        assert not [path for path in tmp_path.rglob("*") if path.is_file()]
    with pytest.raises(TargetUnavailable):
        target.list("keys")


def test_two_stores_sync_through_a_server_that_holds_no_memory(tmp_path):
    with serve(sync_directory=str(tmp_path)) as served, memoradb.open() as laptop, memoradb.open() as desktop:
        id = laptop.memory.store("The ferry leaves at nine").id
        laptop.sync.init(f"{served.http_url}/home")
        desktop.sync.join(f"{served.http_url}/home/")
        assert desktop.memory.get(id).content == "The ferry leaves at nine"
        assert not served.database.execute("MATCH (n) RETURN n").rows


def test_a_server_keeps_no_files_by_default(served):
    with pytest.raises(StorageError, match="keeps no files"):
        ServerTarget(f"{served.http_url}/home").write("keys/a", b"x")


@pytest.mark.parametrize("address", ["http://127.0.0.1:1", "http://me:secret@127.0.0.1/home", "http://127.0.0.1/.."])
def test_a_wrong_address_is_refused_without_being_quoted(address):
    with pytest.raises(ConfigurationError) as refused:
        ServerTarget(address)
    assert address not in str(refused.value)
