"""Vector search: exact against a loop, HNSW against exact, visibility, filters, dump and load."""

import math
from contextvars import copy_context
from unittest.mock import Mock

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.concurrency.cancellation import CURRENT
from memoradb.core.errors import ArgumentError
from memoradb.core.scalars.vectors import Vector
from memoradb.core.values import Value
from memoradb.storage.disk.section import Section
from memoradb.storage.vector.table import VectorTable
from tests.storage.internals import search_mode, segments_of
from tests.storage.vector.indexes import Stored, an_index, definition, random_rows, small_graphs

numbers = st.integers(-4, 4).map(float)
vectors = st.lists(st.lists(numbers, min_size=3, max_size=3), max_size=25)
similarities = st.sampled_from(["cosine", "euclidean"])
with_each_library = pytest.mark.usefixtures("library")


def similarity_of(a: list[float], b: list[float], kind: str) -> float | None:
    """Compute Neo4j's similarity score from its definition; return None for the cosine of a zero vector."""
    if kind == "euclidean":
        return 1 / (1 + sum((x - y) ** 2 for x, y in zip(a, b, strict=True)))
    norms = math.hypot(*a) * math.hypot(*b)
    return None if not norms else (1 + sum(x * y for x, y in zip(a, b, strict=True)) / norms) / 2


def exact(rows: dict[int, list[float]], query: list[float], k: int, kind: str) -> list[tuple[int, float]]:
    scored = ((slot, similarity_of(row, query, kind)) for slot, row in rows.items())
    found = [(slot, score) for slot, score in scored if score is not None]
    return sorted(found, key=lambda pair: (-round(pair[1], 5), pair[0]))[:k]


def check(index: Stored, rows: dict[int, list[float]], query: list[float], k: int, position: int, kind: str) -> None:
    found = index.search(query, k, position)
    expected = exact(rows, query, k, kind)
    assert found.scores.tolist() == pytest.approx([score for _, score in expected], abs=1e-5)
    everything = dict(exact(rows, query, len(rows), kind))
    for slot, score in zip(found.slots.tolist(), found.scores.tolist(), strict=True):
        assert score == pytest.approx(everything[slot], abs=1e-5)


@given(vectors, st.lists(numbers, min_size=3, max_size=3).filter(any), st.integers(1, 8), similarities)
def test_an_exact_search_is_right(rows: list[list[float]], query: list[float], k: int, kind: str) -> None:
    check(an_index(rows, kind), dict(enumerate(rows)), query, k, 1, kind)


@given(vectors, vectors, similarities)
def test_a_snapshot_sees_the_vectors_of_its_position(before: list, after: list, kind: str) -> None:
    index, now = an_index(before, kind), dict(enumerate(before))
    for slot, row in enumerate(after):
        index.replace(slot, [now[slot]] if slot in now else None, [row], 2)
        now[slot] = row
    then = dict(now)
    for slot in list(now)[:3]:
        index.replace(slot, [now.pop(slot)], None, 3)
    for position, rows in ((1, dict(enumerate(before))), (2, then), (3, now)):
        check(index, rows, [1.0, 2.0, -1.0], 5, position, kind)


@given(vectors, st.sets(st.integers(0, 24)))
def test_a_filter_leaves_candidates_alone(rows: list, chosen: set[int]) -> None:
    found = an_index(rows, "euclidean").search([1.0, 0.0, 0.0], 4, 1, BitMap(chosen))
    kept = {slot: row for slot, row in enumerate(rows) if slot in chosen}
    assert found.scores.tolist() == pytest.approx(
        [s for _, s in exact(kept, [1.0, 0.0, 0.0], 4, "euclidean")], abs=1e-5
    )
    assert set(found.slots.tolist()) <= chosen


def test_what_is_no_vector_of_the_index_is_left_out() -> None:
    items: list[Value] = [
        [1.0, 0.0, 0.0],
        [1.0, 0.0],
        "abc",
        [0.0, 0.0, 0.0],
        None,
        [1, 2, 3],
        Vector((0.0, 1.0, 0.0)),
        [1.0, float("nan"), 0.0],
        ["a", "b", "c"],
    ]
    index = Stored(definition("cosine"))
    index.add(np.arange(len(items)), [ListColumn(items)], 1)
    assert sorted(index.search([1.0, 1.0, 1.0], 9, 1).slots.tolist()) == [0, 5, 6]


@pytest.mark.parametrize("query", [[1.0], [0.0, 0.0, 0.0], [float("inf"), 0.0, 0.0]])
def test_a_query_that_cannot_be_compared_is_an_argument_error(query: list[float]) -> None:
    with pytest.raises(ArgumentError):
        an_index([[1.0, 0.0, 0.0]], "cosine").search(query, 1, 1)


def recall(index: Stored, oracle: Stored, queries: np.ndarray, k: int, candidates: BitMap | None = None) -> float:
    hits = 0
    for query in queries:
        found = set(index.search(query.tolist(), k, 5, candidates).slots.tolist())
        hits += len(found & set(oracle.search(query.tolist(), k, 5, candidates).slots.tolist()))
        assert len(found) == k
    return hits / (k * len(queries))


@with_each_library
@pytest.mark.parametrize("kind", ["cosine", "euclidean"])
def test_hnsw_finds_nearly_what_an_exact_scan_finds(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows = random_rows(2_000, 16, 1)
    index, oracle = Stored(definition(kind, 16)), Stored(definition(kind, 16))
    for one in (index, oracle):
        one.add(np.arange(1_800), [ListColumn(rows[:1_800].tolist())], 1)
    index.seal()
    assert (search_mode(index), search_mode(oracle)) == ("hnsw", "exact")
    for one in (index, oracle):  # insert, delete and overwrite after the graph is built
        one.add(np.arange(1_800, 2_000), [ListColumn(rows[1_800:].tolist())], 2)
        for slot in range(0, 600, 2):
            one.replace(slot, [rows[slot].tolist()], None, 3)
        for slot in range(1, 100, 2):
            one.replace(slot, [rows[slot].tolist()], [(-rows[slot]).tolist()], 4)
    queries = random_rows(40, 16, 2)
    assert recall(index, oracle, queries, 10) > 0.9
    half = BitMap(range(0, 2_000, 3))
    assert recall(index, oracle, queries, 10, half) > 0.85
    few = BitMap(range(1_700, 1_760))
    assert recall(index, oracle, queries, 10, few) == 1.0
    exact_hit = index.search(rows[1_900].tolist(), 1, 5)
    assert exact_hit.slots.tolist() == [1_900]  # an insert is found at once
    assert index.search(rows[0].tolist(), 1, 2).slots.tolist() == [0]  # an older snapshot still finds deleted rows


@with_each_library
def test_a_graph_is_loaded_as_it_was_dumped(monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows = random_rows(600, 8, 3)
    index = an_index(rows.tolist(), "cosine")
    index.seal()
    loaded = index.reloaded(index.dump("v"))
    assert search_mode(loaded) == "hnsw"
    for query in random_rows(10, 8, 4).tolist():
        one, other = index.search(query, 5, 1), loaded.search(query, 5, 1)
        assert one.slots.tolist() == other.slots.tolist() and one.scores.tolist() == other.scores.tolist()
    loaded.replace(3, [rows[3].tolist()], [rows[4].tolist()], 2)
    assert loaded.search(rows[4].tolist(), 2, 2).slots.tolist() == [3, 4]


def test_an_index_of_the_first_release_is_rebuilt(monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows = random_rows(400, 4, 5)
    old = Section("v", {"matrix": rows, "slots": np.arange(400)}, {"graph": {}})
    loaded = an_index(rows.tolist(), "euclidean").reloaded([old])
    loaded.seal()
    assert search_mode(loaded) == "hnsw" and loaded.search(rows[7].tolist(), 1, 1).slots.tolist() == [7]


@with_each_library
@pytest.mark.parametrize("shape", ["equal", "renewed", "clustered", "deleted"])
@pytest.mark.parametrize("graph_ns", [0, 100])
def test_a_search_gives_as_many_as_there_are_however_few_the_graph_leads_to(
    shape: str, graph_ns: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    small_graphs(monkeypatch, graph_ns)
    rows = random_rows(1_500, 8, 6)
    if shape == "equal":
        rows[::3] = rows[0]
    if shape == "clustered":
        rows = rows * 1e-3 + np.repeat(random_rows(5, 8, 7), 300, axis=0)
    index, living = an_index(rows.tolist(), "cosine"), len(rows)
    index.seal()
    assert search_mode(index) == "hnsw"
    if shape == "renewed":  # as after switching the embedding model
        for slot, row in enumerate(random_rows(1_500, 8, 8).tolist()):
            index.replace(slot, [rows[slot].tolist()], [row], 2)
    if shape == "deleted":
        living = 400
        for slot in range(living, 1_500):
            index.replace(slot, [rows[slot].tolist()], None, 2)
    for k in (1, 10, 300, 1_000, 1_499, 1_500, 5_000):
        found = index.search(rows[1].tolist(), k, 2)
        assert len(set(found.slots.tolist())) == min(k, living)
        assert (np.diff(found.scores) <= 0).all()


@with_each_library
def test_a_graph_whose_rows_are_mostly_dead_is_built_again_and_older_snapshots_miss_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    small_graphs(monkeypatch)
    before, after = random_rows(1_000, 8, 9), random_rows(1_000, 8, 10)
    index = an_index(before.tolist(), "cosine")
    index.seal()
    for slot, row in enumerate(after.tolist()):
        index.replace(slot, [before[slot].tolist()], [row], 2)
    size = index.memory_bytes
    index.seal()
    assert index.memory_bytes < 1.1 * size
    earlier = index.reloaded(index.dump("v", 1))  # a checkpoint that the builder has overtaken
    assert earlier.search(before[5].tolist(), 1, 1).slots.tolist() == [5]
    for slot in (0, 500, 999):
        assert index.search(after[slot].tolist(), 1, 2).slots.tolist() == [slot]
        assert index.search(before[slot].tolist(), 1, 1).slots.tolist() == [slot]


@with_each_library
def test_a_graph_that_an_absent_library_wrote_is_left_out(monkeypatch: pytest.MonkeyPatch, caplog) -> None:
    small_graphs(monkeypatch)
    rows = random_rows(600, 8, 11)
    index = an_index(rows.tolist(), "cosine")
    index.seal()
    sections = index.dump("v")
    sections[1].metadata["library"] = "absent"
    loaded = index.reloaded(sections)
    assert loaded.search(rows[7].tolist(), 1, 1).slots.tolist() == [7] and search_mode(loaded) == "exact"
    assert "cannot be read, so searches scan" in caplog.text
    loaded.replace(3, [rows[3].tolist()], [rows[4].tolist()], 2)
    loaded.seal()
    assert search_mode(loaded) == "hnsw"


SHAPES = {
    "plain": lambda rows: rows,
    "offset": lambda rows: rows + 300,
    "tight": lambda rows: rows * 1e-3 + rows[np.arange(len(rows)) % 4],
    "drifting": lambda rows: rows * np.geomspace(1e-3, 1e3, len(rows))[:, None],
    "outliers": lambda rows: rows * np.where(np.arange(len(rows)) % 97, 1, 1e30)[:, None],
    "sparse": lambda rows: rows * (rows > 1),
    "equal": np.ones_like,
}


@pytest.mark.parametrize("kind", ["cosine", "euclidean"])
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("dimensions", [3, 70])
def test_a_scan_of_codes_loses_nothing(dimensions: int, shape: str, kind: str) -> None:
    rows, index = SHAPES[shape](random_rows(800, dimensions, 1)), Stored(definition(kind, dimensions))
    for slots in np.split(np.arange(800), 4):
        index.add(slots, [ListColumn(rows[slots].tolist())], 1)
        index.seal()
    for query in (rows[::194] + 1e-4, -50 * rows[1:2] + 1):
        for one in query.tolist():
            assert index.search(one, 7, 1).slots.tolist() == index.search(one, 800, 1).slots[:7].tolist()
    queries = np.concatenate([rows[::97] + 1e-4, -50 * rows[1:2] + 1, 3 * rows[2:4] + 1]).tolist()
    for query, hits in zip(queries, index.searches(queries, 7, index.at(1), None, 1), strict=True):
        whole = index.search(query, 800, 1)
        assert (hits.slots.tolist(), hits.scores.tolist()) == (whole.slots[:7].tolist(), whole.scores[:7].tolist())


def test_filters_keep_the_recall_and_few_vectors_are_read(monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows = random_rows(3_000, 12, 1) @ random_rows(12, 128, 2)
    index = an_index(rows.tolist(), "euclidean")
    index.seal()
    assert index.memory_bytes < rows.size * 3
    hits = []
    for query in rows[:10] + 0.5:
        order = np.argsort(((rows - query) ** 2).sum(axis=1))
        for allowed in (order, order[::2], order[::10], order[::100], order[1_500:], order[2_700:]):
            index.reads = 0
            found = index.search(query.tolist(), 10, 1, BitMap(allowed))
            assert np.isin(found.slots, allowed).all() and index.reads < 300
            hits.append(np.isin(allowed[:10], found.slots).sum())
    assert np.reshape(hits, (10, -1)).sum(axis=0).min() >= 95


def test_signs_are_not_trusted_on_data_without_structure(monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows, queries = random_rows(6_000, 128, 1), random_rows(60, 128, 2)
    monkeypatch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", len(rows))
    index = an_index(rows.tolist(), "euclidean")
    hits = [np.isin(((rows - q) ** 2).sum(axis=1).argsort()[:10], index.search(q, 10, 1).slots) for q in queries]
    assert np.mean(hits) >= 0.98


@pytest.mark.parametrize("similarity", ["cosine", "euclidean"])
def test_single_values_are_indexed_like_a_batch(similarity: str) -> None:
    rows = [[first, 0.0, 0.0] for first in (1.0, 0.0, 1, True, None, 1e-200, 1e39, 1e200, math.nan, math.inf)]
    rows += [[1.0], "abc", Vector((1, 2, 3))]
    singly = Stored(definition(similarity))
    for slot, row in enumerate(rows):
        singly.add(np.array([slot]), [ListColumn([row])], 1)
    assert singly.contents() == an_index(rows, similarity).contents()


@pytest.mark.parametrize("builders", [2, 3])
def test_builders_that_overlap_make_the_same_graphs_as_one(builders: int, monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    monkeypatch.setattr(VectorTable, "_capacity", lambda _: 700)
    rows = ListColumn(random_rows(2_400, 8, 1).tolist())

    def built(builders: int) -> tuple[list[tuple[list[int], bytes]], int]:
        index, deepest = Stored(definition("euclidean", 8)), 0
        index.add(np.arange(len(rows)), [rows], 1)

        def step(depth: int) -> None:
            """Take a step, and let the next builder take one in the middle of it."""
            nonlocal deepest
            deepest = max(deepest, depth)
            index.build_step(index.at(1), lambda: step(depth + 1) if depth < builders else None)

        while index.is_due(1):
            step(1)
        return [(s.rows.tolist(), s.image.tobytes()) for s in segments_of(index)], deepest

    alone, _ = built(1)
    assert len(alone) == 4 and built(builders) == (alone, builders)


def test_a_scan_of_several_segments_is_exact(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", 200)
    rows = random_rows(800, 32, 1)
    rows[250::50] *= 3  # their codes are clipped
    index = an_index(rows.tolist(), "euclidean")
    for query in rows[::25] * 0.7:
        nearest = np.linalg.norm(rows - query, axis=1).argsort()[:5]
        assert index.search(query.tolist(), 5, 1).slots.tolist() == nearest.tolist()


def test_only_the_search_that_loads_a_checkpoint_announces_a_wait() -> None:
    index = an_index([[1.0, 0.0, 0.0]], "cosine")
    index = index.reloaded(index.dump("v"))
    context, token = copy_context(), Mock()
    context.run(CURRENT.set, token)
    for _ in range(2):
        context.run(index.search, [1.0, 0.0, 0.0], 1, 1)
        token.before_wait.assert_called_once()


@pytest.mark.parametrize("kind", ["cosine", "euclidean"])
def test_searches_between_writes_see_their_own_position(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    rows, everything = random_rows(440, 32, 1).tolist(), BitMap(range(400))
    index = an_index(rows[:400], kind)
    index.seal()
    for slot in range(40):
        position, old, new = 2 + slot // 2, rows[slot], rows[400 + slot]  # a transaction writes twice at one position
        index.replace(slot, [old], [new], position)
        for at, present, absent in ((position, new, old), (position - 1, old, new), (position, new, old)):
            assert index.search(present, 1, at).slots.tolist() == [slot]
            found = index.search(absent, 5, at)
            assert found.scores[0] < 0.99
            assert found.slots.tolist() == index.search(absent, 5, at, everything).slots.tolist()


@pytest.mark.parametrize("count", [730, 1_340])
def test_a_build_links_its_last_few_rows_too(count: int, monkeypatch: pytest.MonkeyPatch) -> None:
    small_graphs(monkeypatch)
    monkeypatch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", 600)
    index = an_index(random_rows(count, 32, 1).tolist(), "cosine")
    index.seal()
    assert index.unsaved_rows == count


@pytest.mark.parametrize("scale", [1e-3, 1, 1e3])
def test_rows_after_a_graph_are_found_whether_or_not_its_quantiser_suits_them(scale: float, monkeypatch) -> None:
    small_graphs(monkeypatch)
    index = an_index(random_rows(300, 32, 1).tolist(), "euclidean")
    index.seal()
    later = (scale * random_rows(60, 32, 2)).tolist()
    for i, row in enumerate(later):
        index.replace(300 + i, None, [row], 2 + i)
        assert index.search(later[i // 2], 1, 2 + i).slots.tolist() == [300 + i // 2]
