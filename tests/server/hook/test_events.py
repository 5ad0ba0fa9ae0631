"""What an event means, depending on its client, and which folders are captured."""

import json

import pytest

from memoradb.core.host.capture_scope import Scope
from memoradb.server.hook.events import parse

PROMPT = parse(b'{"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Who likes tea?"}')


@pytest.mark.parametrize(
    ("only", "excepted", "folder", "checkout", "is_captured"),
    [
        ("work", "", "work/inner", None, True),
        ("work", "", "other", None, False),
        ("", "work", "other", None, True),
        ("", "work", "work/inner", None, False),
        ("work", "", "work/deleted", "", True),
        ("", "work", "deleted", "", False),
        (".", "", "", "", False),
        ("", "work", "deleted", "work", False),
        ("work", "", "linked", None, True),
        ("", "work", "linked", None, False),
        ("", "other", "linked", None, True),
        ("", "other", "orphan", None, False),
        ("orphan", "", "orphan", None, True),
    ],
)
def test_a_folder_is_captured_only_if_it_cannot_be_an_excepted_one(
    tmp_path, monkeypatch, only, excepted, folder, checkout, is_captured
):
    monkeypatch.chdir(tmp_path)
    for name in ("work", "work/inner", "other", "linked", "orphan"):
        (tmp_path / name).mkdir()
    for worktree, main in (("linked", "work"), ("orphan", "gone")):
        (tmp_path / worktree / ".git").write_text(f"gitdir: {tmp_path / main}/.git/worktrees/{worktree}\n")
    assert Scope(tuple(only.split()), tuple(excepted.split())).has(folder, checkout) is is_captured


@pytest.mark.parametrize(
    ("client", "name", "adder"),
    [
        ("cursor", "beforeSubmitPrompt", ""),
        ("cline-cli", "UserPromptSubmit", "cline"),
        ("", "BeforeAgent", "gemini"),
        ("", "AfterAgent", "gemini"),
        ("", "beforeSubmitPrompt", "claude-code"),
        ("", "SessionStart", "claude-code"),
    ],
)
def test_an_unnamed_client_is_known_by_its_event_unless_it_would_have_left_a_mark(client, name, adder):
    assert PROMPT._replace(client=client, name=name).adder == adder


@pytest.mark.parametrize(
    ("fields", "is_lost"),
    [
        ({}, False),
        ({"name": "PreCompact"}, True),
        ({"client": "goose"}, True),
        ({"client": "goose", "name": "Stop"}, False),
        ({"client": "goose", "is_broken_off": True}, False),
    ],
)
def test_the_context_is_lost_at_a_compaction_and_at_each_prompt_of_a_forgetful_client(fields, is_lost):
    assert PROMPT._replace(**fields).loses_context is is_lost


@pytest.mark.parametrize(
    ("fields", "has_said"),
    [
        ({}, True),
        ({"prompt": ""}, False),
        ({"prompt": "", "transcript": "s.jsonl"}, True),
        ({"name": "SessionStart"}, False),
        ({"name": "SessionStart", "transcript": "s.jsonl"}, False),
        ({"client": "codex"}, False),
        ({"client": "codex", "transcript": "s.jsonl"}, True),
        ({"client": "openclaw"}, False),
        ({"records": []}, False),
        ({"records": [], "turn": "1"}, True),
    ],
)
def test_a_prompt_is_captured_if_it_can_be_found_again_at_the_end_of_its_turn(fields, has_said):
    assert PROMPT._replace(**fields).has_said is has_said


def test_a_session_is_unsaved_if_it_lacks_a_transcript_that_its_client_always_writes():
    assert PROMPT._replace(client="codex").is_unsaved
    assert not PROMPT._replace(client="codex", transcript=__file__).is_unsaved
    assert not PROMPT._replace(client="goose").is_unsaved


@pytest.mark.parametrize(("client", "room"), [("", 9_000), ("cursor", 9_000), ("vscode", 8_000), ("goose", None)])
def test_the_room_for_a_briefing_is_that_of_the_client(client, room):
    assert PROMPT._replace(client=client).briefing_bytes == room


@pytest.mark.parametrize(
    ("client", "text", "reply"),
    [("codex", "", ""), ("goose", "Tea", "Tea"), ("windsurf", "Tea", ""), ("cline-cli", "Tea", "")],
)
def test_only_a_text_that_the_client_reads_from_the_hook_is_wrapped(client, text, reply):
    assert PROMPT._replace(client=client).reply(text) == reply


@pytest.mark.parametrize(
    ("sent", "agent", "name"),
    [("UserPromptSubmit", "", "UserPromptSubmit"), ("UserPromptSubmit", "a", "SubagentStart"), ("Stop", "a", "Stop")],
)
def test_the_prompt_of_a_subagent_is_its_start(sent, agent, name):
    event = parse(json.dumps({"hook_event_name": sent, "agent_id": agent}).encode())
    assert (event.client, event.name) == ("", name)
