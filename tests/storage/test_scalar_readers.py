"""Scalar readers give what the batch methods give, in every kind of view and state of the store."""

import itertools
import random

import numpy as np
import pytest

import memoradb
from memoradb.core.rng import SeededRandom
from memoradb.core.spaces import Spaces
from memoradb.storage.view import Direction, Element

KEYS = ("number", "text", "mixed", "rare", "unknown")
NODE, RELATIONSHIP = Element.NODE, Element.RELATIONSHIP


def change(execute, chance):
    values = {"number": chance.random(), "text": chance.choice("ab"), "mixed": chance.choice([1, "a", [1], None])}
    values |= {"space": chance.choice(["ours", "ours", "theirs"]), "rare": chance.choice([True, None, None])}
    one = "MATCH (a) WITH a ORDER BY rand() LIMIT 1"
    texts = (
        *["CREATE (:A $values)"] * 2,
        *[f"{one} MATCH (b) WITH a, b ORDER BY rand() LIMIT 2 CREATE (a)-[:{type} $values]->(b)" for type in "RRS"],
        f"{one} SET a += $values, a:B REMOVE a:A",
        "MATCH ()-[r]->() WITH r ORDER BY rand() LIMIT 1 DELETE r",
        f"{one} WHERE rand() < 0.3 DETACH DELETE a",
    )
    execute(chance.choice(texts), {"values": values})


def check(view):
    nodes, relationships = np.array(view.nodes(), np.int64), view.relationships()
    for (element, slots), key in itertools.product(((NODE, nodes), (RELATIONSHIP, relationships)), KEYS):
        assert (
            list(map(view.property_reader(element, key), slots.tolist())) == view.property(element, slots, key).values()
        )
        assert view.item_list(element, slots.tolist(), key) == view.property(element, slots, key).values()
        assert [view.id_of(element, slot) for slot in slots.tolist()] == view.ids(element, slots).tolist()
    for label in "ABC":
        assert list(map(view.label_reader(label), nodes.tolist())) == view.has_label(nodes, label).tolist()
    ends = (array.tolist() for array in view.endpoints(relationships))
    described = list(zip(view.relationship_type(relationships), *ends, strict=True))
    assert list(map(view.relationship_at, relationships.tolist())) == described
    for types, direction in itertools.product((None, ("R",), ("S", "R"), ("T",)), Direction):
        follow, links = view.hop_reader(types, direction), view.link_reader(types, direction)
        for node in nodes.tolist():
            found = view.expand(np.array([node]), types, direction)
            assert follow(node, 1_000) == (found.node.tolist(), found.relationship.tolist())
            assert not len(found.node) or follow(node, len(found.node) - 1) is None
            for other in nodes[:4].tolist():
                assert links(node, other, 1_000) == found.relationship[found.node == other].tolist()


@pytest.mark.parametrize("seed", range(3))
def test_scalar_readers_agree_with_batches(tmp_path, seed):
    chance = random.Random(seed)
    with memoradb.open(tmp_path, durability="relaxed", random=SeededRandom(seed)) as db:
        views = []
        for step in range(60):
            change(db.execute, chance)
            if step == 30:
                db.checkpoint()
            if step % 20 == 19:
                views += [db.storage.snapshot(), db.storage.snapshot(Spaces.of("ours"))]
        transaction = db.storage.begin()
        for _ in range(15):
            change(lambda text, given: db.query_engine.execute(text, given, transaction=transaction), chance)
            change(db.execute, chance)
        for view in (*views, transaction.view, transaction.overlay):
            check(view)


def test_a_reader_keeps_its_snapshot_while_the_column_changes():
    with memoradb.open(None) as db:
        db.execute("UNWIND range(0, 99) AS i CREATE ({x: i})")
        read = db.snapshot().property_reader(NODE, "x")
        for value in (-1, "another form"):
            db.execute("MATCH (n) SET n.x = $value", {"value": value})
            assert list(map(read, range(100))) == list(range(100))
