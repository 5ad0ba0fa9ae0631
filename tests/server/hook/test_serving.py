"""The holder's reply to a hook, around a scripted delivery."""

import asyncio
from contextlib import nullcontext
from unittest.mock import AsyncMock, Mock

import pytest

from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.operations.remind import Briefing
from memoradb.server.hook import NOTHING_SAID, PROBE, RECEIPT, SAID, serving
from memoradb.server.hook.events import parse

PROMPT = parse(b'{"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Tea?"}')
START = PROMPT._replace(name="SessionStart")


@pytest.fixture
def delivery(monkeypatch):
    delivery = AsyncMock(is_awaited=True)
    delivery.text.return_value = Briefing("Ada likes tea.", ["id"])
    monkeypatch.setattr(serving, "Delivery", Mock(return_value=nullcontext(delivery)))
    return delivery


@pytest.fixture
def session(monkeypatch):
    """A session whose statement counts one new rule."""
    session = Mock(call=AsyncMock(side_effect=lambda work: work()), run=AsyncMock(return_value=1))
    monkeypatch.setattr(serving, "Session", Mock(return_value=session))
    return session


@pytest.fixture
def reply(monkeypatch, delivery, session):
    async def serve(event, receipt=b""):
        reader, writer = asyncio.StreamReader(), Mock()
        reader.feed_data(bytes(4) + receipt)
        reader.feed_eof()
        monkeypatch.setattr(serving, "parse", lambda raw: event)
        monkeypatch.setattr(asyncio, "open_connection", AsyncMock(return_value=(reader, writer)))
        await serving.serve(None, None, "")
        return writer.write.call_args.args[0][4:]

    return lambda *arguments: asyncio.run(serve(*arguments))


@pytest.mark.parametrize(
    ("sends_receipt", "receipt", "is_awaited", "text", "confirmations"),
    [
        (True, RECEIPT, False, "Tea", 1),
        (True, b"", True, "Tea", 0),
        (True, RECEIPT, True, "", 0),
        (False, b"", True, "Tea", 1),
        (False, b"", False, "Tea", 0),
        (False, RECEIPT, False, "Tea", 0),
    ],
)
def test_a_text_is_delivered_by_a_promised_receipt_or_else_by_being_in_time(
    reply, delivery, sends_receipt, receipt, is_awaited, text, confirmations
):
    delivery.is_awaited, delivery.text.return_value = is_awaited, Briefing(text, [])
    reply(PROMPT._replace(sends_receipt=sends_receipt), receipt)
    assert delivery.confirm.await_count == confirmations


def test_the_probe_of_the_doctor_is_echoed(reply):
    assert reply(PROMPT._replace(name=PROBE)).endswith(PROBE.encode())


@pytest.mark.parametrize(
    ("fields", "said", "is_noted"),
    [
        ({}, SAID, False),
        ({"store": "store"}, NOTHING_SAID, True),
        ({"store": "store", "name": "Stop", "response": "Yes."}, SAID, False),
        ({"name": "Stop"}, NOTHING_SAID, False),
    ],
)
def test_the_hook_captures_what_the_holder_has_not_noted(reply, monkeypatch, fields, said, is_noted):
    monkeypatch.setattr(serving, "open_turn", Mock())
    assert reply(PROMPT._replace(**fields))[1:2] == said
    assert serving.open_turn.called is is_noted


def test_the_summary_counts_new_rules_only_in_a_local_store(reply):
    assert b"1 memory, with a new rule since yesterday." in reply(START)
    assert b"1 memory." in reply(START._replace(remote=("scripted", "", "")))


@pytest.mark.parametrize("fields", [{"client": "goose"}, {"is_quiet": True}, {"agent": "a"}, {"source": "compact"}])
def test_no_summary_is_made_unless_a_user_begins_a_session_and_reads_it(reply, session, fields):
    assert b"gave this session" not in reply(START._replace(**fields)) and not session.run.called


def test_a_briefing_without_memories_has_no_summary(reply, delivery):
    delivery.text.return_value = Briefing("", [])
    assert b"gave this session" not in reply(START)


@pytest.mark.parametrize(
    ("event", "client", "prompt"),
    [(PROMPT, "antigravity", "Coffee?"), (START, "antigravity", "Tea?"), (PROMPT, "codex", "Tea?")],
)
def test_only_a_prompt_that_the_event_omits_is_read_from_the_transcript(reply, monkeypatch, event, client, prompt):
    monkeypatch.setattr(serving, "read_turns", lambda path: [Turn(messages=[Message("user", "Coffee?", None)])])
    reply(event._replace(client=client))
    assert serving.Delivery.call_args.args[1].prompt == prompt
