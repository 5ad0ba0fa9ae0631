"""neo4j-graphrag. Its message history has the label ``Session``."""

import asyncio
import json

import pytest

pytest.importorskip("neo4j_graphrag", reason="needs the product: run `make test-clients`")

import neo4j
from neo4j_graphrag import indexes, retrievers
from neo4j_graphrag.components.resolver import FuzzyMatchResolver
from neo4j_graphrag.components.schema import SchemaFromExistingGraphExtractor
from neo4j_graphrag.embeddings import Embedder
from neo4j_graphrag.exceptions import Text2CypherRetrievalError
from neo4j_graphrag.experimental.pipeline.kg_builder import SimpleKGPipeline
from neo4j_graphrag.generation import GraphRAG
from neo4j_graphrag.llm import LLMInterface, LLMResponse
from neo4j_graphrag.message_history import Neo4jMessageHistory
from neo4j_graphrag.schema import get_schema

FAILING = {"test_enhanced_schema_exception": "expects labels in the order of their first use; we sort them by name"}

ADDRESS = """\
from neo4j import GraphDatabase

connect = GraphDatabase.driver
GraphDatabase.driver = lambda uri, **options: connect({!r}, **options)
"""
"""A plugin that leads every driver to our server, because the product's tests name port 7687."""


class Letters(Embedder):
    def embed_query(self, text):
        return [text.count(letter) + 0.1 for letter in "aeiou"]


class Scripted(LLMInterface):
    def __init__(self, answer):
        super().__init__("scripted")
        self.answer = answer

    def invoke(self, *arguments, **options):
        return LLMResponse(content=self.answer)

    async def ainvoke(self, *arguments, **options):
        return self.invoke()


@pytest.fixture
def driver(server):
    """A driver for a graph that the product has built beside the memories."""
    people = [{"id": name, "label": "Person", "properties": {"name": name}} for name in ("Ada", "Charles", "Charles.")]
    graph = {"nodes": people, "relationships": [{"type": "KNOWS", "start_node_id": "Ada", "end_node_id": "Charles"}]}
    with neo4j.GraphDatabase.driver(server.url, auth=server.auth) as driver:
        pipeline = SimpleKGPipeline(Scripted(json.dumps(graph)), driver, Letters(), schema="FREE", from_file=False)
        for text in ("Ada knows Charles", "Engines compute numbers"):
            asyncio.run(pipeline.run_async(text=text))
        indexes.create_vector_index(driver, "near", "Chunk", "embedding", 5, "cosine")
        indexes.create_fulltext_index(driver, "words", "Chunk", ["text"])
        yield driver


def test_the_manuals_example_runs(run_on_default_server):
    run_on_default_server("GraphRAG")


def test_a_graph_is_built_resolved_and_described_beside_memories(server, driver):
    assert server.query("MATCH (p:Person) RETURN count(p) AS n") == [{"n": 3}]
    assert asyncio.run(FuzzyMatchResolver(driver).run()).number_of_created_nodes == 1
    assert "(:Person)-[:KNOWS]->(:Person)" in get_schema(driver, is_enhanced=True)
    assert indexes.retrieve_vector_index_info(driver, "near", "Chunk", "embedding")["name"] == "near"
    assert indexes.retrieve_fulltext_index_info(driver, "words", "Chunk", ["text"])["name"] == "words"
    (known,) = server.query("MATCH ()-[r:KNOWS]->() RETURN elementId(r) AS id")
    indexes.upsert_vectors(driver, [known["id"]], "embedding", [[1.0, 2.0]], entity_type="RELATIONSHIP")
    assert server.query("MATCH ()-[r:KNOWS]->() RETURN r.embedding AS e") == [{"e": [1.0, 2.0]}]


def test_a_schema_is_extracted_unless_the_graph_has_a_datetime(empty_server):
    """The product rejects APOC's name for this type, on Neo4j too. Its own message history has one, and memories do."""
    empty_server.query("CREATE (:Person {name: 'Ada'})-[:KNOWS {since: 1833}]->(:Person {name: 'Charles'})")
    empty_server.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS NODE KEY")
    with neo4j.GraphDatabase.driver(empty_server.url, auth=empty_server.auth) as driver:
        schema = asyncio.run(SchemaFromExistingGraphExtractor(driver).run())
        assert (len(schema.patterns), len(schema.constraints)) == (1, 1)
        Neo4jMessageHistory("kitchen", driver)
        with pytest.raises(ValueError, match="DATE_TIME"):
            asyncio.run(SchemaFromExistingGraphExtractor(driver).run())


def test_every_retriever_answers_beside_memories(driver):
    text, then = "Ada knows Charles", "RETURN node.text, COUNT { (node)<-[:FROM_CHUNK]-() } AS people"
    vector, hybrid = (
        retrievers.VectorRetriever(driver, "near", Letters()),
        retrievers.HybridRetriever(driver, "near", "words", Letters()),
    )
    for retriever, options in (
        (vector, {}),
        (vector, {"filters": {"text": {"$ilike": "ADA"}, "index": {"$between": [0, 1]}}}),
        (hybrid, {}),
        (hybrid, {"ranker": "linear", "alpha": 0.5}),
        (retrievers.VectorCypherRetriever(driver, "near", then, Letters()), {}),
        (retrievers.HybridCypherRetriever(driver, "near", "words", then, Letters()), {}),
    ):
        assert text in retriever.search(query_text=text, top_k=1, **options).items[0].content
    assert text in hybrid.search(query_text=f"({text}", top_k=1).items[0].content  # Neo4j would refuse the bracket
    asking = retrievers.Text2CypherRetriever(driver, Scripted("MATCH (p:Person)-[:KNOWS]->() RETURN p.name"))
    assert "Ada" in asking.search(query_text="Who knows somebody?").items[0].content
    for wrong in ("MATCH (n) DETACH DELETE n", "MATCH (n"):
        with pytest.raises(Text2CypherRetrievalError):
            retrievers.Text2CypherRetriever(driver, Scripted(wrong)).search(query_text="?")
    history = Neo4jMessageHistory("kitchen", driver, window=2)
    history.add_messages([{"role": "user", "content": word} for word in ("one", "two", "three")])
    assert [message["content"] for message in history.messages] == ["two", "three"]
    assert GraphRAG(vector, Scripted("Charles")).search("Whom?", message_history=history).answer == "Charles"
    history.clear(delete_session_node=True)


def test_its_own_suite_passes(empty_server, own_suite, tmp_path):
    others = (f"--ignore=tests/e2e/{name}_e2e" for name in ("pinecone", "qdrant", "weaviate"))  # other databases
    (tmp_path / "address.py").write_text(ADDRESS.format(empty_server.url.replace("bolt:", "neo4j:")))
    failed = own_suite("neo4j-graphrag==1.22.0", "tests/e2e", *others, "-p", "address", PYTHONPATH=str(tmp_path))
    assert failed == FAILING.keys()
