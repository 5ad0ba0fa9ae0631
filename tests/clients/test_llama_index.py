"""LlamaIndex's two graph stores and its vector store. Their source archives have no tests."""

import pytest

pytest.importorskip("llama_index.graph_stores.neo4j", reason="needs the product: run `make test-clients`")

from llama_index.core import MockEmbedding, PropertyGraphIndex
from llama_index.core.graph_stores.types import ChunkNode, EntityNode, Relation
from llama_index.core.indices.property_graph import ImplicitPathExtractor
from llama_index.core.llms import MockLLM
from llama_index.core.schema import NodeRelationship, RelatedNodeInfo, TextNode
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters, VectorStoreQuery
from llama_index.graph_stores.neo4j import Neo4jGraphStore, Neo4jPropertyGraphStore
from llama_index.vector_stores.neo4jvector import Neo4jVectorStore


def where(key, operator, value):
    return MetadataFilters(filters=[MetadataFilter(key=key, operator=operator, value=value)])


def test_the_manuals_example_runs(run_on_default_server):
    run_on_default_server("LlamaIndex")


def test_the_property_graph_store_works_beside_memories(server):
    def triples(found):
        return {(source.name, relation.label, target.name) for source, relation, target in found}

    def nearest(**options):
        nodes, _ = store.vector_query(VectorStoreQuery(query_embedding=[1.0, 0.1], similarity_top_k=1, **options))
        return [node.name for node in nodes]

    about = {"born": 1791, "tags": ["a", "b"], "triplet_source_id": "page"}
    charles = EntityNode(name="Charles", label="PERSON", properties=about, embedding=[1.0, 0.0])
    others = [EntityNode(name=name, label="PLACE", embedding=[0.0, 1.0]) for name in ("London", "England")]
    lives, lies = ("Charles", "LIVES_IN", "London"), ("London", "IN", "England")
    with Neo4jPropertyGraphStore(*server.auth, server.url, enhanced_schema=True) as store:
        for _ in range(2):
            store.upsert_nodes([charles, *others, ChunkNode(id_="page", text="A life", embedding=[1.0, 1.0])])
            store.upsert_relations(
                [
                    Relation(source_id=a, label=kind, target_id=b, properties={"since": 1})
                    for a, kind, b in (lives, lies)
                ]
            )
        assert [node.id for node in store.get(properties={"born": 1791})] == ["Charles"]
        assert [node.text for node in store.get(ids=["page"])] == ["A life"]
        assert triples(store.get_triplets(entity_names=["London"])) == {lives, lies}
        assert triples(store.get_triplets(relation_names=["IN"])) == {lies}
        assert [triples(store.get_rel_map([charles], depth)) for depth in (1, 2)] == [{lives}, {lives, lies}]
        assert (nearest(), nearest(filters=where("name", "nin", ["Charles", "London"]))) == (["Charles"], ["England"])
        assert "(:PERSON)-[:LIVES_IN]->(:PLACE)" in store.get_schema_str(refresh=True)
        store.delete(relation_names=["IN"])
        assert triples(store.get_triplets()) == {lives}
        store.delete(entity_names=["England"], ids=["page"], properties={"born": 1791})
        assert [node.id for node in store.get()] == ["London"]


def test_a_property_graph_index_retrieves_beside_memories(server):
    facts = {"nodes": [EntityNode(name="Charles"), EntityNode(name="London")]}
    facts["relations"] = [Relation(source_id="Charles", label="LIVES_IN", target_id="London")]
    with Neo4jPropertyGraphStore(*server.auth, server.url) as store:
        models = {"llm": MockLLM(), "embed_model": MockEmbedding(embed_dim=32)}
        page = TextNode(text="A life", metadata=facts)
        index = PropertyGraphIndex(
            [page], kg_extractors=[ImplicitPathExtractor()], property_graph_store=store, **models
        )
        (found,) = index.as_retriever().retrieve("Where does Charles live?")
        assert "Charles -> LIVES_IN -> London" in found.text
        assert "A life" in found.text
        store.delete_llama_nodes([page.id_])
        assert store.get() == []


def test_the_triplet_store_works_beside_memories(server):
    with Neo4jGraphStore(*server.auth, server.url) as store:  # its nodes have the label Entity
        store.upsert_triplet("Ada", "knows", "Charles")
        store.upsert_triplet("Charles", "lives in", "London")
        assert store.get("Ada") == [["KNOWS", "Charles"]]
        paths = store.get_rel_map(["ada"])["Ada"]
        assert sorted(paths) == [["KNOWS", "Charles"], ["KNOWS", "Charles", "LIVES_IN", "London"]]
        assert "(:Entity)-[:KNOWS]->(:Entity)" in store.get_schema(refresh=True)
        store.delete("Ada", "KNOWS", "Charles")
        assert store.get("Ada") == []


def test_the_vector_store_works_beside_memories(server):
    def found(store, **options):
        return store.query(VectorStoreQuery(query_embedding=[1.0, 0.0], **options)).ids

    plain = Neo4jVectorStore(*server.auth, server.url, 2)
    for i, text in enumerate(("tea", "coffee", "wine")):
        source = {NodeRelationship.SOURCE: RelatedNodeInfo(node_id=f"book {i}")}
        plain.add([TextNode(id_=text, text=text, embedding=[1.0, i], metadata={"year": i}, relationships=source)])
    assert found(plain, similarity_top_k=2) == ["tea", "coffee"]
    for operator, value in ((">", 1), ("==", 2), ("in", [2, 3])):
        assert found(plain, filters=where("year", operator, value)) == ["wine"]
    hybrid = Neo4jVectorStore(*server.auth, server.url, 2, hybrid_search=True)
    assert set(found(hybrid, query_str="Which wine?", similarity_top_k=2)) == {"tea", "wine"}
    plain.delete("book 0")
    assert found(plain) == ["coffee"]
    plain.client.close()
    hybrid.client.close()
