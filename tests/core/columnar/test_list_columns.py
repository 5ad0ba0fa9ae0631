"""Typed lists have the values of the column that they were made from, also after encoding."""

import contextlib

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import CodedLists, ConstantColumn, ListColumn, RaggedColumn, StringColumn, lift
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.columnar.list_columns import ITEMS_MAX, is_typed_list, typed_lists
from memoradb.core.encoding.serde import decode_column, encode_typed_lists
from memoradb.core.errors import CorruptionError
from memoradb.core.scalars.stored_equality import are_same, is_same
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN

ITEMS = st.sampled_from([st.text(max_size=2), st.integers(INTEGER_MIN, INTEGER_MAX), st.integers(-2, 200)])
LISTS = ITEMS.flatmap(lambda items: st.lists(st.none() | st.lists(items, max_size=4), min_size=1, max_size=8)).filter(
    lambda lists: any(value is not None for value in lists)
)


@given(LISTS, st.data())
def test_lists_survive_in_every_form_and_in_the_log(lists, data):
    rows = np.array(data.draw(st.lists(st.integers(0, len(lists) - 1), min_size=1, max_size=6)))
    whole = typed_lists(ListColumn(lists))
    for column in (whole, whole.slice(rows[0], len(lists)), whole.copied(rows), CodedLists(rows, whole)):
        if (found := typed_lists(column)) is None:
            assert set(column.values()) == {None}
        else:
            assert found.values() == decode_column(encode_typed_lists(found)).values() == column.values()


@given(LISTS, st.data())
def test_a_cut_or_flipped_encoding_is_corrupt_or_has_values(lists, data):
    encoded = bytearray(encode_typed_lists(typed_lists(ListColumn(lists))))
    place = data.draw(st.integers(0, len(encoded) - 1))
    with pytest.raises(CorruptionError):
        decode_column(bytes(encoded[:place]))
    encoded[place] ^= 1 << data.draw(st.integers(0, 7))
    with contextlib.suppress(CorruptionError):
        column = decode_column(bytes(encoded))
        assert len(column.values()) == len(column)


def test_codes_that_are_wider_than_a_dictionary_s_are_corrupt():
    encoded = encode_typed_lists(typed_lists(ListColumn([["a"]])))
    with pytest.raises(CorruptionError, match="width"):
        decode_column(encoded[:-2] + bytes([8, 0, 0, 0, 0, 1, 0, 0, 0]))


@given(LISTS, LISTS)
def test_arrays_compare_as_their_lists_do(ones, others):
    pairs = [*zip(ones, others, strict=False), *zip(ones, ones, strict=True)]
    columns = [ListColumn(list(side)) for side in zip(*pairs, strict=True)]
    assert are_same(*(typed_lists(column) or column for column in columns)).tolist() == [is_same(*two) for two in pairs]


@pytest.mark.parametrize("odd", [[True], [1.0], [1, "a"], ["a", None], [["a"]], "a", 0, ["a"] * (ITEMS_MAX + 1)])
def test_one_other_value_keeps_a_column_untyped(odd):
    assert not is_typed_list(odd)
    for column in (ListColumn([odd, []]), ListColumn([["a"], odd]), ListColumn([[1], odd]), ConstantColumn(odd, 2)):
        assert typed_lists(column) is None


@pytest.mark.parametrize("items", [[1, None], [1.5, 2.0], [True, False]])
def test_arrays_of_other_items_stay_untyped(items):
    assert typed_lists(RaggedColumn(np.array([0, 2]), lift(items))) is None


def test_neither_unused_strings_nor_the_items_under_a_null_are_encoded():
    items = StringColumn(np.array([2, 1], np.int32), DerivedDictionary(["unused", "hidden", "shown"]))
    for mask, expected in ((None, [["shown"], ["hidden"]]), (np.array([False, True]), [["shown"], None])):
        encoded = encode_typed_lists(typed_lists(RaggedColumn(np.arange(3), items, mask)))
        assert decode_column(encoded).values() == expected
        assert b"unused" not in encoded and (b"hidden" in encoded) == (mask is None)
