"""The sizes of query intermediates."""

import pytest

from memoradb.core.ram.footprint import items_bytes, value_bytes
from memoradb.core.values import NodeRef


@pytest.mark.parametrize("value", [1.5, None, NodeRef(1), "long" * 1_000, list(range(100))], ids=type)
def test_maps_that_are_measured_together_have_about_the_sum_of_their_sizes(value):
    maps = [{"number": i, "value": value} for i in range(100)]
    assert items_bytes(maps) == pytest.approx(sum(map(value_bytes, maps)), rel=0.1)
