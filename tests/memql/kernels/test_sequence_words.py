"""Lists and paths that are grouped as arrays form the groups of their equivalence keys."""

import math

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import PathColumn, RaggedColumn, lift
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import NodeRef
from memoradb.memql.kernels.group_numbers import GroupNumbers
from memoradb.memql.kernels.grouping import group_rows, sequence_words

POOLS = [[NodeRef(0), NodeRef(1)], [0, -1], [0.0, -0.0, math.nan], [0, None]]


def column_of(lists, as_paths):
    mask, lists = np.array([items is None for items in lists]), [items or [] for items in lists]
    offsets, flat = np.cumsum([0, *map(len, lists)]), [item for items in lists for item in items]
    if not as_paths:
        return RaggedColumn(offsets, lift(flat), mask)
    nodes = np.repeat(np.arange(len(lists)) % 2, np.diff(offsets) + 1)
    return PathColumn(offsets, nodes, np.array([item == 0 for item in flat], np.int64), mask)


@given(st.data(), st.sampled_from(POOLS), st.booleans())
def test_groups_do_not_depend_on_the_lengths_in_each_batch(data, pool, as_paths):
    table, expected = GroupNumbers(rows_min=1), {}
    for longest in data.draw(st.permutations([1, 2, 4])):
        lists = st.lists(st.none() | st.lists(st.sampled_from(pool), max_size=longest), min_size=4, max_size=4)
        columns = [column_of(data.draw(lists) * 16, is_path) for is_path in (as_paths, False)]
        keys = [equivalence_key(list(row)) for row in zip(*(column.values() for column in columns), strict=True)]
        assert table.find(columns, None, 64).tolist() == [expected.get(key, -1) for key in keys]
        assert table.assign(columns, None, 64)[0].tolist() == [expected.setdefault(key, len(expected)) for key in keys]
        groups, first = group_rows(columns, None, 64)
        assert first.take(groups).tolist() == list(map(keys.index, keys))


def test_long_lists_are_not_padded():
    assert sequence_words(column_of([[1] * 3, []], False)) is not None
    assert sequence_words(column_of([[1] * 1_000, []], False)) is None
