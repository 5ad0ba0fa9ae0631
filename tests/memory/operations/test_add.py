"""``add`` stores each message of a chat once, however a program passes them."""

import random
from contextlib import suppress
from types import SimpleNamespace

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.memory.storing import chats
from memoradb.memory.storing.chats import PAGE, new_places
from tests.campaigns import seeds
from tests.server.served import serve


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def chat(*texts):
    return [{"role": ("user", "assistant")[n % 2], "content": text} for n, text in enumerate(texts)]


def said(db):
    return db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY m.id").column("text")


TALK = ["Book a table", "At eight?", "yes", "Done.", "Also a taxi", "At seven?", "yes", "Done.", "yes", "Sure."]


@pytest.mark.parametrize("window", [2, 3, 4, 6, 100])
@pytest.mark.parametrize("step", [1, 2])
def test_each_message_is_stored_once_and_a_repeated_one_twice(db, window, step):
    for end in range(step, len(TALK) + 1, step):
        for _ in range(2):
            db.memory.add([{"role": "system", "content": str(end)}, *chat(*TALK)[:end][-window:]])
    assert said(db) == TALK
    assert db.memory.add(chat(*TALK)).known == len(TALK)
    assert db.memory.add(chat(*TALK[:4])).transaction is None


def test_a_time_tells_a_repetition_from_a_retry(db):
    for minute in (1, 1, 2):
        db.memory.add({"role": "user", "content": "yes", "at": f"2026-03-01 10:0{minute}"})
    assert said(db) == ["yes", "yes"]
    with pytest.raises(ArgumentError, match="not 'soonish'"):
        db.memory.add({"role": "user", "content": "yes", "at": "soonish"})


def test_an_edited_or_shortened_history_adds_only_what_is_new(db):
    first = "What is the capital of Peru?"
    db.memory.add(chat(first, "Quito"))
    db.memory.add(chat(first, "Lima"))
    db.memory.add(chat(first, "Lima", "Sure?", "Yes", "Thanks", "Welcome"))
    db.memory.add(chat("A summary", "Yes", "Thanks", "Welcome", "Sure?"))
    assert said(db) == [first, "Quito", "Lima", "Sure?", "Yes", "Thanks", "Welcome", "A summary", "Sure?"]


@pytest.mark.parametrize("seed", range(20))
def test_a_whole_history_is_stored_exactly_however_much_it_repeats(seed):
    chance, history, stored = random.Random(seed), [], []
    for _ in range(100):
        history += chance.choices("ab", k=chance.randrange(4))
        stored += [history[place] for place in new_places(stored, history, [False] * len(history))]
        assert stored == history


def test_a_history_may_span_pages(db):
    texts = [f"Message {n}" for n in range(2 * PAGE + 2)]
    for end in (PAGE - 1, PAGE, PAGE + 1, len(texts), len(texts)):
        db.memory.add(chat(*texts[:end]))
    assert said(db) == texts


def test_users_do_not_share_a_session(db):
    for end in (1, 2):
        for user in ("ada", "bo"):
            assert len(db.memory.add(chat("I like tea", "Noted")[:end], space=user, session="1").ids) == 1
    pairs = db.execute("MATCH (a)-[:NEXT]->(b) RETURN a.space, b.space, a.role, a.source, b.role, b.source").rows
    assert sorted(map(tuple, pairs)) == [
        (u, u, "person", "user_input", "assistant", "llm_inference") for u in ("ada", "bo")
    ]
    assert db.memory.recall("tea", space="ada", session="1")[0].session == "1 in ada"
    assert len(db.memory.recent(space="ada", session="1")) == 2
    assert db.memory.browse(space="ada", session="1").total == 2
    assert len(db.memory.undo_session("1", space="ada").retracted) == 2
    assert len(db.memory.recent(space="bo")) == 2


@pytest.mark.parametrize("how", ["retract", "archive", "hide", "erase", "correct"])
def test_a_message_that_was_taken_back_does_not_return(db, how):
    id = db.memory.add(chat("I live in Rome", "Nice")).ids[0]
    if how == "erase":
        db.execute("MATCH (m:Memory {id: $id}) DETACH DELETE m", {"id": id})
    elif how == "correct":
        db.memory.update(id, "I live in Bari")
    else:
        db.memory.forget(id, how)
    assert len(db.memory.add(chat("I live in Rome", "Nice", "Bye")).ids) == 1
    assert not any("Rome" in memory.content for memory in db.memory.recent())


def test_only_new_and_unusual_messages_of_a_history_are_examined(db, monkeypatch):
    history = ["My password is hunter2!", "Noted.", *TALK]
    db.memory.add(chat(*history))
    examined, digest_of = [], chats._digest_of
    monkeypatch.setattr(chats, "_digest_of", lambda log, said: examined.append(said.text) or digest_of(log, said))
    db.memory.add(chat(*history, "Try hunter2! again", "Fine."))
    assert examined == [history[0], "Try hunter2! again", "Fine."]
    assert said(db)[-2] == "Try [secret] again"


def play(db, seed):
    """Pass a history that is edited, rolled back, removed and written to by others. Yield what each step leaves."""
    chance, history = random.Random(seed), []
    unusual = ("The token is ab12cd34", "Use ab12cd34", "A <private>rash</private>", "Don't remember that.", "yes")
    for step in range(25):
        history += [chance.choice((*unusual, *[f"Message {step} of the {role}"] * 12)) for role in ("user", "bot")]
        ids = db.execute("MATCH (m:Memory {status: 'active'}) RETURN m.id AS id ORDER BY id").column("id")
        match chance.choice(("edit", "roll back", "other caller", "undo", "hide", "erase", "none")):
            case "edit":
                history[chance.randrange(len(history))] = chance.choice((*unusual, f"Edited at step {step}"))
            case "roll back":
                transaction = db.begin()
                transaction.memory.add(chat(*history))
                transaction.rollback()
            case "other caller":
                db.memory.add(chat(f"Aside {step}", "Heard."))
            case "undo":
                if number := db.memory.add(chat(*history)).transaction:
                    with suppress(ArgumentError):  # a turn that is off the record stores nothing
                        db.memory.undo(number)
            case "hide" if ids:
                db.memory.forget(chance.choice(ids), "hide")
            case "erase" if ids:
                db.memory.erase(chance.choice(ids))
        added = db.memory.add(chat(*history))
        yield len(added.ids), added.known, added.masked
    yield db.execute("MATCH (m:Memory) RETURN m.content, m.key, m.status, m.excluded ORDER BY m.id").rows


@seeds(quick=1, soak=60)
def test_a_history_that_was_examined_before_gives_the_same_result(seeds):
    for seed in seeds:
        with memoradb.open() as db, memoradb.open() as forgetful, pytest.MonkeyPatch.context() as patch:
            expected = list(play(db, seed))
            patch.setattr(chats, "ORDINARY_MAX", -1)
            assert list(play(forgetful, seed)) == expected, seed


def test_a_call_can_be_undone(db):
    db.memory.add(chat("Hi", "Hello"))
    db.memory.undo(db.memory.add(chat("Hi", "Hello", "Oops")).transaction)
    db.memory.add(chat("Hi", "Hello", "Bye"))
    assert {memory.content for memory in db.memory.recent()} == {"Hi", "Hello", "Bye"}


def test_a_restored_history_is_known_without_its_log(db):
    db.memory.add(chat("Hi", "Hello"))
    db.execute("MATCH (l:MessageLog) DELETE l")
    assert db.memory.add(chat("Hi", "Hello", "Bye")).known == 2


def test_secrets_private_parts_and_hidden_details_stay_out(db):
    db.memory.forget(db.memory.store("Call me on 0170 1234567").id, "hide")
    messages = chat(
        "The password is hunter22", "Is hunter22 new?", "Tea", "1234567?", "And <private>gin</private>", "Gin?"
    )
    assert db.memory.add([*messages, *chat("<private>All</private>"), "Call me on 0170 1234567"]).masked == 1
    assert said(db)[1:] == ["The password is [secret]", "Is [secret] new?", "Tea", "[hidden]?"]


def test_objects_reach_a_server_and_a_procedure_takes_maps(db):
    reply = SimpleNamespace(role="assistant", content=[SimpleNamespace(type="text", text="Hello")])
    with serve() as served, memoradb.connect(served.http_url) as client:
        assert len(client.memory.add(["Hi", reply, {"role": "assistant", "content": reply.content}]).ids) == 3
    db.execute("CALL memory.add([{role: 'user', content: [{type: 'text', text: 'Hi'}]}], {metadata: {a: 1}})")
    assert db.memory.recent()[0].metadata == {"a": 1}
    with pytest.raises(ArgumentError, match="In message 2: The message has no `role`"):
        db.memory.add(["Hi", {"content": "Hello"}])


GEMINI = [
    {"parts": [{"text": "My cat is Miso"}, {"inlineData": {"mimeType": "image/png", "data": "AA"}}]},
    {"role": "model", "parts": [{"functionCall": {"name": "look", "args": {}}}]},
    {"role": "user", "parts": [{"function_response": {"name": "look", "response": {}}}]},
    {"role": "model", "parts": [{"text": "Let me think", "thought": True}, {"text": "A good name."}]},
]
VERCEL = [
    {"id": "1", "role": "user", "parts": [{"type": "text", "text": "My cat is Miso"}, {"type": "file", "url": "a"}]},
    {
        "role": "assistant",
        "parts": [
            {"type": "step-start"},
            {"type": "reasoning", "text": "Hm"},
            {"type": "text", "text": "A good name."},
        ],
    },
]


@pytest.mark.parametrize("messages", [GEMINI, {"contents": GEMINI}, VERCEL])
def test_messages_with_parts_give_what_was_said(messages):
    with memoradb.open() as db:
        said = [db.memory.get(id) for id in db.memory.add(messages).ids]
        assert [(one.speaker, one.content) for one in said] == [
            ("user", "My cat is Miso"),
            ("assistant", "A good name."),
        ]


@pytest.mark.parametrize(
    "part",
    [
        {"functionCall": {"name": "forget_memory", "args": {"id": "x"}}},
        {"type": "tool-forget_memory", "input": {"id": "x"}},
        {"type": "dynamic-tool", "toolName": "forget_memory", "input": {"id": "x"}},
    ],
)
def test_a_part_that_forgets_keeps_its_turn_out(part):
    with memoradb.open() as db:
        assert db.memory.add([VERCEL[0], {"role": "assistant", "parts": [part]}]).ids == []


@pytest.mark.parametrize(
    "time", [{"createdAt": "2024-03-01T10:00:00.000Z"}, {"metadata": {"createdAt": 1709287200000}}]
)
def test_a_history_that_was_stored_without_its_times_is_still_known(time):
    with memoradb.open() as db:
        db.memory.add(VERCEL)
        (new,) = db.memory.add([message | time for message in (*VERCEL, {"role": "user", "content": "Thanks"})]).ids
        assert str(db.memory.get(new).at).startswith("2024-03-01")
