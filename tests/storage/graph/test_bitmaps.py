"""Tests of membership choose their method by the number of slots."""

import numpy as np
import pytest
from pyroaring import BitMap

from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.graph.bitmaps import contained
from tests.storage.work import calls_to


@pytest.mark.parametrize(("count", "tables"), [(10, 0), (1_000, 1)])
def test_only_many_slots_are_tested_with_a_table(count, tables):
    assert calls_to(is_in, contained, np.arange(count), BitMap([3])) == tables
