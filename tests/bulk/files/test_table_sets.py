"""A folder, a workbook and a JSON object are each a set of tables."""

import json
import shutil
from pathlib import Path

import openpyxl
import pytest

from memoradb.core.errors import ArgumentError

SHOP = {"people": [{"id": 1, "zip": "01234"}, {"id": "2", "zip": "5"}], "knows": [{"from": "1", "to": 2, "on": "2020"}]}


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def put(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text if isinstance(text, str) else json.dumps(text))


def labels(db):
    return dict(db.execute("MATCH (n) RETURN coalesce(labels(n)[0], ''), count(*)").rows)


@pytest.mark.parametrize("place", ["in", "in.zip"])
def test_a_folder_has_its_files_and_its_folders_of_parts_as_tables(db, place):
    tables = ("people.csv", "sales/part-0.csv", "sales/part-1.csv", "old/people.csv", "~$people.xlsx", "README.md")
    put({f"in/{name}": "name\nAna\n" for name in tables} | {"in/about.json": {}, "in/empty.csv": ""})
    shutil.make_archive("in", "zip", "in")
    notes = db.import_csv(place).notes
    assert labels(db) == {"People": 1, "Sales": 2}
    assert f"{place}: left out README.md, about.json, empty.csv, {Path('old/people.csv')};" in "\n".join(notes)


def test_a_folder_of_parts_is_one_table(db):
    put({"sales/1.csv": "n\n1\n", "sales/2.csv": "n\n2\n"})
    db.import_csv("sales")
    assert labels(db) == {"Sales": 2}


def test_an_export_is_read_without_the_files_beside_it(db):
    put({"in/nodes-a.csv": ":ID,:LABEL\n1,A\n", "in/mine.csv": "n\n1\n"})
    assert "left out mine.csv" in db.import_csv("in").notes[0] and labels(db) == {"A": 1}


@pytest.mark.parametrize("place", ["in", "in/shop.xlsx"])
def test_the_sheets_of_a_workbook_are_linked(db, place):
    book = openpyxl.Workbook()
    for name, rows in {"Nodes": [["Id"], [1], ["2"]], "Edges": [["Source", "Target"], ["1", 2]]}.items():
        for row in rows:
            (book[name] if name in book else book.create_sheet(name)).append(row)
    Path("in").mkdir()
    book.save("in/shop.xlsx")
    assert db.import_csv(place).relationships == 1 and labels(db) == {"Nodes": 2}


def test_groups_overrule_what_is_recognised(db):
    put({"in/people.csv": "id\n1\n2\n", "in/calls.csv": "from,to\n1,2\n", "in/edges.csv": "from,to\n2,1\n"})
    db.import_csv(
        "in",
        nodes={"Call": "in/calls.csv"},
        relationships={"KNOWS": "./in/edges.csv"},
        key="People=id",
        source="from:People",
        target="to:People",
    )
    assert labels(db) == {"People": 2, "Call": 1} and db.execute("MATCH ()-[r]->() RETURN type(r)").value() == "KNOWS"


def test_the_tables_of_a_json_object_keep_their_values(db):
    put({"shop.json": {"version": 3} | SHOP})
    assert "left out beside the tables: `version`" in "\n".join(db.import_jsonl("shop.json").notes)
    found = db.execute("MATCH (a:People)-[r:KNOWS]->(b) RETURN properties(a), properties(r), properties(b)").rows
    assert found == [(SHOP["people"][0], {"on": "2020"}, SHOP["people"][1])]


def test_a_path_names_a_table_of_a_json_object(db):
    put({"shop.json": SHOP})
    db.import_jsonl("shop.json", nodes={"Call": "shop.json/knows"})
    db.import_jsonl("shop.json/knows")
    assert labels(db) == {"People": 2, "Call": 1, "Knows": 1}
    with pytest.raises(ArgumentError, match="has no table `pets`; it has `people`, `knows`"):
        db.import_jsonl("shop.json/pets")


def test_a_record_with_arrays_stays_one_node(db):
    put({"ana.json": {"name": "Ana"} | SHOP})
    assert '"ana.json/people"' in "\n".join(db.import_jsonl("ana.json").notes) and labels(db) == {"Ana": 1}


def test_objects_with_members_of_their_own_keep_them_all(db, monkeypatch):
    monkeypatch.setattr("memoradb.bulk.readers.json.reader._COLUMNS_MAX", 3)
    monkeypatch.setattr("memoradb.bulk.readers.json.records.CELLS_MAX", 8)
    people = [{"id": i, f"k{i}": i} for i in range(10)] + [{f"x{i}": i} for i in range(5)]
    put({"shop.json": SHOP | {"people": people}})
    assert db.import_jsonl("shop.json").relationships == 1
    assert db.execute("MATCH (n) RETURN properties(n) AS p ORDER BY id(n)").column("p") == people
