"""Workbooks as people make them."""

import zipfile
from datetime import date, datetime

import openpyxl
import pytest
from openpyxl.worksheet.table import Table

from memoradb.core.errors import ArgumentError
from tests.cli.command import memoradb


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(merged=(), **sheets):
    book = openpyxl.Workbook()
    book.remove(book.active)
    for name, rows in sheets.items():
        sheet = book.create_sheet(name)
        sheet.sheet_state = "hidden" if name == "Hidden" else "visible"
        for row in rows:
            sheet.append(row)
    for cells in merged:
        book.worksheets[0].merge_cells(cells)
    book.save("shop.xlsx")


def rows(db, label):
    return db.execute(f"MATCH (n:{label}) RETURN properties(n) AS p ORDER BY id(n)").column("p")


def test_each_visible_sheet_is_a_label_and_what_is_left_out_is_said(db):
    save(
        ["B1:F1"],
        Orders=[
            [None, "Orders\nof March"],
            [None, "Exported", date(2025, 4, 1)],
            [],
            [None, "id", "customer\nid", "day", "at", "sum"],
            [None, 1, "007", date(2025, 3, 4), datetime(2025, 3, 4), 2.5],
            [None, 2, "007", "#N/A", datetime(2025, 3, 4, 9, 30), "=1+1"],
        ],
        customers=[["id", "name", "active"], ["007", 'Ana, "A"\nB', True]],
        Empty=[],
        Hidden=[["a"], [1]],
    )
    done = db.import_csv("shop.xlsx", foreign_keys="BY=Orders.customer id:Customers")
    assert (done.nodes, done.relationships) == (3, 2)
    assert rows(db, "Orders") == [
        {"id": 1, "customer id": "007", "day": date(2025, 3, 4), "at": datetime(2025, 3, 4), "sum": 2.5},
        {"id": 2, "customer id": "007", "at": datetime(2025, 3, 4, 9, 30)},
    ]
    assert rows(db, "Customers") == [{"id": "007", "name": 'Ana, "A"\nB', "active": True}]
    for said in ("header is line 4", "missing values: D6", "missing values: F6", "`Empty` is empty", "is hidden"):
        assert said in "\n".join(done.notes)
    db.import_csv(nodes={"Shown": "shop.xlsx/Hidden"})
    assert rows(db, "Shown") == [{"a": 1}]


def test_an_ods_file_is_read_with_a_note_on_merged_cells(db):
    cell = '<table:table-cell office:value-type="string"><text:p>{}</text:p></table:table-cell>'
    table = "".join(f"<table:table-row>{cell.format(text)}</table:table-row>" for text in ("name", "Ana"))
    with zipfile.ZipFile("shop.ods", "w") as book:
        book.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        book.writestr("META-INF/manifest.xml", "<manifest:manifest/>")
        book.writestr("content.xml", f'<table:table table:name="Customers">{table}</table:table>')
    assert "any merged cells" in "\n".join(db.import_csv("shop.ods").notes)
    assert rows(db, "Customers") == [{"name": "Ana"}]


def test_merged_cells_name_columns_and_fill_rows(db):
    table = [["Region", "Sales"], [None, "Q1", "Q2"], ["North", 1, 2], [None, 3, 4], [], ["Source: us"]]
    save(["A1:A2", "B1:C1", "A3:A4"], Sheet1=table)
    assert "row 6 follows an empty row" in "\n".join(db.import_csv("shop.xlsx").notes)
    assert rows(db, "Shop")[:2] == [{"Region": "North", "Sales Q1": n, "Sales Q2": n + 1} for n in (1, 3)]


@pytest.mark.parametrize(
    ("table", "path", "cause"),
    [
        ([], "shop.xlsx", "only empty or hidden sheets"),
        ([["a"]], "shop.xlsx/B", "no sheet `B`; it has A"),
        ([*[[]] * 5000, {"XFD": 1}], "shop.xlsx", "column XFD and row 5001"),
    ],
)
def test_a_refusal_names_its_cause(db, table, path, cause):
    save(A=table)
    with pytest.raises(ArgumentError, match=cause):
        db.import_csv(path)


def test_declared_tables_are_read_without_remarks_and_totals(db):
    save(
        Shop=[
            ["remarks", "at", "the", "top"],
            ["item", "price", None, "town"],
            ["tea", 3, None, "Graz"],
            ["Total", 3],
            ["and", "below"],
        ]
    )
    book = openpyxl.load_workbook("shop.xlsx")
    book["Shop"].add_table(Table(displayName="Towns", ref="D2:D3"))
    book["Shop"].add_table(Table(displayName="Prices", ref="A2:B4", totalsRowCount=1))
    book.save("shop.xlsx")
    notes = db.import_csv("shop.xlsx").notes
    assert rows(db, "Shop") == [{"item": "tea", "price": 3}]
    assert rows(db, "ShopTowns") == [{"town": "Graz"}]
    assert "only the declared table A2:B4" in "\n".join(notes)


def test_the_command_refuses_to_double_the_rows_of_an_edited_workbook():
    save(Orders=[["item"], ["tea"]])
    assert memoradb("import", "shop.xlsx").exit_code == 0
    save(Orders=[["item"], ["tea"], ["rice"]])
    assert "could double rows" in str(memoradb("import", "shop.xlsx").exception)
    assert "Added 1 node" in memoradb("import", "shop.xlsx", "--update", "--key", "item").stderr


@pytest.mark.parametrize("word", ["Sheet", "Tabelle"])
def test_like_sheets_with_default_names_all_take_the_name_of_the_file(db, word):
    sheets = {f"{word}{number}": [["id", "name"], [number, "x"]] for number in range(1, 7)}
    save(**sheets, Sheet7=[["source", "target"], [1, 6]])
    assert db.import_csv("shop.xlsx").relationships == 1
    assert [row["id"] for row in rows(db, "Shop")] == [1, 2, 3, 4, 5, 6]
