"""An assistant that starts `memoradb mcp` and speaks to it."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import memoradb

GREETING = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "a test", "version": "1"}}


class Assistant:
    """A client that starts a server and speaks to it line by line."""

    def __init__(self, data: Path, *options: str, program: tuple[str, str] = ("-m", "memoradb")) -> None:
        environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
        command = [sys.executable, *program, "mcp", "--data", str(data), *options]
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
            assert "result" in answer, answer
            self._heard[answer["id"]] = answer["result"]
        return self._heard.pop(id)

    def greet(self) -> Any:
        return self.hear(self.say("initialize", **GREETING))

    def call(self, tool: str, **arguments: Any) -> Any:
        """Call a tool and return its result."""
        answer = self.hear(self.say("tools/call", name=tool, arguments=arguments))
        assert not answer["isError"], answer
        return answer["structuredContent"]

    def end_input(self) -> None:
        assert self.process.stdin is not None
        self.process.stdin.close()
        self.process.stdin = None

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()
