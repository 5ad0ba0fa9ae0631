"""mcp-neo4j-memory, started as an assistant starts it. Its entities have the label ``Memory``."""

import asyncio

import pytest

pytest.importorskip("mcp_neo4j_memory", reason="needs the product: run `make test-clients`")

from fastmcp import Client
from fastmcp.client.transports import StdioTransport

from tests.clients.examples import example_command

ADA = {"name": "Ada", "type": "person", "observations": ["Drinks black tea", "Lives in London"]}
TEA = {"name": "tea", "type": "Concept", "observations": []}
LIKES = {"source": "Ada", "target": "tea", "relationType": "ABOUT"}


def test_every_tool_works_beside_memories(server):
    async def use(client):
        async def call(tool, **arguments):
            found = (await client.call_tool(tool, arguments)).structured_content
            return found and {part: sorted(each, key=str) for part, each in found.items() if isinstance(each, list)}

        assert await call("read_graph") == {"entities": [], "relations": []}
        await call("create_entities", entities=[ADA, TEA, ADA])
        await call("create_relations", relations=[LIKES])
        assert await call("read_graph") == {"entities": [ADA, TEA], "relations": [LIKES]}
        assert server.memories() == before
        for query in ("london", "name:Ada", "Lond*", "Londn~", '"black tea"', "person AND drinks"):
            assert await call("search_memories", query=query) == {"entities": [ADA], "relations": [LIKES]}
        assert await call("search_memories", query="Lisbon") == {"entities": [], "relations": []}
        added = await call("add_observations", observations=[{"entityName": "tea", "observations": ["Is hot"]}])
        assert added == {"result": [{"entityName": "tea", "addedObservations": ["Is hot"]}]}
        assert (await call("search_memories", query="hot"))["entities"] == [TEA | {"observations": ["Is hot"]}]
        await call("delete_observations", deletions=[{"entityName": "tea", "observations": ["Is hot"]}])
        assert await call("find_memories_by_name", names=["tea"]) == {"entities": [TEA], "relations": [LIKES]}
        await call("delete_relations", relations=[LIKES])
        await call("delete_entities", entityNames=["Ada"])
        assert await call("read_graph") == {"entities": [TEA], "relations": []}

    async def main():
        program, options = example_command("mcp-neo4j-memory", server.url)
        async with Client(StdioTransport(program, options, {"FASTMCP_CHECK_FOR_UPDATES": "off"})) as client:
            await use(client)

    before = server.memories()
    asyncio.run(main())


def test_its_own_suite(empty_server, own_suite):
    # Its conftest.py starts a container, which the tests of its HTTP transports need.
    arguments = ["--noconftest", "tests/integration/test_neo4j_memory_IT.py"]
    assert own_suite("mcp-neo4j-memory==0.4.5", *arguments, NEO4J_URI=empty_server.url) == set()
