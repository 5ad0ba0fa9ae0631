"""The merge policy, on plain numbers."""

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from memoradb.storage.merge_policy import ENTRIES, MergePolicy, Part

PARTS = st.lists(st.builds(Part, st.integers(0, 100), st.integers(0, 200)), max_size=30)
POLICIES = st.builds(MergePolicy, st.sampled_from([0, 0.25, 1]), st.integers(1, 4), st.integers(1, 300))


@given(POLICIES, PARTS)
def test_exactly_the_wasteful_parts_start_merges_and_none_outgrows_the_limit(policy, parts):
    merges = policy.merges(parts)
    wasteful = {number for number, part in enumerate(parts) if policy.is_wasteful(*part)}
    assert all(earlier.stop <= later.start for earlier, later in pairwise(merges))
    assert wasteful <= {number for merge in merges for number in merge}
    for merge in merges:
        assert wasteful.intersection(merge)
        assert len(merge) == 1 or sum(parts[number].live for number in merge) <= policy.size_max


def test_parts_with_one_live_entry_each_become_one():
    assert ENTRIES.merges([Part(1, 999)] * 50) == [range(50)]


def test_appending_copies_each_entry_a_logarithmic_number_of_times():
    sizes, copied = [], 0
    for _ in range(4_096):
        size = 1
        for _ in range(ENTRIES.joining(sizes[::-1], size)):
            size += sizes.pop()
        sizes.append(size)
        copied += size
        assert len(sizes) <= 12
    assert copied <= 4_096 * 12
