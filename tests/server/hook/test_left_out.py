"""The line by which the user learns that a turn was not stored."""

import json

import pytest

from memoradb.core.host.capture_scope import Scope
from memoradb.server.hook.events import parse
from memoradb.server.hook.left_out import left_out_line


def test_a_session_that_is_not_captured_is_not_told_of_single_turns(tmp_path):
    fields = {"hook_event_name": "Stop", "cwd": str(tmp_path), "last_assistant_message": "<private>Ill.</private>"}
    event = parse(json.dumps(fields).encode())
    assert "left out" in left_out_line(event)
    assert not left_out_line(event._replace(scope=Scope(excepted=(str(tmp_path),))))


@pytest.mark.parametrize(
    ("fields", "is_told"),
    [
        ({}, True),
        ({"prompt": "Who likes tea?"}, False),
        ({"client": "goose"}, False),
        ({"is_quiet": True}, False),
        ({"agent": "a"}, False),
        ({"name": "SessionEnd", "response": "<private>Ill.</private>"}, False),
    ],
)
def test_a_private_prompt_is_confirmed_where_the_user_reads_lines(fields, is_told):
    event = parse(b'{"hook_event_name": "UserPromptSubmit", "prompt": "<private>I am ill"}')
    assert bool(left_out_line(event._replace(**fields))) is is_told


@pytest.mark.parametrize("extent", ["turn", "session"])
def test_the_user_learns_what_the_model_has_kept_out(tmp_path, extent):
    call = {"type": "tool_use", "name": "mcp__memoradb__forget_memory", "input": {"keep_out": extent}}
    transcript = tmp_path / "s.jsonl"
    with transcript.open("w") as file:
        for kind, content in (("user", "Je pars demain"), ("assistant", [call])):
            print(
                json.dumps({"type": kind, "uuid": kind, "sessionId": "s", "message": {"content": content}}), file=file
            )
    event = parse(b'{"hook_event_name": "Stop"}')._replace(transcript=str(transcript))
    assert f"this {extent} is off the record" in left_out_line(event)


def test_a_transcript_whose_path_names_no_file_is_not_opened():
    assert not left_out_line(parse(b'{"hook_event_name": "Stop"}')._replace(transcript="no\0path"))
