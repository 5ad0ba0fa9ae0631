"""The page table from slots to rows, against a dictionary."""

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from memoradb.storage.index.slot_rows import SlotRows

SLOTS = st.integers(0, 300) | st.integers(0, 100_000)


@given(st.lists(st.lists(SLOTS, max_size=5) | SLOTS, max_size=30), st.lists(SLOTS))
def test_it_answers_like_a_dictionary(steps, others):
    table, model = SlotRows(), {}
    for number, step in enumerate(steps):
        if isinstance(step, list):
            rows = np.arange(len(step)) + 10 * number
            table.put(np.array(step, np.int64), rows)
            model.update(zip(step, rows.tolist(), strict=True))
        else:
            table.remove(step)
            model.pop(step, None)
        asked = [*model, *others]
        expected = [model.get(slot, -1) for slot in asked]
        assert table.take(np.array(asked, np.int64)).tolist() == list(map(table.get, asked)) == expected


def test_high_slots_take_little_memory():
    table = SlotRows()
    table.put(np.arange(1_000) + 10_000_000, np.arange(1_000))
    assert table.memory_bytes < 400_000
