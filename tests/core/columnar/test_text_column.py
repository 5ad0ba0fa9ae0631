"""Strings from Arrow are logged exactly as their Python values are."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.encoding.serde import encode_packed_column
from memoradb.storage.arrow import column_of

pyarrow = pytest.importorskip("pyarrow")


def assert_like_its_values(array):
    column, plain = column_of(array, "x"), ListColumn(array.to_pylist())
    assert column.values() == plain.values() and repr(column.nulls()) == repr(plain.nulls())
    assert encode_packed_column(column) == encode_packed_column(plain)


@given(st.lists(st.none() | st.text("aé\0😀")), st.sampled_from(["string", "large_string"]), st.integers(0, 3))
def test_any_slice_is_encoded_like_its_values(values, type, start):
    assert_like_its_values(pyarrow.array(values, type)[start : start + 4])


def test_bytes_under_a_null_are_left_out():
    _, offsets, text = pyarrow.array(["a", "hidden", "c"]).buffers()
    assert_like_its_values(pyarrow.Array.from_buffers(pyarrow.string(), 3, [pyarrow.py_buffer(b"\5"), offsets, text]))
