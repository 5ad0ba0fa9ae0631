"""Every generated command runs in its shortest form, and an id is never taken for a text."""

import json
import shlex

import pytest

import memoradb as package
from memoradb.cli.memory import WRITTEN
from memoradb.core.origin import PROGRAM
from memoradb.memory.memory import OPERATIONS
from tests.cli.command import memoradb

SHORTEST = """\
store tea | store-all '{{"content":"tea"}}' | recall tea | similar tea | context tea | update {a} coffee | forget {a}
undo {last} | recent | concepts tea | explore tea | statistics | facts | merge {a} {b} | pin {a} | lock {a}
revive {gone} | browse | inspect {a} | history {a} | questions | ask-again {asked} | record-questions false | activity
timeline | undo-session talk | undo-since {last} | undo-span 2000-01-01 | split {twice} | declare likes | approve {a}
decide {a} keep | keep-all {c} | policy | set-policy --proposed | topics | why {a} | impact {a} | stale
mark-checked {a} | recipients {a} | expire {a} --days 3 | hold {a} | lifecycle {a} | summarise --session talk
briefing | projects | rename-project books novels | move {a} --everywhere
join-names Flo Florence | split-name Flo | get {a} | add tea | distilling | undo-run earlier | share {a} team
sources | read-source captured:other | remove-source captured:other"""
LINES = [line.strip() for line in SHORTEST.replace("\n", "|").split("|")]


class Store:
    def __init__(self, db):
        self.db, memory = db, db.memory
        texts = {"a": "Ada drinks tea", "b": "Bo rows", "c": "Cy sings", "twice": "Di runs", "gone": "Ed swims"}
        self.ids = {name: memory.store(text, session="talk", concepts="tea").id for name, text in texts.items()}
        memory.store("Di runs!")
        db.execute("CREATE (:Distillation {id: 'earlier', at: datetime(), task: 'facts'})")
        memory.store("Flo reads", session="captured:other", project="books", about="Flo")
        self.ids["last"] = memory.forget(self.ids["gone"], "archive")[0].transaction
        token = PROGRAM.set("a client")
        memory.recall("tea")
        PROGRAM.reset(token)
        self.ids["asked"] = memory.questions()[0].number

    def run(self, line):
        return memoradb("memory", *shlex.split(line.format(**self.ids)))

    def values(self, key, names="abc"):
        text = f"UNWIND $ids AS id MATCH (m:Memory {{id: id}}) RETURN m.{key} AS value"
        return self.db.execute(text, {"ids": [self.ids[name] for name in names]}).column("value")

    def reasons(self):
        return self.db.execute(
            "CALL db.changes(0) YIELD reason WHERE reason IS NOT NULL RETURN DISTINCT reason"
        ).column("reason")


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_DATA", str(tmp_path))
    with package.open(tmp_path, durability="relaxed") as db:
        yield Store(db)


def test_each_generated_command_has_a_shortest_form():
    assert {line.split()[0] for line in LINES} == {one.command for one in OPERATIONS.values()} - WRITTEN.keys()


@pytest.mark.parametrize("line", LINES, ids=lambda line: line.split()[0])
def test_the_shortest_form_runs(store, line):
    done = store.run(line)
    assert done.exit_code == 0 and done.stdout.strip(), (done.stderr, done.exception)


def test_a_memory_on_disk_is_forgotten_by_its_id(tmp_path):
    id = json.loads(memoradb("memory", "store", "Bo rows", "--data", tmp_path, "--format", "json").stdout)["id"]
    assert "retracted" in memoradb("memory", "forget", id, "--data", tmp_path).stdout


@pytest.mark.parametrize(
    ("line", "statuses", "reasons"),
    [
        ("forget {a}", "retracted active active", []),
        ("forget {a} {b} {c}", "retracted retracted retracted", []),
        ("forget {a} archive", "archived active active", []),
        ("forget {a} {b} archive 'too old'", "archived archived active", ["too old"]),
        ("forget {a} {b} --mode archive --reason old", "archived archived active", ["old"]),
        ("merge {a} {b} {c}", "active archived archived", []),
        ("mark-checked {a} {b}", "active active active", []),
        ("decide {a} {b} archive", "archived archived active", []),
        ("undo {last} mistake", "active active active", ["mistake"]),
    ],
)
def test_words_after_the_ids_are_the_optional_inputs(store, line, statuses, reasons):
    assert store.run(line).exit_code == 0
    assert store.values("status") == statuses.split() and store.reasons() == reasons
    assert store.values("content", "a") == ["Ada drinks tea"]


@pytest.mark.parametrize("words", ["'Both relax'", "--content 'Both relax'"])
def test_a_merged_text_follows_the_ids_or_has_a_flag(store, words):
    assert store.run("merge {a} {b} " + words).exit_code == 0
    assert store.values("content", "a") == ["Both relax"]


def test_all_ids_expire(store):
    assert store.run("expire {a} {b} 2099-01-01").exit_code == 0
    assert store.values("valid_to.year") == [2099, 2099, None]


def test_an_imported_id_of_any_form_is_an_id(store):
    store.db.execute("MATCH (m:Memory {id: $c}) SET m.id = 'note-3'", store.ids)
    store.ids["c"] = "note-3"
    assert store.run("merge {a} {b} {c}").exit_code == 0
    assert store.values("status") == ["active", "archived", "archived"]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("merge {a} {b} {c}x", "There is no memory"),
        ("merge {a} {b} {c:.12}", "There is no memory"),
        ("update {a} {b}", "takes one ID"),
        ("approve {a} {b}", "give it with --content"),
        ("keep-all {a} {b}", "is a second one"),
        ("undo {last} 1", "takes one NUMBER"),
        ("undo-session talk captured:other", "takes one SESSION"),
        ("mark-checked {a} {b} still true", "Too many words from 'still' on"),
        ("update {a} two words", "Quote a text"),
        ("forget {a} 'it is wrong'", "is not one of 'retract', 'archive'"),
        ("merge {a} {b} one --content two", "--content is given already"),
        ("remov {a}", "Did you mean `remove`?"),
    ],
)
def test_a_doubtful_command_changes_nothing(store, line, message):
    before = store.db.execute("MATCH (m:Memory) RETURN properties(m)").rows
    done = store.run(line)
    assert done.exit_code and message in done.stderr + str(done.exception)
    assert store.db.execute("MATCH (m:Memory) RETURN properties(m)").rows == before


def test_names_are_listed_in_kebab_case_and_accepted_in_any(store):
    listed = memoradb("memory", "--help-all").stdout
    assert "mark-checked" in listed and "markChecked" not in listed
    assert [store.run(f"{name} {{a}}").exit_code for name in ("markChecked", "mark_checked")] == [0, 0]
