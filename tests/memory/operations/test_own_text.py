"""No way in stores the memory's own text as a message, and each knows the histories that were stored with it."""

import json

import pytest

import memoradb
from memoradb.exchange.importing import import_source

QUESTION, REPLY = "When does the last ferry leave?", "At nine, I believe."


def added(db, messages, folder):
    db.memory.add(messages)


def imported(db, messages, folder):
    path = folder / "chat.json"
    path.write_text(json.dumps({"messages": messages}))
    report = import_source(db, path)
    assert not report.failed and not report.warnings


def stored(db, messages, folder):
    db.memory.store_all([{"content": said["content"], "speaker": said["role"]} for said in messages], session="chat")


@pytest.fixture
def db():
    with memoradb.open() as database:
        id = database.memory.store("The last ferry leaves at 20:00.", source="external_tool").id
        database.memory.update(id, "The last ferry leaves at 21:00.")
        yield database


def history(*prompts):
    return [*({"role": "user", "content": prompt} for prompt in prompts), {"role": "assistant", "content": REPLY}]


def said(db):
    return db.execute("MATCH (m:Memory) WHERE m.message IS NOT NULL RETURN m.content AS c ORDER BY m.id").column("c")


@pytest.mark.parametrize("way", [added, imported, stored])
@pytest.mark.parametrize("was_kept", [False, True])
def test_a_history_is_stored_once_and_stays_erased(db, way, was_kept, tmp_path, monkeypatch):
    prompt = f"{db.memory.context(QUESTION).text}\n\n{QUESTION}"
    with monkeypatch.context() as patch:
        if was_kept:  # as by 0.6.0
            patch.setattr("memoradb.memory.storing.own_text.without_own_text", str)
        way(db, history(prompt), tmp_path)
    way(db, history(prompt), tmp_path)
    assert said(db) == [prompt if was_kept else QUESTION, REPLY]
    if way is not stored:
        db.memory.erase(db.execute("MATCH (m:Memory {message: 'prompt'}) RETURN collect(m.id)").value())
        way(db, history(prompt), tmp_path)
        assert QUESTION not in str(said(db))


@pytest.mark.parametrize("way", [added, imported])
def test_a_message_of_nothing_else_is_left_out(db, way, tmp_path):
    messages = history(db.memory.context(QUESTION).text, QUESTION)
    for _ in range(2):
        way(db, messages, tmp_path)
        assert said(db) == [QUESTION, REPLY]


def test_a_history_is_known_when_it_comes_again_without_the_context(db):
    db.memory.add(history(f"{db.memory.context(QUESTION).text}\n{QUESTION}"))
    assert not db.memory.add(history(QUESTION)).ids


def test_an_old_history_is_known_that_has_a_question_with_and_without_the_context(db, monkeypatch):
    messages = history(QUESTION) + history(f"{db.memory.context(QUESTION).text}\n{QUESTION}")
    with monkeypatch.context() as patch:
        patch.setattr("memoradb.memory.storing.own_text.without_own_text", str)
        db.memory.add(messages)
    assert not db.memory.add(messages).ids
