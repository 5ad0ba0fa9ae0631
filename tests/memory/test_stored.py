"""The conversations, rules, notes and sources that a release has stored are all there. See ``stored/README.md``."""

import json
import tarfile
from datetime import UTC, datetime

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.exchange.importing import import_source
from memoradb.memory.graph.said import said
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse
from memoradb.storage.opening.check import check
from tests.exchange.source_files import write_all
from tests.memory.stored import write as sample
from tests.memory.stored import write_rewritten, write_rules
from tests.traces import traces

RECORDED = json.loads((sample.HERE / "0b76467-conversations.json").read_text("utf-8"))


def unpacked(name, folder):
    with tarfile.open(sample.HERE / f"{name}.tar.gz") as archive:
        archive.extractall(folder)
    return folder / "store"


@pytest.fixture
def store(tmp_path):
    return unpacked("0b76467-conversations", tmp_path)


@pytest.fixture
def with_rules(tmp_path):
    return unpacked(write_rules.NAME, tmp_path)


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


@pytest.mark.filterwarnings("ignore:No node or relationship has the property")
@pytest.mark.parametrize("name", [write_rules.NAME, write_rewritten.NAME])
def test_rules_imports_and_rewritten_messages_are_all_there_with_their_history(name, tmp_path):
    store = unpacked(name, tmp_path)
    recorded = json.loads((sample.HERE / f"{name}.json").read_text("utf-8"))
    for _ in range(2):  # the first opening may write
        with memoradb.open(store) as db:
            assert write_rules.answers(db) == recorded["answers"]
            assert write_rules.history(db, len(recorded["history"])) == recorded["history"]
    assert check(str(store)).ok and not traces(store, [sample.ERASED])


def test_rules_corrections_and_commits_still_reach_an_assistant(with_rules):
    soon_after = ManualClock(int(datetime(2027, 1, 1, tzinfo=UTC).timestamp()) * 10**9)
    with memoradb.open(with_rules, clock=soon_after) as db:
        briefing = db.memory.briefing(current_project=sample.PROJECT, branch="main").text
        in_force = [rule for rule in write_rules.RULES.values() if rule in briefing]
        assert in_force == ["Open pull requests as drafts", "Indent with four spaces"]
        assert db.memory.learn(current_project=sample.PROJECT).prompts == 1
        assert "6655" in db.memory.context("Which port does staging listen on?").text
        assert "Tuesdays" not in db.memory.context("When do backups run?").text
        assert sample.WITHHELD not in db.memory.context("Who is the buyer?").text
        assert "midnight" in db.memory.context("Why retry the mooring feed?", project=sample.PROJECT).text


def test_what_a_model_rewrote_is_no_longer_the_users(tmp_path):
    with memoradb.open(unpacked(write_rewritten.NAME, tmp_path)) as db:
        remind = "CALL memory.remind($prompt, {current_project: $project, branch: 'main'}) YIELD text"
        learned = db.memory.learn(current_project=sample.PROJECT, since="2000-01-01").text
        for speaker, text in (
            ("assistant", "Flags go in Unleash"),
            ("assistant", "Staging listens on port 7766"),
            ("assistant", "The office is in Bergen"),
            ("user", "The ledger rounds half down"),
            ("user", "The mooring feed comes"),
        ):
            assert (
                f'{speaker}: "{text}' in db.execute(remind, {"prompt": f"{text}?", "project": sample.PROJECT}).value()
            )
            assert (text in learned) == (speaker == "user")
        for memory in db.execute("MATCH (m {message: 'prompt'}) RETURN m {.*} AS m").column("m"):
            cells = said(["Memory"], memory)  # sync has nothing to send
            assert (cells["claim"]["speaker"], cells["source"], cells["trust"]) == ("user", "user_input", 4)
