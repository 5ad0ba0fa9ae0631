"""`memoradb import` with the files of other tools."""

import shutil
from pathlib import Path

import pytest

import memoradb as package
from tests.cli.command import memoradb


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("file", "arguments", "way"),
    [
        ("in/a.XLSX", "--nodes P=in/a.XLSX", "cannot be read as a workbook"),
        ("in/a.gexf", "in/a.gexf", "read_gexf"),
        ("in/a.xml", "in/a.xml", "read_gexf"),
        ("in/a.gml", "--format graphml in/a.gml", "read_gml"),
        ("in/a.md", "in/a.md", "memoradb memory import"),
        ("in/conversations.json", "in.zip", "memoradb memory import"),
    ],
)
def test_a_file_for_another_tool_gets_the_way_out(file, arguments, way):
    Path("in").mkdir()
    Path(file).write_text("<gexf/>")
    Path("in", "user.json" if file.endswith(".json") else "photo.png").touch()
    shutil.make_archive("in", "zip", "in")
    found = memoradb("import", "--data", "d", *arguments.split())
    assert found.exit_code == 1 and way in str(found.exception)


@pytest.mark.parametrize("name", ["kuzu-csv", "ladybug"])
def test_an_export_of_kuzu_needs_no_options(name):
    shutil.unpack_archive(Path(__file__).parents[1] / "bulk" / "sources" / "kuzu_exports.zip")
    assert "Imported 4 nodes and 3 relationships" in memoradb("import", "--data", "d", name).output


@pytest.mark.parametrize("form", ["jsonl", "graphml", "parquet", "arrow"])
def test_every_format_is_read_from_a_zip_archive(form):
    Path("in").mkdir()
    is_table = form in ("parquet", "arrow")
    with package.open() as db:
        db.execute("CREATE (:P {a: 1})")
        getattr(db, f"export_{form}")("in" if is_table else f"in/g.{form}")
    shutil.make_archive("in", "zip", "in")
    found = memoradb("import", "--data", "d", *["--nodes"] * is_table, "in.zip")
    assert "Imported 1 node" in found.output, found.exception


def test_json_takes_an_encoding():
    Path("a.json").write_text('[{"name": "Наташа"}]', "cp1251")
    memoradb("import", "--data", "d", "--label", "P", "--encoding", "cp1251", "a.json")
    with package.open("d") as db:
        assert db.execute("MATCH (p) RETURN p.name").value() == "Наташа"


def test_a_file_alone_goes_beside_it_and_never_into_the_own_store(monkeypatch):
    monkeypatch.setenv("MEMORADB_DATA", "own")
    Path("customers.csv").write_text("name,since\nAna,3/4/2025\n")
    said = memoradb("import", "customers.csv").output
    assert "memoradb window --data graph.memoradb" in said and "--dates day-first" in said
    memoradb("import", "customers.csv", "--label", "Person", "--dates", "day-first")
    with package.open("graph.memoradb") as db:
        found = db.execute("MATCH (n) RETURN labels(n)[0], toString(n.since) ORDER BY id(n)").rows
    assert found == [("Customers", "3/4/2025"), ("Person", "2025-04-03")] and not Path("own").exists()
    monkeypatch.setenv("MEMORADB_DATA", "graph.memoradb")
    assert "your own store" in memoradb("import", "customers.csv").output
