"""Answers have what has arrived in a folder, or say that they may not."""

import errno
import json
import os
import threading
from unittest.mock import patch

import pytest

import memoradb
from memoradb.assistants.hook import command as hook
from memoradb.fuzz.processes.store import environment
from memoradb.sync import arrivals
from memoradb.sync.syncer import Syncer
from tests.backup.stores import moto
from tests.cli.command import memoradb as command
from tests.server.mcp.talking import call, talk
from tests.server.served import serve
from tests.waiting import eventually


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


def notes(db):
    return " ".join(note.description for note in db.execute("CALL memory.recall('deploy')").summary.notifications)


def test_the_procedures_of_a_statement_decide_and_one_thread_looks(first, tmp_path, monkeypatch):
    lookers, unseen = [], arrivals.Arrivals._unseen
    monkeypatch.setattr(arrivals, "IDLE_SECONDS", 60)
    monkeypatch.setattr(
        arrivals.Arrivals, "_unseen", lambda self: lookers.append(threading.current_thread()) or unseen(self)
    )
    with memoradb.open(tmp_path / "b") as second:
        second.execute(" call sync.status()")
        assert not lookers
        assert second.execute("MATCH (m:Memory) RETURN m.content").value() == "Use the pipeline"
        looks = len(lookers)
        second.execute("RETURN 'memory.recall'")
        second.execute("CALL () { CALL `MEMORY`.briefing() YIELD text RETURN text } RETURN text")
        assert len(lookers) == looks + 1 and len(set(lookers)) == 1
        assert not notes(second)
    lookers[0].join(30)
    assert not lookers[0].is_alive(), "closing ends the thread before it is idle"


@pytest.mark.parametrize("reply", [b"", b"p-"], ids=["silent", "out of time"])
def test_a_hook_gives_the_notice_itself_if_the_holder_is_late(first, tmp_path, monkeypatch, reply):
    prepared, prepare = threading.Semaphore(0), hook._Notice._prepare
    monkeypatch.setattr(hook._Notice, "_prepare", lambda *given: (prepare(*given), prepared.release()))
    monkeypatch.setattr(hook, "_ask", lambda *_: prepared.acquire(timeout=30) and reply)
    monkeypatch.setattr(hook, "ANSWER_SECONDS", 0)
    monkeypatch.setattr(hook, "LATE_SECONDS", 0)

    def output(store, name):
        event = json.dumps({"hook_event_name": name, "session_id": "s"})
        return command("memory", "hook", "--data", tmp_path / store, stdin=event).output

    assert "next prompt" in json.loads(output("b", "SessionStart"))["hookSpecificOutput"]["additionalContext"]
    assert not output("b", "SessionEnd")
    memoradb.open(tmp_path / "alone").close()
    assert not output("alone", "SessionStart")


def test_a_folder_that_hangs_is_told_and_followed_when_it_answers(first, tmp_path, monkeypatch):
    released, unseen = threading.Event(), arrivals.Arrivals._unseen
    monkeypatch.setattr(arrivals.Arrivals, "_unseen", lambda self: released.wait(30) and unseen(self))
    with memoradb.open(tmp_path / "b") as second:
        with patch.object(arrivals, "LISTING_SECONDS", 0):
            assert "may still wait" in notes(second) and "may still wait" in second.memory.briefing().text
        released.set()
        eventually(lambda: not notes(second))
        assert not second.memory.recall("old script")


def test_a_read_only_folder_is_followed_and_gets_the_rest_later(first, tmp_path):
    real_open = os.open

    def refusing(path, flags, *more, **options):  # permissions would not stop root
        if os.fspath(path).startswith(str(tmp_path / "folder")) and flags & os.O_CREAT:
            raise OSError(errno.EROFS, "Read-only file system")
        return real_open(path, flags, *more, **options)

    with memoradb.open(tmp_path / "b") as second:
        with patch.object(os, "open", refusing):
            second.memory.store("Indent with tabs", type="preference")
            assert not second.memory.recall("old script")
            with pytest.raises(memoradb.MemoraDBError, match="Read-only"):
                second.sync.run()
            assert "Sync has stopped" in notes(second)
        first.memory.erase(text="pipeline")
        first.sync.run()
        with patch.object(os, "open", refusing):
            assert not second.memory.recall("pipeline")
        second.sync.run()
        assert not notes(second) and first.memory.recall("tabs")


@pytest.mark.parametrize("tools", ["core", "all"])
def test_a_model_hears_that_changes_may_wait_in_a_remote_target(tools):
    pytest.importorskip("moto")
    pytest.importorskip("obstore")

    async def work(client):
        for question in ("bees", "zebras"):
            assert "may still wait" in (await call(client, "recall_memories", question=question))["note"]

    with (
        moto() as port,
        patch.dict("os.environ", environment(port), clear=True),
        serve(mcp=True, mcp_tools=tools) as served,
    ):
        served.database.memory.store("Ada keeps bees")
        served.database.sync.init(f"s3://bucket/arrivals-{tools}")
        talk(served.mcp_url, work)
        assert "may still wait" in served.database.memory.briefing().text
