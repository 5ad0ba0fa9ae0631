"""Each assistant's transcript tells what a turn has stored."""

import json

import pytest

from memoradb.exchange.transcripts import turns

ID, GIVEN = "0123456789abcdef", {"content": "Tea"}
RESULT = json.dumps({"id": ID, "status": "created", "similar": [{"id": "0" * 16, "content": "Teas"}]}, indent=1)


def claude(name, given):
    return [
        {"type": "assistant", "message": {"content": [{"type": "tool_use", "id": "c", "name": name, "input": given}]}},
        {"type": "user", "message": {"content": [{"type": "tool_result", "tool_use_id": "c", "content": RESULT}]}},
    ]


def codex(kind, **call):
    result = {"type": f"{kind}_output", "output": json.dumps([{"type": "text", "text": RESULT}])}
    return [{"type": "response_item", "payload": {"call_id": "c"} | one} for one in ({"type": kind} | call, result)]


GEMINIS = {"id": "c", "name": "mcp_memoradb_store_memory", "args": GIVEN, "resultDisplay": RESULT}
COPILOTS = {"toolCallId": "c", "name": "memoradb-store_memory", "arguments": GIVEN}
CURSORS = {"type": "tool_use", "name": "CallMcpTool", "input": {"toolName": "store_memory", "arguments": GIVEN}}
ANTIGRAVITYS = {"name": "call_mcp_tool", "args": {"ToolName": "store_memory", "Arguments": json.dumps(GIVEN)}}
WITH_RESULT = {
    "claude": claude("mcp__memoradb__store_memory", GIVEN),
    "several": claude("mcp__memoradb__store_memories", {"items": [GIVEN]}),
    "shell": claude("Bash", {"command": "memoradb memory store 'Tea' --format json"}),
    "codex": codex("function_call", name="store_memory", arguments=json.dumps(GIVEN)),
    "script": codex("custom_tool_call", name="exec", input='await tools.mcp__memoradb__store_memory({content: "Tea"})'),
    "gemini": [{"type": "gemini", "toolCalls": [GEMINIS]}],
    "copilot": [
        {"type": "assistant.message", "data": {"toolRequests": [COPILOTS]}},
        {"type": "tool.execution_complete", "data": {"toolCallId": "c", "result": {"content": RESULT}}},
    ],
}
WITHOUT_RESULT = {
    "cursor": [{"role": "assistant", "message": {"content": [CURSORS]}}],
    "antigravity": [{"type": "PLANNER_RESPONSE", "tool_calls": [ANTIGRAVITYS]}],
}


def stored_in(records):
    (turn,) = turns((0, record) for record in [{"type": "user", "content": "I like tea"}, *records])
    return [(one["text"], one["id"]) for one in turn.stored]


@pytest.mark.parametrize("form", WITH_RESULT | WITHOUT_RESULT)
def test_a_call_is_read(form):
    assert stored_in((WITH_RESULT | WITHOUT_RESULT)[form]) == [("Tea", ID if form in WITH_RESULT else None)]


def test_the_result_of_another_tool_is_not():
    assert not stored_in(claude("Write", GIVEN))
