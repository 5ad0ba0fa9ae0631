"""The dictionary of a range index keeps its keys in order at little cost."""

import pytest

from memoradb.core.semantics import order_key
from memoradb.storage.index.interval import NOT_NULL
from memoradb.storage.index.postings import Postings
from memoradb.storage.index.sorted_keys import SortedKeys
from tests.storage.work import calls_to


def postings_of(keys):
    postings = Postings(order_key)
    for slot, key in enumerate(keys):
        postings.add(key, key, [slot])
    return postings


def test_a_key_goes_with_its_last_slot():
    postings = postings_of("aa")
    postings.remove("a", 0)
    postings.remove("a", 1)
    assert not postings.held


def test_the_value_after_some_entries_is_never_a_removed_one():
    postings = postings_of("abbcd")
    postings.within(NOT_NULL)
    postings.remove("c", 3)
    assert [postings.value_after(NOT_NULL, False, count) for count in range(6)] == [*"abbdd", None]


@pytest.mark.parametrize(("added", "insertions"), [(1, 1), (50, 0)])
def test_few_new_keys_are_inserted_and_many_are_sorted_with_the_others(added, insertions):
    postings = postings_of(range(50))
    postings.within(NOT_NULL)
    for key in range(50, 50 + added):
        postings.add(key, key, [key])
    assert calls_to(SortedKeys.with_keys, postings.within, NOT_NULL) == insertions


@pytest.mark.parametrize("kind", [int, float, str])
def test_plain_keys_are_sorted_without_an_order_key_for_each(kind):
    assert calls_to(order_key, postings_of(map(kind, range(200))).within, NOT_NULL) < 50


@pytest.mark.parametrize("key", range(7))
def test_a_key_enters_a_pruned_block_once_and_in_its_place(key):
    pruned = SortedKeys.of([1, 3, 5], order_key).pruned(NOT_NULL, {1, 3})
    assert pruned.with_keys([key]).blocks == [sorted({1, 3, key})]
