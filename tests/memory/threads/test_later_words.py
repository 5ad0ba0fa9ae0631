"""The hook, ``context`` and a model's recall give the same later words, and only the user's own."""

import pytest

import memoradb
from memoradb.core.origin import MODEL_TOOL
from memoradb.memory.operations.remind import remind
from tests.memory.operations.clients import client
from tests.memory.ranking import chats

OLD, CHANGE = "My dentist is Dr Halloran in Leith.", "Halloran retired, I am seeing Mbeki now."
QUESTION = "Who is my dentist in Leith?"


@pytest.fixture
def db():
    with memoradb.open() as opened:
        yield opened


def say(db, day, text, reply="Noted.", name="Ann", **inputs):
    said = [{"role": "user", "content": text, "name": name}, {"role": "assistant", "content": reply}]
    messages = [message | {"at": f"2026-03-{day:02}"} for message in said if message["content"]]
    return db.memory.add(messages, **{"session": f"chat-{day}", **inputs}).ids


def texts(db, **inputs):
    recalled = client(db, "assistant", MODEL_TOOL).recall(QUESTION, **inputs)
    return [
        db.memory.run(remind, {"prompt": QUESTION, **inputs}).text,
        db.memory.context(QUESTION, **inputs).text,
        "\n".join(f"{found.content} {found.later_words and f'perhaps {found.later_words}'}" for found in recalled),
    ]


@pytest.mark.parametrize("reply", ["Noted.", None])
def test_a_change_comes_once_as_a_guess_although_a_remark_is_newer(db, reply):
    for day, text in enumerate([OLD, CHANGE, "Which bus goes to Leith?", "Tune my violin."], 1):
        say(db, day, text, reply)
    for text in texts(db):
        assert OLD in text and text.count(CHANGE) == 1 and "perhaps" in text
    assert CHANGE not in [found.content for found in db.memory.recall(QUESTION)]


@pytest.mark.parametrize("kind", ["hidden", "private", "rewound", "earlier", "name", "project", "space"])
def test_only_what_the_same_user_said_later_in_the_same_place_follows(db, kind):
    say(db, 2, OLD)
    other = {kind: "bo"} if kind in ("name", "project", "space") else {}
    id, _ = say(db, 1 if kind == "earlier" else 3, CHANGE, "Halloran will be missed.", **other)
    if kind == "hidden":
        db.memory.forget(id, mode="hide")
    elif kind in ("private", "rewound"):
        db.execute("MATCH (m:Memory {id: $id}) SET m.excluded = $kind", {"id": id, "kind": kind})
    for text in texts(db, spaces=["", "bo"]):
        assert OLD in text and "Mbeki" not in text


def test_later_words_obey_the_budget_the_selection_and_the_pages(db):
    for day, text in enumerate([OLD, *(f"Is a dentist open at {hour}?" for hour in range(9)), CHANGE], 1):
        say(db, day, text)
    for words in range(10, 120, 10):
        context = db.memory.context(QUESTION, words=words)
        assert context.words <= words and (words < 50 or CHANGE in context.text)
    assert CHANGE not in db.memory.context(QUESTION, until="2026-03-11").text
    recall = client(db, "assistant", MODEL_TOOL).recall
    paged = [found.content for skip in (0, 2, 4, 6) for found in recall(QUESTION, limit=2, skip=skip)]
    assert paged == [found.content for found in recall(QUESTION, limit=8)]


@pytest.mark.parametrize("limit", [1, 2, 3, 5])
def test_later_words_come_briefly_with_the_result_that_they_follow_and_take_no_place(db, limit):
    baked = ["I baked rye bread.", *(f"I baked {n} pies." for n in range(2, 5)), "I baked scones for the choir."]
    for day, text in enumerate(baked, 1):
        say(db, day, text, reply=None)
    later, _ = say(db, 20, "The choir needs a tenor. " + "Rehearsals run late into the evening. " * 9)
    question = "When have I baked scones?"
    recalled = client(db, "assistant", MODEL_TOOL).recall(question, limit=limit)
    assert len(recalled) == limit and {found.content for found in recalled} <= set(baked)
    ((followed, words),) = [
        (found, quote) for found in recalled for quote in found.later_words or () if quote.id == later
    ]
    assert followed.content == baked[-1] and str(words.at).startswith("2026-03-20")
    assert words.content.startswith("The choir needs a tenor.") and len(words.content) < 170
    assert not any(found.later_words for found in db.memory.recall(question))


def test_later_words_do_not_bring_back_a_withdrawn_claim(db):
    say(db, 1, OLD)
    claim = "Halloran has moved to Portobello."
    stored = db.memory.store(claim, at="2026-02-01")
    say(db, 3, claim)
    recall = client(db, "assistant", MODEL_TOOL).recall
    assert claim in str(recall(QUESTION, limit=1)[0].later_words)
    db.memory.update(stored.id, "Halloran has moved to Musselburgh.")
    assert claim not in str(recall(QUESTION, limit=1)[0].later_words)


@pytest.mark.parametrize("stored", ["old", "new"])
def test_later_words_follow_a_stored_memory_and_may_be_one(stored):
    with chats.opened()[0] as db:
        texts = {"old": "I bank with Nordhaven.", "new": "I closed the Nordhaven account and went to Ostra."}
        for (name, text), at in zip(texts.items(), (chats.MONDAY, chats.FRIDAY), strict=True):
            db.memory.store(text, at=at) if name == stored else chats.chat(db.memory, at, text, "Noted.")
        question = "Who do I bank with?"
        for given in db.memory.context(question).text, chats.reminded(db, question), str(chats.recalled(db, question)):
            assert all(text in given for text in texts.values())
