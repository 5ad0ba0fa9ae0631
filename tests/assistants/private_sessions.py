"""Play sessions of which a turn is off the record."""

import json
from datetime import UTC, datetime
from itertools import count

import pytest

import memoradb
from memoradb.assistants.hook import command
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse
from tests.assistants.captures import await_captures
from tests.cli.command import memoradb as cli

MARKER = "quokka"
NUMBERS = count()


class Home:
    def __init__(self, path):
        self.path, self.store = path, path / "store"
        self.db = memoradb.open(self.store, durability="relaxed")
        self.db.memory.store("Ada likes tea.")

    def hook(self, **event):
        ran = cli("memory", "hook", "--data", str(self.store), "--capture", stdin=json.dumps(event))
        await_captures(self.store)
        return ran.output

    def run(self, *arguments):
        ran = cli("memory", *map(str, arguments), "--data", str(self.store))
        assert ran.exit_code == 0, ran.output

    def said(self, condition="m.hidden IS NULL"):
        statement = f"MATCH (m:Memory) WHERE m.speaker IS NOT NULL AND {condition} RETURN m.content AS t ORDER BY m.id"
        return self.db.execute(statement).column("t")

    def has_marker(self):
        self.db.close()
        files = [*self.store.rglob("*"), *self.path.glob("store-waiting/*")]
        stored = b"".join(path.read_bytes() for path in files if path.is_file())
        self.db = memoradb.open(self.store, durability="relaxed")
        assert b"Ada likes tea" in stored
        return MARKER.encode() in stored


class Session:
    """Claude Code's transcript and events."""

    def __init__(self, home):
        self.home, self.id = home, f"{next(NUMBERS):08}-0000-0000-0000-000000000000"
        self.path = home.path / f"{self.id}.jsonl"
        self.path.touch()

    def write(self, kind, content, **fields):
        record = {"type": kind, "uuid": str(next(NUMBERS)), "sessionId": self.id, "message": {"content": content}}
        with self.path.open("a") as file:
            file.write(json.dumps(record | {"timestamp": datetime.now(UTC).isoformat()} | fields) + "\n")

    def send(self, name, **fields):
        return self.home.hook(hook_event_name=name, session_id=self.id, transcript_path=str(self.path), **fields)

    def call(self, **inputs):
        self.write("assistant", [{"type": "tool_use", "name": "mcp__memoradb__forget_memory", "input": inputs}])

    def turn(self, prompt, answer, **forgetting):
        self.write("user", prompt)
        if forgetting:
            self.call(**forgetting)
        self.write("assistant", answer)
        self.send("Stop", last_assistant_message=answer)


@pytest.fixture
def home(tmp_path, monkeypatch):
    home = Home(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(command, "start_background", lambda _, event: capture(home.db, parse(event)))
    yield home
    home.db.close()


def by_events(home, prompt, *replies, meanwhile=lambda: None):
    home.hook(agent_action_name="pre_user_prompt", trajectory_id="s", tool_info={"user_prompt": prompt})
    meanwhile()
    for reply in replies:
        home.hook(agent_action_name="post_cascade_response", trajectory_id="s", tool_info={"response": reply})


def user(text):
    return {"role": "user", "content": text}


def assistant(text):
    return {"role": "assistant", "content": text}


def calling(arguments):
    function = {"name": "forget_memory", "arguments": json.dumps(arguments)}
    return {"role": "assistant", "content": None, "tool_calls": [{"id": "1", "type": "function", "function": function}]}


FIRST, LAST = [user("Hello"), assistant("Hi.")], [user("Bye"), assistant("Bye.")]
