"""``memoradb memory edit``, joined to a store that an assistant holds."""

import tempfile
from pathlib import Path

import click
import pytest

from memoradb import open as open_database
from memoradb.exchange.editing import entries
from memoradb.exchange.markdown_files import write_file, write_folder
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.cli.command import memoradb
from tests.ports import free_port

TEXTS = ["Ada lives in Paris", "Bo rows"]


@pytest.fixture
def db(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with open_database(tmp_path / "data", durability="relaxed") as db:
        db.memory.store_all([{"content": t, "at": f"2020-0{n}-01", "about": "X"} for n, t in enumerate(TEXTS, 1)])
        yield db


@pytest.fixture
def edit(db, monkeypatch):
    def run(changes, answers, *options, meanwhile=lambda: None):
        monkeypatch.setattr(click, "edit", lambda filename: (change(Path(filename), changes), meanwhile()))
        return memoradb("memory", "edit", *(options or ("--data", db.path)), stdin="".join(f"{a}\n" for a in answers))

    return run


def change(file, changes, encoding="utf-8"):
    text = file.read_text("utf-8")
    for old, new in changes.items():
        text = text.replace(old, new, 1)
    file.write_bytes(text.encode(encoding))


def texts(db):
    return sorted(entry.content for entry in entries(db))


def test_an_edit_is_one_transaction_that_can_be_undone(db, edit):
    before = list(entries(db))
    shown = edit({"Paris": "Rome\n\nCy sings", "Bo rows": "", '01-01T00:00Z", "about": ["X"]': '01-02"'}, "yy").stdout
    assert "- Ada lives in Paris\n" in shown and "+ Cy sings\n" in shown and "undo 2 --" in shown
    assert texts(db) == ["Ada lives in Rome", "Cy sings"]
    assert next(entries(db)).fields == {"at": "2020-01-02T00:00Z"}
    db.memory.undo(2)
    assert list(entries(db)) == before


def test_a_project_is_shown_and_kept_and_a_new_paragraph_joins_it(db, edit):
    db.memory.store("Use make", project="ledger")
    assert "memoradb memory move" in edit({'"project": "ledger"': '"project": "shop"'}, "n").stderr
    edit({"Use make": "Use just\n\nUse tabs"}, "y")
    assert {one.content for one in db.memory.recent(project="ledger")} == {"Use just", "Use tabs"}


def test_closing_without_saving_leaves_nothing(edit, tmp_path):
    assert "Nothing was changed" in edit({}, "").stdout
    assert not list(tmp_path.glob("memoradb-*"))


def test_a_declined_edit_can_be_applied_later_and_yes_retracts_nothing(db, edit):
    draft = edit({"Paris": "Rome", "Bo rows": ""}, "yn").stdout.splitlines()[-1]
    assert texts(db) == TEXTS
    assert "Missing" in memoradb("memory", "edit", draft, "--data", db.path, "--yes").stdout
    assert texts(db) == ["Ada lives in Rome", "Bo rows"]


def test_an_invalid_edit_names_its_line_and_is_kept(db, edit):
    result = edit({'"about"': '"importance": 9, "about"', "Paris": "Rome"}, "n")
    assert result.exit_code == 1 and "line 4" in result.stderr and "Your edits are kept" in result.stdout
    assert texts(db) == TEXTS


def test_changes_made_during_the_edit_are_not_lost(db, edit):
    def assistant():
        for entry in list(entries(db)):
            db.memory.update(entry.id, entry.content + " now")
        db.memory.store("Cy sings")

    assert "Conflict" in edit({"Paris": "Rome", "Bo rows": ""}, "y", meanwhile=assistant).stdout
    assert texts(db) == ["Ada lives in Paris now", "Ada lives in Rome", "Bo rows now", "Cy sings"]


def test_a_conflicting_edit_of_case_alone_is_not_merged_away(db, edit):
    edit({"Paris": "PARIS"}, "y", meanwhile=lambda: db.memory.update(next(entries(db)).id, importance=5))
    assert texts(db) == ["Ada lives in PARIS", *TEXTS]


@pytest.mark.parametrize("mode", ["correct", "changed"])
def test_a_change_made_during_the_question_is_shown_and_asked_again(db, edit, monkeypatch, mode):
    waiting = [next(entries(db)).id]
    monkeypatch.setattr(
        click, "confirm", lambda _: not waiting or db.memory.update(waiting.pop(), "Ada left", mode=mode)
    )
    assert "has just changed" in edit({"Paris": "Rome"}, "").stdout
    assert texts(db) == ["Ada left", "Ada lives in Rome", "Bo rows"]


def test_a_folder_can_be_edited_repeatedly_and_a_missing_file_is_asked_for(db, edit, tmp_path):
    folder = tmp_path / "notes"
    write_folder(folder, entries(db))
    (folder / "2020-02.md").unlink()
    assert "Bo rows" in edit({}, "n", folder, "--data", db.path).stdout and texts(db) == TEXTS
    for changes in ({"Paris": "Rome\n\nCy sings"}, {"Rome": "Malmö", "sings": "hums"}):
        change(folder / "2020-01.md", changes, "utf-16")
        edit({}, "yy", folder, "--data", db.path)
    assert texts(db) == ["Ada lives in Malmö", "Cy hums"]


def test_an_export_fills_another_store(db, edit, tmp_path):
    fact = db.memory.store("a\r\n\n b ", space="s", session="t", subject="A", predicate="p", object="o", trust=1)
    db.memory.update(fact.id, locked=True)
    write_file(tmp_path / "all.md", entries(db))
    edit({}, "y", tmp_path / "all.md", "--data", tmp_path / "other")
    with open_database(tmp_path / "other") as other:
        assert [(e.content, e.fields) for e in entries(other)] == [(e.content, e.fields) for e in entries(db)]


def test_the_commands_work_on_a_server(db, edit):
    ports = {"http": free_port(), "memoradb": free_port()}
    with running(db, ServerConfig(http_port=ports["http"], wire_port=ports["memoradb"], mcp_port=0)):
        for number, (scheme, port) in enumerate(ports.items(), 2):
            url = ("--url", f"{scheme}://127.0.0.1:{port}")
            assert f"undo {number} --" in edit({"rows": f"rows {number}"}, "y", *url).stdout
            assert f"2020-02-01  observation\n  Bo rows {number}" in memoradb("memory", "recall", "Bo", *url).stdout


def test_a_new_secret_is_masked_and_one_that_was_kept_survives_a_change_of_its_fields(db, edit):
    db.memory.store("The password is hunter2", importance=4, keep_secrets=True)
    changes = {'"importance": 4': '"importance": 5', "Bo rows": "Bo's password is row1\n\nCy's password is sing2"}
    assert "[secret]: 2" in edit(changes, "y").stdout
    assert texts(db)[1:] == ["Bo's password is [secret]", "Cy's password is [secret]", "The password is hunter2"]
