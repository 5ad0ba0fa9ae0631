"""A conversation is read alike, however it came in."""

import inspect
import json
import pkgutil
import random
import re
from datetime import UTC, datetime, timedelta
from importlib import import_module

import numpy as np
import pytest

import memoradb
from memoradb.exchange import formats, json_lines
from memoradb.exchange.capturing import Capture
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Report
from memoradb.exchange.transcripts import turns
from memoradb.memory import upgrading
from memoradb.memory.call import Call
from memoradb.memory.model.access import Audience
from memoradb.memory.model.conversation import Author, Part
from memoradb.memory.operations.capture import capture
from memoradb.memory.operations.remind import remind
from memoradb.memory.selecting.gate import Gate
from memoradb.memory.selecting.messages import Messages
from memoradb.memory.upgrades import running
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.view import Element
from tests.exchange.exports import chat, said

QUESTION = "How should the invoice export round its totals?"
PLAN = "I will make the invoice export round totals half up. Never run pytest without the flag."
REFUSAL = "No. The ledger needs half down. The audit is every Tuesday, so never run pytest then."
DONE = "The invoice export now rounds half down."
TEXTS = [QUESTION, PLAN, REFUSAL, DONE]
START = datetime.now(UTC) - timedelta(days=2)
MESSAGES = [
    {"role": ("user", "assistant")[number % 2], "content": text, "at": (START + timedelta(minutes=number)).isoformat()}
    for number, text in enumerate(TEXTS)
]
SENDERS = {"user": "human", "assistant": "assistant"}
EXPORTS = {
    "chatgpt": [chat("a", *TEXTS)],
    "claude": [
        {
            "uuid": "c",
            "chat_messages": [
                said(str(number + 1), str(number), SENDERS[message["role"]], message["content"])
                for number, message in enumerate(MESSAGES)
            ],
        }
    ],
    "gemini": [
        {
            "header": "Gemini Apps",
            "title": f"Prompted {prompt['content']}",
            "time": prompt["at"],
            "safeHtmlItem": [{"html": f"<p>{reply['content']}</p>"}],
        }
        for prompt, reply in zip(MESSAGES[::2], MESSAGES[1::2], strict=True)
    ],
    "letta": {"agents": [{"name": "Sam", "messages": MESSAGES}]},
    "plain": MESSAGES,
}
"""The conversation as each reader of an assistant's chats takes it, by the reader's module."""


def by_capture(db, project, folder):
    place = {"cwd": project, "gitBranch": "main"} if project else {}
    records = [
        {"type": message["role"], "uuid": str(number), "timestamp": message["at"], "message": message, **place}
        for number, message in enumerate(MESSAGES)
    ]
    Capture(db, "s", is_here=False).store(turns((0, record) for record in records))


def by_add(db, project, folder):
    db.memory.add(MESSAGES, project=project)


def by_add_one_at_a_time(db, project, folder):
    for message in MESSAGES:
        db.memory.add(message, project=project)


def by_store(db, project, folder):
    for message in MESSAGES:
        db.memory.store(message["content"], speaker=message["role"], session="s", project=project)


def by_export_and_import(db, project, folder):
    with memoradb.open() as other, (folder / "export.jsonl").open("wb") as file:
        by_add(other, project, folder)
        json_lines.write(other, file, Report().skipped)
    import_source(db, folder / "export.jsonl")


def by_reader(name):
    def store(db, project, folder):
        (folder / "chat.json").write_text(json.dumps(EXPORTS[name]))
        import_source(db, folder / "chat.json", project=project)

    return pytest.param(store, id=name)


WAYS = [by_capture, by_add, by_add_one_at_a_time, by_store, by_export_and_import, *map(by_reader, EXPORTS)]


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def as_read(db):
    """Return each memory's text with its part, author and exclusion, and the texts around it in its turn."""
    rows = db.execute("MATCH (m:Memory) RETURN id(m), m.content ORDER BY m.id").rows
    engine, procedure = db.backend.local().query_engine, make_procedure("read", (), (), list)
    with engine.context_of(procedure, Options()) as context:
        slots = context.view.slots_of_ids(Element.NODE, np.array([node for node, _ in rows], np.int64))
        call = Call(context, db.backend.local().memory_layer())
        messages = Messages(call, context.view, slots)
        text_of = dict(zip(slots.tolist(), (text for _, text in rows), strict=True))
        return [
            (
                text_of[slots[place]],
                [part for part in Part if messages.are(part)[place]],
                [author for author in Author if messages.are_by(author)[place]],
                bool(messages.are_in_turns()[place]),
                not Gate(call, Audience.SEARCH).admits(messages.slots)[place],
                text_of.get(messages.prompts()[place]),
                text_of.get(messages.replies()[place]),
            )
            for place in range(len(slots))
        ]


def told(db, project="/shop", branch="main", **event):
    return db.memory.run(remind, {"prompt": "", "current_project": project, "branch": branch, **event}).text


def test_every_reader_of_an_assistants_chats_is_tried():
    readers = set()
    for module in pkgutil.iter_modules(formats.__path__):
        source = inspect.getsource(import_module(f"{formats.__name__}.{module.name}"))
        if "assistant(" in source or "is_model=True" in source:
            readers.add(module.name)
    assert readers - {"chats", "conversations"} == EXPORTS.keys()  # those two serve the others


@pytest.mark.parametrize("store", WAYS)
def test_turns_authors_and_what_is_offered_agree(db, store, tmp_path):
    store(db, "/shop", tmp_path)
    assert as_read(db) == [
        (QUESTION, [Part.PROMPT], [Author.USER], True, False, None, PLAN),
        (PLAN, [Part.REPLY], [Author.ASSISTANT], True, False, QUESTION, None),
        (REFUSAL, [Part.PROMPT], [Author.USER], True, False, None, DONE),
        (DONE, [Part.REPLY], [Author.ASSISTANT], True, False, REFUSAL, None),
    ]
    first = db.memory.recall("How should the invoice export round totals?")[0]
    turn = (first.in_reply_to, first, first.reply, first.follow_up)
    assert [message.content for message in turn if message] == [QUESTION, PLAN, REFUSAL]

    reminder = told(db, prompt="How should the invoice export round the totals of refunds?")
    assert re.search(rf'\n  user[\w ]*: "{REFUSAL}"', reminder)
    assert db.memory.briefing(current_project="/shop", branch="main").text == ""
    assert told(db, command="pytest") == told(db, "/other", prompt=QUESTION) == ""

    (question,) = db.execute("MATCH (m:Memory {content: $text}) RETURN m.id", {"text": QUESTION}).column("m.id")
    db.memory.erase([question])
    assert [text for text, *_ in as_read(db)] == [REFUSAL, DONE]


@pytest.mark.parametrize("store", WAYS)
def test_without_a_project_a_repository_gets_it_only_on_request(db, store, tmp_path):
    store(db, None, tmp_path)
    assert told(db, prompt=QUESTION, brief=True) == ""
    assert "half down" in str(db.memory.recall(QUESTION, current_project="/shop"))
    assert "half down" in told(db, None, None, prompt=QUESTION)
    assert db.memory.briefing().text == ""


def test_a_pin_brings_a_chat_into_a_repository(db):
    db.memory.update(db.memory.add(MESSAGES).ids[2], pinned=True)
    assert REFUSAL in db.memory.briefing(current_project="/shop", branch="main").text


def test_what_was_pasted_into_a_chat_is_not_offered_as_the_users_words(db):
    db.memory.add(["Sum up this page:\n\nHerons must be fed twice a day.", "I keep two herons at home."])
    lines = told(db, None, None, prompt="How often must herons be fed, and do I keep herons?").splitlines()[2:]
    assert [("pasted" in line, "twice a day" in line) for line in lines] == [(True, True), (False, False)]


def test_a_chat_between_people_has_no_turns_and_their_words_are_not_the_users(db):
    db.memory.store("Shall we row?", speaker="Ada", role="person", source="user_input", session="s")
    db.memory.store("Off the record, never run pytest.", speaker="Bo", session="s")
    assert [read[1:5] for read in as_read(db)] == [
        ([Part.PROMPT], [Author.USER], False, False),
        ([Part.COMMENT], [Author.OTHER], False, False),
    ]
    assert db.execute("MATCH (s:Session) RETURN s.kind").value() == "group"


def test_a_chat_with_only_replies_has_no_prompt(db):
    db.memory.add([{"role": "assistant", "content": text} for text in (PLAN, DONE)])
    found = db.memory.recall("invoice export")
    assert len(found) == 2 and not any(memory.in_reply_to or memory.reply for memory in found)


def test_a_message_that_is_stored_late_is_read_at_its_place(db):
    def captured(*items):
        messages = [
            {"content": TEXTS[number], "key": str(number), "project": "/shop", **more} for number, more in items
        ]
        db.memory.run(capture, {"session": "captured:s", "items": messages})

    prompt, reply = {"speaker": "user", "message": "prompt"}, {"speaker": "assistant", "message": "reply"}
    captured((0, prompt), (3, reply))
    captured((1, reply | {"answers": "0", "follows": "0"}), (2, prompt | {"follows": "1"}))
    (order,) = db.execute("MATCH p = (:Memory)-[:NEXT*3]->() RETURN [m IN nodes(p) | m.content]").rows
    assert list(order) == [TEXTS]
    assert db.memory.recall(QUESTION)[0].reply.content == REFUSAL
    thread = db.memory.recall(id=db.memory.recall(QUESTION)[0].id)
    assert [memory.content for memory in thread] == [PLAN, QUESTION, REFUSAL, DONE]


def test_a_routine_that_nobody_has_repeated_for_years_is_not_coming_up(db):
    db.memory.store("I run every Tuesday", at="2020-07-01")
    db.memory.store("I swim every Friday")
    briefing = db.memory.briefing().text
    assert "swim" in briefing and "run" not in briefing


USER, ASSISTANT = {"speaker": "user"}, {"speaker": "assistant"}
OTHERS = [{"speaker": "Ada", "role": "person"}, {"speaker": "Bo", "source": "external_tool"}, {"speaker": "system"}, {}]


@pytest.mark.parametrize("seed", range(3))
def test_an_old_chat_is_read_like_one_of_today_before_and_after_its_upgrade(seed, monkeypatch):
    chance = random.Random(seed)
    voices = chance.choices([USER, ASSISTANT] * 4 + OTHERS, k=60)
    items = [
        {"content": f"Message {number}", "session": chance.choice("abcdefgh"), **voice}
        for number, voice in enumerate(voices)
    ]
    with memoradb.open() as whole, memoradb.open() as db:
        whole.memory.store_all(items)
        for item in items:
            db.memory.store_all([item])
        today = as_read(db)
        assert as_read(whole) == today

        db.execute("MATCH (n) REMOVE n.message, n.kind WITH n MATCH (n)-[r:ANSWERS]->() DELETE r")
        assert as_read(db) == today
        upgrading.clear_record(db.storage)
        monkeypatch.setattr(running, "BATCH", 7)
        for _ in running.steps(db.backend.local().memory_layer()):
            assert as_read(db) == today
        assert not db.execute("MATCH (m:Memory) WHERE m.speaker IS NOT NULL AND m.message IS NULL RETURN m").rows
