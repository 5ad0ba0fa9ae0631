"""Expansions agree with a list of relationships, however the types are stored and whatever has been reclaimed."""

import random

import numpy as np
import pytest

import memoradb
from memoradb.fuzz import thresholds
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.view import Direction, EndsLabelled, LoopFree, NeverNull, part_of, sums_of
from tests import campaigns
from tests.storage.archives import unpack
from tests.storage.store.spaced_nodes import NODES, OWN_SPACE, with_nodes

TYPES = [f"T{number}" for number in range(12)]
CREATE = "UNWIND $rows AS row MATCH (a), (b) WHERE id(a) = row[0] AND id(b) = row[1] CREATE (a)-[:$(row[2])]->(b)"


@pytest.fixture(autouse=True)
def small_thresholds(monkeypatch):
    """Make a graph of some hundred relationships use every representation."""
    for name, value in {
        "graph.adjacency.EARLY_FOLD_MIN": 20,
        "graph.adjacency.DELTA_EDGES_MAX": 50,
        "graph.adjacency.FEW_EDGES": 12,
        "graph.combined.DELTA_EDGES_MAX": 60,
        "graph.combined.BUILD_EDGES_MIN": 20,
        "graph.chains.LOOKUPS_MAX": 8,
        "graph.csr.FOLD_EDGES": 64,
        "graph.delta.SINGLY_MAX": 2,
        "checkpoint.adjacency.RARE_MAX": 20,
        "checkpoint.adjacency.BUNDLE_TYPES": 5,
    }.items():
        monkeypatch.setattr(f"memoradb.storage.{name}", value)


def a_node(chance):
    return chance.choice((1, chance.randrange(8), chance.randrange(NODES)))


def add_some(db, chance, count):
    types = chance.choices(TYPES, [1 / rank**2 for rank in range(1, len(TYPES) + 1)], k=count)
    db.execute(CREATE, {"rows": [[a_node(chance), a_node(chance), type] for type in sorted(types)]})


def listed(view):
    """Read (slot, type, start, end) from the relationship table, without the adjacency."""
    slots = view.relationships()
    starts, ends = view.endpoints(slots)
    return list(zip(slots.tolist(), view.relationship_type(slots), starts.tolist(), ends.tolist(), strict=True))


def rows_of(found):
    return list(zip(found.source_position.tolist(), found.node.tolist(), found.relationship.tolist(), strict=True))


def check_expansions(view, chance):
    types = chance.choice((None, None, ["T0"], chance.sample(TYPES, 1), chance.sample(TYPES, 3)))
    direction = chance.choice(list(Direction))
    sources = np.array([a_node(chance) for _ in range(chance.choice((1, 3, 40)))])
    edges = [edge for edge in listed(view) if types is None or edge[1] in types]
    expected = []
    for position, source in enumerate(sources.tolist()):
        for slot, _, start, end in edges:
            if start == source and direction is not Direction.IN:
                expected.append((position, end, slot))
            elif end == source and direction is not Direction.OUT:
                expected.append((position, start, slot))
    found = view.expand(sources, types, direction)
    assert rows_of(found) == expected
    assert view.relationships(types).tolist() == [edge[0] for edge in edges]
    first, stop = sorted(chance.sample(range(7), 2))
    assert rows_of(view.expand_part(sources, types, direction, first, stop)) == rows_of(part_of(found, first, stop))
    assert set(view.far_ends(sources, types, direction)) == set(found.node)
    assert set(view.neighbours(sources.item(0), types, direction)) == set(found.node[found.source_position == 0])
    degrees = np.bincount(found.source_position, minlength=len(sources))
    assert view.degrees(sources, types, direction).tolist() == degrees.tolist()
    assert (most := view.degree_max(types, direction)) is None or most >= degrees.max()
    values = np.arange(NODES) * chance.choice((1, 0.5))
    sums = view.neighbour_sums(sources, values, types, direction)
    assert sums.tolist() == sums_of(found, values, len(sources)).tolist()


def check_facts(view, chance, has_nulls):
    type, members = chance.choice(TYPES), view.nodes_with_label("N")
    edges = [(start, end) for _, of_edge, start, end in listed(view) if of_edge == type]
    assert view.fact(NeverNull("N", "k")) != has_nulls
    assert not view.fact(LoopFree(type)) or all(start != end for start, end in edges)
    assert not view.fact(EndsLabelled(type, True, "N")) or all(end in members for _, end in edges)
    assert view.statistics.relationships_between("N", type, None) == sum(start in members for start, _ in edges)


def play(db, path, chance):
    views = []
    for _ in range(30):
        match chance.choice(("add", "add", "add", "delete", "delete", "change", "change", "checkpoint", "reopen")):
            case "add":
                add_some(db, chance, chance.choice((1, 10, 100)))
            case "delete":
                db.execute("MATCH ()-[r]->() WHERE id(r) % $n = 0 DELETE r", {"n": chance.randint(1, 30)})
            case "change":
                change = chance.choice(("SET n:N", "REMOVE n:N", "SET n.k = 1", "REMOVE n.k"))
                db.execute(f"MATCH (n) WHERE id(n) = {chance.randrange(2)} {change}")
            case "checkpoint":
                db.checkpoint()
            case "reopen":
                db.close()
                db, views = memoradb.open(path, durability="relaxed"), []
        views.append((db.storage.snapshot(), None in db.execute("MATCH (n:N) RETURN n.k AS k").column("k")))
        for view, has_nulls in (chance.choice(views[-2:]), chance.choice(views)):
            check_expansions(view.guarded(OWN_SPACE), chance)
            check_expansions(view, chance)
            check_facts(view, chance, has_nulls)
    db.checkpoint()
    assert not list(inconsistencies(db.storage.store))
    db.close()


@campaigns.seeds(quick=2, long=10, soak=300)
def test_every_snapshot_reads_its_own_relationships(seeds, tmp_path):
    for seed in seeds:
        with thresholds.for_seed(seed):
            path = tmp_path / str(seed)
            play(with_nodes(path), path, random.Random(seed))


@campaigns.seeds(quick=1, long=5, soak=150)
def test_every_snapshot_reads_its_own_relationships_after_an_upgrade_from_the_dense_format(seeds, tmp_path):
    for seed in seeds:
        unpack("dense-relationships", tmp_path / str(seed))
        with thresholds.for_seed(seed):
            path = tmp_path / str(seed) / "db"
            play(memoradb.open(path, durability="relaxed"), path, random.Random(seed))


def test_a_checkpoint_reclaims_deleted_relationships_while_a_reader_keeps_them(tmp_path):
    with with_nodes(tmp_path) as db:
        db.execute(CREATE, {"rows": [[0, node, "T0"] for node in range(15)]})
        db.checkpoint()
        before = db.storage.snapshot()
        db.execute("MATCH ()-[r]->(b) WHERE id(b) > 0 DELETE r")
        db.checkpoint()
        assert db.storage.snapshot().adjacency_state("T0").size == 1
        assert before.degrees(np.array([0]), ["T0"], Direction.OUT).tolist() == [15]


@pytest.mark.parametrize("change", ["CREATE (a)-[:T]->(a)", "REMOVE b:B"])
def test_a_proof_of_labelled_ends_lasts_only_while_it_is_true(change):
    fact = EndsLabelled("T", True, "B")
    with memoradb.open() as db:
        db.execute("CREATE (:A)-[:T]->(:B), (:B)")
        for harmless in ("SET a.k = 1", "SET a.k = 2", "CREATE (a)-[:T]->(b)"):
            db.execute(f"MATCH (a:A)-->(b) {harmless}")
            assert db.storage.snapshot().fact(fact)
        db.execute(f"MATCH (a:A)-->(b) {change}")
        assert not db.storage.snapshot().fact(fact)


def test_a_checkpoint_stores_a_type_sparsely_once_it_has_become_rare(tmp_path):
    with with_nodes(tmp_path) as db:
        db.execute(CREATE, {"rows": [[node, node + 1, "T0"] for node in range(40)]})
        db.checkpoint()
        assert not db.storage.snapshot().adjacency_state("T0").is_sparse
        db.execute("UNWIND range(1, 5000) AS i CREATE ()")
        db.checkpoint()
        assert db.storage.snapshot().adjacency_state("T0").is_sparse
