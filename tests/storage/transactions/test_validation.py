"""A transaction that has followed relationships conflicts with a change to just those: by node, type and direction."""

from contextlib import nullcontext

import pytest

import memoradb
from memoradb.core.errors import WriteConflict
from memoradb.storage.view import Element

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
