"""Records that are not understood, and turns that end twice."""

import pytest

from memoradb.assistants.hook import command, missed
from memoradb.clients.registry import ASSISTANTS
from memoradb.core.host.hook_folder import HookFolder
from memoradb.exchange.transcripts import turns
from memoradb.server.hook.events import parse
from tests.assistants.claude_sessions import Client

ASKED, SAID = ({"type": role, "message": {"role": role, "content": "Words"}} for role in ("user", "assistant"))
NEW = {"type": "cost-note", "content": "Cheap"}


@pytest.mark.parametrize(
    ("records", "is_unread"),
    [
        ([NEW], False),
        ([NEW, ASKED, NEW, ASKED | {"type": "echo"}, SAID, NEW, ASKED | {"type": "echo"}, {}], False),
        ([ASKED | {"message": {"content": [{"type": "hologram"}]}}, SAID], False),
        ([{"who": "me"}, {"who": "it"}], True),
        ([{"who": "me"}, SAID], True),
        ([ASKED, SAID, ASKED | {"type": "prompt"}, SAID], True),
        ([ASKED | {"message": {"content": [{"type": "text", "value": "Words"}]}}, SAID], True),
        ([ASKED, SAID | {"message": {"parts": ["Words"]}}], True),
    ],
)
def test_a_changed_format_is_told_from_new_bookkeeping(records, is_unread):
    assert any(turn.is_unread for turn in turns(enumerate(records))) == is_unread


def test_an_unread_turn_is_reported_and_read_after_an_upgrade(home, monkeypatch):
    client = Client(home, home.repository("shop"), "--client", "claude-code")
    client.write("user", "", message={"parts": "Round half down."})
    for speaker, text in [("assistant", "I will."), ("user", "Ship it."), ("assistant", "Shipped.")]:
        client.write(speaker, text)
    with monkeypatch.context() as patch:
        patch.delenv("MEMORADB_HOOK_DEBUG")
        patch.setattr(command, "start_background", lambda store, event: missed.capture_or_note(parse(event), store))
        client.send("Stop")
    missed.catch_up(home.store)
    assert list(home.said()) == ["Ship it.", "Shipped."]
    problems, captured = home.db.execute("CALL memory.health() YIELD problems, last_captured").rows[0]
    assert "Claude Code wrote a transcript that was not understood" in problems[0] and captured is None
    assert "not understood" in Client(home, client.folder, "--client", "copilot").start()

    monkeypatch.setattr(ASSISTANTS["claude-code"].reader, "contents", ("message.content", "message.parts"))
    missed.catch_up(home.store)
    assert len(home.said()) == 4 and not HookFolder(home.store).missed()


@pytest.mark.parametrize("first_stop", range(1, 5))
def test_both_answers_are_kept_however_far_the_transcript_is_at_the_first_stop(home, first_stop):
    client = Client(home, home.repository("shop"))
    said = ["Why do totals differ?", "Each line is rounded.", "Linter passes."]
    records = [
        ("user", said[0]),
        ("assistant", said[1]),
        ("user", "Stop hook feedback:\nLint"),
        ("assistant", [{"type": "text", "text": "Linting."}, {"type": "tool_use", "name": "Bash"}]),
    ]
    for number, (speaker, content) in enumerate(records, 1):
        client.write(speaker, content, isMeta=number == 3)
        if number == first_stop:
            client.send("Stop", last_assistant_message=said[1])
    client.send("Stop", last_assistant_message=said[2])
    assert list(home.said()) == said
    assert home.db.execute("MATCH ({message: 'reply'})-[:ANSWERS]->() RETURN count(*)").value() == 2
