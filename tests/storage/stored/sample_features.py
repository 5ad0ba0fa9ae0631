"""What directory format 7 allows, in a store, its backup and a sync target. To write them, run this with a folder."""

import json
import os
import sys
from pathlib import Path

import memoradb
from tests.memory.retention.stores import Clock
from tests.released import features

NAME = "features"


def answers(db):
    """Yield what depends on ``reach``, ``errata`` and ``later_deleted``, all of which sync."""
    yield features.texts(db)
    yield features.is_sent(db, "When does the ferry leave?", "nine", "shop", "main")
    yield features.is_sent(db, "What am I allergic to?", "peanuts", "/letters", "/letters")
    yield features.PASSWORD in db.memory.context("On which floor is the printer?").text
    yield "perhaps updated" in db.memory.context("How many tomato plants?").text


def make(folder):
    os.environ["MEMORADB_SYNC"] = "manual"
    clock = Clock(day=-400)
    with memoradb.open(folder / "db", clock=clock) as db:
        features.deleted_later_words(db, clock, folder)
        features.message_moved_everywhere(db, clock, folder)
        features.personal_detail(db, clock, folder)
        features.imported_corrections(db, clock, folder)
        db.memory.store("Bo keeps bees", space="bo")
        db.execute("MATCH (m:Memory {space: 'bo'}) DETACH DELETE m")
        db.backup(memoradb.Backup(folder / "backup"))
        db.sync.init(str(folder / "target"), name="laptop")
        db.sync.leave(str(folder / "target"))
        for answer in answers(db):
            print(json.dumps(answer))


if __name__ == "__main__":
    make(Path(sys.argv[1]))
