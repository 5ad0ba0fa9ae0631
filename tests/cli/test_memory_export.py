"""An export leaves out what was not to be kept, and keeps it out of the store that imports it."""

import json
import stat
from pathlib import Path

import pytest

from memoradb import open as open_database
from memoradb.exchange.importing import import_source
from tests.cli.command import memoradb
from tests.cli.importing import bring, db, write
from tests.exchange.claude_records import Transcript
from tests.windows.skips import not_on_windows

__all__ = ["db"]  # a fixture

ADDRESS = "The user's address is 12 Elmhurst Street"
WORDS = ("Elmhurst", "lithium", "shingles", "Oakridge")
TO_COPY = ("--data", "copy")
HISTORY = [{"role": "user", "content": "I was treated for shingles"}, {"role": "assistant", "content": "I see."}]


def export(*options):
    return memoradb("memory", "export", "--data", "data", *options)


def words_in(text):
    return {word for word in WORDS if word.lower() in text.lower()}


def everything(db):
    return str(db.execute("MATCH (n) RETURN properties(n), [(n)-[r]->() | properties(r)]").rows)


def id_with(db, word):
    return db.execute("MATCH (m:Memory) WHERE m.content CONTAINS $word RETURN min(m.id)", {"word": word}).value()


@pytest.fixture
def forgetful(db):
    """A store that has forgotten a fact with its past, a paragraph, and the first message of a chat."""
    memory = db.memory
    bring(write("Health.md", "Ada takes lithium daily.\n\nAda rows on Mondays.\n"))
    memory.add(HISTORY, session="chat")
    db.execute("MATCH (s:Session {id: 'chat'}) SET s.title = 'About shingles'")
    old = memory.store("The user's address is 3 Oakridge Lane", key="Oakridge", session="s").id
    inputs = {"about": "Elmhurst", "episode": "I moved to Elmhurst", "session": "s"}
    new = memory.store(ADDRESS, supersedes=old, **inputs).id
    memory.store_all([{"content": text, "session": "s"} for text in ("Ada has a cat", "Ada likes tea")])
    memory.approve(memory.summarise(session="s").id)
    memory.store("Order the sofa", type="decision", based_on=[new])
    export("before.jsonl")
    memory.forget([new, id_with(db, "lithium"), id_with(db, "shingles")])
    return db


def test_no_format_has_it_unless_it_is_asked_for(forgetful):
    result = export()
    assert not words_in(result.stdout + export("--format", "markdown").stdout)
    assert "(5); --with-hidden exports them" in result.stderr
    assert "--with-hidden" in export("--with-hidden", "--format", "markdown").stderr
    assert words_in(export("--with-hidden").stdout) == set(WORDS)
    memoradb("export", "--data", "data", "graph.jsonl")
    assert words_in(Path("graph.jsonl").read_text()) == set(WORDS)


def test_it_stays_out_of_a_copy_and_of_the_copy_of_that(forgetful):
    export("first.jsonl")
    with open_database("between", durability="relaxed"), open_database("copy", durability="relaxed") as copy:
        bring("first.jsonl", to=("--data", "between"))
        memoradb("memory", "export", "--data", "between", "second.jsonl")
        bring("second.jsonl", "Health.md", to=TO_COPY)
        copy.memory.add(HISTORY, session="chat")
        assert copy.memory.store(ADDRESS.upper(), speaker="Bo").status == "rejected"
        assert not words_in(everything(copy))
        assert [copy.memory.recall(word)[0].status for word in ("rows", "cat", "sofa")] == ["active"] * 3
        bring("before.jsonl", to=TO_COPY)
        assert not words_in(str(copy.execute("MATCH (n:Memory|Episode) RETURN properties(n)").rows))
        assert copy.memory.store(ADDRESS, source="human_curation").status == "created"


def test_a_transcript_adds_nothing_to_a_copy(db):
    session = Transcript(Path.cwd(), "s")
    session.turn("My neighbour in Oakridge keeps bees", "I see.")
    bring(str(session.path))
    db.memory.forget(id_with(db, "Oakridge"))
    export("e.jsonl")
    with open_database("copy", durability="relaxed") as copy:
        bring("e.jsonl", to=TO_COPY)
        assert not import_source(copy, session.path).memories["added"]
        assert not words_in(everything(copy))


def test_a_copy_that_has_it_already_hides_it_and_the_original_does_not_change(forgetful):
    export("after.jsonl")
    with open_database("copy", durability="relaxed") as copy:
        bring("before.jsonl", to=TO_COPY)
        bring("after.jsonl", to=TO_COPY)
        assert not words_in(copy.memory.context("The address? Lithium? Shingles?").text)
        assert not words_in(memoradb("memory", "export", *TO_COPY).stdout)
    before = everything(forgetful)
    assert "differ" not in bring("after.jsonl")
    assert everything(forgetful) == before
    forgetful.memory.revive(id_with(forgetful, "Elmhurst"))
    assert forgetful.memory.store(ADDRESS, speaker="Bo").status != "rejected"


def test_with_hidden_a_copy_withholds_it_and_can_revive_it(forgetful):
    export("whole.jsonl", "--with-hidden")
    with open_database("copy", durability="relaxed") as copy:
        bring("whole.jsonl", to=TO_COPY)
        assert not copy.memory.recall("lithium")
        copy.memory.revive(id_with(copy, "lithium"))
        assert copy.memory.recall("lithium")


def test_marks_are_exported_and_imported_only_for_the_spaces_in_reach(db):
    for space in ("ada", "bo"):
        db.memory.forget(db.memory.store(ADDRESS, space=space).id)
    lines = [json.loads(line) for line in export("--space", "bo").stdout.splitlines()]
    assert [line["node"]["space"] for line in lines if line["memoradb"] == "marks"] == ["bo"]
    export("both.jsonl")
    with open_database() as copy:
        import_source(copy.restricted("ada"), "both.jsonl")
        assert [copy.memory.store(ADDRESS, space=space).status for space in ("ada", "bo")] == ["rejected", "created"]


@not_on_windows("it has no modes")
@pytest.mark.parametrize(
    "command",
    [
        "memory export out/old.jsonl --force",
        "memory export out/old.md --force",
        "memory export out/empty",
        "export out/old.jsonl",
        "export out/new.graphml",
        "export out/empty --format csv",
        "export out/new --tables",
    ],
)
def test_only_its_owner_can_read_an_export(command, db):
    if "tables" in command:
        pytest.importorskip("pyiceberg")
    db.memory.store("Ada likes tea")
    Path("out/empty").mkdir(0o755, parents=True)
    for name in ("out/old.jsonl", "out/old.md"):
        Path(name).touch(0o644)
    words = command.split()
    assert memoradb(*words, "--data", "data").exit_code == 0
    target = Path(next(word for word in words if word.startswith("out/")))
    for path in (target, *target.rglob("*")):
        assert stat.S_IMODE(path.stat().st_mode) == (0o700 if path.is_dir() else 0o600), path
