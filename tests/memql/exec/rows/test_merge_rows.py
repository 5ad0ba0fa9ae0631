"""Rows merge if they are identical, within windows of bounded size."""

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import ConstantColumn, StringColumn, lift
from memoradb.core.values import RelationshipRef
from memoradb.memql.exec.rows.filter import Attempt
from memoradb.memql.exec.rows.merge_rows import WINDOW_BATCHES, MergeRows, Merging
from memoradb.memql.exec.runtime.operator import Frame
from memoradb.storage.view import Element
from tests.memql.exec.simple_graph import Given, a_context

BY_KEY = Merging(("k",), as_set=False)
FIRST, SECOND, THIRD = map(RelationshipRef, range(3))


def weights(columns, merging=BY_KEY, context=None, frame=None, **fields):
    operator = MergeRows(Given([Batch({"k": column}, len(column)) for column in columns]), merging, **fields)
    return [
        weight for batch in operator.run(frame or Frame.top(), context or a_context(None)) for weight in batch.weights()
    ]


@pytest.mark.parametrize(
    ("column", "expected"),
    [
        (ConstantColumn("a", 3), [3]),
        (lift([0, None, 0]), [2, 1]),
        (lift([0.0, -0.0, 0.0]), [2, 1]),
        (lift([1, 1.0] * 2), [2, 2]),
    ],
)
def test_identical_values_merge_and_equivalent_ones_do_not(column, expected):
    assert weights([column]) == expected
    assert weights([column], Merging(("k",), as_set=True)) == [1] * len(expected)


def test_stored_strings_merge():
    with memoradb.open() as db:
        db.execute("UNWIND range(1, 200) AS i CREATE ({k: toString(i % 2)})")
        column = db.storage.snapshot().property(Element.NODE, np.arange(200), "k")
        assert isinstance(column, StringColumn) and weights([column]) == [100, 100]


def test_nothing_merges_for_a_consumer_that_may_stop_early():
    assert weights([lift([1, 1])], frame=Frame.top().asked(1)) == [1, 1]


def test_nothing_merges_once_a_lenient_filter_has_let_an_error_pass():
    attempt, context = Attempt(), a_context(None)
    context.memo[attempt] = True
    assert weights([lift([1, 1])], Merging(("k",), False, (attempt,)), context) == [1, 1]


def test_a_window_ends_when_it_is_full_or_memory_is_short():
    columns = [lift([1, 1])] * (WINDOW_BATCHES + 1)
    assert weights(columns, context=a_context(None, 2)) == [2 * WINDOW_BATCHES, 2]
    assert weights(columns, context=a_context(None, memory_bytes_max=8)) == [2] * len(columns)


@pytest.mark.parametrize(
    ("used", "rows"), [([FIRST] * 3, 1), ([FIRST, SECOND, THIRD], 2), ([FIRST, FIRST, None], 3), ([[FIRST]] * 3, 3)]
)
def test_a_set_keeps_an_alternative_for_a_used_relationship_and_all_rows_for_anything_else(used, rows):
    assert weights([lift(used)], Merging((), as_set=True), used=("k",), hops=1) == [1] * rows


def test_the_plan_names_the_keys_and_the_used_relationships():
    assert MergeRows(Given([]), BY_KEY).describe() == "by k"
    assert MergeRows(Given([]), Merging((), True), ("r",)).describe() == "by nothing; keeps alternatives for r"
