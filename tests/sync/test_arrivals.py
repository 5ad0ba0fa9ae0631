"""Answers have what has arrived in a folder, or say that they may not."""

import threading

import pytest

import memoradb
from memoradb.sync.syncer import Syncer


@pytest.fixture
def first(tmp_path, monkeypatch):
    """A store that has erased a rule which the closed store ``b`` still has."""
    monkeypatch.delenv("MEMORADB_SYNC", raising=False)
    with memoradb.open(tmp_path / "a") as store:
        store.memory.store("Deploy with the old script", type="preference")
        store.sync.init(tmp_path / "folder")
        with memoradb.open(tmp_path / "b") as second:
            second.sync.join(tmp_path / "folder")
        store.memory.erase(text="old script")
        store.memory.store("Use the pipeline", type="preference")
        store.sync.run()
        yield store


def test_a_briefing_follows_the_folder_and_tells_when_it_is_gone(first, tmp_path):
    with memoradb.open(tmp_path / "b") as second:
        text = second.memory.briefing().text
        assert "pipeline" in text
        assert "old script" not in text
        first.memory.store("Indent with tabs", type="preference")
        first.sync.run()
        assert "tabs" in second.memory.briefing().text
        (tmp_path / "folder").rename(tmp_path / "unplugged")
        assert "sync has stopped" in second.memory.briefing().text
        (tmp_path / "unplugged").rename(tmp_path / "folder")
        assert "sync has stopped" not in second.memory.briefing().text


def test_without_time_the_briefing_follows_with_the_next_prompt(first, tmp_path, monkeypatch):
    released, run = threading.Event(), Syncer.run
    monkeypatch.setattr(Syncer, "run", lambda self, **options: released.wait(30) and run(self, **options))
    with memoradb.open(tmp_path / "b") as second:
        text = second.execute("CALL memory.briefing({session: 's'})", timeout_ms=60_000).rows[0][0]
        released.set()
        assert "next prompt" in text
        assert "old script" not in text
        assert "pipeline" in second.execute("CALL memory.remind('hello', {session: 's', brief: true})").rows[0][0]
