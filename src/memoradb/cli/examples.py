"""Example commands for the server's startup banner, ready to paste into a POSIX shell or PowerShell."""

from __future__ import annotations

import os
import shutil
import sys
import sysconfig
from pathlib import Path

import msgspec

from memoradb.clients.setup.launch import shell_line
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
OF_SEVERAL = ("SHOW DATABASES", "CREATE DATABASE notes IF NOT EXISTS", "SHOW DATABASES")


def command(name: str, path: str) -> str:
    """Return how to call a program: its name if ``PATH`` resolves to it, otherwise its path.

    Args:
        name: the program's name.
        path: its location, which is shown as a relative path if it is below the working directory.
    """
    found = shutil.which(name)
    if found is not None and Path(found).absolute() == Path(path).absolute():
        return name
    if not Path(path).is_relative_to(Path.cwd()):
        return path
    relative = os.path.relpath(path)
    return relative if os.path.dirname(relative) else os.path.join(os.curdir, relative)


def token_in_shell(file: str | None) -> str:
    """Return text that a shell expands, within double quotes, to the token in a file or else in the environment."""
    if file is not None:
        return f"$({_line('cat', file)})"
    return "$env:MEMORADB_TOKEN" if sys.platform == "win32" else "$MEMORADB_TOKEN"


def example_lines(
    config: ServerConfig,
    statements: tuple[str, str, str],
    bearer: str | None = None,
    needs_token: bool = False,
    token_file: str | None = None,
) -> list[str]:
    """Return one example each for curl, the command line and Python, if the ports they need are enabled.

    Args:
        config: the server's addresses.
        statements: one for each example.
        bearer: the token for curl, or what ``token_in_shell`` returns.
        needs_token: whether the other two must be given the token.
        token_file: where they read it, instead of the environment.
    """
    asked, counted, ranked = statements
    http, wire = config.http_url(), config.wire_url()
    lines: list[str] = []
    if config.http_port:
        lines.append(_post(f"{http}/query", _json({"query": asked}), bearer))
    url = wire if config.wire_port else http
    if config.wire_port or config.http_port:
        script = shutil.which("memoradb", path=sysconfig.get_path("scripts"))
        program = [command("memoradb", script)] if script else [_python(), "-m", "memoradb"]
        options, token = list[str](), ""
        if needs_token and token_file:
            options, token = ["--token-file", token_file], f", token=open({_json(token_file)}).read().strip()"
        elif needs_token:
            token = ', token=__import__("os").environ["MEMORADB_TOKEN"]'
        lines.append(_line(*program, "query", "--url", url, *options, counted))
        code = f'import memoradb; print(memoradb.connect("{url}"{token}).execute({_json(ranked)}).rows)'
        lines.append(_line(_python(), "-c", code))
    return lines


def _post(url: str, body: str, bearer: str | None) -> str:
    if sys.platform == "win32":  # in Windows PowerShell, `curl` is another command
        token = f' -Headers @{{Authorization = "Bearer {bearer}"}}' if bearer else ""
        return f"Invoke-RestMethod{token} {url} -Method Post -Body '{body}' | ConvertTo-Json -Depth 9"
    token = f' -H "Authorization: Bearer {bearer}"' if bearer else ""
    return f"curl -s{token} {url} -d '{body}'"


def _json(value: object) -> str:
    return msgspec.json.encode(value).decode()


def _line(*words: str) -> str:
    if sys.platform == "win32":  # Windows PowerShell drops double quotes; MemQL and Python take either kind
        words = tuple(word.replace('"', "'") for word in words)
    return shell_line(list(words), "powershell")


def _python() -> str:
    return command("python", sys.executable)
