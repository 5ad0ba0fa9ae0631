"""The costly checks find what they are for, and run only under their switch."""

import numpy as np
import pytest

from memoradb.core.columnar.columns import lift
from memoradb.database import open_here
from memoradb.storage.overlay.patches import BlockPatches


def with_a_lost_entry(path):
    db = open_here(path)
    db.execute("CREATE INDEX by_v FOR (a:A) ON a.v")
    db.execute("CREATE (:A {v: 1}), (:A {v: 2})")
    store = db.storage.store
    store.indexes["by_v"].replace(0, [1], None, store.position)
    return db


@pytest.mark.parametrize("has_files", [False, True])
def test_closing_reports_an_index_that_differs_from_its_column(tmp_path, has_files):
    db = with_a_lost_entry(str(tmp_path) if has_files else None)
    with pytest.raises(AssertionError, match="Index `by_v` has"):
        db.close()
    with open_here(str(tmp_path)):  # the directory was unlocked all the same
        pass


@pytest.mark.usefixtures("without_invariants")
def test_without_the_switch_nothing_is_checked():
    with_a_lost_entry(None).close()


def test_large_updates_are_compared_with_their_set_of_slots():
    patches = BlockPatches({})
    take_back = patches.add(np.arange(3), lift([1, 2, 3]))
    patches.in_blocks.add(7)
    with pytest.raises(AssertionError, match="in_blocks differs"):
        take_back()
