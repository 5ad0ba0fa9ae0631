"""Notifications about reads that give nothing reach every kind of client, and tell only what it may read."""

from __future__ import annotations

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.spaces import WITHHELD, Spaces
from memoradb.memql.options import Options
from tests.cli.command import memoradb as command
from tests.server.mcp.talking import call, talk
from tests.server.served import serve

SCHEMA = (
    "CREATE VECTOR INDEX meaning FOR (n:Chunk) ON (n.embedding)",
    "CREATE FULLTEXT INDEX words FOR (n:Chunk) ON EACH [n.text]",
)
GRAPH = "CREATE (:Chunk {text: 'tea', embedding: [1.0, 0.0, 0.0]}), (:Entity {name: 'Tea'})"
OTHER_LENGTH = "MATCH (n:Chunk) SEARCH n IN (VECTOR INDEX meaning FOR [1.0, 0.0] LIMIT 1) RETURN n.text"
OTHER_LABEL = "MATCH (n:Entity) SEARCH n IN (FULLTEXT INDEX words FOR 'tea') RETURN n.name"
OTHER_PROPERTY = "MATCH (n:Chunk) RETURN n.name"
CAUSES = {
    OTHER_LENGTH: "holds vectors of 3 dimensions, but the query has 2",
    "CALL db.index.vector.queryNodes('meaning', 1, [1.0, 0.0])": "holds vectors of 3 dimensions",
    OTHER_LABEL: "none of them has the label `Entity`",
    OTHER_PROPERTY: "No node with the label `Chunk` has the property `name`",
    "RETURN date().hour": "A date has no part `hour`",
}


@pytest.fixture(scope="module")
def served():
    with serve(mcp=True, bolt=True) as served:
        for statement in (*SCHEMA, GRAPH):
            served.database.execute(statement)
        yield served


def descriptions(db, text, **options):
    return [note.description for note in db.execute(text, **options).summary.notifications]


def embedded(served):
    return [descriptions(served.database, text) for text in CAUSES]


def http(served):
    return [served.query(text).json()["summary"]["notifications"] for text in CAUSES]


def wire(served):
    with memoradb.connect(served.wire_url) as db:
        return [descriptions(db, text) for text in CAUSES]


def bolt(served):
    neo4j = pytest.importorskip("neo4j", reason="needs the dependency group `drivers`")
    with neo4j.GraphDatabase.driver(served.bolt_url) as driver:
        summaries = [driver.execute_query(text).summary for text in CAUSES]
    return [[status.status_description for status in summary.gql_status_objects] for summary in summaries]


def shell(served):
    return [command("shell", "--url", served.wire_url, stdin=text).stderr for text in CAUSES]


def mcp(served):
    async def conversation(client):
        return [(await call(client, "query", query=text))["notes"] for text in CAUSES]

    return talk(served.mcp_url, conversation)


@pytest.mark.parametrize("client", [embedded, http, wire, bolt, shell, mcp])
def test_every_client_is_told_the_cause(served, client):
    for cause, told in zip(CAUSES.values(), client(served), strict=True):
        assert cause in str(told)


@pytest.mark.parametrize(
    ("hiding", "spaces"),
    [("space: 'bo'", Spaces.of("")), (f"{WITHHELD}: true", Spaces(hides_withheld=True))],
    ids=["another space", "withheld"],
)
@pytest.mark.parametrize("visible", ["RETURN 1", GRAPH, "CREATE (:Chunk {title: 'Tea'}), (:Entity {name: 'Tea'})"])
@pytest.mark.parametrize(
    "hidden",
    [
        ":Chunk {embedding: [1.0, 0.0], name: 'Secret'",
        ":Chunk {embedding: [1.0, 0.0, 0.0, 0.0], text: 7",
        ":Chunk {embedding: 'secret', embeddings: [1.0], texts: 'secret', name: 'Secret'",
        ":Chunk:Entity {text: 'tea'",
    ],
)
def test_hidden_nodes_change_no_notification(hiding, spaces, visible, hidden):
    options = Options(caller=Caller(spaces=spaces))
    texts = (*CAUSES, "CALL db.index.fulltext.queryNodes('words', 'coffee')")

    def told(*statements):
        with memoradb.open() as db:
            for statement in (*SCHEMA, *statements):
                db.execute(statement)
            owners = [descriptions(db, text) for text in texts]  # first, so that the owner's plans are in the cache
            restricted = [descriptions(db, text, options=options) for text in texts]
            assert [descriptions(db, text) for text in texts] == owners
            return owners, restricted

    owners, restricted = told(f"CREATE (:Memory{hidden}, {hiding}}})", visible)
    without_hidden, _ = told(visible)
    assert restricted == without_hidden != owners


def test_a_cached_plan_tells_nothing_of_a_node_that_has_been_hidden_since():
    with memoradb.open() as db:
        for statement in (*SCHEMA, GRAPH, "UNWIND range(1, 100) AS i CREATE (:Other)"):
            db.execute(statement)
        restricted, texts = db.restricted(""), (OTHER_LENGTH, OTHER_LABEL, OTHER_PROPERTY)
        assert all(descriptions(restricted, text) for text in texts)
        db.execute("MATCH (n:Chunk) SET n.space = 'bo'")
        assert [descriptions(restricted, text) for text in texts] == [[], [], []]


def test_a_connected_program_is_warned_only_of_likely_mistakes(served):
    with memoradb.connect(served.wire_url) as db, pytest.warns(memoradb.QueryWarning) as caught:
        notes = descriptions(db, "MATCH (n:Chunk) OPTIONAL MATCH (n)-->(:Invoice) RETURN n.name")
    assert len(notes) == 2
    assert [CAUSES[OTHER_PROPERTY] in str(warning.message) for warning in caught] == [True]
