"""A column goes through checkpoints, and an unchanged one costs them nothing."""

import pytest
from pyroaring import BitMap

from memoradb.core.columnar.columns import lift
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


def checkpoint(column):
    pin = ColumnPin("p", column, 0)
    sections = as_written(pin.dump())
    pin.installed(sections)
    return sections


def reopened(column):
    found = PropertyColumn()
    load_column(found, "p", checkpoint(column))
    return found


def test_the_owners_are_stored():
    found = reopened(large(start=5))
    assert found.is_surveyed and found.owners == BitMap(range(5, 5 + COUNT))


def test_a_listed_slot_keeps_its_value():
    column = reopened(large())
    column.append_one(FAR, -1)
    found = reopened(column)
    assert [found.newest(slot) for slot in (7, COUNT, FAR)] == [7, None, -1]


def test_an_unchanged_column_is_not_pinned_again():
    column = large()
    assert [calls_to(Values.pin, checkpoint, column) for _ in range(2)] == [1, 0]


def test_undo_is_not_searched_without_a_write_after_the_pin():
    assert calls_to(Overwrites.since, checkpoint, large()) == 0


@pytest.mark.parametrize(("length", "has_sections"), [(10, False), (100_000, True)])
def test_a_single_value_gets_sections_of_its_own_if_it_is_large(length, has_sections):
    column = PropertyColumn()
    column.append_one(0, "x" * length)
    assert bool(checkpoint(column)) == has_sections
