"""Reads of labels build their caches only where those pay."""

import numpy as np
import pytest

from memoradb.storage.graph.bitmaps import mask_of
from memoradb.storage.store.names import Names
from tests.storage.graphs import a_graph
from tests.storage.work import calls_to


@pytest.mark.parametrize(("nodes", "asked", "masks"), [(100, 10, 0), (100, 100, 1), (10_000, 100, 0)])
def test_a_mask_is_built_only_for_a_large_share_of_many_nodes(nodes, asked, masks):
    with a_graph(nodes) as db:
        assert calls_to(mask_of, db.storage.snapshot().has_label, np.arange(asked), "N") == masks


def test_more_sets_of_labels_than_a_byte_can_number_stay_apart():
    nodes = np.arange(512)
    with a_graph(len(nodes)) as db, db.storage.begin() as transaction:
        for bit in range(9):
            transaction.view.add_labels(np.flatnonzero(nodes >> bit & 1), [f"L{bit}"])
        transaction.commit()
        view = db.storage.snapshot()
        for _ in range(2):
            found = view.labels_of(nodes)
            assert [found.sets[code] for code in found.codes] == list(map(view.node_labels, nodes.tolist()))


def test_names_compare_like_a_list_of_strings():
    names = Names(lambda: "bAa", str.islower)
    assert [names == other for other in (["a", "b"], ["a"], "ab", None)] == [True, False, False, False]
    assert 1 not in names
