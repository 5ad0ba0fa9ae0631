"""Chats with a chatbot on a fixed Saturday, and reads as a model makes them."""

from datetime import UTC, datetime, timedelta

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.memql.options import Options

SATURDAY = datetime(2026, 3, 14, 18, tzinfo=UTC)
MONDAY, TUESDAY, WEDNESDAY, THURSDAY, FRIDAY = (SATURDAY - timedelta(days=days) for days in range(5, 0, -1))
AS_MODEL = Options(caller=Caller(is_model=True))


def opened(now=SATURDAY):
    """Return a database in memory, and its clock."""
    clock = ManualClock(int(now.timestamp()) * 10**9)
    return memoradb.open(clock=clock), clock


def chat(memory, at, *texts, **options):
    """Add a session in which the user speaks first."""
    said = [
        {"role": ("user", "assistant")[number % 2], "content": text, "at": at + timedelta(seconds=number)}
        for number, text in enumerate(texts)
    ]
    memory.add(said, session=f"{at.isoformat()} {texts[0][:30]}", **options)


def recalled(db, question, **options):
    """Return what a model recalls, and what it is told about the rest."""
    statement, parameters = "CALL memory.recall($question, $options)", {"question": question, "options": options}
    result = db.execute(statement, parameters, options=AS_MODEL)
    notes = [note.description for note in result.summary.notifications if note.code.endswith("MoreResults")]
    return result.to_dicts(), "".join(notes)


def reminded(db, prompt):
    return db.execute("CALL memory.remind($prompt) YIELD text", {"prompt": prompt}).value()
