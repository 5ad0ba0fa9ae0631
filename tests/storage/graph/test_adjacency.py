"""Base and chains against a list of edges."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import IntArray
from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.graph.adjacency import FEW_EDGES, FEW_SOURCES, Adjacency, AdjacencyState, fresh_section, list_hops
from memoradb.storage.graph.csr import Csr
from memoradb.storage.graph.delta import Delta
from memoradb.storage.graph.row_gather import gather_rows_slowly
from tests.memql.work import peak_bytes
from tests.storage.graphs import star
from tests.storage.internals import encode_section
from tests.storage.work import calls_to

NODES = 12
edges = st.lists(st.tuples(st.integers(0, NODES - 1), st.integers(0, NODES - 1)), max_size=40)
batches = st.lists(st.tuples(edges, st.booleans()), max_size=6)
sources = st.lists(st.integers(0, NODES + 3), max_size=20)


def build(parts: list[tuple[list[tuple[int, int]], bool]]) -> tuple[Adjacency, list[tuple[int, int]]]:
    """Append each part's edges, folding where it says so. An edge's slot is its index in the list."""
    adjacency, model = Adjacency(), []
    for part, fold in parts:
        if part:
            ends = np.array(part, np.int64)
            slots = np.arange(len(model), len(model) + len(part))
            adjacency.append(ends[:, 0], ends[:, 1], slots)
            model += part
        if fold:
            adjacency.fold(NODES)
    return adjacency, model


def expected(model: list[tuple[int, int]], asked: list[int], outgoing: bool) -> list[tuple[int, int, int]]:
    return [
        (i, edge[outgoing], slot)
        for i, source in enumerate(asked)
        for slot, edge in enumerate(model)
        if edge[not outgoing] == source
    ]


def rows(found: tuple[IntArray, IntArray, IntArray]) -> list[tuple[int, ...]]:
    return list(zip(*(part.tolist() for part in found), strict=True))


@given(batches, sources, st.booleans())
def test_following_finds_every_edge_in_order(parts: list, asked: list[int], outgoing: bool) -> None:
    adjacency, model = build(parts)
    assert rows(adjacency.state.follow(np.array(asked, np.int64), outgoing)) == expected(model, asked, outgoing)
    base = adjacency.state.outgoing
    arrays = zip((base.keys(), base.node, base.relationship), adjacency.state.delta.edges(), strict=True)
    found = sorted(zip(*(np.concatenate(pair).tolist() for pair in arrays), strict=True))
    assert found == sorted((s, t, slot) for slot, (s, t) in enumerate(model))


@given(batches)
def test_a_state_that_a_reader_holds_is_not_changed_by_folding(parts: list) -> None:
    adjacency, model = build(parts)
    state, everything = adjacency.state, np.arange(NODES)
    before = rows(state.follow(everything, True))
    adjacency.append(np.array([1]), np.array([2]), np.array([len(model)]))
    adjacency.fold(NODES)
    kept = [row for row in rows(state.follow(everything, True)) if row[2] < len(model)]
    assert kept == before
    assert rows(adjacency.state.follow(everything, True)) == expected([*model, (1, 2)], list(range(NODES)), True)


@given(batches)
def test_a_base_is_loaded_as_it_was_dumped_and_read_only_when_used(parts: list) -> None:
    adjacency, model = build([*parts, ([(0, 1)], True)])
    adjacency.append(np.array([2, 3]), np.array([3, 2]), np.array([len(model), len(model) + 1]))
    model_rows = expected([*model, (2, 3)], list(range(NODES)), False)
    state = adjacency.state
    fresh = fresh_section("edges/fresh-0", state, len(model) + 1)
    assert fresh is not None and fresh_section("edges/fresh-0", state, len(model)) is None
    section = decode_section(memoryview(encode_section(adjacency.dump("edges/adjacency-0", state))), "f")
    loaded = Adjacency()
    loaded.load(section, fresh)
    assert vars(loaded.state.incoming).keys() == {"_later"}
    assert loaded.dump("edges/adjacency-0", loaded.state) is section
    model.append((2, 3))
    assert rows(loaded.state.follow(np.arange(NODES), False)) == model_rows
    loaded.append(np.array([4]), np.array([5]), np.array([len(model)]))
    loaded.fold(NODES)
    assert rows(loaded.state.follow(np.arange(NODES), False)) == expected([*model, (4, 5)], list(range(NODES)), False)


@given(batches, edges, edges)
def test_what_comes_while_a_base_is_made_is_in_the_delta_after_it(parts: list, before: list, during: list) -> None:
    adjacency, model = build([*parts, (before, False)])
    steps = adjacency.folded(NODES)
    next(steps)
    last = None
    for made in steps:
        last = made
        if during:  # simulate a concurrent writer
            ends = np.array(during[:1], np.int64)
            adjacency.append(ends[:, 0], ends[:, 1], np.array([len(model)]))
            model += during[:1]
            during = during[1:]
    if last is not None:
        adjacency.install(last)
    for outgoing in (True, False):
        found = rows(adjacency.state.follow(np.arange(NODES), outgoing))
        assert found == expected(model, list(range(NODES)), outgoing)


@pytest.mark.parametrize("edges_a_step", [1, 3, 100])
@given(batches)
def test_a_base_is_the_same_in_steps_of_any_size(edges_a_step: int, parts: list) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("memoradb.storage.graph.csr.FOLD_EDGES", edges_a_step)
        adjacency, model = build([*parts, ([(3, 4)], True)])
    for outgoing in (True, False):
        found = rows(adjacency.state.follow(np.arange(NODES), outgoing))
        assert found == expected(model, list(range(NODES)), outgoing)


@given(edges, sources)
def test_degrees_count_rows(model: list[tuple[int, int]], asked: list[int]) -> None:
    csr = build([(model, True)])[0].state.outgoing
    assert csr.degrees(np.array(asked, np.int64)).tolist() == [sum(e[0] == s for e in model) for s in asked]
    assert csr.keys().tolist() == sorted(e[0] for e in model)


def test_an_attribute_that_nothing_has_is_an_attribute_error() -> None:
    with pytest.raises(AttributeError, match="no attribute"):
        _ = Csr.mapped({}, "out_").nothing


@given(batches, edges, sources, st.booleans())
def test_one_relationship_is_linked_as_many_are(parts: list, more: list, asked: list[int], outgoing: bool) -> None:
    adjacency, model = build(parts)
    for source, target in more:
        adjacency.append_one(source, target, len(model))
        model.append((source, target))
    assert rows(adjacency.state.follow(np.array(asked, np.int64), outgoing)) == expected(model, asked, outgoing)
    last = np.array([[1, 2], [2, 2]], np.int64)
    adjacency.append(last[:, 0], last[:, 1], np.arange(len(model), len(model) + 2))
    model += [(1, 2), (2, 2)]
    assert rows(adjacency.state.follow(np.array(asked, np.int64), outgoing)) == expected(model, asked, outgoing)


@given(
    st.lists(st.lists(st.tuples(st.integers(0, 9), st.integers(0, 9)), min_size=1, max_size=9), min_size=1, max_size=5)
)
def test_degrees_of_a_delta_follow_each_addition(parts: list) -> None:
    delta, edges = Delta(), []
    for part in parts:
        if len(part) == 1:
            source, target = part[0]
            delta.append_one(source, target, len(edges))
        else:
            sources, targets = np.array(part, np.int32).T
            delta.append(sources, targets, np.arange(len(edges), len(edges) + len(part), dtype=np.int32))
        edges += part
        for outgoing in (True, False):
            near = [edge[0 if outgoing else 1] for edge in edges]
            assert delta.degrees(np.arange(12), outgoing, len(edges)).tolist() == list(map(near.count, range(12)))
            assert delta.degrees(np.arange(12), outgoing, len(edges) - 1) is None


@pytest.mark.parametrize("is_bulk", [False, True])
def test_a_merge_that_the_writer_has_overtaken_is_dropped(is_bulk: bool, monkeypatch) -> None:
    adjacency, model = build([([(0, 1)], False)])
    *_, merge = adjacency.folded(NODES)
    if is_bulk:
        monkeypatch.setattr("memoradb.storage.graph.adjacency.DELTA_EDGES_MAX", 0)
    adjacency.append(np.array([0]), np.array([2]), np.array([1]))
    adjacency.fold(NODES)
    adjacency.install(merge)
    assert rows(adjacency.state.follow(np.array([0]), True)) == expected([*model, (0, 2)], [0], True)


def test_a_checkpoint_that_ends_after_a_fold_does_not_bring_back_the_old_base() -> None:
    adjacency, _ = build([([(0, 1)], True)])
    dumped = adjacency.state
    section = decode_section(memoryview(encode_section(adjacency.dump("edges/adjacency-0", dumped))), "f")
    adjacency.append(np.array([2]), np.array([3]), np.array([1]))
    adjacency.fold(NODES)
    adjacency.installed(dumped, section)
    assert rows(adjacency.state.follow(np.arange(NODES), True)) == expected([(0, 1), (2, 3)], list(range(NODES)), True)


def test_the_base_of_a_rare_type_is_not_folded_again_without_changes() -> None:
    adjacency = Adjacency()
    adjacency.append(np.array([0]), np.array([99_999]), np.array([0]))
    adjacency.fold(100_000)
    state = adjacency.state
    adjacency.fold(100_000)
    assert adjacency.state is state


def with_base(size, added=0, nodes=0):
    """Return an adjacency in which node 0 has ``size`` relationships in the base, and ``added`` in the delta."""
    made = Adjacency()
    made.append(*star(size).T, np.arange(size))
    made.fold(nodes)
    made.append(*star(added).T, np.arange(size, size + added))
    return made


@pytest.mark.parametrize(
    ("size", "added", "sources", "is_listed"),
    [
        (3, 3, FEW_SOURCES, True),
        (3, 3, FEW_SOURCES + 1, False),
        (FEW_EDGES + 1, 3, 1, False),
        (3, FEW_EDGES + 1, 1, False),
    ],
)
def test_only_few_relationships_of_few_nodes_are_followed_with_lists(size, added, sources, is_listed):
    state = with_base(size, added).state
    listed = list_hops(np.arange(sources), lambda node, most: state.follow_one(node, True, most))
    assert (listed is not None) == is_listed


def test_following_one_hub_does_not_sort_its_base_again():
    state = with_base(20_000, 1).state
    assert peak_bytes(lambda: state.follow(np.array([0]), True)) < 64 * 20_000


def test_a_part_of_one_row_is_sliced_and_not_gathered():
    part = with_base(9).state.outgoing.part
    assert [calls_to(gather_rows_slowly, part, np.arange(sources), 1, 3) for sources in (1, 2)] == [0, 1]


@pytest.mark.parametrize(
    ("size", "added", "when_busy", "at_rest"),
    [(10, 5, False, True), (10, 11, True, True), (1_000, 11, False, False), (1_000, 51, True, True)],
)
def test_a_merge_is_due_for_a_large_delta_or_one_that_burdens_readers(monkeypatch, size, added, when_busy, at_rest):
    made = with_base(size, added)
    monkeypatch.setattr("memoradb.storage.graph.adjacency.EARLY_FOLD_MIN", 10)
    monkeypatch.setattr("memoradb.storage.graph.adjacency.DELTA_EDGES_MAX", 50)
    assert (made.is_due(), made.is_due(at_rest=True)) == (when_busy, at_rest)


def test_a_dense_base_is_wasteful_only_among_many_nodes():
    assert [with_base(10).is_wasteful(nodes) for nodes in (100, 1_000)] == [False, True]


def test_a_sparse_base_becomes_dense_once_its_type_is_common():
    made = with_base(3, 100, nodes=200)
    assert made.state.is_sparse
    made.fold(200)
    assert not made.state.is_sparse
    assert made.state.follow(np.array([1, 3]), False)[2].tolist() == [0, 3, 2, 5]


def test_a_section_is_reused_only_for_the_same_name_and_base():
    made = with_base(5)
    section = made.dump("a", made.state)
    made.installed(made.state, section)
    assert made.dump("a", made.state) is section
    assert made.dump("b", made.state).name == "b"
    assert made.dump("a", AdjacencyState()).metadata["count"] == 0


def test_a_base_is_mapped_once_and_only_from_a_section_that_holds_it():
    made = with_base(5)
    section = made.dump("a", made.state)
    made.installed(made.state, section)
    mapped = made.state
    made.installed(mapped, section)
    made.installed(mapped, Adjacency().dump("a", AdjacencyState()))
    assert made.state is mapped
