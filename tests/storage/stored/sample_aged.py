"""A graph with a long life: several kept checkpoints, and ids that were committed out of order or never.

``python -m tests.storage.stored.sample_aged`` wrote ``5c8d172-aged``, with that release's ``src`` on ``PYTHONPATH``.
"""

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from memoradb.storage.checkpoint import checkpointer
from tests.storage.stored import sample_types

NAME = "5c8d172-aged"
PERIODS = 6
STATES = (
    "MATCH (n) RETURN id(n), labels(n), properties(n)",
    "MATCH (a)-[r]->(b) RETURN id(r), id(a), type(r), id(b), properties(r)",
    "UNWIND range(0, 400) AS i MATCH (n) WHERE id(n) = i RETURN i, n.number",
    "UNWIND range(0, 400) AS i MATCH ()-[r]->() WHERE id(r) = i RETURN i, r.weight",
    "MATCH (n:Event) WHERE n.number >= 200 RETURN n.number, COUNT { (n)--() }",
)
ADD_EVENTS = """MATCH (log:Log {name: $log}) UNWIND range($first, $first + $more) AS number
    CREATE (log)-[:HAS {weight: number}]->(:Event {number: number, text: 'event ' + number})"""


def overlap(db, first):
    """Let four transactions take ids. Roll one back, and commit the others in another order."""
    transactions = [db.begin() for _ in range(4)]
    for place, transaction in enumerate(transactions):
        transaction.execute(ADD_EVENTS, {"log": place, "first": first + 10 * place, "more": place})
    transactions[1].rollback()
    for place in (3, 0, 2):
        transactions[place].commit()


def live_one_period(db, period):
    overlap(db, 100 * period)
    overlap(db, 100 * period + 50)
    db.execute("MATCH (n:Event) WHERE n.number % 3 = $period % 3 SET n.score = $period + 0.5", {"period": period})
    db.execute("MATCH (n:Event) WHERE n.number % 11 = $period DETACH DELETE n", {"period": period})


def make(folder):
    """Write the database, and copy it to ``folder/db`` while it is open, as a killed process leaves it."""
    checkpointer.SPACING_TRANSACTIONS = 1  # keeps every checkpoint, as 50,000 commits between them would
    with memoradb.open(folder / "open") as db:
        db.execute("CREATE INDEX FOR (n:Event) ON (n.number)")
        db.execute("UNWIND range(0, 3) AS i CREATE (:Log {name: i})")
        for period in range(PERIODS):
            live_one_period(db, period)
            db.checkpoint()
        live_one_period(db, PERIODS)
        shutil.copytree(folder / "open", folder / "db", ignore=shutil.ignore_patterns("holder*", "*.sock"))


def answers(db):
    return sample_types.answers(db, STATES)


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        make(Path(temporary))
        sample_types.pack(NAME, Path(temporary), answers)
