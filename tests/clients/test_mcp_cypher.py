"""mcp-neo4j-cypher, started as an assistant starts it."""

import asyncio
import json

import pytest

pytest.importorskip("mcp_neo4j_cypher", reason="needs the product: run `make test-clients`")

from fastmcp import Client
from fastmcp.client.transports import StdioTransport
from fastmcp.exceptions import ToolError

from tests.clients.examples import example_command

CONTAINER = """\
import os
from unittest.mock import Mock
from neo4j import GraphDatabase

URL = os.environ["NEO4J_URI"]
server = Mock(username="neo4j", password="password", get_connection_url=lambda: URL)
server.with_env = lambda *_: server
server.get_container_host_ip, server.get_exposed_port = lambda: "127.0.0.1", lambda _: URL.rpartition(":")[2]
server.get_driver = lambda: GraphDatabase.driver(URL, auth=(server.username, server.password))

def Neo4jContainer(image):
    return server
"""
"""A ``testcontainers.neo4j`` that leads to our server instead of starting a container."""


def test_every_tool_works_beside_memories(server):
    async def use(client):
        async def call(tool, **arguments):
            return json.loads((await client.call_tool(tool, arguments)).content[0].text)

        write = "CREATE (:Person {name: $name, born: date('1815-12-10')})-[:LIKES {cups: 3}]->(:Drink)"
        counted = await call("write_neo4j_cypher", query=write, params={"name": "Ada"})
        assert (counted["nodes_created"], counted["relationships_created"], counted["properties_set"]) == (2, 1, 3)
        read = "MATCH (p:Person {name: $name}) RETURN p"
        found = await call("read_neo4j_cypher", query=read, params={"name": "Ada"})
        assert found == [{"p": {"name": "Ada", "born": "1815-12-10"}}]
        assert "Lisbon" in str(await call("read_neo4j_cypher", query="CALL memory.recall('Where does Ada live?')"))
        for arguments in ({}, {"sample_size": -1}):
            person = (await call("get_neo4j_schema", **arguments))["Person"]
            assert person["properties"]["born"] == {"indexed": False, "type": "DATE"}
            assert person["relationships"]["LIKES"]["labels"] == ["Drink"]
        for tool, query, words in (
            ("read_neo4j_cypher", "MATCH (n) DETACH DELETE n", "Only MATCH"),
            ("read_neo4j_cypher", "CALL memory.store('Ada is away')", "Only MATCH"),
            ("read_neo4j_cypher", "CALL apoc.create.node(['A'], {})", "Only MATCH"),
            ("write_neo4j_cypher", "RETURN 1", "Only write"),
            ("read_neo4j_cypher", "RETURN x", "SyntaxError"),
            (
                "read_neo4j_cypher",
                "UNWIND range(1, 99999) AS a UNWIND range(1, 99999) AS b RETURN max(a % b)",
                "TimedOut",
            ),
        ):
            with pytest.raises(ToolError, match=words):
                await call(tool, query=query)

    async def main():
        program, options = example_command("mcp-neo4j-cypher", server.url)
        transport = StdioTransport(program, [*options, "--read-timeout", "3"], {"FASTMCP_CHECK_FOR_UPDATES": "off"})
        async with Client(transport) as client:
            await use(client)

    asyncio.run(main())


def test_its_own_tests_of_the_tools_pass(empty_server, own_suite, tmp_path):
    """Its other tests are about its HTTP transports, which they start on fixed ports."""
    (tmp_path / "testcontainers").mkdir()
    (tmp_path / "testcontainers/neo4j.py").write_text(CONTAINER)
    tests, environment = "tests/integration/test_server_tools_IT.py", {"PYTHONPATH": str(tmp_path)}
    assert (
        own_suite("mcp-neo4j-cypher==0.6.0", "-c", "pyproject.toml", tests, NEO4J_URI=empty_server.url, **environment)
        == set()
    )
