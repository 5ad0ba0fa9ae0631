"""Files as people save them give the graph of a clean file, and say what was found out."""

import gzip
import zipfile
from datetime import date, datetime
from pathlib import Path

import pytest

from memoradb.bulk.files import text_blocks
from memoradb.core.errors import ArgumentError, TooManyBadRows

CLEAN = "id,prénom,age\n1,Zoë,34\n2,René,\n"
PEOPLE = [{"id": 1, "prénom": "Zoë", "age": 34}, {"id": 2, "prénom": "René"}]


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def properties(db):
    return db.execute("MATCH (n) RETURN properties(n) AS p ORDER BY id(n)").column("p")


def load(db, content, **options):
    Path("n.csv").write_bytes(content if isinstance(content, bytes) else content.encode())
    return "\n".join(db.import_csv(nodes={"P": "n.csv"}, append=True, **options).notes)


@pytest.mark.parametrize(
    ("content", "said"),
    [
        (CLEAN.encode("utf-8-sig"), "id:long, prénom:string, age:long"),
        *((CLEAN.replace(",", mark), f"delimiter is {mark!r}") for mark in ";\t|"),
        *((CLEAN.encode(name), name.upper()) for name in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")),
        (gzip.compress(CLEAN.encode("utf-16"), mtime=0), "UTF-16"),
        *((CLEAN.replace("\n", end), "(CR)") for end in ("\r", "\r\r\n")),
        (CLEAN.replace("34\n", "34\r"), "(CR)"),
        (CLEAN.replace(",", " , ").replace("Zoë", '"Zoë"'), "spaces"),
        ('"id"; "prénom "; "age"\n"1"; "Zoë"; "34"\n"2"; "René"; ""\n""; ""; ""\n', "empty rows"),
        ("'id','prénom','age'\n1,'Zoë',34\n2,'René',\n", "single quotes"),
        (CLEAN + ",,\r\n  \n,,", "empty rows"),
        (CLEAN.replace("\n2", '\n\ufeff"id","prénom","age"\n2'), "repeat the header"),
        (CLEAN.replace("\n", ",,\n"), "column 4 has no name"),
        (",id,prénom,age\n0,1,Zoë,34\n1,2,René,\n", "counts the rows"),
        *((above + CLEAN, "header is line") for above in ("sep=,\n", "Staff,,\n,,\n", "# From HR\n", "Staff\n\n")),
    ],
)
def test_a_variant_gives_the_same_graph_and_is_named(db, reader, content, said):
    assert said in load(db, content)
    assert properties(db) == PEOPLE


@pytest.mark.parametrize(
    ("content", "way"),
    [
        ("name\nМосква\n".encode("cp1251"), "cp1251 gives 'Москва'"),  # noqa: RUF001
        ("name\nWałęsa\n".encode("cp1250"), "cp1250 gives 'Wałęsa'"),
        (CLEAN.encode("mac-roman"), "mac-roman gives 'prénom'"),
        (CLEAN.encode() + b"3,Zo\xeb,\n", "line 4: the text is not UTF-8 at 'Zo\ufffd'.*\n.*some damage, utf-8"),
        (CLEAN.encode("cp1252"), "pass `encoding`: cp1252 gives 'prénom'"),
        (b"PK\x03\x04", "spreadsheet"),
        ("Staff,,\n" + CLEAN, "skip_lines=1"),
        ("Staff\n" + CLEAN.replace(",", ";"), "skip_lines=1"),
        ('a,b\n1,"x \\"y\\""\n', "backslash"),
    ],
)
def test_an_unclear_file_is_refused_with_the_way_out(db, content, way):
    with pytest.raises(ArgumentError, match=way):
        load(db, content)


def test_a_code_page_is_refused_before_any_row_is_stored_however_late_it_shows(db, monkeypatch):
    monkeypatch.setattr("memoradb.bulk.files.text_blocks.BLOCK_BYTES", 1 << 14)
    with pytest.raises(ArgumentError, match="line 20002: the text is not UTF-8"):
        load(db, ("id:ID,name\n" + "".join(f"{n},Ada\n" for n in range(20_000)) + "x,Doğan\n").encode("cp1254"))
    assert not properties(db)


def test_a_damaged_row_is_a_bad_row_if_utf8_is_named(db):
    load(db, CLEAN.encode("utf-8-sig") + b"3,Zo\xeb,\n", encoding="utf-8", bad_tolerance=1)
    assert properties(db) == PEOPLE


@pytest.mark.parametrize("header", ["id:ID, name, :LABEL", "id:ID ,name ,:LABEL ", "id : ID, name, : LABEL"])
def test_spaces_do_not_change_what_a_header_means(db, header):
    load(db, header + "\n1, Ana, Guest\n")
    assert db.execute("MATCH (n:Guest) RETURN properties(n)").value() == {"id": "1", "name": "Ana"}


def test_quoted_text_is_never_tidied_and_lines_keep_their_numbers(db, reader):
    text = ' x\n,\nid,text\n,NULL, "" '
    assert "span lines" in load(db, f'id, text\n,\n1, "{text}"\n2, NULL\n', null="NULL")
    assert properties(db) == [{"id": 1, "text": text.replace('""', '"')}, {"id": 2}]
    with pytest.raises(TooManyBadRows, match=r"n\.csv:5: "):
        load(db, "# title\nid,text\n,\nid,text\n1,2,3\n")


def test_points_that_may_group_thousands_are_not_guessed(db):
    assert "because of '2.900'" in load(db, "a;b\n2.900;2.9\n")
    assert properties(db) == [{"a": "2.900", "b": 2.9}]


def test_options_win_over_detection(db):
    assert "`delimiter`" in load(db, "a;b\n1;2\n", delimiter=",")
    load(db, 'a:int[];b\n"1;2";3\n', delimiter=";", guess_types=True)
    load(db, "x,y\na, b\n1, 2\n", guess_types=False, trim=False, skip_lines=1)
    assert properties(db) == [{"a;b": "1;2"}, {"a": [1, 2], "b": 3}, {"a": "1", "b": " 2"}]


@pytest.mark.parametrize("block_bytes", [4, 1000])
def test_guessed_types_lose_nothing(db, reader, monkeypatch, block_bytes):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", block_bytes)
    typed = [(1, -(10**17)), (1.5, 0.1 + 0.2), (True, False), (date.min, date.max), (datetime.min, datetime.max)]
    texts = [("1", late) for late in ("007", "+46", "9" * 20, "unknown", "12E3", "0x1F", "1.0e999", "0." + "1" * 20)]
    texts += [("9007199254740993", "0.5"), ("2023-02-28", "2023-02-29")]
    rows = list(zip(*typed, *texts, strict=True))
    names = [f"c{i}" for i in range(len(rows[0]))]
    assert "stays text because of '007'" in load(db, "".join(",".join(map(str, r)) + "\n" for r in (names, *rows)))
    assert properties(db) == [dict(zip(names, row, strict=True)) for row in rows]


def test_asking_for_guesses_settles_points_and_still_reads_decimal_commas(db):
    load(db, "id:ID;price;weight\n1;99,25;1.234\n", guess_types=True)
    assert properties(db) == [{"id": "1", "price": 99.25, "weight": 1.234}]


@pytest.mark.parametrize("block_bytes", [4, 1000])
@pytest.mark.parametrize(
    ("delimiter", "texts", "values", "said"),
    [
        (";", ["7", "1,234", "-99,25", "10.500,75", "1\xa0000,5"], [7.0, 1.234, -99.25, 10500.75, 1000.5], "decimal"),
        (",", ["7", "1,234", " 10,500.75"], [7.0, 1234.0, 10500.75], "commas between thousands"),
        (",", ["1.2.2024", "03.04.1999"], [date(2024, 2, 1), date(1999, 4, 3)], "the day first"),
        (",", ["01/02/2024", "13/02/2024"], [date(2024, 2, 1), date(2024, 2, 13)], "the day first"),
        (",", ["1/2/2024", "2/13/2024"], [date(2024, 1, 2), date(2024, 2, 13)], "the month first"),
        (",", ["2024/8/15"], [date(2024, 8, 15)], "the year first"),
        (
            ";",
            ["15.08.2024 9:05", "1.1.2999 0:00:01"],
            [datetime(2024, 8, 15, 9, 5), datetime(2999, 1, 1, 0, 0, 1)],
            "",
        ),
        (
            ",",
            ["7", "$692.16", "$1,015.08", "-$5", "($2.50)", " $ -  "],
            [7.0, 692.16, 1015.08, -5.0, -2.5, 0.0],
            "of $",
        ),
        (",", ["$1,234", "$5"], [1234.0, 5.0], "amounts of $, with decimal points"),
        (";", ["5 €", "1.234,50\xa0€"], [5.0, 1234.5], "amounts of €, with decimal commas"),
        (",", ["EUR 5", "EUR 12"], [5.0, 12.0], "amounts of EUR"),
        (",", ["12%", "-0.7 %", "+100%"], [0.12, -0.007, 1.0], "fractions"),
        (";", ["12,5%"], [0.125], "fractions"),
        (",", ["21 Mar 2019", "1-SEPT-2020"], [date(2019, 3, 21), date(2020, 9, 1)], "names of months"),
        (",", ["Monday, March 3rd, 2025", "Dec. 1 2020"], [date(2025, 3, 3), date(2020, 12, 1)], "names of months"),
        (
            ",",
            ["3/21/2025 2:30 PM", "3/4/2025 12:05 am"],
            [datetime(2025, 3, 21, 14, 30), datetime(2025, 3, 4, 0, 5)],
            "",
        ),
        (",", ["1.234", "12"], [1.234, 12.0], "if the point in 1.234 separates thousands"),
        (",", ["$5", "€6"], None, "mixes $ and €"),
        (",", ["1.234 €"], None, "stays text"),
        (",", ["0.5", "12%"], None, "stays text"),
        (",", ["$5", "free"], None, "because of 'free'"),
        (",", ["30 Feb 2019"], None, "stays text"),
        (",", ["21-Mar-19"], None, "stays text"),
        (",", ["3/4/2025 2:30 PM"], None, 'dates="day-first" or dates="month-first"'),
        (";", ["1,234", "2,500"], None, "stays text"),
        (";", ["555 123 456", "12"], None, "stays text"),
        (";", ["1,5", "2.5"], None, "stays text"),
        (";", ["1234567890123456", "0,5"], None, "stays text"),
        (";", ["0,5", "1234567890123,456"], None, "stays text"),
        (",", ["1,2", "3,4"], None, "stays text"),
        (",", ["100,200,300"], None, "stays text"),
        (",", ["01/02/2024", "03/04/2024"], None, "stays text"),
        (",", ["13/02/2024", "02/13/2024"], None, "stays text"),
        (",", ["13.02.2024", "30.02.2024"], None, "stays text"),
    ],
)
def test_local_spellings_are_read_if_only_one_fits(
    db, reader, monkeypatch, block_bytes, delimiter, texts, values, said
):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", block_bytes)
    rows = [f'{i}{delimiter}"{text}"\n' for i, text in enumerate(texts)]
    assert said in load(db, "".join([f"id{delimiter}x\n", *rows, f"99{delimiter}\n"]))
    found = [node.get("x") for node in properties(db)]
    assert found == [*(values or texts), None] and (type(found[0]) is float) == (type((values or texts)[0]) is float)


@pytest.mark.parametrize("path", ["parts", "parts/p-*.csv", r"parts/p-\d+.csv", "all.zip", "all.zip/parts/p-*"])
def test_folders_patterns_and_archives(db, path):
    parts = {"p-1.csv": "", "p-2.csv": "id,prénom,age\n1,Zoë,34\n", "p-10.csv": '"prénom";"id"\nRené;2\n'}
    Path("parts").mkdir()
    with zipfile.ZipFile("all.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in (parts | {"_SUCCESS": "", "._p-2.csv": "\0", "README": "Hello"}).items():
            Path("parts", name).write_text(text, "utf-8")
            archive.write(f"parts/{name}")
    db.import_csv(nodes=path)
    assert properties(db) == PEOPLE


def test_a_part_with_another_header_is_not_read_as_data(db):
    Path("1.csv").write_text("id,name\n1,Ana\n")
    Path("2.csv").write_text("id,town\n2,Lund\n")
    db.import_csv(nodes="*.csv")
    assert properties(db) == [{"id": 1, "name": "Ana"}, {"id": 2, "town": "Lund"}]


@pytest.mark.parametrize(("dates", "day"), [("day-first", date(2025, 4, 3)), ("month-first", date(2025, 3, 4))])
def test_an_option_settles_unclear_dates(db, dates, day):
    load(db, "a,b\n3/4/2025,13/4/2025\n", dates=dates)
    assert properties(db) == [{"a": day, "b": date(2025, 4, 13)}]


def test_a_file_alone_is_enough_and_messages_name_arguments(db):
    Path("order_lines.csv").write_text(CLEAN, "utf-8")
    notes = "\n".join(db.import_csv("order_lines.csv").notes)
    assert db.execute("MATCH (n:OrderLines) RETURN count(n)").value() == 2
    assert "(:OrderLines)" in notes and "guess_types=False" in notes and "--" not in notes
    with pytest.raises(ArgumentError, match=r"There is no file missing\.csv"):
        db.import_csv("missing.csv")


def test_serial_days_get_a_note(db):
    assert "`Order Date` is read as numbers" in load(db, "Order Date,n\n43545,43545\n")
