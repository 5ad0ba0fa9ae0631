"""Sessions of Claude Code, played to the hook event by event."""

import json
from itertools import count

import pytest

import memoradb
from memoradb.assistants.hook import command
from memoradb.memory.reminding.asking import AT_START
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse, value_at
from tests.assistants.captures import await_captures
from tests.cli.command import memoradb as cli
from tests.repositories import a_repository, git

FILLER = " The change is small, and nothing else in the module had to be touched to make it work as it should." * 2
NUMBERS = count()


class Client:
    """Sends Claude Code's events for one session, and writes its transcript. Only ``told`` has the start's request."""

    def __init__(self, home, folder, *flags):
        self.home, self.folder, self.flags, self.id = home, str(folder), flags, f"session-{next(NUMBERS)}"
        self.path = home.path / f"{self.id}.jsonl"
        self.path.touch()

    def send(self, name, **fields):
        event = {"hook_event_name": name, "session_id": self.id, "cwd": self.folder, "transcript_path": str(self.path)}
        ran = cli(
            "memory", "hook", "--data", self.home.store, "--capture", *self.flags, stdin=json.dumps(event | fields)
        )
        await_captures(self.home.store)
        self.told = value_at(json.loads(ran.output or "{}"), "hookSpecificOutput.additionalContext") or ""
        return "\n".join(line for line in self.told.split("\n") if line != AT_START)

    def start(self, source="startup"):
        return self.send("SessionStart", source=source)

    def ask(self, prompt):
        return self.send("UserPromptSubmit", prompt=prompt, prompt_id=str(next(NUMBERS)))

    def write(self, kind, content, **fields):
        record = {
            "type": kind,
            "uuid": str(next(NUMBERS)),
            "cwd": self.folder,
            "message": {"role": kind, "content": content},
        }
        with self.path.open("a") as file:
            file.write(json.dumps(record | fields) + "\n")

    def turn(self, prompt, answer, file="sums.py"):
        self.write("user", prompt)
        self.write("assistant", [{"type": "text", "text": "Let me look at the job." + FILLER}])
        self.write("assistant", [{"type": "tool_use", "name": "Edit", "input": {"file_path": f"{self.folder}/{file}"}}])
        self.write("user", [{"type": "tool_result", "content": "done"}])
        self.write("assistant", [{"type": "text", "text": answer + FILLER}])
        self.send("Stop", last_assistant_message=answer + FILLER)


class Home:
    def __init__(self, path):
        self.path, self.store = path, str(path / "store")
        self.db = memoradb.open(self.store, durability="relaxed")

    def repository(self, name):
        folder = a_repository(self.path / name, f"https://ada:hunter2@example.org/{name}.git")
        git(folder, "checkout", "-b", "work")
        return folder

    def said(self):
        return self.db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY m.id").column("text")


@pytest.fixture
def home(tmp_path, monkeypatch):
    home = Home(tmp_path)
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(command, "start_background", lambda _, event: capture(home.db, parse(event)))
    yield home
    home.db.close()
