"""The order of a dictionary's strings."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar import encoded_order
from memoradb.storage.properties import string_order
from memoradb.storage.properties.dictionary import StringDictionary
from memoradb.storage.properties.string_order import inverse
from tests.storage.work import calls_to

pieces = st.sampled_from(["a", "b", "\0", "é", "\ud800", "\uffff", "😀", "https://", "1234567"])
strings = st.lists(pieces, max_size=4).map("".join)


@given(st.lists(st.lists(strings, max_size=20), max_size=3), st.sampled_from([0, 3]), st.sampled_from([1, 32]))
def test_new_strings_are_merged_into_the_order_of_code_points(batches, decoded_max, searched_share):
    dictionary = StringDictionary()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(encoded_order, "DECODED_MAX", decoded_max)
        patch.setattr(string_order, "DECODED_MAX", decoded_max)
        patch.setattr(string_order, "SEARCHED_SHARE", searched_share)
        for batch in batches:
            dictionary.intern_all(batch)
            assert dictionary.decode(inverse(dictionary.ranks()).tolist()) == sorted(dictionary.strings())


def test_one_new_string_does_not_sort_the_others_again():
    dictionary = StringDictionary([str(i * 7 % 1_000) for i in range(1_000)])
    assert calls_to(string_order._sorted, dictionary.ranks) == 1
    dictionary.intern("5x")
    assert calls_to(string_order._sorted, dictionary.ranks) == 0
