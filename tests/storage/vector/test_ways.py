"""Recall for usual and unusual queries, judged by a matrix product, and which graphs are built."""

from math import inf

import numpy as np
import pytest
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.numeric.hnsw import Usearch
from memoradb.storage.vector.table import VectorTable
from tests import campaigns
from tests.storage.internals import search_mode, segments_of
from tests.storage.vector.indexes import Stored, an_index, random_rows, small_graphs

with_each_library = pytest.mark.usefixtures("library")


def unit(rows: np.ndarray) -> np.ndarray:
    return rows / np.linalg.norm(rows, axis=-1, keepdims=True)


def topics(count: int, dimensions: int, seed: int) -> np.ndarray:
    """Return vectors on eight topics. Every 140th is unrelated to them."""
    chance = np.random.default_rng(seed)
    normal = chance.standard_normal
    centres = unit(normal((8, dimensions)))[chance.integers(8, size=count)]
    rows = unit(centres + 0.12 * normal((count, 8)) @ unit(normal((8, dimensions))))
    rows[::140] = unit(normal(rows[::140].shape))
    return rows


def built(rows: np.ndarray) -> Stored:
    index = an_index(rows.tolist(), "cosine")
    index.seal()
    return index


def judged(index: Stored, rows: np.ndarray, queries: np.ndarray, effort: float = 1) -> tuple[float, set[str]]:
    """Return the recall of ten, and the ways that ran."""
    found = [index.searches([query], 10, index.at(1), None, effort)[0] for query in queries.tolist()]
    assert all(len(set(hits.slots.tolist())) == 10 for hits in found)
    cosines = unit(queries) @ unit(rows).T
    tenths = np.partition(cosines, -10)[:, [-10]]
    own = np.take_along_axis(cosines, np.array([hits.slots for hits in found]), 1)
    return np.mean(own >= tenths - 1e-6), set().union(*(hits.ways for hits in found))


@with_each_library
@campaigns.seeds(quick=0, long=2, soak=10)
def test_unrelated_items_and_random_queries_find_their_neighbours(seeds: range) -> None:
    for seed in seeds:
        rows, noise = topics(14_000, 64, seed), unit(random_rows(100, 64, seed + 100))
        index = built(rows)
        index = index.reloaded(index.dump("v"))
        for queries in (rows[::140], rows[::140] + 0.48 * noise, noise):
            assert judged(index, rows, queries)[0] >= 0.97
        recall, ways = judged(index, rows, rows[1::140] + 0.1 * noise)
        assert recall >= 0.97 and "graph" in ways


@with_each_library
def test_segments_on_other_topics_are_scanned_only_for_unusual_queries(monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    monkeypatch.setattr(VectorTable, "_capacity", lambda _: 900)
    rows = np.concatenate([topics(900, 64, seed) for seed in range(3)])
    index = built(rows)
    assert judged(index, rows, rows[1::100]) == (1.0, {"graph"})
    assert judged(index, rows, random_rows(30, 64, 5))[0] >= 0.97


def test_effort_raises_the_recall_of_a_poor_graph(monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    monkeypatch.setattr("memoradb.storage.vector.sealing.RECALL", 0)
    rows, queries = random_rows(2_000, 96, 1), random_rows(60, 96, 2)
    index = built(rows)
    usual, wider, exact = (judged(index, rows, queries, effort) for effort in (1, 4, inf))
    assert "wider graph" in usual[1] and usual[0] < wider[0] and exact == (1.0, {"exact"})


@with_each_library
@pytest.mark.parametrize("dimensions", [16, 64])
def test_copies_are_linked_once_and_each_is_found(dimensions: int, monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows = random_rows(1_500, 8, 1) @ random_rows(8, dimensions, 2)
    rows[::5] = rows[1_200:] = rows[0]
    index = built(rows)
    sections = index.dump("v")
    for each in (index, index.reloaded(sections)):
        assert judged(each, rows, rows[1:1_200:35]) == (1.0, {"graph"})
        assert [(len(segment.codes), segment.ef) for segment in segments_of(each)] == [(961, 32)]
        assert each.search(rows[0], 3, 1, BitMap(range(7, 1_500))).slots.tolist() == [10, 15, 20]
        each.replace(0, [rows[0].tolist()], None, 2)
        assert each.search(rows[0], 3, 2).slots.tolist() == [5, 10, 15]
    del sections[0].metadata["further"]  # which earlier releases do not read
    assert judged(index.reloaded(sections), rows, rows[::35])[0] == 1


def test_a_graph_is_built_only_once_searches_would_use_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", 500)
    rows = topics(4_000, 32, 1)
    with monkeypatch.context() as patch:
        patch.delattr(Usearch, "add")
        index = built(rows[:1_500])
        index = index.reloaded(index.dump("v"))
        assert search_mode(index) == "exact" and not index.is_due(1)
    index.add(np.arange(1_500, 4_000), [ListColumn(rows[1_500:].tolist())], 1)
    index.seal()
    assert search_mode(index) == "hnsw"


def test_a_graph_that_does_not_suit_the_data_is_dropped_and_not_extended(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", 1_000)
    rows = random_rows(4_500, 96, 1)
    index = built(rows[:4_000])
    monkeypatch.delattr(Usearch, "add")
    index.add(np.arange(4_000, 4_500), [ListColumn(rows[4_000:].tolist())], 1)
    index.seal()
    assert search_mode(index) == "exact" and index.memory_bytes < 2 * rows.size
