"""A folder of documents is a source of documents and passages, whose keys do not depend on their position."""

from pathlib import Path

import pytest

from memoradb import Updated
from memoradb.core.errors import TooManyBadRows
from tests.bulk.graph_content import content
from tests.cli.command import memoradb

NOTE = "# Tea\n\nBoil water.\n\n## Serving\n\nPour it.\n\nPour it.\n"
PASSAGES = (
    "MATCH (p:Passage)-[:PART_OF]->(d:Document) RETURN d.path, d.title, p.heading, p.text, p.first_line ORDER BY id(p)"
)


@pytest.fixture(autouse=True)
def _documents(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("docs/drinks").mkdir(parents=True)
    Path("docs/drinks/_tea.md").write_text(NOTE)
    Path("docs/.hidden.md").write_text("No.")
    Path("docs/picture.png").write_bytes(b"\0")


def test_each_passage_has_its_heading_and_its_place(db):
    pytest.importorskip("bs4")
    Path("docs/page.html").write_text("<title>Milk</title><h2>Kinds</h2><p>Oat milk is sweet.</p>")
    Path("docs/plain.txt").write_text("Just text.\r\n", "utf-16")
    db.import_documents("docs")
    assert db.execute(PASSAGES).rows == [
        ("drinks/_tea.md", "Tea", "Tea", "Boil water.", 3),
        ("drinks/_tea.md", "Tea", "Tea > Serving", "Pour it.", 7),
        ("drinks/_tea.md", "Tea", "Tea > Serving", "Pour it.", 9),
        ("page.html", "Milk", "Milk > Kinds", "Oat milk is sweet.", None),
        ("plain.txt", "plain", "plain", "Just text.", 1),
    ]


def test_a_new_paragraph_is_one_new_passage_and_the_others_keep_their_keys_and_vectors(db):
    db.import_documents("docs")
    before = db.execute("MATCH (p:Passage) SET p.embedding = [0.5] RETURN p.id, p.text").rows
    Path("docs/drinks/_tea.md").write_text(NOTE.replace("Boil", "Find a pot.\n\nBoil"))
    done = db.import_documents("docs", update=True)
    assert (done.nodes, done.update) == (1, Updated(changed_nodes=3))
    assert db.execute("MATCH (p:Passage {embedding: [0.5]}) RETURN p.id, p.text").rows == before
    assert db.execute("MATCH (p {text: 'Boil water.'}) RETURN p.first_line").value() == 5


@pytest.mark.parametrize(
    ("name", "data"), [("a.pdf", b"%PDF-1.4 cut"), ("a.docx", b"no"), ("a.md", b"\xc5sa och \xd6sten")]
)
def test_a_file_that_cannot_be_read_is_a_bad_row(db, name, data):
    pytest.importorskip("pypdf")
    Path("docs", name).write_bytes(data)
    with pytest.raises(TooManyBadRows, match=rf"(?s)1 row is bad.*{name}"):
        db.import_documents("docs")
    assert db.import_documents("docs", bad_tolerance=1).nodes == 4


def test_the_command_knows_a_folder_of_documents_and_saves_its_plan(db):
    assert memoradb("import", "docs", "--save-plan", "plan.toml").exit_code == 0
    assert "Imported 4 nodes and 3 relationships" in memoradb("import", "docs").stderr
    assert "imported already" in memoradb("import", "docs").stderr
    db.import_plan("plan.toml")
    planned = content(db)
    db.execute("MATCH (n) DETACH DELETE n")
    db.import_documents("docs")
    assert content(db) == planned


def test_a_repeated_text_keeps_its_key_when_another_copy_comes_before_it(db):
    sections = [f"## {name}\n\nRestart it.\n\n" for name in ("Dev", "Prod", "Test")]
    for start in (1, 0):
        before = db.execute("MATCH (p:Passage) RETURN p.id, p.heading").rows
        Path("docs/a.md").write_text("".join(sections[start:]))
        db.import_documents("docs", update=True)
    assert set(before) < set(db.execute("MATCH (p:Passage) RETURN p.id, p.heading").rows)


def test_a_table_among_the_documents_does_not_make_an_update_delete_them():
    memoradb("import", "docs")
    Path("docs/t.csv").write_text("id,b\n1,2\n")
    assert "no longer gives `Document`" in memoradb("import", "docs", "--update").exception.message
    assert "such as picture.png" in memoradb("import", "docs", "--update", "--format", "documents").stderr
