"""Every reader of tables keeps the rules in ``readers/table.py``."""

from contextlib import ExitStack
from itertools import chain

import pytest

from memoradb.bulk.files import text_blocks
from memoradb.bulk.readers.arrow import tables
from memoradb.bulk.readers.documents import DocumentReader
from memoradb.bulk.readers.table import Expectation, Form, Scan, Wanted
from memoradb.bulk.values.column_types import ColumnType
from memoradb.core.errors import ArgumentError
from tests.bulk.saved_tables import SAVERS, open_table, reader_classes

ROWS = [{"id": i, "name": f"name {i}", "kind": "ab"[i % 2], "unused": "x"} for i in range(100)]
ID, NAME, KIND = range(3)
SELECTION = {ID: Wanted(Form.IDS, "id"), NAME: Wanted(Form.VALUES, "name"), KIND: Wanted(Form.NAMES, "kind")}


@pytest.fixture
def resources(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 500)
    monkeypatch.setattr(tables, "PART_ROWS", 17)
    with ExitStack() as stack:
        yield stack


@pytest.fixture(params=SAVERS)
def opened(request, resources):
    return open_table(request.param, ROWS, resources)


@pytest.fixture
def table(opened):
    return opened[1]


def cells_of(batch):
    """Return a batch's columns as lists, by their position."""
    names = {
        place: [choice.options[0 if choice.codes is None else choice.codes[row]] for row in range(batch.count)]
        for place, choice in batch.names.items()
    }
    ids = {place: keys.texts() for place, keys in batch.ids.items()}
    return names | ids | {place: column.values() for place, column in batch.values.items()}


def test_every_reader_is_tested(resources):
    """Documents have only their own two tables, so ``test_documents`` checks that reader."""
    assert {type(open_table(form, ROWS, resources)[0]) for form in SAVERS} == reader_classes() - {DocumentReader}


def test_all_rows_come_once_and_in_order_in_the_forms_that_were_asked_for(table):
    assert list(table.columns) == list(ROWS[0])
    batches = [cells_of(batch) for batch in table.read(SELECTION)]
    assert {place: list(chain.from_iterable(batch[place] for batch in batches)) for place in SELECTION} == {
        ID: [str(row["id"]) for row in ROWS],
        NAME: [row["name"] for row in ROWS],
        KIND: [(row["kind"],) for row in ROWS],
    }


@pytest.mark.parametrize("form", Form)
def test_a_batch_has_only_the_selected_columns(table, form):
    for batch in table.read({NAME: Wanted(form, "name")}):
        assert cells_of(batch).keys() == {NAME} and not batch.unlisted


def test_a_table_gives_the_same_batches_again_and_beside_other_selections(table):
    selections = [SELECTION, {NAME: Wanted(Form.IDS, "name")}]
    together = list(table.read_together(selections))
    for number, selection in enumerate(selections):
        alone = list(map(cells_of, table.read(selection)))
        assert alone == [cells_of(batch) for owner, batch in together if owner == number]


def test_rows_that_are_counted_fall_into_the_same_batches_for_every_selection(table):
    counted = Scan(counts_rows=True)
    assert [batch.count for batch in table.read(SELECTION, counted)] == [
        batch.count for batch in table.read({ID: SELECTION[ID]}, counted)
    ]


def test_the_sizes_of_the_batches_add_up_to_that_of_the_table(table):
    assert sum(batch.size for batch in table.read(SELECTION)) == table.size > 0


def test_each_row_has_its_own_place_and_shows_its_cells(table):
    described = [batch.describe(row, "why") for batch in table.read(SELECTION) for row in range(batch.count)]
    lines = [bad.line for bad in described]
    assert lines == sorted(set(lines))
    for bad, row in zip(described, ROWS, strict=True):
        assert "things" in bad.file and bad.reason == "why" and row["name"] in bad.row


@pytest.mark.parametrize("form", SAVERS)
def test_the_options_on_missing_values_and_spaces_apply(resources, form):
    _, table = open_table(form, [{"a": " x "}, {"a": "none"}], resources, null=["none"], trim=True)
    (batch,) = table.read({0: Wanted(Form.VALUES, "a")})
    assert batch.values[0].values() in (["x", None], ["x"])  # a line of CSV that is left empty is no row


@pytest.mark.parametrize("form", sorted(SAVERS.keys() - {"jsonl"}))
def test_a_type_is_applied_and_a_misfit_is_a_bad_row(resources, form):
    """A plan cannot give a type to JSON, which has its own."""
    _, table = open_table(form, [{"a": "30"}, {"a": "x"}], resources)
    (batch,) = table.read({0: Wanted(Form.VALUES, "a", ColumnType("int"))})
    assert batch.values[0].values() == [30] and len(batch.unparsable) == 1


def test_a_missing_table_is_refused_by_its_name(opened):
    with pytest.raises(ArgumentError, match="absent"):
        opened[0].open(["absent"], Expectation())
