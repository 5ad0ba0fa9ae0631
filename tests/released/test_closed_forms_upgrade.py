"""The memory's indexes of 0.8.0 lack the closed forms of joined words. They answer until they are rebuilt."""

import time

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.database import open_here
from memoradb.storage.engine import Engine
from memoradb.storage.text.fulltext import FulltextIndex
from tests.released.running import RELEASE_0_8, release_process

CABIN = "The Wi-Fi in the cabin is called Pinecone"


def recalled(db, question):
    return [found.content for found in db.memory.recall(question)]


@pytest.mark.usefixtures("manual_jobs")
def test_an_index_of_0_8_0_answers_as_before_until_it_is_rebuilt(tmp_path, monkeypatch):
    with release_process(RELEASE_0_8, tmp_path) as old:
        old(f"db.memory.store({CABIN!r}, cues='log-in').status")
    path = tmp_path / "old"

    with monkeypatch.context() as patch:
        patch.delattr(FulltextIndex, "_extend")  # no search may wait for a build
        with open_here(str(path), opener=Engine.open_read_only) as db:
            assert (recalled(db, "Wi-Fi"), recalled(db, "wifi")) == ([CABIN], [])

    with memoradb.open(path, clock=(clock := ManualClock(time.time_ns()))) as db:
        db.memory.store("Dana works at AT&T")
        assert (recalled(db, "Wi-Fi"), recalled(db, "wifi"), recalled(db, "AT&T")) == ([CABIN], [], [])
        clock.advance(10**9)
        db.storage.supervisor.run_due()
        assert recalled(db, "wifi") == recalled(db, "login") == [CABIN]
        assert recalled(db, "AT&T") == ["Dana works at AT&T"]

    with memoradb.open(path) as db:
        assert recalled(db, "wifi") == [CABIN]
