"""Example commands for the server's startup banner, ready to paste into a terminal."""

from __future__ import annotations

import os
import shlex
import shutil
import sys
from pathlib import Path

import msgspec

from memoradb.server.config import ServerConfig

OF_THE_SAMPLE = (
    'MATCH (c:Class)-[:INHERITS*]->(:Class {name: "OSError"}) RETURN DISTINCT c.name ORDER BY c.name LIMIT 5',
    'MATCH (m:Module)-[:IMPORTS*1..3]->(:Module {name: "asyncio"}) RETURN count(DISTINCT m) AS modules',
    "MATCH (f:Function)-[:RAISES]->(c:Class) RETURN c.name, count(f) AS functions ORDER BY functions DESC LIMIT 5",
)
OF_ANY_GRAPH = (
    "MATCH (n) RETURN labels(n) AS labels, count(*) AS nodes ORDER BY nodes DESC LIMIT 5",
    "MATCH ()-[r]->() RETURN type(r) AS type, count(*) AS relationships ORDER BY relationships DESC LIMIT 5",
    "SHOW INDEXES",
)


def command(name: str, path: str) -> str:
    """Return the shell command for a program: its name if ``PATH`` resolves to it, otherwise its path.

    Args:
        name: the program's name.
        path: its location, which is shown as a relative path if it is below the working directory.
    """
    found = shutil.which(name)
    if found is not None and Path(found).absolute() == Path(path).absolute():
        return name
    relative = os.path.relpath(path)
    return shlex.quote(path if relative.startswith("..") else relative)


def example_lines(config: ServerConfig, *, sample: bool, needs_token: bool = False) -> list[str]:
    """Return one example each for curl, the command line and Python, if the ports they need are enabled."""
    asked, counted, ranked = OF_THE_SAMPLE if sample else OF_ANY_GRAPH
    http, wire = config.http_url(), config.wire_url()
    lines: list[str] = []
    if config.http_port:
        body = shlex.quote(msgspec.json.encode({"query": asked}).decode())
        token = "" if not needs_token else ' -H "Authorization: Bearer $MEMORADB_TOKEN"'
        lines.append(f"curl -s{token} {http}/query -d {body}")
    url = wire if config.wire_port else http
    if config.wire_port or config.http_port:
        # The console script is installed next to the interpreter. `python -m memoradb` is equivalent.
        script = str(Path(sys.executable).parent / "memoradb")
        program = command("memoradb", script) if Path(script).exists() else f"{_python()} -m memoradb"
        lines.append(f"{program} query --url {url} {shlex.quote(counted)}")
        token = "" if not needs_token else ', token=__import__("os").environ["MEMORADB_TOKEN"]'
        text = msgspec.json.encode(ranked).decode()
        code = f'import memoradb; print(memoradb.connect("{url}"{token}).execute({text}).rows)'
        lines.append(f"{_python()} -c {shlex.quote(code)}")
    return lines


def _python() -> str:
    return command("python", sys.executable)
