"""What a checkpoint does with the adjacency."""

from contextlib import closing

import pytest

from memoradb.storage.disk.vfs_memory import MemoryVfs
from tests.storage.graphs import link, star
from tests.storage.workload import commit, open_engine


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
