"""The sample's items, through the simple API."""

import pytest

import memoradb
from memoradb.cli.samples import load_items
from tests.server.served import serve


def test_item_1_has_related_and_similar_items():
    with serve() as served:
        load_items(served.database)
        related = served.request("GET", "/api/v1/nodes/1/related?depth=2").json()["related"]
        similar = served.request("GET", "/api/v1/vectors/1/similar?top_k=5").json()["similar"]
        hybrid = served.request("POST", "/api/v1/query/hybrid", {"node_id": 1, "depth": 2, "top_k": 5}).json()
    assert {item["id"]: item["distance"] for item in related} == {2: 1, 3: 1, 4: 2, 6: 2}
    assert {2, 8} < {item["id"] for item in similar}
    assert {item["id"] for item in hybrid["results"]} == {item["id"] for item in related + similar}


@pytest.mark.parametrize(
    "own",
    [
        "CREATE (:Item {id: 1})",
        "CREATE CONSTRAINT FOR (n:Item) REQUIRE n.price IS NOT NULL",
        "CREATE VECTOR INDEX own FOR (n:Item) ON (n.embedding) OPTIONS {indexConfig: {`vector.dimensions`: 3}}",
    ],
)
def test_they_do_not_mix_with_a_users_items(own):
    with memoradb.open(None) as database:
        position = database.execute(own).summary.position
        load_items(database)
        assert database.bookmark == position
