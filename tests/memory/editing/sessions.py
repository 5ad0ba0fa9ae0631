"""Capture coding sessions, and read what a model is then told."""

from datetime import UTC, datetime
from itertools import count

from memoradb.core.caller import Caller
from memoradb.core.origin import Origin
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options

MODEL = Options(origin=Origin("assistant"), caller=Caller(is_model=True))
CLAIM, QUESTION = "The staging database listens on port {}", "Which port does the staging database listen on?"
NUMBERS = count()


def captured(db, *texts, session=None, at=None):
    """Store a coding session, and return the ids of its new messages."""
    turns = [Turn(str(next(NUMBERS)), folder="/shop", branch="main") for _ in texts[::2]]
    for place, text in enumerate(texts):
        turns[place // 2].add(Message(("user", "assistant")[place % 2], text, at or datetime.now(UTC)))
    Capture(db, session or f"session-{next(NUMBERS)}", is_here=False).store(turns)
    stored = db.execute("MATCH (m:Memory) WHERE m.content IN $texts RETURN m.id AS id ORDER BY id", {"texts": texts})
    return stored.column("id")


def by_hook(db, prompt, session=None):
    given = {"prompt": prompt, "current_project": "/shop", "branch": "main", "brief": True, "session": session}
    return db.execute(remind.statement, remind.statement_parameters(given), options=MODEL).rows[0][0]


def told(db, question=QUESTION):
    """Return what a model gets from the hook, from ``context`` and from ``recall``."""
    recalled = "CALL memory.recall($question) YIELD content, in_reply_to, reply, follow_up, successor RETURN "
    recalled += "in_reply_to.content, content, reply.content, follow_up.content, successor.content"
    results = db.execute(recalled, {"question": question}, options=MODEL).rows
    return [by_hook(db, question), db.memory.context(question, current_project="/shop").text, *map(str, results)]


def marked(db):
    return db.execute("MATCH (m)-[:REPEATS|STATED]->() RETURN DISTINCT m.content AS text ORDER BY text").column("text")


def repeats_after(db, changed):
    return db.memory.repeats(changed.transaction).count
