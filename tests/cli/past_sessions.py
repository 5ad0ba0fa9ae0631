"""Write assistants' past sessions into a home folder."""

import json
import re
from pathlib import Path

import pytest

from memoradb import open as open_database

LEDGER, SHOP = "example.org/ledger", "example.org/shop"
ANSWER = "The totals were off because cents were rounded twice." + " Nothing else had to change for that." * 5


def write(path, *content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(one if isinstance(one, str) else json.dumps(one) + "\n" for one in content), "utf-8")
    return path


def claude(folder, prompt, **fields):
    shared = {"sessionId": "parent", "cwd": str(folder), "gitBranch": "main"} | fields
    yield {"type": "user", "uuid": prompt, "message": {"role": "user", "content": prompt}} | shared
    yield {"type": "assistant", "message": {"role": "assistant", "content": ANSWER}} | shared


def codex(folder, prompt, source="cli"):
    yield {"type": "session_meta", "payload": {"id": prompt, "cwd": str(folder), "source": source}}
    content = [{"type": "input_text", "text": prompt}]
    yield {"type": "response_item", "payload": {"type": "message", "role": "user", "content": content}}


def kept_for(folder):
    return Path.home() / ".claude/projects" / re.sub("[^A-Za-z0-9]", "-", str(folder))


def projects(db):
    return dict(db.execute("MATCH (m:Memory {status: 'active'}) RETURN m.content, m.project").rows)


@pytest.fixture
def db(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path / "home"))
    for name in ("CLAUDE_CONFIG_DIR", "GEMINI_CLI_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("CODEX_HOME", str(tmp_path / "codex"))
    with open_database(tmp_path / "data", durability="relaxed") as db:
        yield db
