"""Store conversations with an assistant, by capture or by ``add``."""

from datetime import UTC, datetime, timedelta
from itertools import count

from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn

REPORT = "The refund export rounds totals differently from the ledger."
PROPOSAL = "The export rounds totals to even, unlike the ledger. I will switch the export to round half up."
ROUNDING = [
    "The invoice export rounds totals differently from the ledger.",
    PROPOSAL,
    "No. The ledger rounds half down. Use that.",
    "Changed to half down.",
]
NUMBERS = count()


def captured(db, texts, days_ago=3, branch="main", session=None):
    start = datetime.now(UTC) - timedelta(days=days_ago)
    said = [Message(("user", "assistant")[n % 2], text, start + timedelta(seconds=n)) for n, text in enumerate(texts)]
    turns = [Turn(str(next(NUMBERS)), folder="/shop", branch=branch) for _ in said[::2]]
    for place, message in enumerate(said):
        turns[place // 2].add(message)
    Capture(db, session or f"session-{next(NUMBERS)}", is_here=False).store(turns)


def added(db, texts):
    messages = [{"role": ("user", "assistant")[n % 2], "content": text} for n, text in enumerate(texts)]
    db.memory.add(messages, session=f"chat-{next(NUMBERS)}", project="/shop")


def id_of(db, text):
    return db.execute("MATCH (m:Memory {content: $text}) RETURN m.id", {"text": text}).value()
