"""The place of the user's own store."""

import sys

from memoradb.core.host.own_store import own_store


def test_on_windows_only_a_store_that_exists_is_in_appdata(tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.setenv("LOCALAPPDATA", str(tmp_path / "Local"))
    (earlier := tmp_path / "Local/memoradb").mkdir(parents=True)  # caches are there too
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        assert own_store() == str(tmp_path / ".memoradb/memory")
        (earlier / "memory").mkdir()
        assert own_store() == str(earlier / "memory")
