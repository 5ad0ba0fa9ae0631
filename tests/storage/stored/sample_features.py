"""What directory format 7 allows, in a store, its backup and a sync target. To write them, run this with a folder."""

import json
import os
import sys
from pathlib import Path

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.origin import MODEL_TOOL, Origin
from memoradb.exchange import json_lines
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from memoradb.memory.memory import Memory
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options
from tests.memory.retention.stores import Clock, turn

NAME = "features"
PASSWORD = "plumtree88"


def texts(db):
    return db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY text").column("text")


def is_sent(db, prompt, word, project, branch):
    """Return whether the briefing or a reminder has a word. A plain folder has its path as its branch."""
    place = {"current_project": [project], "branch": branch}
    return word in db.memory.briefing(**place).text + db.memory.run(remind, {"prompt": prompt, **place}).text


def export_with_password(folder):
    """Return an export with a message that still has a password, which a correction took out of a memory."""
    with memoradb.open() as original, (folder / "export.jsonl").open("wb") as file:
        original.memory.add(turn(f"Log in to the printer with {PASSWORD}, it is on floor two."))
        id = original.memory.store(f"Log in to the printer with {PASSWORD}").id
        original.memory.update(id, "The printer password is in the vault")
        json_lines.write(original, file, Remarks())
    return str(folder / "export.jsonl")


def deleted_later_words(db, clock):
    db.memory.set_retention(30, types=["message"])
    db.memory.store("The greenhouse has twelve tomato plants", type="fact")
    for day in range(12):
        clock.pass_days(1)
        db.memory.add(turn(f"I watered row {day} of the greenhouse", f"Good, {day}."), session=f"day {day}")
    clock.pass_days(31)
    db.memory.apply_retention()
    db.memory.set_retention(remove=True, types=["message"])


def message_moved_everywhere(db):
    added = db.memory.add([{"role": "user", "content": "The ferry leaves at nine."}], session="chat")
    db.memory.move(added.ids, everywhere=True)


def personal_detail(db):
    options = Options(origin=Origin("assistant", MODEL_TOOL), caller=Caller(is_model=True))
    model = Memory(lambda query, parameters: db.execute(query, parameters, options=options))
    model.store("The user is allergic to peanuts", personal=True, project="shop")


def answers(db):
    """Yield what depends on ``reach``, ``errata`` and ``later_deleted``, all of which sync."""
    yield texts(db)
    yield is_sent(db, "When does the ferry leave?", "nine", "shop", "main")
    yield is_sent(db, "What am I allergic to?", "peanuts", "/letters", "/letters")
    yield PASSWORD in db.memory.context("On which floor is the printer?").text
    yield "perhaps updated" in db.memory.context("How many tomato plants?").text


def make(folder):
    os.environ["MEMORADB_SYNC"] = "manual"
    clock = Clock(day=-400)
    with memoradb.open(folder / "db", clock=clock) as db:
        deleted_later_words(db, clock)
        message_moved_everywhere(db)
        personal_detail(db)
        import_source(db, export_with_password(folder))
        db.memory.store("Bo keeps bees", space="bo")
        db.execute("MATCH (m:Memory {space: 'bo'}) DETACH DELETE m")
        db.backup(memoradb.Backup(folder / "backup"))
        db.sync.init(str(folder / "target"), name="laptop")
        db.sync.leave(str(folder / "target"))
        for answer in answers(db):
            print(json.dumps(answer))


if __name__ == "__main__":
    make(Path(sys.argv[1]))
