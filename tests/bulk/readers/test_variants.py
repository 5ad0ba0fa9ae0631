"""Ordinary variants of one table give the clean table's graph in each format, and no guess drops or changes a value."""

import csv
import json
from datetime import date
from decimal import Decimal
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, QueryWarning, TooManyBadRows, TypeMismatch
from tests.bulk.graph_content import content
from tests.cli.command import memoradb as command

HEADER = ["shop", "country", "sales", "opened"]
ROWS = [["Ada", "NA", 10, date(2020, 1, 13)], ["Total", "SE", None, None], ["Cy", "NA", 20, date(2021, 5, 14)]]
LONG = [Decimal("1234567890.123456789012345678"), Decimal("1234567890.123456789012345679"), Decimal("0.5"), None]


def marked(mark):
    return [HEADER, *([mark if cell is None else cell for cell in row] for row in ROWS)]


VARIANTS = {
    **{f"the mark {mark}": marked(mark) for mark in ("NA", "n/a", "NULL", "\\N", "#N/A", "NaN")},
    "short rows": [HEADER, ROWS[0], ROWS[1][:2], ROWS[2]],
    "a total": [HEADER, *ROWS, ["Total", None, 30, None]],
    "a short total after marks": [*marked("NA"), ["Grand total:", None, 30]],
    "a title": [["Shops"], [], HEADER, *ROWS],
    "row numbers from 0": [[None, *HEADER], *([number, *row] for number, row in enumerate(ROWS))],
    "row numbers from 1": [[None, *HEADER], *([number, *row] for number, row in enumerate(ROWS, 1))],
    "dates with the day first": [HEADER, *([*row[:3], row[3] and f"{row[3]:%d.%m.%Y}"] for row in ROWS)],
}
WRITERS = {
    "commas": {},
    "semicolons": {"delimiter": ";"},
    "tabs": {"delimiter": "\t"},
    "quotes": {"quoting": csv.QUOTE_NOTNULL},
}


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(rows, form="commas"):
    if form == "workbook":
        workbook = pytest.importorskip("openpyxl").Workbook()
        list(map(workbook.active.append, rows))
        workbook.save("shops.xlsx")
        return "shops.xlsx"
    with open("shops.csv", "w", newline="") as file:
        csv.writer(file, **WRITERS[form]).writerows(rows)
    return "shops.csv"


def graph_of(path):
    with memoradb.open(None) as db:
        db.import_csv(nodes={"Shop": path})
        return content(db)


def properties(db):
    return db.execute("MATCH (n) RETURN properties(n) AS p ORDER BY id(n)").column("p")


@pytest.mark.parametrize("form", [*WRITERS, "workbook"])
@pytest.mark.parametrize("variant", VARIANTS)
def test_a_variant_gives_the_graph_of_the_clean_file(reader, variant, form):
    assert graph_of(save(VARIANTS[variant], form)) == graph_of(save([HEADER, *ROWS]))


@pytest.mark.parametrize("late", [0, 3_000])
def test_a_mark_is_missing_among_the_numbers_of_json_and_stays_among_texts(db, late):
    rows = [{"age": 36, "country": "SE"}] * (late + 1) + [{"age": "NA", "country": "NA"}]
    Path("t.json").write_text(json.dumps(rows))
    assert "in `age`, 'NA' is read as a missing value" in "".join(db.import_jsonl("t.json").notes)
    assert properties(db)[-2:] == [rows[0], {"country": "NA"}]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (",sales\n2021,20\n2022,15\n", [{"column_1": 2021, "sales": 20}, {"column_1": 2022, "sales": 15}]),
        (",n\n" + "".join(f"{i},1\n" for i in (*range(50), 70)), [{"column_1": 70, "n": 1}]),
        ("shop,n\nA,10\nB,20\nTotal,31\n", [{"shop": "Total", "n": 31}]),
        ("shop,n\nA,10\nTotal,10\n", [{"shop": "Total", "n": 10}]),
        ("shop;n\nA;1,50 €\nB;2,25 €\nSumme;3,75 €\n", [{"shop": "B", "n": 2.25}]),
        ("country,2020,2021\nSE,1,2\n", [{"country": "SE", "2020": 1, "2021": 2}]),
        ("country,1990,2010,2015\nSE,1,2,3\n", [{"country": "SE", "1990": 1, "2010": 2, "2015": 3}]),
        ("1,name\nx,Ada\n", [{"1": "x", "name": "Ada"}]),
        ("id,2\n1,3\n", [{"id": 1, "2": 3}]),
    ],
)
def test_what_only_resembles_a_counter_a_total_or_data_is_read_as_what_it_is(db, reader, text, expected):
    Path("t.csv").write_text(text, "utf-8")
    db.import_csv(nodes="t.csv")
    assert properties(db)[-len(expected) :] == expected


@pytest.mark.parametrize(
    "text", ["1,Ada,36\n2,Bo,29\n", "Ada,1815,1852\nBo,1900,1980\n", "Ada,2020-01-01\nBo,2021-01-01\n"]
)
def test_a_doubtful_first_line_is_refused_with_the_option_that_settles_it(db, text):
    Path("t.csv").write_text(text)
    with pytest.raises(ArgumentError, match="not like a header") as raised:
        db.import_csv(nodes="t.csv")
    assert "skip_lines=0" in raised.value.hint and db.import_csv(nodes="t.csv", skip_lines=0).nodes == 1
    assert "--skip-lines 0" in str(command("import", "--data", "d", "t.csv").exception)


def test_a_short_row_that_ends_the_file_without_a_line_end_was_cut_off(db, reader):
    Path("t.csv").write_text("a,b,c\nx,y,z\nu,v")
    with pytest.raises(TooManyBadRows, match="2 fields where the header has 3"):
        db.import_csv(nodes="t.csv")


@pytest.mark.parametrize(
    ("index", "is_kept"), [([0, 1, 2], False), ([2021, 2022, 2024], True), (range(2021, 2024), True)]
)
def test_an_unnamed_index_in_parquet_goes_only_if_it_counts_the_rows(db, index, is_kept):
    pytest.importorskip("pandas").DataFrame({"n": [5, 6, 7]}, index).to_parquet(
        "t.parquet", index=None if is_kept else True
    )
    db.import_tables(nodes="t.parquet")
    assert [len(row) for row in properties(db)] == [1 + is_kept] * 3


def test_long_decimals_make_their_whole_column_text_in_every_part_and_at_every_depth(db):
    pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    Path("t").mkdir()
    for number, values in enumerate((LONG[2:], LONG[:2])):
        long = pyarrow.array(values, pyarrow.decimal128(38, 18))
        short = pyarrow.array([Decimal("1.5")] * 2, long.type)
        nested = pyarrow.StructArray.from_arrays([long], ["x"])
        parquet.write_table(pyarrow.table({"v": long, "w": short, "s": nested}), f"t/part-{number}.parquet")
    assert "the decimals in `v`" in "".join(db.import_tables(nodes={"T": "t"}).notes)
    found = properties(db)
    assert [row.get("v") for row in found] == ["0.5", None, *map(str, LONG[:2])]
    assert {row["w"] for row in found} == {1.5} and found[-1]["s.x"] == str(LONG[1])


def test_a_long_decimal_is_spelled_alike_at_every_depth(db):
    pyarrow = pytest.importorskip("pyarrow")
    kind, values = pyarrow.decimal128(38, 18), [LONG[0], Decimal("0.00000001")]
    columns = {
        "s": pyarrow.array([None, *({"x": value} for value in values)], pyarrow.struct([("x", kind)])),
        "l": pyarrow.array([values, None, values], pyarrow.list_(kind)),
    }
    db.import_tables(nodes={"T": pyarrow.table(columns).slice(1)})
    texts = [str(LONG[0]), "0.00000001"]
    assert properties(db) == [{"s.x": texts[0]}, {"s.x": texts[1], "l": texts}]


@pytest.mark.parametrize("way", ["lists", "frame", "stream", "parquet"])
def test_the_methods_for_one_table_keep_long_decimals_too_and_a_parameter_is_refused(db, way):
    table = pytest.importorskip("pyarrow").table({"v": LONG})
    load = {
        "lists": lambda: db.import_nodes("T", {"v": LONG}),
        "frame": lambda: db.import_nodes("T", table),
        "stream": lambda: db.import_arrow(table.to_reader(), label="T"),
        "parquet": lambda: db.import_parquet(table, label="T"),
    }[way]
    with pytest.warns(QueryWarning, match="stored as text"):
        load()
    assert [row.get("v") for row in properties(db)] == [*map(str, LONG[:3]), None]
    with pytest.raises(TypeMismatch, match="would round"):
        db.execute("RETURN $rows", {"rows": table})


@pytest.mark.parametrize("missing", ["NA", ""])
def test_a_first_row_with_a_missing_value_is_not_taken_for_a_header(db, missing):
    Path("t.csv").write_text(f"Ada,36,{missing}\nBo,29,70\n")
    with pytest.raises(ArgumentError, match="not like a header"):
        db.import_csv("t.csv")


def test_the_method_for_parquet_names_that_for_csv(db):
    pytest.importorskip("pyarrow")
    Path("t.csv").write_text("name\nAda\n")
    with pytest.raises(ArgumentError, match="import_csv"):
        db.import_tables(nodes="t.csv")
