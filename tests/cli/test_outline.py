"""Every generated command prints for a person."""

import re

import pytest
from click.testing import _NamedTextIOWrapper
from rich.cells import cell_len

import memoradb as package
from memoradb.memory.memory import OPERATIONS
from tests.cli.command import memoradb
from tests.cli.memory_commands import LINES, Store

WRITING = {one.command for one in OPERATIONS.values() if one.writes}


def check(store, line, width):
    done = store.run(line)
    assert done.exit_code == 0 and not re.search(r"[┃{]|MATCH|\bnull\b|None", done.stdout), line
    assert 0 < max(map(cell_len, done.stdout.splitlines())) <= width, line


@pytest.fixture(params=[60, 160], ids=["terminal", "pipe"])
def width(request, monkeypatch, tmp_path):
    """A pipe gets stored texts unwrapped, and the sample's longest is shorter than its bound."""
    monkeypatch.setenv("MEMORADB_DATA", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "60")
    monkeypatch.setattr(_NamedTextIOWrapper, "isatty", lambda _: request.param == 60, raising=False)
    return request.param


def test_reads_of_the_sample_fit(width, tmp_path):
    memoradb("sample", "memories", "--data", tmp_path)
    with package.open(tmp_path, durability="relaxed") as db:
        store = Store(db)
        for line in LINES:
            if line.split()[0] not in WRITING:
                check(store, line, width)


@pytest.mark.parametrize("width", [60], indirect=True)
@pytest.mark.parametrize("line", [line for line in LINES if line.split()[0] in WRITING], ids=lambda x: x.split()[0])
def test_writes_fit(width, tmp_path, line):
    with package.open(tmp_path, durability="relaxed") as db:
        check(Store(db), line, width)


def test_stored_text_cannot_control_the_terminal(tmp_path):
    bad = "tea \x1b[2J"
    id = memoradb("memory", "store", bad, "--speaker", bad, "--about", bad, "--data", tmp_path).stdout.split()[0]
    for words in (["browse"], ["activity"], ["topics"], ["inspect", id], ["history", id], ["explore", id]):
        shown = memoradb("memory", *words, "--data", tmp_path).stdout
        assert "[2J" in shown and "\x1b" not in shown


def test_a_statement_about_access_says_what_it_did(tmp_path):
    assert "Created the user ada" in memoradb("query", "CREATE USER ada", "--data", tmp_path).stdout
    assert "Created" not in memoradb("query", "CREATE USER ada IF NOT EXISTS", "--data", tmp_path).stdout


def test_why_names_a_session_only_if_there_is_one():
    with package.open() as db:
        db.memory.store("Ada drinks tea")
        db.memory.store("Bo likes tea", session="talk")
        assert {one.session: "session" in one.why for one in db.memory.recall("tea")} == {None: False, "talk": True}


def test_why_puts_the_earlier_text_above_the_present_one(tmp_path):
    with package.open(tmp_path) as db:
        fact = db.memory.store("The budget is 5000").id
        decision = db.memory.store("Hire a cook", type="decision", based_on=fact).id
        db.memory.update(fact, "The budget is 500")
    lines = memoradb("memory", "why", decision, "--data", tmp_path).stdout.splitlines()
    assert lines[-2:] == ["  Said then: The budget is 5000", "  Says now:  The budget is 500"]
