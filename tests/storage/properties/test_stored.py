"""A column goes through checkpoints of both formats, and an unchanged one costs them nothing."""

import pytest
from pyroaring import BitMap

from memoradb.core.columns import lift
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.overwrites import Overwrites
from memoradb.storage.properties.stored import ColumnPin, load_column
from memoradb.storage.properties.values import Values
from tests.storage.internals import as_written
from tests.storage.work import calls_to

COUNT = 600
"""The values of a column that has sections of its own."""
FAR = 50_000


def large(start=0):
    column = PropertyColumn()
    column.append(start, lift(list(range(COUNT))))
    return column


def checkpoint(column, is_dense=False):
    pin = ColumnPin("p", column, 0, is_dense)
    sections = as_written(pin.dump())
    pin.installed(sections)
    return sections


def reopened(column, is_dense=False):
    found = PropertyColumn()
    load_column(found, "p", checkpoint(column, is_dense))
    return found


def test_the_owners_are_stored():
    found = reopened(large(start=5))
    assert found.is_surveyed and found.owners == BitMap(range(5, 5 + COUNT))


def test_the_dense_format_has_no_owners_even_after_a_checkpoint_that_had():
    *_, head = checkpoint(reopened(large()), is_dense=True)
    assert not head.arrays and set(head.metadata) == {"form", "length"}


@pytest.mark.parametrize("was_dense", [False, True])
@pytest.mark.parametrize("is_dense", [False, True])
def test_a_listed_slot_keeps_its_value_from_any_format_to_any(was_dense, is_dense):
    column = reopened(large(), was_dense)
    column.append_one(FAR, -1)
    found = reopened(column, is_dense)
    assert [found.newest(slot) for slot in (7, COUNT, FAR)] == [7, None, -1]


def test_a_column_without_known_owners_never_counts_as_stored():
    column = reopened(large(), is_dense=True)
    checkpoint(column)
    assert column.stored is None


def test_an_unchanged_column_is_not_pinned_again():
    column = large()
    assert [calls_to(Values.pin, checkpoint, column) for _ in range(2)] == [1, 0]


def test_undo_is_not_searched_without_a_write_after_the_pin():
    assert calls_to(Overwrites.since, checkpoint, large()) == 0


def test_a_column_does_not_adopt_the_files_of_its_dense_copy():
    column = large(start=FAR)
    checkpoint(column, is_dense=True)
    assert column.layout.values.file_bytes == 0


@pytest.mark.parametrize(("length", "has_sections"), [(10, False), (100_000, True)])
def test_a_single_value_gets_sections_of_its_own_if_it_is_large(length, has_sections):
    column = PropertyColumn()
    column.append_one(0, "x" * length)
    assert bool(checkpoint(column)) == has_sections
