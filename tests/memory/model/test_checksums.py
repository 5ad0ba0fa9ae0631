"""A string is found by its checksum, wherever it is in a text."""

import random

import pytest

from memoradb.memory.model.checksums import STEP_BYTES, checksum, contains

TEXT = random.Random(0).randbytes(4 * STEP_BYTES)


@pytest.mark.parametrize("length", [4, 40, 2 * STEP_BYTES + 1])
def test_a_string_is_found_at_the_edges_of_the_text_and_of_its_steps(length):
    for start in (0, STEP_BYTES - 1, STEP_BYTES, len(TEXT) - length):
        wanted = [(length, checksum(TEXT[start : start + length])), (9, checksum(b"not in it"))]
        assert contains(TEXT, wanted)
        assert not contains(TEXT[: start + length - 1], wanted)


def test_impossible_lengths_and_checksums_match_nothing():
    assert not contains(b"some text", [(0, 0), (-1, 0), (2**60, 0), (3, -1), (3, 2**63)])
