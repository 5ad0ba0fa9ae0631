"""Importing the sessions and memory files that coding assistants keep in a home folder."""

import json
import shutil
from pathlib import Path

import pytest

from memoradb.exchange import history
from memoradb.exchange.formats.documents import Reading
from memoradb.exchange.importing import Import
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse
from tests.cli.importing import bring
from tests.cli.past_sessions import ANSWER, LEDGER, SHOP, claude, codex, db, kept_for, projects, write
from tests.repositories import a_repository

__all__ = ["db"]  # fixtures

SESSION = "0a1b2c3d-0000-4000-8000-00000000000a"
RULES = """\
<!-- mine -->
@other.md
# Git
Never:

- push to main

  not even tags
- rebase

## Shell
1. Use fish
```sh
- not an item
```
## Empty
"""
TOPIC = "---\nname: Tests\nmetadata:\n  type: feedback\n---\nUse a real database.\n\n**Why:** mocks hid a fault.\n"


@pytest.fixture
def ledger(db, tmp_path):
    """Fill the home folder from two repositories, and return the first."""
    ledger = a_repository(tmp_path / "my_ledger.v2", f"https://{LEDGER}")
    shop = a_repository(tmp_path / "shop", f"https://{SHOP}")
    kept, gemini = kept_for(ledger), Path.home() / ".gemini/tmp/shop"
    write(kept / f"{SESSION}.jsonl", {"type": "summary", "leafUuid": "x"}, *claude(ledger, "Fix the totals"))
    write(kept / "agent-1.jsonl", *claude(ledger, "Warm up", isSidechain=True))
    write(kept / SESSION / "session-memory/summary.md", "Scratch")
    write(kept / "memory/MEMORY.md", "- [Tests](tests.md) - how to test\n- Amounts are cents\n")
    write(kept / "memory/tests.md", TOPIC)
    write(tmp_path / "codex/sessions/2026/rollout-1.jsonl", *codex(shop, "Add a cart"))
    write(tmp_path / "codex/sessions/2026/rollout-2.jsonl", *codex(shop, "Review it", {"subagent": "review"}))
    write(tmp_path / "codex/memories/memory_summary.md", "- Likes tea\n## What's in Memory\n- shop: carts")
    write(gemini / ".project_root", str(shop))
    write(gemini / "memory/MEMORY.md", "* Prices include tax")
    (Path.home() / ".claude/CLAUDE.md").symlink_to(write(shop / "dotfiles/CLAUDE.md", RULES))
    return ledger


EVERYWHERE = [
    "Git\nNever:\npush to main\n  not even tags",
    "Git\nNever:\nrebase",
    "Git > Shell\n1. Use fish\n```sh\n- not an item\n```",
    "Likes tea",
]
OF_LEDGER = ["Fix the totals", ANSWER, "Amounts are cents", "Tests\nUse a real database.\n**Why:** mocks hid a fault."]
OF_SHOP = ["Add a cart", "Prices include tax"]


def test_each_session_and_rule_goes_into_its_project_once(db, ledger):
    assert "Memories: 10 added" in bring("--assistants")
    assert projects(db) == dict.fromkeys(EVERYWHERE) | dict.fromkeys(OF_LEDGER, LEDGER) | dict.fromkeys(OF_SHOP, SHOP)
    assert "0 added, 10 already there" in bring("--assistants")
    briefing = db.memory.briefing(current_project=LEDGER, branch="main").text
    assert all(text in briefing for text in ("Amounts are cents", "Likes tea"))
    assert "rounded twice" in db.memory.recall("Why were the totals off?", current_project=LEDGER)[0].content
    assert "Prices" not in briefing


def test_capture_goes_on_where_the_import_stopped(db, ledger):
    bring("--assistants")
    path = kept_for(ledger) / f"{SESSION}.jsonl"
    write(path, path.read_text(), *claude(ledger, "Thanks"))
    event = {"hook_event_name": "Stop", "session_id": SESSION, "cwd": str(ledger), "transcript_path": str(path)}
    capture(db, parse(json.dumps(event).encode()))
    in_session = "MATCH (m)-[:IN_SESSION]->(s) WHERE s.id ENDS WITH $id RETURN m.content ORDER BY m.id"
    assert db.execute(in_session, {"id": SESSION}).rows == [("Fix the totals",), (ANSWER,), ("Thanks",), (ANSWER,)]
    assert "0 added" in bring("--assistants")


def test_a_caller_can_leave_folders_out(db, ledger):
    reading = Reading(has_folder=lambda folder: folder != str(ledger))
    for path in history.found():
        Import(db, reading, print).run(path)
    assert set(projects(db)) == {*EVERYWHERE, *OF_SHOP}
    assert reading.report.exit_status == 0


def test_an_archive_from_another_machine_keeps_its_folders_apart_despite_a_cut_line(db):
    kept = kept_for("/gone/my-app")
    write(kept / f"{SESSION}.jsonl", *claude("/gone/my-app", "Fix the totals"), '{"type": "user", "mess')
    write(kept / "memory/MEMORY.md", "- Use tabs")
    write(kept_for("/gone/other") / "memory/MEMORY.md", "- Use tabs")
    assert f"{SESSION}.jsonl, line 3" in bring(shutil.make_archive("old", "zip", kept.parent), status=3)
    counts = {project.name: project.memories for project in db.memory.projects()}
    assert counts == {"/gone/my-app": 3, "/gone/other": 1}


def test_the_rules_of_a_repository_belong_to_it_and_one_can_change(db, ledger):
    bring(str(write(ledger / "AGENTS.md", "- Use tabs\r\n-\xa0Use make\r\n")))
    assert "1 already there, 1 ended" in bring(str(write(ledger / "AGENTS.md", "- Use spaces\n- Use make\n")))
    assert "0 added" in bring(str(write(ledger / "AGENTS.md", "- Use spaces\n- Use make\n\n<private>90k</private>")))
    assert projects(db) == {"Use spaces": LEDGER, "Use make": LEDGER}


def test_any_other_import_can_be_given_a_project(db, tmp_path):
    bring(str(write(tmp_path / "Ada.md", "Rows")), "--project", "boats")
    assert projects(db) == {"Ada\nRows": "boats"}


def test_an_empty_home_folder_has_nothing(db):
    (Path.home() / ".claude/projects/-empty").mkdir(parents=True)
    assert history.found() == []
    bring("--assistants", status=2)


def test_what_letta_tells_its_agent_is_not_the_users(db, tmp_path):
    said = ["<system-reminder>Be brief</system-reminder>", "<system-reminder>\nIt is May\n</system-reminder>\nHi"]
    bring(str(write(tmp_path / "a.af", {"agents": [{"messages": [{"role": "user", "content": c} for c in said]}]})))
    assert list(projects(db)) == ["Hi"]
