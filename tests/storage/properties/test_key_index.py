"""The key index learns of owners that a commit adds while a reader derives a block."""

from functools import partial

import pytest

from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.key_index import DIRECT_KEYS, LEVELS, KeyIndex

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
