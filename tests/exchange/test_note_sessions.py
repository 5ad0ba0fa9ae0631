"""Notes of one name in two folders have a session each."""

import pytest

import memoradb
from memoradb.exchange.importing import import_source


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


def bring(db, folder, *paragraphs, name="README.md", **options):
    folder.mkdir(exist_ok=True)
    (folder / name).write_text("\n\n".join(paragraphs))
    return import_source(db, folder, **options)


def sessions(db):
    query = "MATCH (m:Memory {status: 'active'})-[:IN_SESSION]->(s) WITH s, m ORDER BY m.position, m.id"
    rows = db.execute(f"{query} RETURN s.id, collect(split(m.content, '\\n')[-1])").rows
    return {" ".join(texts): session for session, texts in rows}


@pytest.mark.parametrize("space", [None, "work"])
def test_the_first_note_keeps_the_plain_name_and_each_stays_in_its_session(db, tmp_path, space):
    bring(db, tmp_path / "a", "Oak", "Elm", space=space)
    bring(db, tmp_path / "b", "Cod", "Eel", space=space)
    before = sessions(db)
    assert before["Oak Elm"].endswith("notes/README.md") and before.keys() == {"Oak Elm", "Cod Eel"}
    (tmp_path / "b").rename(tmp_path / "c")
    bring(db, tmp_path / "c", "Cod", "Eel", "Ray", space=space)
    bring(db, tmp_path / "a", "Ash", space=space)
    assert sessions(db) == {"Ash": before["Oak Elm"], "Cod Eel Ray": before["Cod Eel"]}


@pytest.mark.parametrize("way", ["undo_session", "erase"])
@pytest.mark.parametrize(("gone", "kept"), [("Oak Elm", "Cod Eel"), ("Cod Eel", "Oak Elm")])
def test_taking_back_one_session_leaves_the_other(db, tmp_path, way, gone, kept):
    bring(db, tmp_path / "a", "Oak", "Elm")
    bring(db, tmp_path / "b", "Cod", "Eel")
    getattr(db.memory, way)(session=sessions(db)[gone])
    assert list(sessions(db)) == [kept]
    for folder in "ab":
        import_source(db, tmp_path / folder)
    assert list(sessions(db)) == [kept]


def test_pages_of_one_title_in_a_notion_export_are_separate(db, tmp_path):
    (tmp_path / f"Plan {'a' * 32}.md").write_text("Oak")
    for _ in range(2):
        bring(db, tmp_path, "Cod", name=f"Plan {'b' * 32}.md")
        assert sessions(db).keys() == {"Oak", "Cod"}


@pytest.mark.parametrize("has_sources", [True, False])
@pytest.mark.parametrize("order", ["ab", "ba"])
def test_the_next_import_separates_what_an_earlier_release_joined(db, tmp_path, monkeypatch, has_sources, order):
    with monkeypatch.context() as earlier:
        earlier.setattr("memoradb.memory.transfer.importing.separate_notes", lambda *_: None)
        bring(db, tmp_path / "a", "Oak", "Elm")
        bring(db, tmp_path / "b", "Cod", "Eel")
    if not has_sources:
        db.execute("MATCH (m:Memory) REMOVE m.sources WITH count(m) AS n MATCH (s:MemorySource) DELETE s")
    assert len(sessions(db)) == 1
    for folder in order * 2:
        assert import_source(db, tmp_path / folder).memories["added"] == 0
        assert sessions(db).keys() == {"Oak Elm", "Cod Eel"}
