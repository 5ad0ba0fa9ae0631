"""Which messages of a session are stored."""

import json
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

import memoradb
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import turns
from memoradb.server.hook.capture import capture as capture_event
from memoradb.server.hook.events import parse


def user(text):
    return {"type": "user", "content": text}


def assistant(text):
    return {"type": "assistant", "content": text}


def call(name, **inputs):
    return assistant([{"type": "tool_use", "name": name, "input": inputs}])


def capture(db, *records):
    return Capture(db, "s").store(turns((0, record) for record in records))


def said(db):
    return db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY m.at, m.id").column("text")


@pytest.fixture
def db(tmp_path):
    with memoradb.open(tmp_path / "store", durability="relaxed") as database:
        yield database


def test_narration_is_left_out_and_a_short_answer_answers_its_prompt(db):
    records = user("Count the herons"), assistant("Let me look."), call("Edit", path="a.py"), assistant("Seven.")
    assert capture(db, *records) == (2, 0)
    assert capture(db, *records) == (0, 2)
    notes = db.execute("MATCH (m)-[:ANSWERS]->(asked) WHERE m.branch IS NOT NULL RETURN asked.content, m.changed")
    assert list(notes.rows) == [("Count the herons", ["a.py"])]
    assert said(db) == ["Count the herons", "Seven."]


def test_the_last_text_of_an_interrupted_turn_is_kept_once_a_prompt_follows(db):
    records = user("Mend the sums"), assistant("Looking."), call("Read"), assistant("I will round up."), call("Edit")
    capture(db, *records)
    assert said(db) == ["Mend the sums"]
    capture(db, *records, user("No, down."))
    assert said(db) == ["Mend the sums", "I will round up.", "No, down."]
    assert not db.execute("MATCH (m:Memory) WHERE m.branch IS NOT NULL RETURN m").rows


@pytest.mark.parametrize(
    "middle",
    [
        user("<private>I am ill.</private> Suggest a quokka walk."),
        user("<PRIVATE>I am ill."),
        assistant("<private>You are ill.</private>"),
        {"attachment": {"commandMode": "prompt", "prompt": "<private>I am ill.</private>"}},
        call("mcp__memoradb__forget_memory", ids=["1"]),
        call("memoradb-forget_memory"),
        call("memory_delete_entities"),
        call("Bash", command="memoradb memory erase 1"),
        call("Bash", command="memoradb memory remove 1 --why do-not-keep"),
        call("Bash", command="memoradb remove 1"),
        {"payload": {"type": "function_call", "name": "shell", "arguments": '{"cmd": "memoradb memory hide 1"}'}},
    ],
)
def test_a_private_or_forgetting_turn_is_in_no_file(db, tmp_path, middle):
    opening = [] if middle.get("type") == "user" else [user("About the quokka")]
    capture(db, user("Hello"), assistant("Hi."), *opening, middle, assistant("The quokka, yes."), user("Bye"))
    assert said(db) == ["Hello", "Hi.", "Bye"]
    db.close()
    stored = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert b"Hello" in stored and b"quokka" not in stored


def test_a_mention_in_injected_context_or_in_an_edit_leaves_nothing_out(db):
    prompt = user("<system-reminder>Use <private> tags.</system-reminder>Write the page")
    capture(db, prompt, call("Write", path="a.md", content="memoradb memory forget ID"), assistant("Done."))
    assert said(db) == ["Write the page", "Done."]


def test_the_reply_to_a_wholly_private_prompt_is_left_out_also_if_only_the_event_has_it(db):
    event = {"hook_event_name": "Stop", "session_id": "s", "last_assistant_message": "Get well soon."}
    capture_event(db, parse(json.dumps(event | {"transcript": [user("<private>I am ill.</private>")]}).encode()))
    assert said(db) == []


HEARTBEAT = "Read HEARTBEAT.md and reply HEARTBEAT_OK if nothing needs attention."


def run(db, session, *texts):
    records = [(assistant if number % 2 else user)(text) for number, text in enumerate(texts)]
    return Capture(db, session).store(turns((0, record) for record in records)).added


@pytest.mark.parametrize("prompt", [HEARTBEAT, "ping", "<scheduled-task>Check</scheduled-task>"])
def test_a_recurring_prompt_and_its_reply_are_stored_once(db, prompt):
    for session in "abca":
        run(db, session, *[prompt, "HEARTBEAT_OK"] * 3)
    assert said(db) == ([] if "<" in prompt else [prompt]) + ["HEARTBEAT_OK"]


def test_a_new_reply_answers_the_stored_prompt(db):
    replies = {"a": "HEARTBEAT_OK", "b": "The disk is full.", "c": "HEARTBEAT_OK"}
    assert [run(db, session, HEARTBEAT, replies[session]) for session in "abcabc"] == [2, 1, 0, 0, 0, 0]
    assert db.execute("MATCH (:Memory)-[:ANSWERS]->(m) RETURN count(*), count(DISTINCT m)").rows[0] == (2, 1)


def test_a_heartbeat_amid_talk_is_stored_once_and_a_persons_yes_each_time(db):
    talk = "Mend the sums", "Shall I round?", "yes", "Done.", HEARTBEAT, "OK", "yes", "Done.", HEARTBEAT, "OK"
    assert [run(db, session, *talk) for session in "aa"] == [8, 0]
    assert said(db) == list(talk[:8])


@pytest.mark.parametrize("zone", ["America/Los_Angeles", "Asia/Tokyo", "UTC"])
def test_a_prompt_about_its_day_is_no_run_of_that_of_another_day(zone):
    prompt, midnight = "I spent $12 on parking today", datetime(2026, 3, 8, tzinfo=ZoneInfo(zone))
    with memoradb.open(timezone=zone) as db:
        for session, minutes in enumerate((-1, 0, 24 * 60 - 1, 24 * 60)):
            time = {"timestamp": (midnight + timedelta(minutes=minutes)).astimezone(UTC).isoformat()}
            Capture(db, str(session)).store(turns((0, record | time) for record in (user(prompt), assistant("Noted."))))
        assert said(db).count(prompt) == 3


def test_a_thread_that_the_hook_quoted_is_not_captured_again(db):
    quoted = '- 2026-03-01, branch "x" [0abc trust=4]\n  | user: "Round down."\n  | assistant: "Done."\n'
    capture(db, user(f"{quoted}Why?"))
    assert said(db) == ["Why?"]


def test_a_reply_to_no_typed_prompt_answers_nothing_also_if_it_was_interrupted(db):
    capture(db, assistant("I will review it."), call("Read"), user("Only the tests."), assistant("Fine."))
    unanswered = "MATCH (m:Memory {speaker: 'assistant'}) WHERE NOT (m)-[:ANSWERS]->() RETURN m.content, m.branch"
    assert db.execute(unanswered).rows == [("I will review it.", None)]


def test_a_session_may_open_with_what_the_user_once_typed_amid_talk(db):
    again = "open pull requests as drafts", "Done."
    run(db, "a", "Mend the sums", "Mended.", *again)
    assert [run(db, "b", *again) for _ in range(2)] == [2, 0]
