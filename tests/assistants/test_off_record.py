"""A private or forgetting turn reaches no file of the store, on any way in."""

import json
from functools import partial

import pytest

import memoradb
from memoradb.clients.reading.reader import SWITCHED_OFF
from memoradb.core.caller import Caller
from memoradb.memql.options import Options
from tests.assistants.private_sessions import (
    FIRST,
    LAST,
    MARKER,
    Session,
    assistant,
    by_events,
    calling,
    home,
    user,
)

__all__ = ["home"]  # fixtures

PRIVATE = f"<private>I am ill.</private> Does Ada like tea or a {MARKER}?"
ORDINARY = f"Does Ada like tea or a {MARKER}?"


def test_an_ordinary_turn_is_in_the_files(home):
    assert "Ada likes tea" in Session(home).send("UserPromptSubmit", prompt=ORDINARY)
    assert home.has_marker()


def test_a_private_prompt_and_the_questions_of_its_turn_are_never_recorded(home):
    session = Session(home)
    assert "Ada likes tea" in session.send("UserPromptSubmit", prompt=PRIVATE)
    home.run("recall", MARKER)
    session.send("UserPromptSubmit", prompt="Thanks")
    home.run("recall", "herons")
    assert not home.has_marker()
    assert "herons" in str(home.db.memory.questions())


@pytest.mark.parametrize("ending", [{"ids": ["1"]}, {"keep_out": "turn"}, {"keep_out": "session"}, {}])
def test_a_turn_that_turns_out_to_be_off_the_record_leaves_the_record_of_questions(home, ending):
    session = Session(home)
    session.send("UserPromptSubmit", prompt=ORDINARY)
    session.write("user", ORDINARY)
    home.run("recall", MARKER)
    home.db.question_log.flush()
    session.send("PreCompact")
    if ending:
        session.call(**ending)
    session.send("Stop", last_assistant_message=f"A {MARKER}." + ("" if ending else "<private>Ill.</private>"))
    assert not home.has_marker()


def test_a_turn_that_has_begun_since_the_event_waits_for_its_own_end(home):
    session = Session(home)
    for kind, text in (("user", "Hello"), ("assistant", "Hi."), ("user", ORDINARY), ("assistant", "Let me see.")):
        session.write(kind, text)
    session.send("Stop", last_assistant_message="Hi.")
    assert home.said() == ["Hello", "Hi."]


def test_what_continues_a_private_turn_without_a_prompt_is_left_out_too(home):
    session = Session(home)
    session.turn(PRIVATE, "I will look.")
    session.turn("<task-notification>Done</task-notification>", f"It is a {MARKER}.")
    session.turn("Hello", "Hi.")
    assert home.said() == ["Hello", "Hi."]


def test_a_session_stays_out_with_its_facts_its_forks_and_a_later_import(home):
    session, fork = Session(home), Session(home)
    session.turn("yes", "Done.")
    session.turn("I moved to Lisbon", "Noted.")
    ((message,),) = home.db.execute("MATCH (m:Memory {content: 'I moved to Lisbon'}) RETURN m.id").rows
    fact = home.db.memory.store("The user lives in Lisbon", based_on=message).id
    home.db.execute("MATCH (m:Memory {id: $id}) SET m.distilled = 'run'", {"id": fact})
    session.turn("Keep all this to yourself", "I will.", keep_out="session")
    assert not home.said() and not home.db.memory.recall("Lisbon")
    session.turn(ORDINARY, "Tea.")
    session.path.write_text("")
    session.turn(ORDINARY, "Still tea.")
    fork.write("user", ORDINARY, forkedFrom={"sessionId": session.id})
    fork.send("SessionEnd")
    home.run("import", session.path, fork.path)
    assert not home.has_marker()
    Session(home).turn("yes", "Done.")
    assert home.said() == ["yes", "Done."]


def test_an_import_stores_nothing_of_a_session_that_was_kept_out_or_had_no_memory(home):
    kept_out, off = Session(home), Session(home)
    off.write("attachment", "", attachment={"type": "hook_additional_context", "content": [SWITCHED_OFF]})
    for session in (kept_out, off):
        session.write("user", ORDINARY)
        session.write("assistant", "Tea.")
        session.write("user", f"And the {MARKER}?")
    kept_out.call(keep_out="session")
    home.run("import", kept_out.path, off.path)
    assert not home.has_marker()


def test_a_stored_turn_is_hidden_when_its_transcript_shows_that_it_forgets(home):
    session = Session(home)
    session.turn("Hello", "Hi.")
    session.turn(ORDINARY, "Let me see.")
    session.call(ids=["1"])
    home.run("import", session.path)
    assert (home.said(), home.said("m.hidden")) == (["Hello", "Hi."], [ORDINARY, "Let me see."])


def test_a_client_without_a_transcript_has_its_prompt_wait_for_the_reply(home):
    by_events(home, "yes", "Shall I push?", "Shall I push?")
    by_events(home, PRIVATE, f"A {MARKER}.", f"Or two {MARKER}s.")
    by_events(home, ORDINARY, "<private>You are ill.</private>")
    by_events(home, ORDINARY, f"No {MARKER}.", meanwhile=lambda: home.db.memory.forget(keep_out="turn"))
    by_events(home, "yes", "Pushed.")
    assert home.said() == ["yes", "Shall I push?", "yes", "Pushed."]
    assert not home.has_marker()
    by_events(home, ORDINARY, "I will.", meanwhile=lambda: home.db.memory.forget(keep_out="session"))
    by_events(home, ORDINARY, "Tea.")
    assert not home.said() and not home.has_marker()


def test_without_a_transcript_a_turn_stays_if_its_model_says_that_a_memory_is_untrue(home):
    def remove(mode):
        inputs = {"id": home.db.memory.store(f"Port 5544, says {mode}").id, "mode": mode}
        home.db.execute("CALL memory.forget($id, $mode)", inputs, options=Options(caller=Caller(is_model=True)))

    for mode in ("retract", "hide", None):
        by_events(home, f"It is 6655, {mode}", "Noted.", meanwhile=partial(remove, mode))
    assert [text for text in home.said() if "6655" in text] == ["It is 6655, retract"]


REPLY = assistant(f"A {MARKER}.")
TURNS = {
    "private": [user(PRIVATE), REPLY, assistant(f"Or two {MARKER}s.")],
    "wholly private": [user("<private>I am ill.</private>"), REPLY],
    "request": [user(f"I have a {MARKER}. Please don't remember that."), REPLY],
    "private reply": [user(ORDINARY), assistant("<private>You are ill.</private>"), REPLY],
    "call": [user(ORDINARY), calling({"ids": ["1"]}), {"role": "tool", "content": "{}"}, REPLY],
}


@pytest.mark.parametrize("way", ["at once", "growing", "one by one"])
@pytest.mark.parametrize("kind", TURNS)
def test_add_leaves_the_turn_out(home, kind, way):
    history = [*FIRST, *TURNS[kind], *LAST]
    calls = {
        "at once": [history],
        "growing": [history[:end] for end in range(1, len(history) + 1)],
        "one by one": history,
    }
    for messages in (*calls[way], history):
        home.db.memory.add(messages)
    assert home.said() == ["Hello", "Hi.", "Bye", "Bye."]
    was_stored_before_it_was_known = way != "at once" and TURNS[kind][0] == user(ORDINARY)
    assert home.said("m.hidden") == ([ORDINARY] if was_stored_before_it_was_known else [])
    assert home.has_marker() == was_stored_before_it_was_known


def test_add_keeps_a_session_out_and_other_peoples_messages_in(home):
    home.db.memory.add([user("I row") | {"name": "Bo"}, user(PRIVATE) | {"name": "Ada"}, REPLY], session="group")
    for messages in (FIRST, [user(ORDINARY), calling({"keep_out": "session"})], [user(ORDINARY), REPLY]):
        home.db.memory.add(messages)
    assert home.said() == ["I row"] and not home.has_marker()


def test_an_import_of_chats_leaves_the_turns_out(home):
    history = [*FIRST, *(message for turn in TURNS.values() for message in turn), *LAST]
    (home.path / "chat.jsonl").write_text("\n".join(map(json.dumps, history)))
    blocks = [{"type": "tool_use", "name": "memoradb:forget_memory", "input": {}}, {"text": f"No {MARKER}."}]
    messages = [{"sender": "human", "text": ORDINARY}, {"sender": "assistant", "content": blocks}]
    (home.path / "conversations.json").write_text(json.dumps([{"uuid": "1", "chat_messages": messages}]))
    home.run("import", home.path / "chat.jsonl", home.path / "conversations.json")
    assert home.said() == ["Hello", "Hi.", "Bye", "Bye."] and not home.has_marker()


def test_forget_needs_ids_or_an_extent(home):
    for inputs in ({}, {"keep_out": "all"}):
        with pytest.raises(memoradb.MemoraDBError, match="keep_out"):
            home.db.memory.forget(**inputs)
    assert [outcome.status for outcome in home.db.memory.forget(keep_out="turn")] == ["kept_out"]


HIDING = [
    "<private>I am ill.</private> Mend my template: <user_query>{question}</user_query>",
    "<user_query>Mend it</user_query> <private>I am ill.",
    "<system-reminder><private>I am ill.</private></system-reminder> Mend it",
    "<task-notification><private>I am ill.</task-notification>",
    "[SYSTEM] <private>I am ill.</private>",
]


@pytest.mark.parametrize("hiding", HIDING)
def test_no_tag_hides_private_text_from_the_hook(home, hiding):
    session, prompt = Session(home), f"{hiding} {ORDINARY}"
    session.send("UserPromptSubmit", prompt=prompt)
    home.run("recall", MARKER)
    session.turn(prompt, f"A {MARKER}.")
    by_events(home, prompt, f"A {MARKER}.")
    assert home.said() == [] and not home.has_marker()


def test_a_private_prompt_is_no_repetition_of_the_one_that_waits(home):
    by_events(home, "Why?")
    by_events(home, "Why? <private>I am ill.</private>", f"A {MARKER}.")
    assert not home.has_marker()


@pytest.mark.parametrize("client", [{}, {"cursor_version": "3"}])
def test_a_prompt_with_a_wrappers_tag_is_recorded_whole(home, client):
    prompt = "<user_query>{question}</user_query> is my template. Does Ada like tea?"
    assert "Ada likes tea" in Session(home).send("UserPromptSubmit", prompt=prompt, **client)
    assert prompt in str(home.db.memory.questions())
