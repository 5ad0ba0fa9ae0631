"""The state hash: equal for equal graphs, whatever their layout, and different for different ones."""

import pytest

from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.errors import SnapshotTooOld
from memoradb.core.values import Value
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.view import Element, IndexKind
from tests.storage.graphs import a_graph, link, star
from tests.storage.work import calls_to
from tests.storage.workload import Step, commit, index, open_engine, slots


def an_engine(*steps: Step) -> Engine:
    engine = open_engine(MemoryVfs())
    for step in steps:
        commit(engine, step)
    return engine


def base(values: list[Value]) -> Step:
    def step(view: object) -> None:
        made = view.create_nodes(3, ["A"], {"x": ListColumn(values)})  # type: ignore[attr-defined]
        view.create_relationships("R", made[:2], made[1:], {})  # type: ignore[attr-defined]

    return step


@pytest.mark.parametrize(
    "change",
    [
        lambda view: view.set_property(Element.NODE, slots(0), "x", ListColumn([1.0])),
        lambda view: view.set_property(Element.NODE, slots(0), "x", ListColumn([True])),
        lambda view: view.set_property(Element.NODE, slots(1), "x", ListColumn([0])),
        lambda view: view.set_property(Element.NODE, slots(2), "x", ListColumn([None])),
        lambda view: view.set_property(Element.NODE, slots(0), "y", ListColumn([1])),
        lambda view: view.set_property(Element.RELATIONSHIP, slots(0), "x", ListColumn([1])),
        lambda view: view.add_labels(slots(0), ["B"]),
        lambda view: view.remove_labels(slots(0), ["A"]),
        lambda view: view.delete_relationships(slots(1)),
        lambda view: view.create_relationships("R", slots(1), slots(0), {}),
        lambda view: view.create_nodes(1, [], {}),
        lambda view: view.create_index(index("i", IndexKind.RANGE, "A", "x")),
    ],
)
def test_any_change_changes_the_hash(change: Step) -> None:
    one, other = an_engine(base([1, None, 3])), an_engine(base([1, None, 3]), change)
    assert one.store.state_hash() != other.store.state_hash()


def test_the_layout_does_not_matter() -> None:
    plain = an_engine(base([1, None, 3]))
    changed = an_engine(
        base([1, None, 3]),
        lambda view: view.set_property(Element.NODE, slots(0, 1), "x", ListColumn(["odd", [1]])),
        lambda view: view.create_nodes(30, ["Gone"], {"x": lift(["s"] * 30), "gone": lift([1] * 30)}),
        lambda view: view.set_property(Element.NODE, slots(*range(3, 33)), "x", ListColumn([[1]] * 30)),
        lambda view: view.delete_nodes(slots(*range(3, 33)), detach=True),
        lambda view: view.set_property(Element.NODE, slots(0, 1), "x", ListColumn([1, None])),
    )
    assert changed.store.columns[Element.NODE]["x"].form != plain.store.columns[Element.NODE]["x"].form
    assert changed.store.state_hash() == plain.store.state_hash()
    changed.maintenance.settle()
    assert changed.store.state_hash() == plain.store.state_hash()


def test_a_snapshot_that_is_too_old_neither_reads_properties_nor_keeps_them():
    with a_graph(2) as db:
        before, graph = db.storage.snapshot(), db.storage.store
        db.execute("MATCH (n) DELETE n")
        assert not graph.unreadable(Element.NODE)
        graph.undo.horizon = graph.position
        assert list(graph.unreadable(Element.NODE)) == [0, 1]
        with pytest.raises(SnapshotTooOld):
            before.properties(Element.NODE, 0)


@pytest.mark.parametrize(("has_thread", "added", "left"), [(False, 20, 0), (True, 20, 20), (True, 41, 0)])
def test_the_writer_merges_only_if_no_thread_does_or_it_lags(monkeypatch, has_thread, added, left):
    monkeypatch.setattr("memoradb.storage.graph.adjacency.EARLY_FOLD_MIN", 10)
    monkeypatch.setattr("memoradb.storage.store.graph_store.DELTA_EDGES_MAX", 10)
    with a_graph(50) as db:
        db.storage.store.folds_elsewhere = has_thread
        link(db.storage, "T", star(added))
        assert db.storage.snapshot().adjacency_state("T").delta.count == left


def test_the_state_hash_reads_no_column_without_live_owners():
    with a_graph(2) as db:
        db.execute("CREATE (:Gone {a: 1, b: 1}), ({c: 1})")
        db.execute("MATCH (n:Gone) DELETE n")
        assert calls_to(PropertyColumn.gather, db.storage.snapshot().state_hash) == 1
