"""The elements that have a value in a range index, or have none."""

from contextlib import nullcontext

import numpy as np
import pytest

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.errors import EntityNotFound, WriteConflict
from memoradb.storage.index.range_index import RangeIndex
from memoradb.storage.overlay import Overlay
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.storage.graphs import a_graph
from tests.storage.work import calls_to
from tests.storage.workload import commit


@pytest.fixture(params=[Element.NODE, Element.RELATIONSHIP])
def element(request):
    return request.param


def indexed(element, values):
    """Open a database in which three elements have ``values``, with a range index and a text index on them."""
    db = a_graph(3, N=[(0, 1)] * (3 if element is Element.RELATIONSHIP else 1))
    with db.storage.begin() as transaction:
        transaction.view.set_property(element, np.arange(3), "k", ListColumn(values))
        transaction.view.create_index(IndexDefinition("range", IndexKind.RANGE, element, ("N",), ("k",)))
        transaction.view.create_index(IndexDefinition("text", IndexKind.TEXT, element, ("N",), ("k",)))
        transaction.commit()
    return db


def test_a_snapshot_and_a_transaction_each_find_their_own_holders(element):
    with indexed(element, [1, None, 1]) as db:
        view = Overlay(db.storage.snapshot())
        view.set_item(element, 0, "k", 2)
        view.set_item(element, 2, "k", None)
        assert [list(view.base.index_holders("range", [value])) for value in (1, 2, None)] == [[0, 2], [], [1]]
        assert [list(view.index_holders("range", [value])) for value in (1, 2, None)] == [[], [0], [1, 2]]


def test_a_text_index_has_no_holders(element):
    with indexed(element, ["a"] * 3) as db:
        own = Overlay(db.storage.snapshot())
        own.set_item(element, 0, "k", "b")
        for view in (own, own.base):
            with pytest.raises(EntityNotFound, match="no range index"):
                view.index_holders("text", ["a"])


@pytest.mark.parametrize("avoided", [Snapshot.relationships, Snapshot.property])
def test_a_current_and_complete_index_answers_alone_that_nothing_is_null(element, avoided):
    with indexed(element, [1, 2, 3]) as db:
        assert calls_to(avoided, db.storage.snapshot().index_holders, "range", [None]) == 0


def test_one_value_is_not_sought_as_a_batch():
    with indexed(Element.NODE, [1, 2, 3]) as db:
        seek = db.storage.snapshot().index_seek
        assert [calls_to(RangeIndex.seek_all, seek, "range", values) for values in ([1], [1, 2])] == [0, 1]


@pytest.mark.parametrize(("slot", "value", "conflicts"), [(0, 5, False), (0, None, True), (1, 5, True)])
@pytest.mark.parametrize("sought", [None, 9])
def test_a_read_of_the_nulls_conflicts_only_with_a_change_of_them(element, sought, slot, value, conflicts):
    with indexed(element, [1, None, 1]) as db, db.storage.begin() as transaction:
        transaction.view.index_holders("range", [sought])
        transaction.view.create_node([], {})
        commit(db.storage, lambda view: view.set_item(element, slot, "k", value))
        with pytest.raises(WriteConflict) if conflicts and sought is None else nullcontext():
            transaction.commit()
