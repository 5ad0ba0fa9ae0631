"""Segments of a full-text index."""

import numpy as np

from memoradb.storage.text.segment import Segment


def test_a_shortened_segment_has_the_postings_of_its_tokens() -> None:
    random = np.random.default_rng(1)
    starts = np.append([0, 0], random.integers(0, 6, 30).cumsum())
    whole = Segment(5, starts, random.integers(0, 40, starts[-1], np.int32))
    whole.inverted()
    assert all(whole.below(stop).is_consistent() for stop in range(6, whole.stop))
