"""Syncing on macOS, whose answers are imitated."""

import errno
import os
from types import SimpleNamespace

import pytest

import memoradb
from memoradb.storage.disk import vfs

fcntl = pytest.importorskip("fcntl")


@pytest.fixture
def mac(monkeypatch):
    state = SimpleNamespace(platform="darwin", calls=set(), error=0)

    def control(_, command):
        state.calls.add(command)
        if state.error:
            raise OSError(state.error, "refused")

    monkeypatch.setattr(vfs, "sys", state)
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", "full", raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)
    monkeypatch.setattr(os, "fsync", lambda _: state.calls.add("plain"))
    monkeypatch.delattr(os, "fdatasync", raising=False)
    return state


@pytest.mark.parametrize(("error", "calls"), [(0, {"full"}), (errno.ENOTSUP, {"full", "plain"})])
def test_every_sync_empties_the_drives_cache_if_it_can(mac, tmp_path, error, calls):
    mac.error = error
    with memoradb.open(tmp_path / "d") as db:
        db.execute("CREATE ()")
        db.checkpoint()
    assert mac.calls == calls


def test_a_failed_sync_is_not_covered_by_a_weaker_one(mac):
    mac.error = errno.EIO
    with pytest.raises(OSError, match="refused"):
        vfs.sync_descriptor(0)
