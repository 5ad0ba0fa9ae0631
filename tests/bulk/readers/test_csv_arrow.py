"""Times and lists in CSV are parsed a column at a time, with the results of the scalar parsers."""

import pytest

from memoradb.bulk.mapping.header import Field
from memoradb.bulk.readers.csv.arrow_blocks import ArrowBlocks
from memoradb.bulk.readers.table import Form, Wanted
from memoradb.core.columnar.list_columns import TypedLists
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.text.csv_records import Dialect


def read(field, texts):
    data = "".join(f"1,{text}\n" for text in texts).encode()
    found = ArrowBlocks({1: Wanted(Form.VALUES, field.name, field.column_type)}, 2, Dialect(), ";").columns(data)
    return found and found[0][1]


@pytest.mark.parametrize(
    ("zone", "suffixes"),
    [
        (None, ["+00:00"]),
        (None, [".25-03:30"]),
        (None, [".5+01:00", "-0330", "Z", ".123456789+18", ""]),
        ("+02:00", ["", "Z", "-01:00"]),
        ("Europe/Berlin", [""]),
        ("Europe/Berlin", ["Z"]),
    ],
)
def test_times_equal_those_of_the_scalar_parser(zone, suffixes):
    field = Field("at", type="datetime", options={"timezone": zone} if zone else {})
    texts = [start + suffix for start in ("2024-03-31T02:30:00", "2024-10-27 02:30:00") for suffix in suffixes] * 20
    column = read(field, ["", *texts])
    assert isinstance(column, TemporalColumn)
    assert list(map(str, column.values())) == ["None", *(str(field.column_type.parser(";")(text)) for text in texts)]


@pytest.mark.parametrize(
    "text", ["2023-02-29T00:00+01:00", "2024-01-01T24:00+01:00", "2024-01-01T00:00+19:00", "2024-01-01+01:00"]
)
def test_a_bad_time_leaves_the_block_to_the_reader_that_reports_rows(text):
    assert read(Field("at", type="datetime"), ["2024-01-01T00:00+01:00", text]) is None
    assert read(Field("at", type="datetime"), [text]) is None


@pytest.mark.parametrize(
    ("type", "texts", "lists", "is_typed"),
    [
        ("string", ["a;b", "", '""', ";", '" ä;""a"";"'], [["a", "b"], None, [], ["", ""], [" ä", '"a"', ""]], True),
        ("string", ['""', ""], [[], None], True),
        ("string", ["", ""], [None, None], False),
        ("long", ['""', "1;-2", "", "9223372036854775807"], [[], [1, -2], None, [2**63 - 1]], True),
        ("long", ["1; 2", '""'], [[1, 2], []], False),
        ("long", ["-1;0x10"], [[-1, 16]], False),
        ("double", ["1;0.5", '""', ""], [[1.0, 0.5], [], None], False),
    ],
)
def test_lists_of_strings_or_integers_stay_arrays(type, texts, lists, is_typed):
    column = read(Field("tags", type=type, array=True), texts)
    assert repr(column.values()) == repr(lists)
    assert isinstance(column, TypedLists) == is_typed


@pytest.mark.parametrize("text", ["1;", "1;x", "128", "0xFF", "1.0"])
def test_a_bad_item_leaves_the_block_to_the_reader_that_reports_rows(text):
    assert read(Field("sizes", type="byte", array=True), ["1;2", '""', text]) is None
