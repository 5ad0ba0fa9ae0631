"""Neighbour sets agree with ``expand`` in every view, survive writes, and stay within the memory limit."""

import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import numpy as np
import pytest

import memoradb
from memoradb.core.errors import WriteConflict
from memoradb.fuzz import thresholds
from memoradb.storage.memory_limit import MemoryTotal
from memoradb.storage.store.neighbour_reads import NeighbourReads
from memoradb.storage.view import Direction
from tests import campaigns
from tests.storage.graphs import a_graph, link, star, unlink
from tests.storage.store.spaced_nodes import NODES, OWN_SPACE, with_nodes
from tests.storage.work import calls_to
from tests.storage.workload import commit, slots

OUT = Direction.OUT
HUB = (0, ["A"], OUT)


@pytest.fixture
def small_hubs(monkeypatch):
    monkeypatch.setattr("memoradb.storage.graph.deletions.DELETIONS_KEPT", 8)
    with thresholds.tiny(thresholds.under("storage.store.neighbour_reads", "storage.graph.adjacency.FEW_EDGES")):
        yield


def check(view, slot, types, direction):
    expected = Counter(view.expand(slots(slot), types, direction).node.tolist())
    assert view.neighbour_set_work(slot, types, direction) >= 0
    found = view.neighbour_set(slot, types and types * 2, direction)
    assert list(found.nodes) == sorted(expected)
    repeats = sorted((node, count) for node, count in expected.items() if count > 1)
    assert list(zip(found.repeated.tolist(), found.counts.tolist(), strict=True)) == repeats
    assert found.degree == expected.total() == view.degrees(slots(slot), types, direction).item()


def check_some(view, chance):
    for _ in range(6):
        slot = chance.choice((0, 1, 1, 1, view.nodes_top - 1))
        check(view, slot, chance.choice((None, ["A"], ["C", "A"])), chance.choice(list(Direction)))


def write(view, chance):
    view.create_node([], {"space": "own"})
    ends = [chance.choice((0, 1, 1, chance.randrange(20), view.nodes_top - 1)) for _ in range(chance.choice((2, 40)))]
    view.create_relationships(chance.choice("AAABBC"), slots(*ends[::2]), slots(*ends[1::2]), {})
    live = view.relationships().tolist()
    view.delete_relationships(slots(*chance.sample(live, min(len(live), chance.choice((0, 1, 1, 3, 12))))))


def play(path, chance):
    db, views = with_nodes(path), []
    for _ in range(30):
        transaction = db.storage.begin()
        write(transaction.view, chance)
        check_some(transaction.view, chance)
        chance.choice((transaction.commit, transaction.commit, transaction.rollback))()
        match chance.randrange(12):
            case 0:
                db.checkpoint()
            case 1:
                db.close()
                db, views = memoradb.open(path, durability="relaxed"), []
            case 2:
                db.storage.follower.adopt(db.storage.follower.private_store())  # as a purge does
            case 3:
                db.execute("MATCH (n {k: $k}) SET n.space = 'other'", {"k": chance.randrange(2, 20)})
            case 4:
                views.append(db.storage.history.at(chance.randint(1, db.storage.position)))
        views.append(db.storage.snapshot())
        for view in (views[-1], chance.choice(views[-4:]), chance.choice(views)):
            check_some(view.guarded(OWN_SPACE), chance)
            check_some(view, chance)
    db.close()


@campaigns.seeds(quick=2, long=4, soak=300)
def test_every_view_has_the_neighbours_that_it_expands_to(seeds, tmp_path, small_hubs):
    for seed in seeds:
        with thresholds.for_seed(seed):
            play(tmp_path / str(seed), random.Random(seed))


def test_readers_share_sets_while_a_writer_commits(small_hubs):
    def read(seed):
        chance = random.Random(seed)
        for _ in range(40):
            check_some(db.storage.snapshot(), chance)

    with a_graph(NODES, A=star(50)) as db, ThreadPoolExecutor(3) as pool:
        readers, chance = [pool.submit(read, seed) for seed in range(3)], random.Random(0)
        for _ in range(100):
            commit(db.storage, lambda view: write(view, chance))
        for reader in readers:
            reader.result()


def builds(view):
    return calls_to(NeighbourReads._built, check, view, *HUB)


def test_a_set_is_built_once_for_all_writes_merges_checkpoints_and_snapshots(tmp_path):
    with memoradb.open(tmp_path) as db:
        engine = db.storage
        commit(engine, lambda view: view.create_nodes(3_000, [], {}))
        link(engine, "A", star(2_000))
        first = engine.snapshot()
        assert builds(first) == 1
        for number, upkeep in enumerate((engine.store.fold, db.checkpoint, engine.store.prune)):
            link(engine, "A", [(0, 0), (0, 9), (0, 2_500 + number)])
            unlink(engine, [number])
            upkeep()
            assert engine.snapshot().neighbour_set_work(*HUB) == 1
            assert builds(engine.snapshot()) == builds(first) == 0


def test_forgone_work_pays_only_for_a_set_that_fits():
    with a_graph(2_001, A=star(2_000)) as db:
        view = db.storage.snapshot()
        assert [view.neighbour_set_work(*HUB, 800) for _ in range(3)] == [1_200, 400, 0]
        db.storage.memory.limit = db.storage.memory.graph_bytes
        assert view.neighbour_set_work(*HUB, 800) == 2_000
        assert builds(view) == builds(view) == 1


@pytest.mark.parametrize("hidden", [1, 5_000])
def test_the_work_of_a_restricted_caller_tells_nothing_of_others(hidden, tmp_path):
    with with_nodes(tmp_path) as db:
        link(db.storage, "A", [(1, 2)] * 100 + [(1, 5)] * hidden)
        db.storage.snapshot().neighbour_set(1, ["A"], OUT)
        view = db.storage.snapshot(OWN_SPACE)
        assert [view.neighbour_set_work(1, ["A"], OUT, 40) for _ in range(4)] == [60, 20, 0, 0]
        assert calls_to(NeighbourReads.expand, view.degrees, slots(1), ["A"], OUT) == 0


@pytest.mark.parametrize("is_shared", [False, True])
def test_sets_are_counted_and_evicted_and_give_way_to_a_write(is_shared):
    pairs = np.concatenate([star(1_500) * 2 + (hub, 0) for hub in range(30)])
    with a_graph(3_001, A=pairs) as db, memoradb.open() as other:
        pool, total, view = db.storage.memory, MemoryTotal(), db.storage.snapshot()
        writer = other.storage.memory if is_shared else pool
        pool.measure(db.storage.store)
        pool.join(total)
        writer.join(total)
        before = pool.graph_bytes
        pool.limit = writer.limit = total.bytes + 40_000
        for hub in range(30):
            check(view, hub, ["A"], OUT)
            assert 0 < pool.graph_bytes - before <= 20_000
        assert [view.neighbour_set_work(hub, ["A"], OUT) for hub in (0, 29)] == [1_500, 0]
        writer.take(39_000)
        assert pool.graph_bytes == before


@pytest.mark.parametrize("source", [0, 1])
def test_reading_a_cached_set_conflicts_with_a_change_of_that_hub(source):
    with a_graph(2_001, A=star(2_000)) as db:
        db.storage.snapshot().neighbour_set(*HUB)
        transaction = db.storage.begin()
        transaction.view.create_node([], {"degree": transaction.view.neighbour_set(*HUB).degree})
        link(db.storage, "A", [(source, 5)])
        with pytest.raises(WriteConflict) if source == 0 else nullcontext():
            transaction.commit()
