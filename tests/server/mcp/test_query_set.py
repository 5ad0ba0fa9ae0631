"""The tool set for a graph without memories."""

from memoradb.server.mcp.catalogue import instructions_of
from memoradb.server.mcp.relay import Client
from tests.server.mcp.talking import call, refused, talk
from tests.server.served import serve

OUTLINE = "CALL db.schema.outline({examples: true})"


def test_a_model_gets_only_the_graph_and_is_shown_its_spelling():
    async def work(client):
        (tool,) = (await client.list_tools()).tools
        assert tool.name == "query" and OUTLINE in tool.description and OUTLINE in client.instructions
        assert not (await client.list_prompts()).prompts
        offered = [tool, client.instructions, (await client.list_resource_templates()).resource_templates]
        assert "memor" not in str(offered).replace("memoradb", "")
        for name in ("store_memory", "remind"):
            assert "no tool" in await refused(client, name)
        assert "only read" in await refused(client, "query", query="CREATE ()")
        assert ["(:Kind) name: 'Seafood'"] in (await call(client, "query", query=OUTLINE))["rows"]
        reply = await call(client, "query", query="MATCH (k:Kind {name: 'seafood'}) RETURN count(k)")
        assert reply["rows"] == [[0]] and "'Seafood'" in reply["notes"][0]

    with serve(mcp=True, mcp_tools="query") as served:
        served.database.execute("CREATE (:Kind {name: 'Seafood'})")
        talk(served.mcp_url, work)
    assert len(instructions_of(Client("query"))) < 512
