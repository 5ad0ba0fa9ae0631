"""A sample of each stored feature, for ``test_formats.py``. To add one, declare a function with ``@feature``.

The function writes the sample into a new store, with today's code and manual jobs.
Its ``questions`` are expressions that both releases evaluate, with the store as ``db``,
the sample's own folder as ``folder``, and the functions in ``HELPERS``.
"""

import json
from collections.abc import Callable
from typing import NamedTuple

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.origin import MODEL_TOOL, Origin
from memoradb.exchange import json_lines
from memoradb.exchange.report import Remarks
from memoradb.memory.memory import Memory
from memoradb.memql.options import Options
from memoradb.storage.disk.purged import COMPACTED
from tests.exchange.exports import chat
from tests.memory.retention.stores import turn

PASSWORD = "plumtree88"


class Feature(NamedTuple):
    write: Callable
    questions: tuple[str, ...]
    stores: tuple[str, ...]
    """The properties, and the beginnings of the names of notes, that the sample must have in the latest format."""
    is_refused: bool
    """Whether writing it fails while the format is held back."""
    unread: tuple[str, ...]
    """Questions about what the last release ignores. Today's answers must be the same after it had the store."""
    history: str
    """The setting with which the sample is written."""


FEATURES: dict[str, Feature] = {}


def feature(*questions, stores=(), is_refused=False, unread=(), history="all"):
    def declare(write):
        FEATURES[write.__name__] = Feature(write, questions, stores, is_refused, unread, history)
        return write

    return declare


# The last release runs the helpers too, so they import what they need.


def texts(db):
    return db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY text").column("text")


def import_file(db, path):
    from memoradb.exchange.importing import import_source

    return import_source(db, path).exit_status


def is_sent(db, prompt, word, project, branch):
    """Return whether the briefing or a reminder has a word. A plain folder has its path as its branch."""
    from memoradb.memory.operations.remind import remind

    place = {"current_project": [project], "branch": branch}
    return word in db.memory.briefing(**place).text + db.memory.run(remind, {"prompt": prompt, **place}).text


HELPERS = (texts, import_file, is_sent)


def write_chat(path, *messages):
    conversation = chat(path.stem, *messages)
    for number in range(len(messages)):
        conversation["mapping"][str(number + 1)]["message"]["create_time"] = 1_714_557_600 + 60 * number
    path.write_text(json.dumps([conversation]))
    return str(path)


def export_with_password(folder):
    """Return an export with a message that still has a password, which a correction took out of a memory."""
    with memoradb.open() as original, (folder / "export.jsonl").open("wb") as file:
        original.memory.add(turn(f"Log in to the printer with {PASSWORD}, it is on floor two."))
        id = original.memory.store(f"Log in to the printer with {PASSWORD}").id
        original.memory.update(id, "The printer password is in the vault")
        json_lines.write(original, file, Remarks())
    return str(folder / "export.jsonl")


@feature("import_file(db, f'{folder}/long.json')", "texts(db)", stores=("memory.erased",))
def erased_chat(db, clock, folder):
    """Its marks take several pieces, and its prompts have the speaker that 0.8.0 did not give them."""
    import_file(db, write_chat(folder / "long.json", *(f"Message {number} is private" for number in range(300))))
    assert db.memory.erase(text="is private").total >= 300


@feature("import_file(db, f'{folder}/chat.json')", "texts(db)")
def imported_chat(db, clock, folder):
    import_file(db, write_chat(folder / "chat.json", "Where is Malmö?", "In Sweden"))


@feature(*(f"[found.content for found in db.memory.recall({word!r})]" for word in ("Wi-Fi", "cabin")))
def closed_forms(db, clock, folder):
    """0.8.0 does not know the analyzer that has made the index, and builds it again."""
    db.memory.store("The Wi-Fi in the cabin is called Pinecone")


@feature("db.memory.erase(space='bo').total", "texts(db)", stores=("deleted_from.",))
def space_with_deletions(db, clock, folder):
    db.memory.store("Bo keeps bees", space="bo")
    db.memory.store("Bo has a boat", space="bo")
    db.execute("MATCH (m:Memory {content: 'Bo keeps bees'}) DETACH DELETE m")


@feature("[rule.days for rule in db.memory.retention()]", stores=("memory.retention.lags",))
def rule_and_clock_that_was_behind(db, clock, folder):
    db.memory.set_retention(3_000, types=["message"])
    db.memory.store("Ada likes tea")
    clock.jump(-10)
    db.memory.store("Ada likes scones")
    clock.jump(11)
    db.memory.apply_retention()


@feature("texts(db)", stores=("later_deleted",), unread=("db.memory.recall('twelve tomato plants')[0].later_deleted",))
def deleted_later_words(db, clock, folder):
    """Keeping the words instead would not help 0.8.0, whose own next run deletes them without a mark."""
    db.memory.set_retention(30, types=["message"])
    db.memory.store("The greenhouse has twelve tomato plants", type="fact")
    for day in range(12):
        clock.pass_days(1)
        db.memory.add(turn(f"I watered row {day} of the greenhouse", f"Good, {day}."), session=f"day {day}")
    clock.pass_days(31)
    db.memory.apply_retention()
    db.memory.set_retention(remove=True, types=["message"])


@feature("is_sent(db, 'When does the ferry leave?', 'nine', 'shop', 'main')", stores=("reach",))
def message_moved_everywhere(db, clock, folder):
    added = db.memory.add([{"role": "user", "content": "The ferry leaves at nine."}], session="chat")
    db.memory.move(added.ids, everywhere=True)


@feature("is_sent(db, 'What am I allergic to?', 'peanuts', '/letters', '/letters')", stores=("reach",))
def personal_detail(db, clock, folder):
    options = Options(origin=Origin("assistant", MODEL_TOOL), caller=Caller(is_model=True))
    model = Memory(lambda query, parameters: db.execute(query, parameters, options=options))
    model.store("The user is allergic to peanuts", personal=True, project="shop")


@feature(
    f"{PASSWORD!r} in db.memory.context('On which floor is the printer?').text", stores=("errata",), is_refused=True
)
def imported_corrections(db, clock, folder):
    import_file(db, export_with_password(folder))


@feature("texts(db)", stores=("history",), is_refused=True)
def stored_history_setting(db, clock, folder):
    db.memory.store("Ada likes tea")
    db.memory.set_retention(history="7d")


@feature("texts(db)", history="7d")
def compacted_files(db, clock, folder):
    db.memory.set_retention(1, types=["message"])
    db.memory.store("Ada likes tea")
    db.memory.add(turn("Which train goes north?", "The red one."))
    for _ in range(20):
        clock.pass_days(1)
        db.execute("CREATE (:Tick)")
        db.storage.supervisor.run_due()
    assert (folder / "db" / COMPACTED).exists()
    db.memory.set_retention(remove=True, types=["message"])
