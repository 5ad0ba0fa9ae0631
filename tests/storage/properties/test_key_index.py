"""The key index learns of owners that a commit adds while a reader derives a block."""

from functools import partial
from unittest import mock

import numpy as np
import pytest

from memoradb.core.columnar.columns import ConstantColumn
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.key_index import DIRECT_KEYS, LEVELS, KeyIndex
from tests.storage.work import calls_to

KEYS = [f"k{number}" for number in range(DIRECT_KEYS + 1)]


@pytest.mark.parametrize("slot", [1, 100, 5_000, 300_000])
@pytest.mark.parametrize("level", range(LEVELS))
def test_a_write_in_the_middle_of_a_derivation_neither_waits_nor_is_missed(slot, level):
    index = KeyIndex()
    index.keys += KEYS
    columns = {key: PropertyColumn(on_owners=partial(index.add, number)) for number, key in enumerate(KEYS)}
    columns[KEYS[-1]].append_one(0, 1)
    levels = iter(range(LEVELS))

    class Interrupted(dict):
        def __getitem__(self, key):
            if key == KEYS[-1] and next(levels, None) == level:
                columns[KEYS[0]].append_one(slot, 1)
            return super().__getitem__(key)

    assert index.of_slot(Interrupted(columns), 0) == [KEYS[-1]]
    assert index.of_slot(columns, slot) == [KEYS[0]]


def with_owners(count):
    """Return an index and its columns, of which only the first has values."""
    index = KeyIndex()
    index.keys += KEYS
    columns = {key: PropertyColumn(on_owners=partial(index.add, number)) for number, key in enumerate(KEYS)}
    columns["k0"].append(0, ConstantColumn(1, count))
    return index, columns


def test_only_the_keys_of_the_slots_are_candidates():
    index, columns = with_owners(2)
    assert index.of_slot(columns, -1) == []
    assert index.of_slots(columns, np.arange(5)) == ["k0"]


def test_a_cached_block_learns_of_new_owners_and_is_read_without_the_lock():
    index, columns = with_owners(2)
    index.of_slot(columns, 0)
    columns["k1"].append_one(0, 1)
    with mock.patch.object(index, "_lock", None):
        assert index.of_slot(columns, 0) == ["k0", "k1"]


def test_the_owners_of_a_common_key_are_not_visited_one_by_one():
    index, columns = with_owners(1_000)
    assert calls_to(set.add, index.of_slot, columns, 0) < 100


def test_writes_do_no_work_for_an_index_that_was_never_read():
    assert calls_to(distinct, KeyIndex().add, 0, np.arange(9)) == 0
