"""What a hook reads from the holder of a store that has one rule."""

import asyncio
import json
import socket
from contextlib import closing
from time import monotonic

import pytest

import memoradb
from memoradb.server.config import ServerConfig
from memoradb.server.endpoint import Endpoint
from memoradb.server.hook import NOTHING_SAID, OPTIONS, PROBE, QUIET, RECEIPT, SAID, STORE, serving
from tests.server.served import serve
from tests.waiting import PATIENCE_SECONDS

RULE = b"Always brew the oolong tea at ninety degrees."
SUMMARY = b"gave this session"
PROMPT = {"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "How do I brew the oolong tea?"}
START = {"hook_event_name": "SessionStart", "session_id": "s"}
STOP = {"hook_event_name": "Stop", "session_id": "s"}


@pytest.fixture
def database():
    with memoradb.open() as database:
        database.memory.store(RULE.decode(), type="preference")
        yield database


@pytest.fixture
def reply(database, tmp_path):
    """Return a function that sends an event as a hook does, and returns the reply."""

    async def send(event, *options, receipt=RECEIPT, seconds=PATIENCE_SECONDS):
        options = [*options, f"deadline={monotonic() + seconds}", f"cwd={tmp_path}"]
        raw = b"".join(OPTIONS + option.encode() for option in options) + OPTIONS * 2 + json.dumps(event).encode()
        hook, holder = socket.socketpair()
        answering = asyncio.create_task(serving.serve(endpoint, holder, ""))
        reader, writer = await asyncio.open_connection(sock=hook)
        with closing(writer):
            writer.write(len(raw).to_bytes(4) + raw)
            answer = await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
            writer.write(receipt)
        await answering
        return answer

    with asyncio.Runner() as runner, closing(Endpoint(database, ServerConfig())) as endpoint:
        yield lambda *arguments, **options: runner.run(send(*arguments, **options))


@pytest.mark.parametrize(
    ("receipt", "seconds", "is_delivered"),
    [(RECEIPT, PATIENCE_SECONDS, True), (b"", PATIENCE_SECONDS, False), (RECEIPT, 0, False)],
)
def test_a_text_is_delivered_by_its_receipt(reply, receipt, seconds, is_delivered):
    assert (RULE in reply(PROMPT, receipt=receipt, seconds=seconds)) is (seconds > 0)
    assert (RULE in reply(PROMPT)) is not is_delivered


def test_the_probe_of_the_doctor_is_echoed(reply):
    assert reply({"hook_event_name": PROBE}).endswith(PROBE.encode())


@pytest.mark.parametrize(
    ("event", "has_store", "said", "is_noted"),
    [
        (PROMPT, False, SAID, False),
        (PROMPT, True, NOTHING_SAID, True),
        (STOP | {"last_assistant_message": "Yes."}, True, SAID, False),
        (STOP, False, NOTHING_SAID, False),
    ],
)
def test_the_hook_captures_what_the_holder_has_not_noted(reply, tmp_path, event, has_store, said, is_noted):
    store = tmp_path / "home" / "store"
    store.mkdir(parents=True)
    options = [f"{STORE}={store}"] if has_store else []
    assert reply(event, *options)[1:2] == said
    assert any(path.is_file() for path in store.parent.rglob("*")) is is_noted


def test_the_summary_counts_new_rules_only_in_a_local_store(reply):
    assert b"1 memory, with a new rule since yesterday." in reply(START)
    with serve() as served:
        served.database.memory.store(RULE.decode(), type="preference")
        assert b"1 memory." in reply(START, f"--url={served.wire_url}")


@pytest.mark.parametrize(
    ("fields", "options"),
    [({}, ["--client=goose"]), ({}, [QUIET]), ({"agent_id": "a"}, []), ({"source": "compact"}, [])],
)
def test_no_summary_is_made_unless_a_user_begins_a_session_and_reads_it(reply, fields, options):
    answer = reply(START | fields, *options)
    assert RULE in answer and SUMMARY not in answer


def test_a_briefing_without_memories_has_no_summary(reply, database):
    database.execute("MATCH (m:Memory) DETACH DELETE m")
    assert SUMMARY not in reply(START)


@pytest.mark.parametrize(("client", "is_read"), [("antigravity", True), ("codex", False)])
def test_only_a_prompt_that_the_event_omits_is_read_from_the_transcript(reply, database, tmp_path, client, is_read):
    transcript = tmp_path / "transcript.jsonl"
    transcript.write_text(json.dumps({"type": "USER_INPUT", "content": "Where is the espresso grinder?"}) + "\n")
    database.memory.store("The espresso grinder is in the cellar.", type="observation")
    answer = reply(PROMPT | {"transcript_path": str(transcript)}, f"--client={client}")
    assert (b"cellar" in answer) is is_read
