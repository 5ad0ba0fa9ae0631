"""A store whose distiller runs only when a test lets it, and sessions to give it."""

from datetime import UTC, datetime, timedelta
from itertools import count
from random import Random

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.distilling.worker import Distiller

MINUTE = 60 * 10**9
ON_SESSIONS = ["facts", "summaries", "contradictions"]
MOVED = "I moved to Lisbon last week"
NUMBERS = count()


@pytest.fixture
def db(model, monkeypatch):
    monkeypatch.setattr(Distiller, "start", lambda self: None)
    with memoradb.open(None, clock=ManualClock(int(datetime(2026, 3, 10, 12, tzinfo=UTC).timestamp()) * 10**9)) as db:
        db.memory.model("small", endpoint=model.url, tasks=ON_SESSIONS)
        yield db


def said(db, *texts, session="s", **options):
    db.backend.clock.advance(MINUTE)
    options = {"role": "user", "source": "user_input", "session": session} | options
    return [db.memory.store(text, **options).id for text in texts]


def work(db, minutes=11):
    """Let time pass, and run the worker until it would pause. Return that pause."""
    db.backend.clock.advance(minutes * MINUTE)
    for _ in range(500):
        if pause := db.backend.local().memory_layer().distiller.step():
            return pause
    raise AssertionError("the worker never rests")


def typed(db, *prompts, reply="Done.", folder="/shop", space=None):
    """Capture a session, and return the ids of its prompts."""
    number = next(NUMBERS)
    start, turns = datetime(2026, 1, 1, tzinfo=UTC) + timedelta(hours=number), []
    for place, prompt in enumerate(prompts):
        turns.append(turn := Turn(f"{number}-{place}", folder=folder, branch="main"))
        turn.add(Message("user", prompt, start + timedelta(seconds=2 * place)))
        turn.add(Message("assistant", reply, start + timedelta(seconds=2 * place + 1)))
        turn.is_off_record = "<private>" in prompt
    Capture(db, f"s{number}", space=space, is_here=False).store(turns)
    found = "MATCH (m:Memory {message: 'prompt'})-[:IN_SESSION]->(s) WHERE s.id CONTAINS $s RETURN m.id ORDER BY m.id"
    return db.execute(found, {"s": f"captured:s{number}"}).column("m.id")


def texts(total, seed=0):
    """Return unrelated rules of 110 characters."""
    random = Random(seed)
    return [
        "Keep " + " ".join("".join(random.choices("bdgklmaiou", k=6)) for _ in range(15)) + "." for _ in range(total)
    ]


def many_learned(db, total, year=2026, **options):
    items = [{"content": text, "at": f"{year}-02-{1 + day % 28:02}"} for day, text in enumerate(texts(total))]
    stored = db.memory.store_all(items, **{"type": "decision", "project": "/shop", "source": "llm_inference"} | options)
    ids = [one.id for one in stored]
    db.execute(
        "MATCH (m:Memory) WHERE m.id IN $ids SET m.learned = true, m.distilled = 'run', m.was_typed = true",
        {"ids": ids},
    )
    return ids
