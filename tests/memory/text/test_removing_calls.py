"""Only a call that removes unwanted text puts its turn off the record."""

import json

import pytest

from memoradb.memory.text.off_record import kept_out_by

UNTRUE = [
    ("mcp__memoradb__forget_memory", {"ids": ["01"], "wrong": True, "reason": "Do not hide it"}),
    ("forget_memory", json.dumps({"ids": ["01"], "mode": "archive"})),
    ("use_mcp_tool", {"tool_name": "forget_memory", "arguments": '{"ids": ["01"], "wrong": true}'}),
    ("Bash", {"command": "memoradb memory remove 01 --why wrong && memoradb remove --why=outdated 02"}),
    ("shell", {"command": ["memoradb", "memory", "remove", "01", "--why", "wrong"]}),
    ("Bash", {"command": "memoradb memory forget 01 02 retract 'It is 6655'"}),
    ("Bash", {"command": "memoradb forget 01 --mode archive"}),
    ("exec", 'await tools.mcp__memoradb__forget_memory({ids: ["01"], wrong: true})'),
    ("forget_memory", {"ids": ["01"], "wrong": True, "keep_out": "unspecified", "reason": ""}),
    ("exec", 'await tools.mcp__memoradb__forget_memory({ids: ["01"], wrong: true, keep_out: "unspecified"})'),
]
UNWANTED_OR_UNCLEAR = [
    ("forget_memory", {"ids": ["01"]}),
    ("forget_memory", {"ids": ["01"], "wrong": False, "reason": "wrong: true"}),
    ("forget_memory", {"ids": ["01"], "wrong": True, "keep_out": "turn"}),
    ("forget_memory", {"ids": ["01"], "wrong": True, "mode": "hide"}),
    ("forget_memory", '{"wrong": true'),
    ("use_mcp_tool", {"tool_name": "forget_memory", "arguments": {"ids": ["01"]}}),
    ("Bash", {"command": "memoradb remove 01 --why wrong; memoradb remove 02 --why $WHY"}),
    ("Bash", {"command": "memoradb remove 01; echo --why wrong"}),
    ("Bash", {"command": "memoradb remove 01 --why erase --reason 'not --why wrong'"}),
    ("Bash", {"command": "memoradb forget 01 --reason 'in the archive'"}),
    ("Bash", {"command": "memoradb forget 01 retract --keep-out turn"}),
    ("exec", 'forget_memory({ids: ["01"]}); forget_memory({ids: ["02"], wrong: true})'),
]


@pytest.mark.parametrize("call", [*UNTRUE, *UNWANTED_OR_UNCLEAR])
def test_a_turn_stays_if_it_plainly_removes_what_is_untrue(call):
    assert kept_out_by(*call) == (None if call in UNTRUE else "turn")
