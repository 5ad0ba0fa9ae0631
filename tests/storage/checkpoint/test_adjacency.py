"""What a checkpoint does with the adjacency."""

from contextlib import closing

import pytest

from memoradb.storage.checkpoint.adjacency import AdjacencyPin
from memoradb.storage.checkpoint.manifest import DENSE_FORMAT
from memoradb.storage.disk.vfs_memory import MemoryVfs
from tests.storage.graphs import a_graph, link, star, unlink
from tests.storage.workload import commit, open_engine


@pytest.mark.parametrize(("nodes", "deleted", "in_base"), [(50, [], 40), (5_000, [], 0), (50, [3], 0)])
def test_the_dense_format_keeps_only_a_dense_base_that_has_every_relationship(nodes, deleted, in_base):
    with a_graph(nodes, T=star(40)) as db:
        unlink(db.storage, deleted)
        db.storage.store.fold()
        db.storage.store.type_code("Unused")
        base, *fresh, unused = AdjacencyPin(db.storage.snapshot()).dump(DENSE_FORMAT)
        assert (base.metadata["count"], unused.metadata["count"]) == (in_base, 0)
        assert sum(len(section.arrays["relationship"]) for section in fresh) == 40 - in_base


@pytest.fixture
def engine():
    with closing(open_engine(MemoryVfs())) as engine:
        commit(engine, lambda view: view.create_nodes(50, [], {}))
        link(engine, "T", star(40))
        engine.store.fold()
        yield engine


@pytest.mark.parametrize(("new_nodes", "left"), [(1, 1), (5_000, 0)])
def test_a_small_delta_is_merged_only_if_the_base_wastes_rows(engine, new_nodes, left):
    link(engine, "T", star(1))
    commit(engine, lambda view: view.create_nodes(new_nodes, [], {}))
    engine.checkpoint()
    assert engine.store.adjacency["T"].state.delta.count == left


@pytest.mark.parametrize("limit", ["storage.graph.adjacency.EARLY_FOLD_MIN", "core.limits.CHECKPOINT_LOG_RECORDS"])
def test_a_commit_wakes_the_job_for_a_merge_or_a_checkpoint(manual_jobs, engine, monkeypatch, limit):
    checkpointer = engine.checkpointer
    checkpointer.start()
    engine.store.folds_elsewhere, written = True, checkpointer.count
    monkeypatch.setattr(f"memoradb.{limit}", 0)
    link(engine, "T", star(40))
    engine.supervisor.run_due()
    assert checkpointer.count > written or engine.store.adjacency["T"].state.size == 80


def test_a_hub_that_is_committed_during_a_checkpoint_is_merged_without_another_commit(manual_jobs, engine, monkeypatch):
    checkpointer = engine.checkpointer
    checkpointer.start()
    monkeypatch.setattr("memoradb.storage.graph.adjacency.EARLY_FOLD_MIN", 0)
    monkeypatch.setattr("memoradb.core.limits.CHECKPOINT_LOG_RECORDS", 0)
    fold = checkpointer._fold

    def fold_and_commit(at_rest):
        fold(at_rest)
        if "Late" not in engine.store.adjacency:
            link(engine, "Late", star(40))

    monkeypatch.setattr(checkpointer, "_fold", fold_and_commit)
    engine.checkpoint()
    engine.supervisor.run_due()
    assert engine.snapshot().adjacency_state("Late").delta.count == 0
