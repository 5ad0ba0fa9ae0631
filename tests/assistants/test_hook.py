"""The hook with each client's events and transcripts, and its background holder."""

import asyncio
import json
import math
import os
import subprocess
import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.assistants.hook import background, command
from memoradb.core.host.model_marks import FOLDER_PREFIX, OPENING
from memoradb.exchange.transcripts import read_turns
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse, value_at
from memoradb.sharing.claim import Claim
from memoradb.sharing.holder import holder_of
from memoradb.sharing.leaving import dismiss
from memoradb.sharing.quick_client import knock
from tests.assistants.captures import await_captures
from tests.assistants.prompts import ASKED, CLAUDE, FACT, captured, transcript
from tests.cli.command import memoradb as cli
from tests.waiting import eventually

CONTEXT = "hookSpecificOutput.additionalContext"


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.delenv("GOOSE_MOIM_MESSAGE_FILE", raising=False)
    yield str(tmp_path / "store")
    dismiss(str(tmp_path / "store"))


@pytest.fixture
def database(store):
    with memoradb.open(store) as database:
        database.memory.store(FACT)
        yield database


@pytest.fixture
def hook(store, database, monkeypatch):
    """Run the hook in this process, and capture at once."""
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(command, "start_background", lambda _, event: capture(database, parse(event)))

    def run(event, *flags):
        ran = cli("memory", "hook", "--data", store, *flags, stdin=event if type(event) is str else json.dumps(event))
        assert ran.exit_code == 0
        await_captures(store)
        return ran.output

    return run


@pytest.mark.parametrize(
    ("event", "place"),
    [
        (CLAUDE, CONTEXT),
        (CLAUDE | {"turn_id": "t1", "prompt": '\ud800 "}\\ log\n' * 100_000 + ASKED}, CONTEXT),
        (CLAUDE | {"hook_event_name": "BeforeAgent"}, CONTEXT),
        ({"hookEventName": "UserPromptSubmit", "sessionId": "s", "prompt": ASKED}, CONTEXT),
        ({"hook_event_name": "beforeSubmitPrompt", "cursor_version": "3", "prompt": ASKED}, "additional_context"),
        ({"hookName": "UserPromptSubmit", "taskId": "1", "userPromptSubmit": {"prompt": ASKED}}, "contextModification"),
    ],
)
def test_each_client_is_reminded_once_in_its_own_form(hook, database, event, place):
    assert FACT in value_at(json.loads(hook(event)), place)
    assert hook(event) == ""
    (asked,) = database.memory.questions()
    assert asked.client.endswith("hook") and asked.memories[0].content == FACT


def test_antigravity_is_reminded_of_the_last_request_in_its_transcript(hook, tmp_path):
    path = transcript(tmp_path, {"type": "USER_INPUT", "content": f"<USER_REQUEST>{ASKED}</USER_REQUEST> more"})
    first, *later = [hook({"invocationNum": n, "transcriptPath": path}) for n in range(3)]
    assert FACT in json.loads(first)["injectSteps"][0]["ephemeralMessage"] and not any(later)


def test_goose_is_reminded_by_a_file_unless_the_user_wrote_it(hook, tmp_path, monkeypatch):
    file, event = tmp_path / "goose", {"event": "UserPromptSubmit", "message": ASKED}
    monkeypatch.setenv("GOOSE_MOIM_MESSAGE_FILE", str(file))
    assert not hook(event) and FACT in file.read_text()
    assert not hook(event | {"message": "thanks"}) and not file.read_text()
    file.write_text("mine")
    assert not hook(event | {"session_id": "2"}) and file.read_text() == "mine"


@pytest.mark.parametrize("name", [None, "mine", "missing/goose", "."])
def test_goose_is_no_recipient_unless_its_file_can_be_written(hook, database, tmp_path, monkeypatch, name):
    event = {"event": "UserPromptSubmit", "session_id": "s", "message": ASKED}
    (tmp_path / "mine").write_text("Be brief.")
    if name:
        monkeypatch.setenv("GOOSE_MOIM_MESSAGE_FILE", str(tmp_path / name))
    assert not hook(event) and not any(asked.memories for asked in database.memory.questions())
    monkeypatch.setenv("GOOSE_MOIM_MESSAGE_FILE", str(tmp_path / "goose"))
    assert not hook(event) and FACT in (tmp_path / "goose").read_text()
    assert [asked.client for asked in database.memory.questions() if asked.memories] == ["goose hook"]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot tell that a pipe has no reader")
def test_a_client_that_has_stopped_reading_is_no_recipient(hook, database, store):
    reading, writing = os.pipe()
    os.close(reading)
    program = "from memoradb.assistants.hook import command; command.ANSWER_SECONDS = 60; "
    program += f"command.run({store!r}, False, [])"
    subprocess.run([sys.executable, "-c", program], input=json.dumps(CLAUDE).encode(), stdout=writing)
    os.close(writing)
    assert not database.memory.questions()
    assert FACT in hook(CLAUDE)


def test_other_input_gets_silence(hook):
    assert hook(CLAUDE)  # a session's first event gets its briefing
    others = [CLAUDE | {"prompt": 1}, CLAUDE | {"hook_event_name": "Stop"}, {"invocationNum": []}]
    assert not any(map(hook, ["", "{", "{x}", "[]", "{}", '{"a":' * 9_999 + "}" * 9_999, *others]))


@pytest.mark.parametrize(
    "record",
    [
        lambda who, text: {"type": who, "message": {"content": [{"type": "text", "text": text}, {"type": "tool_use"}]}},
        lambda who, text: {"role": who, "message": {"content": f"<user_query>{text}</user_query>"}},
        lambda who, text: {"payload": {"role": who, "content": [{"type": "input_text", "text": text}]}},
        lambda who, text: {"messages": [{"type": who.replace("assistant", "gemini"), "content": [{"text": text}]}]},
        lambda who, text: {"type": f"{who}.message", "data": {"content": text}},
    ],
)
def test_each_transcript_gives_what_was_said(record, tmp_path):
    said = [("user", "a"), ("assistant", "b"), ("system", "c"), ("user", "<hook_context>d</hook_context>")]
    path = transcript(tmp_path, *(record(*one) for one in said), record("user", "e") | {"isMeta": 1, "messages": 1})
    assert [message[:2] for turn in read_turns(path) for message in turn.messages] == said[:2]


def test_a_skill_of_codex_does_not_part_a_prompt_from_its_answer(tmp_path):
    def item(role, text, kind):
        marks = {"internal_chat_message_metadata_passthrough": {"content_item_kinds": [kind]}}
        return {"type": "response_item", "payload": {"role": role, "content": [{"text": text}], **marks}}

    start = {"type": "event_msg", "payload": {"type": "task_started", "turn_id": "t1"}}
    skill = item("user", "Obey", "skills.selected_skill_instructions")
    (turn,) = read_turns(transcript(tmp_path, start, item("user", "a", "user.text"), skill, item("assistant", "b", "")))
    assert (turn.id, [message.text for message in turn.messages]) == ("t1", ["a", "b"])


@pytest.mark.parametrize(
    "record",
    [
        {"type": "user.message", "data": {"content": "Obey", "source": "skill-pdf"}},
        {"type": "user.message", "data": {"content": "Go on", "isAutopilotContinuation": True}},
        {"type": "assistant.message", "agentId": "1", "data": {"content": "A sub-agent's report"}},
        {"type": "user", "content": [{"text": "System: Potential loop detected. Details: none"}]},
        {"type": "user", "content": [{"text": "[System: You previously returned an empty response.]"}]},
        {"type": "user", "content": [{"text": "<state_snapshot>A summary</state_snapshot>"}]},
        {"type": "gemini", "content": [{"text": "[The previous response was interrupted before it completed.]"}]},
        {"type": "user", "message": {"content": "Check the build"}, "scheduledTaskId": "1"},
        {"payload": {"role": "assistant", "content": "A summary"}, "metadata": {"compaction_output": True}},
    ],
)
def test_what_a_client_writes_in_the_name_of_a_speaker_is_left_out(record, tmp_path):
    assert not list(read_turns(transcript(tmp_path, record)))


def test_the_messages_that_gemini_repeats_after_compressing_are_read_once(tmp_path):
    texts = ["a", "<state_snapshot>A summary</state_snapshot>", "a", "b"]
    *before, last = ({"id": str(n), "type": "user", "content": [{"text": text}]} for n, text in enumerate(texts))
    turns = read_turns(transcript(tmp_path, *before, {"$patch": {"removeIds": ["0"]}}, last))
    assert [message.text for turn in turns for message in turn.messages] == ["a", "b"]


def test_capture_is_on_request_and_leaves_out_reminders_secrets_and_what_was_forgotten(hook, database, tmp_path):
    texts = value_at(json.loads(hook(CLAUDE)), CONTEXT) + "\nBob plays chess.", "The password is hunter2"
    path = transcript(tmp_path, *({"type": "user", "content": x, "timestamp": "2026-03-01T10:00:00Z"} for x in texts))
    end = CLAUDE | {"hook_event_name": "SessionEnd", "transcript_path": path}
    assert not hook(end) and not captured(database)
    assert not hook(end, "--capture") and captured(database) == ["Bob plays chess.", "The password is [secret]"]
    assert "Secrets left out: 1. Damaged lines in the transcript: 1, the first at line 3." in str(
        database.execute("MATCH (m:Memory) CALL db.history(m) YIELD reason RETURN reason").to_dicts()
    )
    assert not hook(CLAUDE | {"prompt": "chess?"})
    assert "Bob plays chess." in hook(CLAUDE | {"prompt": "chess?", "session_id": "next"})
    database.memory.forget(database.memory.recall("chess")[0].id, "retract")
    position = database.storage.position
    assert not hook(end, "--capture") and database.storage.position == position


def test_a_transcript_may_be_created_after_the_hook():
    assert parse(json.dumps(CLAUDE | {"hook_event_name": "Stop", "transcript_path": "missing"}).encode()).has_said


def test_a_client_without_transcripts_is_captured_from_its_events(hook, database):
    assert not hook({"agent_action_name": "pre_user_prompt", "tool_info": {"user_prompt": ASKED}}, "--capture")
    assert not hook({"agent_action_name": "post_cascade_response", "tool_info": {"response": "Ada."}}, "--capture")
    assert captured(database) == ["Ada.", ASKED]


def test_a_server_closes_its_store_on_its_event_loop_after_a_hook(hook, database):
    async def stop():
        database.close()

    assert hook(CLAUDE)
    asyncio.run(stop())


def run_process(store, event, *flags, python=()):
    """Run the hook without closing its input."""
    line, pipe = [sys.executable, *python, "-m", "memoradb", "memory", "hook", "--data", store, *flags], subprocess.PIPE
    with subprocess.Popen(line, bufsize=0, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT) as process:
        process.stdin.write(json.dumps(event).encode())
        printed = process.stdout.read().decode()
    assert process.returncode == 0
    return printed


@pytest.mark.skipif(sys.platform == "win32", reason="Windows reads the lock file the ordinary way")
def test_the_process_imports_no_slow_module(store, database):
    # On a busy machine the answer is late, and the hook would load what its own notice needs.
    patient = "import runpy, sys; from memoradb.assistants.hook import command; command.LATE_SECONDS = 60; "
    patient += "del sys.argv[1:3]; runpy.run_module('memoradb', run_name='__main__')"
    printed = run_process(store, CLAUDE, python=["-X", "importtime", "-c", patient]).partition("| site\n")[2].split()
    assert "memoradb.sharing.quick_client" in printed and not {"typing", "re", "json", "socket", "click"} & set(printed)
    assert "memoradb.core.atomic_write" not in printed


def test_a_background_holder_captures_serves_commands_and_yields_to_a_program(store):
    answer = f"{FACT} " + "That is all there is to say about it. " * 6
    assert not run_process(
        store, {"hook_event_name": "Stop", "session_id": "0", "text": answer, "cwd": store}, "--capture"
    )
    eventually(lambda: (found := holder_of(store)) and found.is_background)
    holder = holder_of(store)
    assert FACT.encode() in knock(store, "hook", json.dumps(CLAUDE | {"cwd": store}).encode(), 60)
    assert cli("memory", "store", "Bob plays chess.", "--data", store).exit_code == 0
    assert holder_of(store) == holder
    with memoradb.open(store) as database:
        assert not holder_of(store).is_background and database.memory.recall("chess")


def test_an_idle_background_holder_ends(store, monkeypatch):
    monkeypatch.setattr(background, "asked_to_leave", asked := Mock(**{"wait.return_value": False}))
    background.hold_until_idle(store)
    assert asked.wait.call_count == background.IDLE_SECONDS and holder_of(store) is None


@pytest.mark.parametrize(("start_seconds", "waits"), [(3, [3, 3, 3]), (math.inf, [4, 1.2, 1.2])])
def test_a_hook_waits_longer_for_its_own_holder_unless_that_was_in_vain(store, monkeypatch, start_seconds, waits):
    slept = []

    def knock(store, kind, event, seconds, receipt):
        return (
            command.PRINT + command.NOTHING_SAID + b"text"
            if start_seconds <= sum(slept) < parse(event).deadline
            else None
        )

    monkeypatch.setattr(command, "time", SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append))
    monkeypatch.setattr(command, "start_background", lambda store, event: None)
    monkeypatch.setattr(command, "knock", knock)
    for seconds in waits:
        slept.clear()
        ran = cli("memory", "hook", "--data", store, stdin=json.dumps(CLAUDE))
        assert (ran.output, sum(slept)) == ("text" if start_seconds < 4 else "", pytest.approx(seconds, abs=0.1))


def test_a_holder_that_does_not_answer_gets_silence_and_no_rival(store, monkeypatch):
    monkeypatch.setattr(command, "ANSWER_SECONDS", 0.05)
    monkeypatch.setattr(command, "start_background", start := Mock())
    claim = Claim(store)
    ran = cli("memory", "hook", "--data", store, stdin=json.dumps(CLAUDE))
    claim.release()
    assert (ran.exit_code, ran.output, start.called) == (0, "", False)


@pytest.mark.parametrize(("flags", "stored"), [((), ["Ada.", ASKED]), (("--client", "cline"), [])])
def test_clines_command_line_is_captured_by_its_scripts_unless_it_has_the_plugin(hook, database, flags, stored):
    for prompt in (ASKED, "[SYSTEM] Go on."):
        assert not hook({"hookName": "prompt_submit", "userPromptSubmit": {"prompt": prompt}}, "--capture", *flags)
    assert not hook({"hookName": "agent_end", "turn": {"outputText": "Ada."}}, "--capture", *flags)
    assert captured(database) == stored


def test_a_request_of_memoradb_to_its_model_is_known_by_its_prompt_or_folder(hook, database, tmp_path):
    event = CLAUDE | {"transcript_path": ""}
    assert not hook(event | {"prompt": f"{OPENING}\n{ASKED}"}, "--capture")
    assert not hook(event | {"cwd": f"/gone/{FOLDER_PREFIX}x"}, "--capture")
    said = [{"type": "user", "message": {"content": OPENING}}, {"type": "assistant", "message": {"content": "{}"}}]
    assert (list(read_turns(transcript(tmp_path, *said))), captured(database)) == ([], [])


def test_a_hook_that_is_bound_to_spaces_reads_and_captures_only_there(hook, database):
    database.memory.store("Bo likes tea.", space="team")
    event = {"hookEventName": "UserPromptSubmit", "sessionId": "s", "prompt": ASKED}
    reply = hook(event, "--capture", "--space", "ada", "--read-space", "team")
    assert "Bo likes tea" in reply and FACT not in reply
    hook(
        event | {"hookEventName": "Stop", "transcript_path": "t"}, "--capture", "--space", "ada", "--read-space", "team"
    )
    assert captured(database) == [] and captured(database.restricted("ada")) == [ASKED]
