"""A layout finds rows cheaply, and a copy into a new one takes only the values."""

import numpy as np
import pytest
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.temporal.datetimes import Date, at_instant
from memoradb.storage.properties.forms import Form
from memoradb.storage.properties.layout import Layout
from memoradb.storage.properties.row_map import RowMap
from memoradb.storage.properties.values import Values
from tests.storage.work import calls_to
from tests.storage.workload import slots


def filled(form, *batches):
    layout, start = Layout.of(BitMap(range(sum(map(len, batches))))), 0
    for batch in batches:
        layout.fill(np.arange(start, start + len(batch)), batch, form)
        start += len(batch)
    return layout


@pytest.mark.parametrize("owners", [[0, 1], [900, 901], [0, 900]])
def test_a_read_gathers_the_values_once(owners):
    assert calls_to(Values.gather, Layout.of(BitMap(owners)).gather, np.array(owners)) == 1


def test_slots_in_the_window_are_not_searched_among_the_listed_ones():
    rows = RowMap(0, 5, slots(900), slots(5)).rows
    assert [calls_to(np.ndarray.searchsorted, rows, slots(0, slot)) for slot in (4, 900)] == [0, 1]


@pytest.mark.parametrize(("stop", "width"), [(5, 10), (20, 20), (9_000, 10)])
def test_a_window_never_shrinks_and_grows_only_while_it_is_dense(stop, width):
    layout = Layout(RowMap(0, 10))
    assert layout.covers(0, stop, 10) == (stop <= width)
    assert layout.rows.width == width


def test_nulls_overwrite_a_run_of_values():
    layout = filled(Form.INTEGER, lift([1, 2, 3]))
    layout.write(slots(0, 1), ListColumn([None, None]), 3)
    assert list(layout.gather(np.arange(3)).values()) == [None, None, 3]


@pytest.mark.parametrize(
    ("old", "batches", "new"),
    [
        (Form.INTEGER, [[None, None], [1, 2]], Form.INTEGER),
        (Form.INTEGER, [[1, "a"], [2, "b"]], Form.INTEGER),
        (Form.INTEGER, [[True, "a"]], Form.LIST),
        (Form.LIST, [[[0.5] * 8, 1, 2]], Form.INTEGER),
    ],
)
def test_a_copy_keeps_a_typed_form_if_some_values_fit_it(old, batches, new):
    layout, expected = filled(old, *map(ListColumn, batches)), [value for batch in batches for value in batch]
    assert layout.values.form is new
    assert list(layout.gather(np.arange(len(expected))).values()) == expected


def test_a_copy_leaves_unused_zones_behind():
    moments = lift([at_instant(0, 3_600 * hours) for hours in range(1, 9)])
    assert len(filled(Form.DATETIME, moments.take(slots(0, 1))).values.state.zones.entries()) < 4


@pytest.mark.parametrize(("form", "value"), [(Form.INTEGER, 1), (Form.DATE, Date(1))])
def test_numbers_and_dates_are_copied_as_arrays(form, value):
    assert calls_to(lift, filled, form, lift([value] * 9)) == 0
