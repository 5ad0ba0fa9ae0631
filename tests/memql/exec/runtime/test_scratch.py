"""Scratch arrays are reused, and never show what another search wrote."""

import numpy as np

from memoradb.memql.exec.runtime.scratch import Scratch


def test_a_new_array_is_zero_whatever_earlier_and_living_ones_hold():
    random, living = np.random.default_rng(0), []
    for turn in range(300):
        size = int(random.integers(1, 5_000))
        scratch = Scratch(size, (np.uint8, np.int32)[turn % 2])
        assert len(scratch.array) == size and not scratch.array.any()
        keys = random.integers(size, size=random.choice([0, 3, 3, 1_000]))
        scratch.put(keys, 7)
        assert (scratch.array[keys] == 7).all()
        keys[:] = 0
        living = [*living[-2:], scratch]
