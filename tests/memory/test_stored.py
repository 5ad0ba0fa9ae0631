"""The conversations, notes and sources that a release has stored are all there. See ``stored/README.md``."""

import json
import tarfile

import pytest

import memoradb
from memoradb.assistants.hook.capture import capture
from memoradb.exchange.importing import import_source
from memoradb.server.hook.events import parse
from memoradb.storage.opening.check import check
from tests.exchange.source_files import write_all
from tests.memory.stored import write as sample
from tests.traces import traces

RECORDED = json.loads((sample.HERE / "0b76467-conversations.json").read_text("utf-8"))


@pytest.fixture
def store(tmp_path):
    with tarfile.open(sample.HERE / "0b76467-conversations.tar.gz") as archive:
        archive.extractall(tmp_path)
    return tmp_path / "store"


def test_it_has_all_that_it_had(store):
    for _ in range(2):  # the first opening may write
        with memoradb.open(store) as db:
            assert sample.answers(db) == RECORDED
    assert check(str(store)).ok


def test_an_assistant_gets_what_was_decided_and_nothing_that_was_withheld(store):
    with memoradb.open(store) as db:
        assert "half down" in db.memory.context("How does the invoice export round?", project=sample.PROJECT).text
        assert "sesame" in db.memory.context("What am I allergic to?").text
        assert sample.WITHHELD not in db.memory.context("Who is the buyer?", project=sample.PROJECT).text
    assert not traces(store, [sample.PRIVATE, sample.ERASED])


def test_capturing_and_importing_it_again_adds_nothing(store, tmp_path):
    files = write_all(tmp_path / "files")
    with memoradb.open(store) as db:
        for name in sample.SESSIONS:
            path = sample.write_transcript(name, tmp_path / "ledger")
            event = {"hook_event_name": "Stop", "session_id": name, "transcript_path": str(path)}
            capture(db, parse(json.dumps(event).encode()))
        for name in sample.IMPORTED:
            import_source(db, files / name, dates="day-first", me="Ana")
        texts = db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY m.id").column("text")
    assert texts == [text for _, text, *_ in RECORDED["memories"]]
