"""Today's hook with a server of the last release."""

import json

import pytest

import memoradb
from memoradb.assistants.hook import command
from memoradb.sharing.store import own_store
from tests.cli.command import memoradb as cli
from tests.end_to_end.processes import Ports, served
from tests.released.running import LAST_RELEASE, release_environment


@pytest.fixture
def url(tmp_path, monkeypatch):
    ports, environment = Ports(), release_environment(LAST_RELEASE)
    monkeypatch.chdir(tmp_path)
    with served(tmp_path / "old", ports, env=environment):
        yield f"http://127.0.0.1:{ports.http}"


def test_a_session_is_briefed_reminded_and_corrected(url, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)

    def hook(name, **fields):
        event = {"hook_event_name": name, "session_id": "s", **fields}
        return cli("memory", "hook", "--client", "claude-code", "--url", url, stdin=json.dumps(event)).output

    with memoradb.connect(url) as server, memoradb.open(f"{own_store()}-remote"):
        server.memory.store("Answer briefly", type="preference")
        tea = server.memory.store("Ada likes tea").id
        assert "Answer briefly" in hook("SessionStart")
        reminder = hook("UserPromptSubmit", prompt="Who likes tea?")
        assert "Ada likes tea" in reminder and "Answer briefly" not in reminder
        server.memory.update(tea, "Ada likes coffee")
        assert "Ada likes coffee" in hook("UserPromptSubmit", prompt="go on")
        assert "Answer briefly" in hook("SessionStart", source="compact")
