"""Run an operation through Python, HTTP, MCP or the terminal, and a plain statement as its floor."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

import memoradb
from bench.memory.clients import Client
from bench.retrieval.stores import copied
from bench.served.run import Server, body_of
from memoradb.cli.memory import memory as memory_command
from memoradb.database import Database
from memoradb.memory.operation import Operation
from memoradb.server.mcp import catalogue, relay

PAGE: Final = "MATCH (m:Memory) WHERE m.status = 'active' RETURN m.id, m.content ORDER BY m.at DESC LIMIT 50"
SET: Final = "MERGE (n:Floor) SET n.count = coalesce(n.count, 0) + 1"

Job = Callable[[], object]


class Way(NamedTuple):
    """An interface to one store."""

    database: Database
    """For preparing."""
    job: Callable[[Operation[..., Any], dict[str, Any]], Job | None]
    """Returns None if the interface does not offer the operation."""
    statement: Callable[[str], object]


@contextmanager
def python(store: Path) -> Generator[Way]:
    with copied(store) as copy, memoradb.open(copy) as database:
        _ask_in_terminal(copy)
        yield Way(
            database,
            lambda operation, inputs: lambda: getattr(database.memory, operation.method)(**inputs),
            lambda text: database.execute(text).rows,
        )


@contextmanager
def http(store: Path) -> Generator[Way]:
    with closing(Server(store)) as server, server.connect() as connection, memoradb.open(server.data) as database:

        def post(path: str, body: bytes) -> None:
            connection.request("POST", path, body, {"Content-Type": "application/json"})
            answer = (response := connection.getresponse()).read()
            assert response.status == 200, answer

        _ask_in_terminal(server.data)
        yield Way(
            database,
            lambda operation, inputs: lambda: post(f"/api/v1/memory/{operation.name}", json.dumps(inputs).encode()),
            lambda text: post("/query", body_of(text)),
        )


@contextmanager
def mcp(store: Path) -> Generator[Way]:
    """The tool ``query`` only reads, so the floor of a write is that of a read too."""

    names = {tool.operation: tool.name for tool in catalogue.tools_of(relay.Client(tools="all"))}
    with copied(store) as copy, closing(Client(str(copy), "--tools", "all")) as client:

        def call(tool: str, arguments: dict[str, Any]) -> None:
            result = client.request("tools/call", name=tool, arguments=arguments)
            assert not result.get("isError"), result

        client.list_tools()
        call("memory_statistics", {})  # so that this process holds the store
        with memoradb.open(copy) as database:
            _ask_in_terminal(copy)
            yield Way(
                database,
                lambda operation, inputs: (
                    (lambda: call(names[operation.name], inputs)) if operation.name in names else None
                ),
                lambda _: call(catalogue.QUERY.name, {"query": PAGE}),
            )


@contextmanager
def terminal(store: Path) -> Generator[Way]:
    """Each command is a new process, beside this one, which holds the store."""
    with copied(store) as copy, memoradb.open(copy) as database:
        _ask_in_terminal(copy)
        yield Way(
            database,
            lambda operation, inputs: lambda: _run(copy, "memory", operation.command, *_words(operation, inputs)),
            lambda text: _run(copy, "query", text),
        )


def _ask_in_terminal(store: Path) -> None:
    """Record a question, which a call from Python does not."""
    _run(store, "memory", "recall", "last week")


def _run(store: Path, *words: str) -> None:
    line = [sys.executable, "-m", "memoradb", *words, "--data", str(store)]
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def _words(operation: Operation[..., Any], inputs: dict[str, Any]) -> list[str]:
    """Spell inputs as the arguments and options of a command."""
    command = memory_command.get_command(click.Context(memory_command), operation.command)
    assert command is not None
    options = {parameter.name for parameter in command.params if isinstance(parameter, click.Option)}
    words: list[str] = []
    for name, value in inputs.items():
        values = value if isinstance(value, list) and name != "messages" else [value]
        spelled = [one if isinstance(one, str) else json.dumps(one) for one in values]
        flag = [f"--{name.replace('_', '-')}"] if name in options else []
        words += flag if flag and value is True else [*flag, *spelled]
    return words


WAYS: Final = {"Python": python, "HTTP": http, "MCP": mcp, "terminal": terminal}
