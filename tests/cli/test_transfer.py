"""`memoradb import` and `memoradb export`."""

import subprocess
import sys
from pathlib import Path

import pytest

import memoradb as package
from memoradb.bulk.files import text_blocks
from tests.cli.command import memoradb


@pytest.fixture
def files(tmp_path):
    (tmp_path / "n.csv").write_text("k:ID(P)\tage:int\n1\t5\n2\tx\n3\t\n")
    (tmp_path / "r.csv").write_text(":START_ID(P)\t:END_ID(P)\n1\t3\n1\t9\n")
    return tmp_path


def load(files, *options):
    groups = ("--nodes", f"Person:X={files / 'n.csv'}", "--relationships", f"KNOWS={files / 'r.csv'}")
    return memoradb("import", "--data", files / "db", *groups, "--delimiter", "TAB", *options)


def test_csv_with_bad_rows_left_out_and_said(files):
    found = load(files, "--bad-rows", files / "bad.csv", "--bad-tolerance", "2", "--id-type", "integer")
    assert found.exit_code == 0
    assert "Imported 2 nodes and 1 relationship; 2 bad rows left out (see " in found.output
    assert " % (nodes)" in found.output and "Importing: 100 % (relationships)" in found.output
    assert len((files / "bad.csv").read_text().splitlines()) == 3
    with package.open(files / "db") as db:
        assert db.execute("MATCH (a:Person:X)-[:KNOWS]->(b) RETURN a.k, a.age, b.k").rows == [(1, 5, 3)]


def test_no_row_is_left_out_unless_that_is_allowed(files, monkeypatch):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 8)
    for options in ((), ("--bad-rows", files / "bad.csv"), ("--bad-tolerance", "1")):
        found = load(files, *options)
        assert found.exit_code == 1 and "2 rows are bad" in str(found.exception)
        assert "--bad-tolerance 2" in found.exception.hint
    assert "Imported 2 nodes" in load(files, "--bad-tolerance", "2").output
    with package.open(files / "db") as db:
        assert db.execute("MATCH (n) RETURN count(*)").value() == 2


@pytest.mark.parametrize(
    ("target", "options"),
    [
        ("g.jsonl", ()),
        ("g.graphml", ()),
        ("g.xml", ()),
        ("anything", ("--format", "jsonl")),
        ("tables", ("--format", "csv")),
        ("tables", ("--format", "parquet")),
        ("tables", ("--format", "arrow")),
    ],
)
def test_what_is_exported_is_imported(tmp_path, target, options):
    if "parquet" in options or "arrow" in options:
        pytest.importorskip("pyarrow")
    with package.open(tmp_path / "db") as db:
        db.execute("CREATE (:A {d: date('2024-02-29')})-[:R {w: 1}]->(:B {t: 'x'})")
    found = memoradb("export", "--data", tmp_path / "db", tmp_path / target, *options)
    assert found.exit_code == 0 and "Exported 2 nodes and 1 relationship to " in found.output
    if options[-1:] in (("csv",), ("parquet",), ("arrow",)):
        options = ()  # the format is inferred from the file names
    found = memoradb("import", "--data", tmp_path / "copy", tmp_path / target, *options)
    assert found.exit_code == 0, found.output
    with package.open(tmp_path / "copy") as db:
        assert db.execute("MATCH (a:A)-[r:R]->(b:B) RETURN toString(a.d), r.w, b.t").rows == [("2024-02-29", 1, "x")]


@pytest.mark.parametrize("target", ["db/g.jsonl", "db/new/g.graphml", "other/../db/nodes/g.jsonl"])
def test_nothing_is_exported_into_the_database_itself_which_would_not_open_any_more(tmp_path, monkeypatch, target):
    monkeypatch.chdir(tmp_path)
    package.open("db").close()
    found = memoradb("export", "--data", "db", target)
    assert found.exit_code == 1 and "is inside the database db" in str(found.exception)
    package.open("db").close()


def test_a_query_chooses_what_is_exported(files):
    assert load(files, "--bad-tolerance", "2").exit_code == 0
    query = "MATCH (n) WHERE n.age > $least RETURN n"
    place = files / "g.jsonl"
    found = memoradb("export", "--data", files / "db", place, "--query", query, "--param", "least=1")
    assert "Exported 1 node and 0 relationships" in found.output


def test_plain_objects_become_nodes_with_a_label(tmp_path):
    (tmp_path / "lines").write_text('{"x": 1}\n{"x": 2}\n')
    found = memoradb("import", "--data", tmp_path / "db", tmp_path / "lines", "--format", "jsonl", "--label", "Line")
    assert found.exit_code == 0
    with package.open(tmp_path / "db") as db:
        assert db.execute("MATCH (n:Line) RETURN sum(n.x)").value() == 3


def test_nodes_that_are_there_already_are_matched(files):
    assert load(files, "--bad-tolerance", "2").exit_code == 0
    (files / "more.csv").write_text(":START_ID(P),:END_ID(P),:TYPE\n3,1,BACK\n")
    found = memoradb("import", "--data", files / "db", "--relationships", files / "more.csv", "--match", "P=Person.k")
    assert found.exit_code == 0, found.output
    with package.open(files / "db") as db:
        assert db.execute("MATCH (a)-[:BACK]->(b) RETURN a.k, b.k").rows == [("3", "1")]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["import", "--data", "d"], "Give files or a directory"),
        (["import", "--data", "d", "--nodes", "n.csv", "--label", "A"], "--nodes LABEL=FILE"),
        (["import", "--data", "d", "--nodes", "n.what"], "tell no format"),
        (["import", "--data", "d", "--nodes", "a.csv", "--nodes", "b.parquet"], "several formats: csv, parquet"),
        (["import", "--data", "d", "--nodes", "A=", "--format", "csv"], "names no file"),
        (["import", "--data", "d", "--nodes", "n.csv", "--match", "x"], "write SPACE=LABEL.PROPERTY"),
        (["import", "--data", "d", "none.jsonl"], "does not exist"),
        (["export", "--data", "none", "x.jsonl"], "does not exist"),
        (["export", "--data", ".", "x"], "tell no format"),
    ],
)
def test_what_cannot_be_meant(files, monkeypatch, arguments, message):
    monkeypatch.chdir(files)
    found = memoradb(*arguments)
    assert found.exit_code == 2 and message in found.output


def test_help_and_the_program_start_without_what_only_imports_need():
    heavy = ("numpy", "pyarrow", "rich")
    code = f"import sys, memoradb.cli.main; print([m for m in {heavy} if m in sys.modules])"
    root = Path(__file__).parents[2]
    found = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, env={"PYTHONPATH": str(root / "src")}
    )
    assert found.stdout == "[]\n", found.stderr


@pytest.mark.parametrize("name", ["g.jsonl", "g.graphml"])
def test_an_export_says_that_it_replaces_a_file_and_touches_no_other(tmp_path: Path, name: str):
    data, target, neighbour = tmp_path / "d", tmp_path / name, tmp_path / f"{name}.part"
    memoradb("query", "--data", data, "CREATE (:Exported)")
    for file in (target, neighbour):
        file.touch(0o600)
        file.write_text("mine")
    assert "exists" in str(memoradb("export", "--data", data, "--no-replace", target).exception)
    assert target.read_text() == "mine"
    assert "Replaced the existing" in memoradb("export", "--data", data, target).stderr
    assert "Exported" in target.read_text()
    assert neighbour.read_text() == "mine"
    assert target.stat().st_mode == neighbour.stat().st_mode


@pytest.mark.parametrize(
    ("rows", "options", "status"),
    [("1\tx\n", (), 1), ("1\tx\n", ("--bad-tolerance", "2"), 0), ("", ("--bad-tolerance", "2"), 1)],
)
def test_reasons_are_printed_and_the_status_tells(tmp_path, rows, options, status):
    path = tmp_path / "a, b.txt"
    path.write_text("age:int\tname\n34.0\tAna\n5.0\tBo\n" + rows)
    found = memoradb("import", "--data", tmp_path / "db", "--nodes", path, "--delimiter", "tab", *options)
    assert found.exit_code == status
    assert (
        "'34.0' is not an integer; declare the column as double (and 1 more like it)"
        in f"{found.output}{found.exception}"
    )
