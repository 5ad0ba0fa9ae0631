"""neomodel, an object mapper. These models take the memory's labels on purpose."""

from datetime import UTC, datetime

import pytest

neomodel = pytest.importorskip("neomodel", reason="needs the product: run `make test-clients`")

FAILING = {
    "test_ensure_connection_decorator_no_driver": "expects the address localhost:7687",
    **dict.fromkeys(
        (
            "test_neomodel_inspect_database[]",
            "test_neomodel_inspect_database[_light]",
            "test_neomodel_generate_diagram",
        ),
        "needs test/data, which the source archive lacks",
    ),
}


class Said(neomodel.StructuredRel):
    at = neomodel.DateTimeNeo4jFormatProperty()


class Memory(neomodel.StructuredNode):
    uid = neomodel.UniqueIdProperty()
    text = neomodel.StringProperty(fulltext_index=neomodel.FulltextIndex())
    vector = neomodel.ArrayProperty(neomodel.FloatProperty(), vector_index=neomodel.VectorIndex(dimensions=2))


class Entity(neomodel.StructuredNode):
    code = neomodel.StringProperty(unique_index=True)
    name = neomodel.StringProperty(index=True)
    said = neomodel.RelationshipTo(Memory, "ABOUT", model=Said)


def test_the_manuals_example_runs(run_on_default_server):
    run_on_default_server("neomodel")


def test_models_with_our_labels_work_beside_memories(server):
    from neomodel.semantic_filters import FulltextFilter, VectorFilter

    neomodel.db.set_connection(url=server.url.replace("//", "//{}:{}@".format(*server.auth)))
    try:
        neomodel.db.install_all_labels()
        when = datetime(2025, 1, 2, tzinfo=UTC)
        with neomodel.db.transaction:
            ada = Entity(code="a", name="Ada").save()
            ada.said.connect(Memory(text="Black tea", vector=[1.0, 0.0]).save(), {"at": when})
        with pytest.raises(neomodel.UniqueProperty):
            Entity(code="a").save()
        assert Entity.get_or_create({"code": "a"}, merge_by={"keys": ["code"]}) == [ada]
        (memory,) = Entity.nodes.get(code="a").said.filter(text__icontains="TEA")
        assert ada.said.relationship(memory).at == when
        by_text = FulltextFilter(topk=3, fulltext_attribute_name="text", query_string="tea")
        by_vector = VectorFilter(topk=3, vector_attribute_name="vector", candidate_vector=[1.0, 0.1])
        for search in ({"fulltext_filter": by_text}, {"vector_filter": by_vector}):
            assert [node for node, _ in Memory.nodes.filter(**search).all()] == [memory]
        assert len(Entity.nodes) == 3  # a model reads all nodes of its label
    finally:
        neomodel.db.close_connection()


def test_its_own_suite(empty_server, own_suite):
    # The suite creates a user, which turns authentication on.
    empty_server.add_administrator("foobarbaz")
    url = empty_server.url
    settings = {"NEO4J_URL": url, "NEO4J_BOLT_URL": url.replace("//", "//neo4j:foobarbaz@")}
    # These check its types and its settings, without a database.
    ignored = [f"--ignore=test/test_{name}.py" for name in ("typing", "config_modernization")]
    # This one changes the password, and then fails to connect to port 7687.
    ignored += ["-k", "not test_change_password or injectable"]
    assert own_suite("neomodel==7.0.0", *ignored, **settings) == FAILING.keys()
