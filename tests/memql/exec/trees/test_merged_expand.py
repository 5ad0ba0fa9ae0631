"""Expanding merged rows gives the totals of expanding each."""

import numpy as np
import pytest

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import lift, node_column
from memoradb.core.columnar.weights import SATURATED
from memoradb.core.values import RelationshipRef
from memoradb.memql.exec.rows.merge_rows import Merging
from memoradb.memql.exec.runtime.operator import Frame
from memoradb.memql.exec.trees.merged_expand import MergedExpand
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import Given, a_context, linked

FIRST, SECOND = RelationshipRef(0), RelationshipRef(1)


@pytest.mark.parametrize("relationship", ["r", None])
@pytest.mark.parametrize(
    ("used", "weight", "ends"),
    [
        ([FIRST], 1, [(2, 1)]),
        ([FIRST, SECOND, FIRST], 1, [(2, 2), (1, 1)]),
        ([[FIRST], [SECOND]], 1, [(2, 1), (1, 1)]),
        ([FIRST, SECOND], SATURATED, [(2, SATURATED), (1, SATURATED)]),
    ],
)
def test_a_relationship_gets_the_weight_of_the_rows_that_have_not_used_it(relationship, used, weight, ends):
    rows = Batch(
        {"a": node_column(np.full(len(used), 0)), "used": lift(used)}, len(used), None, np.full(len(used), weight)
    )
    operator = MergedExpand(
        Given([rows]),
        "a",
        relationship,
        "b",
        (),
        Direction.OUT,
        unique=("used",),
        merging=Merging(("a",), as_set=False),
    )
    found = []
    for batch in operator.run(Frame.top(), a_context(linked((0, 1), (0, 2)))):
        assert set(batch.columns) == {"a", "used", "b", relationship} - {None}
        found += zip(batch.columns["b"].data, batch.weights(), strict=True)
    assert found == ends
