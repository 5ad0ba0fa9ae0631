"""Grouping follows equivalence and sorting follows orderability for every column encoding."""

from unittest.mock import Mock

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import Kind, TypedColumn, concat, lift
from memoradb.core.semantics import equivalence_key, order_key
from memoradb.memql.kernels import grouping
from memoradb.memql.kernels.grouping import (
    SORTED_PLAINLY,
    group_rows,
    least_positions,
    ranks,
    row_keys,
    sort_positions,
)
from tests.memql.kernels.strategies import columns

several = st.integers(1, 8).flatmap(
    lambda n: st.tuples(
        st.lists(columns(n), min_size=1, max_size=3),
        st.one_of(st.none(), st.lists(st.integers(0, 2), min_size=n, max_size=n)),
    )
)


@given(several)
def test_rows_are_in_one_group_exactly_when_their_keys_are_equivalent(given_columns):
    keys, row = given_columns
    rows = None if row is None else np.array(row, np.int64)
    length = len(keys[0])
    codes, first = group_rows(keys, rows, length)
    naive: dict[object, int] = {}
    for i in range(length):
        key = (0 if row is None else row[i], *(equivalence_key(c.item(i)) for c in keys))
        naive.setdefault(key, i)
    assert first.tolist() == list(naive.values())
    expected = [(0 if row is None else row[i], *(equivalence_key(c.item(i)) for c in keys)) for i in range(length)]
    order = list(naive)
    assert [order[c] for c in codes.tolist()] == expected


@given(st.integers(1, 5).flatmap(lambda n: st.tuples(columns(n), columns(n))))
def test_keys_are_equal_across_batches_of_different_form(parts):
    positions = np.arange(len(parts[0]))
    together = row_keys([concat(parts)], np.arange(2 * len(positions)), None)
    assert row_keys([parts[0]], positions, None) + row_keys([parts[1]], positions, None) == together


@given(several, st.lists(st.booleans(), min_size=3, max_size=3))
def test_sorting_is_stable_and_by_the_order_of_values(given_columns, descending):
    keys, row = given_columns
    rows = None if row is None else np.array(row, np.int64)
    found = sort_positions(list(zip(keys, descending, strict=False)), rows).tolist()
    expected = list(range(len(keys[0])))
    for column, down in reversed(list(zip(keys, descending, strict=False))):
        expected.sort(key=lambda i, column=column: order_key(column.item(i)), reverse=down)
    if row is not None:
        expected.sort(key=row.__getitem__)
    assert found == expected


@given(st.integers(1, 8).flatmap(columns))
def test_ranks_order_as_values_do(column):
    found = ranks(column).tolist()
    for i in range(len(column)):
        for j in range(len(column)):
            a, b = order_key(column.item(i)), order_key(column.item(j))
            assert (found[i] < found[j], found[i] == found[j]) == (a < b, a == b)


@given(st.integers(1, 8).flatmap(columns))
def test_distinct_keeps_the_first_of_each_class(column):
    naive = {}
    for value in column.values():
        naive.setdefault(equivalence_key(value), value)
    _, first = group_rows([column], None, len(column))
    assert [repr(v) for v in column.take(first).values()] == [repr(v) for v in naive.values()]


@given(
    st.lists(st.tuples(st.sampled_from([-3, 0, 7, 1 << 40]), st.integers(0, 3)), min_size=64, max_size=90),
    st.booleans(),
    st.booleans(),
)
def test_many_rows_are_sorted_as_few_are(pairs, down, again):
    pairs = pairs * (SORTED_PLAINLY // len(pairs) + 1)
    keys = [(lift([a for a, _ in pairs]), down), (lift([b for _, b in pairs]), again)]
    expected = sorted(range(len(pairs)), key=lambda i: pairs[i][1], reverse=again)
    expected.sort(key=lambda i: pairs[i][0], reverse=down)
    assert sort_positions(keys, None).tolist() == expected
    assert least_positions(keys, 10).tolist() == expected[:10]


@pytest.mark.parametrize("count", [1, 10, 300, 4_999])
@pytest.mark.parametrize("top", [3, 1_000_000])
def test_the_first_of_very_many_rows_are_found_among_the_best_of_ranges(count, top):
    random = np.random.default_rng(count)
    keys = [(TypedColumn(Kind.INTEGER, random.integers(0, room, 5_000)), room == top) for room in (top, 50)]
    assert least_positions(keys, count).tolist() == sort_positions(keys, None)[:count].tolist()


@pytest.mark.parametrize(("rows", "kind", "sorted_rows"), [(9, int, 9), (9, str, 2), (grouping.SORTED_PLAINLY, int, 2)])
def test_only_few_typed_rows_are_all_sorted_to_find_the_least(monkeypatch, rows, kind, sorted_rows):
    monkeypatch.setattr(grouping, "sort_positions", sort := Mock(wraps=grouping.sort_positions))
    assert grouping.least_positions([(lift(list(map(kind, range(rows)))), False)], 2).tolist() == [0, 1]
    ((column, _),) = sort.call_args.args[0]
    assert len(column) == sorted_rows
