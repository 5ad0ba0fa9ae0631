"""A model takes its turn off the record."""

import sys

import pytest
from mcp.client.stdio import StdioServerParameters

from memoradb.memory.text.off_record import kept_out_by
from memoradb.server.mcp.catalogue import tools_of
from memoradb.server.mcp.relay import Client
from tests.server.mcp.talking import call, talk


@pytest.mark.parametrize("tools", ["core", "team", "standard", "all"])
def test_each_tool_set_can_keep_a_session_out(tools):
    (tool,) = (tool for tool in tools_of(Client(tools)) if tool.operation == "forget")
    assert "keep_out" in tool.input_schema["properties"] and not tool.input_schema.get("required")
    assert kept_out_by(f"mcp__memoradb__{tool.name}", {"keep_out": "session"}) == "session"


def test_the_questions_before_and_after_the_call_are_in_no_file(tmp_path):
    async def work(client):
        await call(client, "store_memory", content="Ada likes tea")
        await call(client, "recall_memories", question="Does the quokka like tea?")
        reply = await call(client, "forget_memory", keep_out="turn")
        await call(client, "recall_memories", question="Is the quokka gone?")
        return reply

    arguments = ["-m", "memoradb", "mcp", "--tools", "core", "--data", str(tmp_path)]
    assert "will not capture this turn" in str(
        talk(StdioServerParameters(command=sys.executable, args=arguments), work)
    )
    stored = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert b'"operation":"recall"' in stored and b"quokka" not in stored
