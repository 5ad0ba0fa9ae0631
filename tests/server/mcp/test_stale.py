"""An MCP client hears of a stale decision from the correction, from recall and from the resource."""

import json

from tests.server.mcp.talking import call, talk
from tests.server.served import serve


async def corrects_the_evidence(client):
    ferry = await call(client, "store_memory", content="The last ferry leaves at 21:40")
    table = await call(client, "store_memory", content="Book a table", type="decision", based_on=[ferry["id"]])

    async def marks():
        recalled = await call(client, "recall_memories", question="Book a table")
        resource = await client.read_resource(f"memoradb://memories/{table['id']}")
        return recalled["memories"][0]["stale"], json.loads(resource.contents[0].text)["memory"]["stale"]

    updated = await call(client, "update_memory", id=ferry["id"], content="The last ferry leaves at 19:10")
    assert table["id"] in updated["note"]
    assert all("19:10" in mark for mark in await marks())
    await call(client, "forget_memory", ids=[ferry["id"]], mode="hide")
    assert not any("ferry" in mark for mark in await marks())


def test_a_stale_decision_is_marked_also_when_its_evidence_is_hidden():
    with serve(mcp=True) as served:
        talk(served.mcp_url, corrects_the_evidence)
