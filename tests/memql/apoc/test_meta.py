"""Which elements ``apoc.meta.*`` describes."""

import pytest

import memoradb


@pytest.fixture(scope="module")
def graph():
    with memoradb.open() as db:
        db.execute("CREATE (a:A:B {k: 1})-[:T]->(c:C), (a)-[:T]->(c), (a)-[:T]->({k: 2})")
        db.execute("CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE")
        yield db


@pytest.mark.parametrize(
    ("config", "labels"),
    [({}, [[], ["A", "B"], ["C"]]), ({"sample": 5}, [["A", "B"], ["C"]]), ({"includeLabels": ["C"]}, [["C"]])],
)
def test_the_options_choose_among_the_nodes_with_labels_or_properties(graph, config, labels):
    assert (
        graph.execute("CALL apoc.meta.nodeTypeProperties($config)", {"config": config}).column("nodeLabels") == labels
    )


def test_excluding_every_type_leaves_no_relationship(graph):
    assert not graph.execute("CALL apoc.meta.relTypeProperties({excludeRels: ['T']})").rows


def test_a_unique_property_names_the_other_labels_of_its_nodes(graph):
    rows = graph.execute("CALL apoc.meta.data()").to_dicts()
    assert [row["otherLabels"] for row in rows if row["unique"]] == [["B"]]
