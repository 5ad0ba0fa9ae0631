"""Every tool takes empty strings for its optional inputs, and lists as JSON text."""

import pytest

from memoradb.server.mcp.arguments import as_meant
from memoradb.server.mcp.catalogue import tools_of
from memoradb.server.mcp.forms import CLEAR, FORMS
from memoradb.server.mcp.relay import Client


@pytest.mark.parametrize("tools", ["team", "all"])
def test_each_input_of_each_tool(tools):
    for tool in tools_of(Client(tools)):
        schema = tool.input_schema
        for name, own in schema["properties"].items():
            is_kept = name in schema.get("required", ()) or name == "space"
            assert as_meant(schema, {name: ""}) == ({name: ""} if is_kept else {})
            if name in (*FORMS, CLEAR):  # they have other names afterwards
                continue
            assert as_meant(schema, {name: '["a"]'}) == {name: ["a"] if own["type"] == "array" else '["a"]'}
            assert as_meant(schema, {name: "[draft] a", "unknown": ""}) == {name: "[draft] a", "unknown": ""}


def test_the_items_of_a_batch_are_read_likewise_but_not_the_callers_own_fields():
    (tool,) = (tool for tool in tools_of(Client("all")) if tool.name == "store_memories")
    sent = {"items": '[{"content": "Tea", "valid_to": "", "metadata": {"note": ""}}]'}
    assert as_meant(tool.input_schema, sent) == {"items": [{"content": "Tea", "metadata": {"note": ""}}]}
