"""Syncing on macOS, whose answers are imitated."""

import errno
import os
from types import SimpleNamespace

import pytest

import memoradb
from memoradb.storage.disk import vfs
from memoradb.storage.properties.stored import SMALL_VALUES_MAX

fcntl = pytest.importorskip("fcntl", reason="Windows has no fcntl")


@pytest.fixture
def mac(monkeypatch):
    state = SimpleNamespace(platform="darwin", calls=[], error=0)

    def control(_, command):
        state.calls.append(command)
        if state.error:
            raise OSError(state.error, "refused")

    monkeypatch.setattr(vfs, "sys", state)
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", "full", raising=False)
    monkeypatch.setattr(vfs, "_F_BARRIERFSYNC", "barrier")
    monkeypatch.setattr(fcntl, "fcntl", control)
    monkeypatch.setattr(os, "fsync", lambda _: state.calls.append("plain"))
    monkeypatch.delattr(os, "fdatasync", raising=False)
    return state


@pytest.mark.parametrize(("error", "calls"), [(0, {"full"}), (errno.ENOTSUP, {"full", "plain"})])
def test_every_sync_empties_the_drives_cache_if_it_can(mac, tmp_path, error, calls):
    mac.error = error
    with memoradb.open(tmp_path / "d") as db:
        db.execute("CREATE ()")
        db.checkpoint()
    assert set(mac.calls) == {*calls, "barrier"}


def test_a_commit_waits_for_the_drive_but_the_files_of_a_checkpoint_share_that_wait(mac, tmp_path):
    with memoradb.open(tmp_path / "d") as db:
        mac.calls.clear()
        values = {f"key{number}": number for number in range(20)}
        create = "UNWIND range(0, $shared) AS i CREATE (n) SET n = $values"  # enough for each key to get files
        db.execute(create, {"shared": SMALL_VALUES_MAX, "values": values})
        assert set(mac.calls) == {"full"}
        mac.calls.clear()
        db.checkpoint()
        assert mac.calls.count("full") < 20 < mac.calls.count("barrier") and mac.calls[-1] == "full"


@pytest.mark.parametrize("sync", [vfs.sync_descriptor, vfs.order_writes])
def test_a_failed_sync_is_not_covered_by_a_weaker_one(mac, sync):
    mac.error = errno.EIO
    with pytest.raises(OSError, match="refused"):
        sync(0)
