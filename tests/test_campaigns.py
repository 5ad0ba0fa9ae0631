"""A campaign's check of its own cases allows for chance only in a small sample of new seeds."""

import pytest

from tests import campaigns


@pytest.mark.parametrize(
    ("seed", "count", "total", "is_enough"),
    [(1, 46, 80, True), (1, 30, 80, False), (1, 2_399, 4_000, False), (1, 2_401, 4_000, True), (0, 46, 80, False)],
)
def test_only_a_small_sample_of_new_seeds_may_fall_below_its_share(seed, count, total, is_enough, monkeypatch):
    monkeypatch.setattr(campaigns, "SOAK_SEED", seed)
    assert (count > campaigns.count_min(total, share=0.6, usual_share=0.7)) == is_enough
