"""``memoradb mcp``: many clients, each with a process of its own, and one store."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

import memoradb

GREETING = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "a test", "version": "1"}}


class Assistant:
    """A client that starts a server and speaks to it line by line."""

    def __init__(self, data: Path, *options: str) -> None:
        environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
        command = [sys.executable, "-m", "memoradb", "mcp", "--data", str(data), *options]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment)
        self.asked = 0
        self._heard: dict[int, Any] = {}

    def say(self, method: str, **params: Any) -> int:
        """Send a request and return its id."""
        assert self.process.stdin is not None
        self.asked += 1
        message = {"jsonrpc": "2.0", "id": self.asked, "method": method, "params": params}
        self.process.stdin.write(json.dumps(message).encode() + b"\n")
        self.process.stdin.flush()
        return self.asked

    def hear(self, id: int) -> Any:
        """Return the response to a request. Other responses may arrive first."""
        assert self.process.stdout is not None
        while id not in self._heard:
            answer = json.loads(self.process.stdout.readline())
            self._heard[answer["id"]] = answer["result"]
        return self._heard.pop(id)

    def greet(self) -> Any:
        return self.hear(self.say("initialize", **GREETING))

    def call(self, tool: str, **arguments: Any) -> Any:
        """Call a tool and return its result."""
        answer = self.hear(self.say("tools/call", name=tool, arguments=arguments))
        assert not answer["isError"], answer
        return answer["structuredContent"]

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


@pytest.fixture
def assistants(tmp_path: Path) -> Iterator[Any]:
    """Starts clients of one store."""
    with ExitStack() as stack:

        def start(*options: str) -> Assistant:
            found = Assistant(tmp_path / "store", *options)
            stack.callback(found.close)
            return found

        yield start


def test_assistants_share_a_store_and_outlive_each_other(assistants: Any) -> None:
    first = assistants()
    assert first.greet()["serverInfo"]["name"] == "memoradb"
    second = assistants("--read-only")
    second.greet()
    tools = {tool["name"] for tool in second.hear(second.say("tools/list"))["tools"]}
    assert "query" in tools
    assert "store_memory" not in tools

    stored = first.call("store_memory", content="Ada likes tea.\nBut not green tea.", speaker="Ada")
    (found,) = second.call("list_recent_memories")["memories"]
    assert (found["id"], found["content"]) == (stored["id"], "Ada likes tea.\nBut not green tea.")

    waiting = [second.say("tools/call", name="query", arguments={"query": f"RETURN {n} AS n"}) for n in range(3)]
    first.process.kill()
    waiting.append(second.say("tools/call", name="list_recent_memories", arguments={}))
    answers = [second.hear(id)["structuredContent"] for id in waiting]
    assert [answer["rows"] for answer in answers[:3]] == [[[0]], [[1]], [[2]]]
    assert answers[3]["memories"] == [found]

    second.process.terminate()
    assert second.process.wait(30) == 0


def test_what_was_asked_before_the_end_of_input_is_answered(tmp_path: Path) -> None:
    assistant = Assistant(tmp_path / "store")
    ids = [
        assistant.say("initialize", **GREETING),
        assistant.say("tools/call", name="query", arguments={"query": "RETURN 1"}),
    ]
    out, _ = assistant.process.communicate(timeout=60)
    assert [json.loads(line)["id"] for line in out.splitlines()] == ids
    assert assistant.process.returncode == 0


def test_a_directory_of_something_else_is_refused(tmp_path: Path) -> None:
    (tmp_path / "letter.txt").write_text("dear")
    assistant = Assistant(tmp_path)
    out, _ = assistant.process.communicate(timeout=60)
    assert (out, assistant.process.returncode) == (b"", 1)
    assert [path.name for path in tmp_path.iterdir()] == ["letter.txt"]
