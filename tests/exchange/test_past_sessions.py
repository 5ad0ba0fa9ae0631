"""Every assistant's past sessions and memory files are imported, and personal ones stay out of repositories."""

# ruff: noqa: F811 - `db` is a fixture

import json
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest

from memoradb.clients import hermes, vscode
from memoradb.clients.claude_code import slug_of
from memoradb.core.encoding.codec import zstd
from memoradb.memory.operations.remind import remind
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse
from tests.cli.importing import bring
from tests.cli.past_sessions import SHOP, codex, db, projects, write  # noqa: F401
from tests.repositories import a_repository

THERAPY = "The user sees a therapist at Larch House"


def table(path, name, columns, rows):
    path.parent.mkdir(parents=True, exist_ok=True)
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute(f"CREATE TABLE {name} ({columns})")
        connection.executemany(f"INSERT INTO {name} VALUES ({', '.join('?' * len(rows[0]))})", rows)


def stop(db, **fields):
    capture(db, parse(json.dumps({"hook_event_name": "Stop", "cwd": str(Path.home()), **fields}).encode()))


def test_the_sessions_of_each_coding_assistant_go_to_their_project_once(db, tmp_path):
    home, shop = Path.home(), str(a_repository(tmp_path / "my-shop", f"https://{SHOP}"))
    write(home / ".gemini/tmp/shop/.project_root", shop)
    write(home / ".gemini/antigravity-cli/history.jsonl", {"conversationId": "a", "workspace": shop})
    write(home / ".copilot/session-state/p/plan.md", "Scratch")
    asked = {"type": "user", "id": "1", "content": [{"text": "Gemini"}]}
    write(home / ".gemini/tmp/shop/chats/session-2.jsonl", {"kind": "subagent"}, asked | {"content": "Search"})
    workspace = vscode.ASSISTANT.home() / "workspaceStorage/1"
    write(workspace / "workspace.json", {"folder": Path(shop).as_uri()})
    transcripts = {
        "v": write(
            workspace / "GitHub.copilot-chat/transcripts/v.jsonl",
            {"type": "user.message", "id": "3", "data": {"content": "Code"}},
        ),
        "g": write(home / ".gemini/tmp/shop/chats/session-1.jsonl", {"sessionId": "g"}, asked),
        "p": write(
            home / ".copilot/session-state/p/events.jsonl",
            {"type": "session.start", "data": {"context": {"cwd": shop}}},
            {"type": "user.message", "id": "2", "data": {"content": "Copilot"}},
        ),
        "c": write(
            home / ".cursor/projects" / slug_of(shop.replace(":", "")).lstrip("-") / "agent-transcripts/c/c.jsonl",
            {"role": "user", "message": {"content": "<user_query>Cursor</user_query>"}},
        ),
        "a": write(
            home / ".gemini/antigravity-cli/brain/a/.system_generated/logs/transcript.jsonl",
            {"type": "USER_INPUT", "content": "<USER_REQUEST>Antigravity</USER_REQUEST>"},
        ),
    }
    packed = write(tmp_path / "codex/sessions/rollout.jsonl.zst", *codex(shop, "Codex"))
    packed.write_bytes(zstd.compress(packed.read_bytes()))
    bring("--assistants")
    assert projects(db) == dict.fromkeys(["Gemini", "Copilot", "Cursor", "Antigravity", "Codex", "Code"], SHOP)
    for id, path in transcripts.items():
        stop(db, session_id=id, cwd=shop, transcript_path=str(path), turn_id="live")
    assert "0 added" in bring("--assistants") and db.execute("MATCH (m:Memory) RETURN count(*)").value() == 6


def hermes_sessions(*turns):
    write(hermes.home() / ".env", "GATEWAY_ALLOWED_USERS='1'\n")
    sessions = [("own", "telegram", "1", "dm", 0), ("guest", "telegram", "2", "dm", 0), ("job", "cron", "", "", 0)]
    table(hermes.home() / "state.db", "sessions", "id, source, user_id, chat_type, started_at", sessions)
    rows = []
    for session, prompt, active, compacted in turns:
        for role, text in (("user", prompt), ("assistant", f"On {prompt}")):
            rows.append((len(rows), session, role, text, time.time() - 30 + len(rows), active, compacted))
    table(hermes.home() / "state.db", "messages", "id, session_id, role, content, timestamp, active, compacted", rows)


def test_hermes_gives_only_what_its_owner_said_and_kept(db):
    others = [("guest", "insulin", 1, 0), ("job", "report", 1, 0), ("own", "undone", 0, 0)]
    hidden = [("own", "[CONTEXT SUMMARY]: tea", 1, 0), ("own", "<private>pay</private> is low", 1, 0)]
    hermes_sessions(("own", "tea", 0, 1), *others, *hidden, ("own", "tea", 1, 0))
    assert "2 added." in bring("--assistants")
    assert projects(db) == {"tea": None, "On tea": None}


@pytest.mark.parametrize("is_erased", [False, True])
def test_what_a_plugin_has_captured_is_not_imported_again(db, is_erased):
    hermes_sessions(("own", "tea", 1, 0), ("own", THERAPY, 1, 0))
    records = [{"type": "user", "id": "x", "content": THERAPY}, {"type": "assistant", "content": f"On {THERAPY}"}]
    stop(db, session_id="own", transcript=records)
    if is_erased:
        db.memory.erase(text="Larch House")
    bring("--assistants")
    assert db.execute("MATCH (m:Memory) RETURN count(*)").value() == (2 if is_erased else 4)
    assert "tea" in projects(db)


def test_hermes_knows_its_owner_by_a_linked_id(tmp_path):
    write(tmp_path / "whatsapp/session/lid-mapping-900001_reverse.json", '"15"')
    for sender, expected in (("900001@lid", True), ("900002@lid", False), ("15@lid", False)):
        context = {"platform": "whatsapp", "chat_type": "dm", "user_id": sender}
        assert hermes.is_owner(context, {"WHATSAPP_ALLOWED_USERS": "+15"}.get, tmp_path) == expected


def test_openclaw_gives_only_its_owners_direct_turns_although_another_database_is_damaged(db):
    path, rows = Path.home() / ".openclaw/agents/main/agent/openclaw-agent.sqlite", []
    sessions = [("direct", "agent:main:main", 0), ("group", "agent:main:telegram:group:1", 0)]
    table(path, "session_windows", "session_id, session_key, created_at", sessions)
    for session, text, is_owner in (("direct", "tea", True), ("direct", "insulin", False), ("group", "party", True)):
        prompt = {"role": "user", "content": text, "__openclaw": {"senderIsOwner": is_owner}}
        for message in (prompt, {"role": "assistant", "content": [{"type": "text", "text": f"On {text}"}]}):
            rows.append((session, len(rows), json.dumps({"id": str(len(rows)), "message": message})))
    table(path, "transcript_events", "session_id, seq, event_json", rows)
    write(hermes.home() / "state.db", "No database")
    assert "state.db: file is not a database" in bring("--assistants", status=3)
    assert projects(db) == {"tea": None, "On tea": None}


def test_personal_files_stay_out_of_repositories_unless_pinned_and_an_erasure_names_them(db):
    files = [write(hermes.home() / "memories/USER.md", f"{THERAPY}\n§\nLikes tea")]
    files.append(write(Path.home() / ".openclaw/workspace/SOUL.md", "Never mention Larch House"))
    write(Path.home() / ".openclaw/workspace/memory/2026-01-02.md", "Bought a kettle")
    bring("--assistants")
    assert len(projects(db)) == 3, projects(db)

    def told(**place):
        prompt = "Which therapist does the user see at Larch House?"
        return db.memory.briefing(**place).text + db.memory.run(remind, {"prompt": prompt, **place}).text

    assert THERAPY in told() and THERAPY not in told(current_project=SHOP, branch="main")
    db.memory.update(db.memory.recall("therapist")[0].id, pinned=True)
    assert THERAPY in told(current_project=SHOP, branch="main")
    notes = " ".join(db.memory.erase(text="Larch House").notes)
    assert all(str(file) in notes for file in files)
    write(files[0], f"Rows on Sundays\n§\n{THERAPY}\n§\nLikes tea")
    assert "1 added" in bring("--assistants")


def test_the_settings_of_claude_code_move_its_files(db, tmp_path):
    home, shop = Path.home(), a_repository(tmp_path / "shop", f"https://{SHOP}")
    write(home / ".claude/settings.json", {"autoMemoryDirectory": "~/all"})
    write(home / ".claude.json", {"projects": {str(shop): {}}})
    write(shop / ".claude/settings.local.json", {"autoMemoryDirectory": "~/one"})
    write(home / "all/MEMORY.md", "- Use fish")
    write(home / "all/diary/May.md", "Not a memory file")
    topic = write(home / "one/prices.md", "- Prices include tax")
    bring("--assistants")
    assert projects(db) == {"Use fish": None, "Prices include tax": SHOP}
    write(topic, "")
    assert "tax" not in db.memory.briefing(current_project=SHOP).text
