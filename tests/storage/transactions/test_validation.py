"""A transaction that has followed relationships conflicts with a change to just those: by node, type and direction."""

from contextlib import nullcontext

import numpy as np
import pytest

import memoradb
from memoradb.core.errors import WriteConflict
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Direction, Element, LinkShape
from tests.storage.graphs import a_graph, link, star
from tests.storage.work import calls_to
from tests.storage.workload import commit

NODES = "MATCH (read:Read), (other:Other), (third:Third)"
CHANGES = {
    "created out": f"{NODES} CREATE (read)-[:R]->(other)",
    "created in": f"{NODES} CREATE (read)<-[:R]-(other)",
    "deleted out": "MATCH (:Read)-[r:R]->() DELETE r",
    "deleted in": "MATCH (:Read)<-[r:R]-() DELETE r",
    "another type out": f"{NODES} CREATE (read)-[:S]->(other)",
    "another type in": f"{NODES} CREATE (read)<-[:S]-(other)",
    "other nodes": f"{NODES} CREATE (other)-[:R]->(third)",
}


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize("pattern", ["-[r:R]->", "<-[r:R]-", "-[r:R]-", "-[r]->", "<-[r]-", "-[r]-"])
def test_a_commit_fails_exactly_if_the_relationships_that_it_has_read_have_changed(pattern, change):
    read = f"MATCH (n) WHERE id(n) = $id MATCH (n){pattern}() RETURN id(r) ORDER BY id(r)"
    with memoradb.open() as db:
        node = {"id": db.execute("CREATE (:Other)-[:R]->(n:Read)-[:R]->(:Third) RETURN id(n)").value()}
        transaction = db.begin()
        before = transaction.execute(read, node).rows
        transaction.execute("CREATE (:Conclusion)")
        db.execute(CHANGES[change])
        if db.execute(read, node).rows == before:
            transaction.commit()
        else:
            with pytest.raises(WriteConflict):
                transaction.commit()


@pytest.mark.parametrize("changed", range(3))
def test_a_commit_fails_exactly_if_one_of_a_few_properties_that_it_has_read_has_changed(changed):
    with memoradb.open() as db:
        db.execute("UNWIND range(0, 2) AS i CREATE ({x: i})")
        transaction = db.storage.begin()
        read = transaction.view.item_list(Element.NODE, [0, 2], "x")
        transaction.view.set_item(Element.NODE, (changed + 1) % 3, "sum", sum(read))
        db.execute("MATCH (n {x: $x}) SET n.x = 9", {"x": changed})
        with pytest.raises(WriteConflict) if changed in read else nullcontext():
            transaction.commit()


@pytest.mark.parametrize(
    ("change", "conflicts"),
    [
        (lambda view: view.create_relationship("T", 0, 1, {}), True),
        (lambda view: view.create_relationship("T", 0, 2, {}), False),
        (lambda view: view.create_relationship("T", 1, 0, {}), False),
        (lambda view: view.delete_nodes(np.array([1]), False), True),
        (lambda view: view.delete_nodes(np.array([2]), False), False),
    ],
)
def test_a_lookup_of_a_relationship_conflicts_with_its_creation_and_the_deletion_of_an_end(change, conflicts):
    with a_graph(3) as db, db.storage.begin() as transaction:
        transaction.reads.link_lookup(LinkShape(("T",), Direction.OUT, True), np.array([0]), np.array([1]))
        transaction.view.create_node([], {})
        commit(db.storage, change)
        with pytest.raises(WriteConflict) if conflicts else nullcontext():
            transaction.commit()


def test_a_commit_that_has_read_no_relationships_does_not_look_at_new_ones():
    with a_graph(3) as db, db.storage.begin() as transaction:
        transaction.view.create_node([], {})
        link(db.storage, "T", star(2))
        assert calls_to(Snapshot.endpoints, transaction.commit) == 0
