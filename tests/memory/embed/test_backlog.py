"""Vectors are made in order of worth."""

import random
from datetime import UTC, datetime, timedelta

import pytest

import memoradb
from memoradb.memory.embed import upkeep as upkeep_module
from memoradb.memory.embed.embedder import FunctionEmbedder, Outage
from memoradb.memory.embed.upkeep import BATCH, VectorUpkeep
from tests.memory.embed.upkeep import until_idle

TURNS = 2 * BATCH
NEWEST_FIRST = range(TURNS - 1, -1, -1)


class Model:
    """Lists the texts that it has embedded. ``before`` runs at each call."""

    def __init__(self):
        self.texts, self.before = [], lambda texts: None

    def __call__(self, texts):
        self.before(texts)
        self.texts += [text for text in texts if text.split()[0] in ("prompt", "reply", "note", "fresh")]
        return [[1.0, len(text)] for text in texts]


@pytest.fixture
def db(monkeypatch):
    monkeypatch.setattr(upkeep_module, "GATHER_SECONDS", -1)  # as with a slow model, a commit has one batch
    with memoradb.open(None) as db:
        yield db


def import_chats(db):
    """Store turns in one commit, in another order than that of their times."""
    items = []
    for number in random.Random(0).sample(range(TURNS), TURNS):
        shared = {"session": f"chat {number}", "at": datetime(2025, 1, 1, tzinfo=UTC) + timedelta(days=number)}
        items.append(shared | {"content": f"prompt {number}", "speaker": "user"})
        items.append(shared | {"content": f"reply {number}", "speaker": "assistant"})
    return db.memory.store_all(items)


@pytest.mark.parametrize("is_reopened", [False, True])
def test_stored_memories_and_prompts_come_before_replies_and_the_newest_first(db, is_reopened):
    model = Model()
    upkeep = VectorUpkeep(db, FunctionEmbedder(model))
    if not is_reopened:
        upkeep.step()
    db.memory.store("note of today")
    import_chats(db)
    db.execute("UNWIND range(0, $last) AS n CREATE (:Page {content: 'note that is no memory'})", {"last": BATCH})
    until_idle(upkeep)
    messages = [f"{part} {number}" for part in ("prompt", "reply") for number in NEWEST_FIRST]
    assert model.texts == ["note of today", *messages] and upkeep.waiting == 0


@pytest.mark.parametrize("how", ["stored", "added", "corrected"])
def test_a_fresh_memory_waits_for_at_most_two_commits_of_vectors(db, how):
    oldest = db.memory.store("note of long ago", at="2001-01-01T00:00:00Z").id
    import_chats(db)
    model = Model()
    upkeep = VectorUpkeep(db, FunctionEmbedder(model))
    write = {
        "stored": lambda: db.memory.store("fresh text", at="2001-01-01T00:00:00Z"),
        "added": lambda: db.memory.add({"role": "assistant", "content": "fresh text"}),
        "corrected": lambda: db.memory.update(oldest, "fresh text"),
    }
    upkeep.step()
    model.before = lambda _: write[how]()  # the worst moment: a batch has just begun
    upkeep.step()
    model.before = lambda _: None
    upkeep.step()
    assert db.execute("MATCH (m:Memory {content: 'fresh text'}) RETURN m.embedding").value()
    assert model.texts[2 * BATCH :] == ["fresh text"] and upkeep.waiting >= TURNS
    until_idle(upkeep)
    assert len(model.texts) == len(set(model.texts))


def test_what_meets_an_outage_keeps_its_place_unless_it_fails_again(db):
    import_chats(db)
    model = Model()
    upkeep = VectorUpkeep(db, FunctionEmbedder(model))
    upkeep.step()
    db.memory.store("fresh text")

    def refuse(texts):
        if "fresh text" in texts:
            refused.append(len(model.texts))
            raise Outage("the service is busy")

    refused, model.before = [], refuse
    while len(refused) < 3:
        upkeep.step()
    assert refused[:2] == [BATCH, 2 * BATCH] and len(model.texts) == 2 * TURNS
