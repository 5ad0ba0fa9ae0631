"""langchain-neo4j. Its chat history has the label ``Session``."""

import pytest

pytest.importorskip("langchain_neo4j", reason="needs the product: run `make test-clients`")

from langchain_core.documents import Document
from langchain_core.embeddings import DeterministicFakeEmbedding
from langchain_core.language_models import FakeListLLM
from langchain_neo4j import GraphCypherQAChain, Neo4jChatMessageHistory, Neo4jGraph, Neo4jSaver, Neo4jVector
from langchain_neo4j.graphs.graph_document import GraphDocument, Node, Relationship
from langgraph.graph import START, MessagesState, StateGraph

EMBEDDER = DeterministicFakeEmbedding(size=24)
FAILING = {
    "test_database_parameter": "creates a database, which needs `serve --databases`",
    "test_enhanced_schema_exception": "expects labels in the order of their first use; we sort them by name",
    "test_neo4jvector_prefer_indexname_insert": "expects one order of two equal vectors",
    **dict.fromkeys(
        ("test_neo4jvector_relevance_score", "test_neo4jvector_hybrid_deduplicate"),
        "expects the fourth nearest vector in second place; our order is exact",
    ),
}


def login(server):
    return {"url": server.url, "username": server.auth[0], "password": server.auth[1]}


def test_the_manuals_example_runs(run_on_default_server):
    run_on_default_server("LangChain")


@pytest.mark.parametrize("has_base_label", [False, True])
def test_a_graph_is_imported_described_and_asked_beside_memories(server, has_base_label):
    ada, tea = Node(id="Ada", type="Person", properties={"born": 1815}), Node(id="tea", type="Drink")
    likes = Relationship(source=ada, target=tea, type="likes", properties={"cups": 3})
    document = GraphDocument(nodes=[ada, tea], relationships=[likes], source=Document("Ada likes tea."))
    with Neo4jGraph(**login(server), enhanced_schema=True, sanitize=True, timeout=60) as graph:
        graph.add_graph_documents([document, document], include_source=True, baseEntityLabel=has_base_label)
        graph.refresh_schema()
        assert "(:Person)-[:LIKES]->(:Drink)" in graph.schema
        assert "`born`: INTEGER Min: 1815, Max: 1815" in graph.schema
        model = FakeListLLM(responses=["MATCH (d:Drink)-[r:LIKES]->(:Person) RETURN d.id, r.cups"])
        options = {"validate_cypher": True, "return_direct": True, "allow_dangerous_requests": True}
        chain = GraphCypherQAChain.from_llm(model, graph=graph, **options)
        assert chain.invoke("What does Ada like?")["result"] == [{"d.id": "tea", "r.cups": 3}]
        assert "Ada lives in Lisbon" in str(graph.query("CALL memory.recall($text)", {"text": "Where does Ada live?"}))


def test_vectors_are_searched_beside_memories(server):
    texts, years = ["green tea", "black coffee", "red wine"], [{"year": year} for year in (1, 2, 3)]
    store = Neo4jVector.from_texts(texts, EMBEDDER, years, **login(server))
    (nearest,) = store.similarity_search("red wine", k=1)
    assert (nearest.page_content, nearest.metadata["year"]) == ("red wine", 3)
    assert store.similarity_search("red wine", filter={"year": {"$lt": 2}})[0].page_content == "green tea"
    assert len(store.max_marginal_relevance_search("red wine", k=2)) == 2
    server.query("CREATE (:Book {title: 'On tea'})-[:CITES {text: 'page 3'}]->(:Book {title: 'On coffee'})")
    names = {"index_name": "books", "keyword_index_name": "titles", "search_type": "hybrid"}
    books = Neo4jVector.from_existing_graph(EMBEDDER, "Book", "embedding", ["title"], **names, **login(server))
    assert {found.page_content for found in books.similarity_search("coffee?")} == {
        "\ntitle: On coffee",
        "\ntitle: On tea",
    }
    server.query("MATCH ()-[r:CITES]->() SET r.embedding = $vector", vector=EMBEDDER.embed_query("page 3"))
    server.query("CREATE VECTOR INDEX cites FOR ()-[r:CITES]-() ON r.embedding")
    cites = Neo4jVector.from_existing_relationship_index(EMBEDDER, "cites", **login(server))
    assert cites.similarity_search("page 3")[0].page_content == "page 3"


def test_chats_and_checkpoints_are_kept_beside_memories(server):
    history = Neo4jChatMessageHistory("kitchen", **login(server))
    history.add_user_message("Tea?")
    history.add_ai_message("Yes.")
    assert [message.content for message in history.messages] == ["Tea?", "Yes."]
    history.clear(delete_session_node=True)
    assert history.messages == []
    steps = (
        StateGraph(MessagesState).add_node("reply", lambda _: {"messages": [("ai", "Yes.")]}).add_edge(START, "reply")
    )
    with Neo4jSaver.from_conn_string(server.url, *server.auth) as saver:
        saver.setup()
        agent, thread = steps.compile(saver), {"configurable": {"thread_id": "kitchen"}}
        agent.invoke({"messages": ["Tea?"]}, thread)
        assert len(agent.invoke({"messages": ["Milk?"]}, thread)["messages"]) == 4
        saver.delete_thread("kitchen")
        assert list(saver.list(thread)) == []


def test_its_own_suite_passes(empty_server, own_suite):
    empty_server.add_administrator("password")
    # The two tests `test_invalid_url` would connect to the next port, which is not ours.
    arguments = "tests/integration_tests", "-o", "addopts=", "-k", "not test_invalid_url"
    assert own_suite("langchain-neo4j==0.11.0", *arguments, NEO4J_URI=empty_server.url) == FAILING.keys()
