"""Run the examples of one documentation page.

Rules for page authors:

- A page's examples share one database, which starts empty.
- ``<!-- database: people -->`` resets it to the graph of ``docs/memql/people.md``, and ``empty`` to an empty graph.
  ``sample`` loads only the sample's schema; those results depend on the Python version and are not compared.
- A ``memql`` block is shell input: optional ``:param`` lines, then statements separated by semicolons. Its result
  follows in a ``text`` block. A ``memql error`` block must fail, and its result is the error.
- Rows are compared in any order unless the block has an ``ORDER BY``.
- A page's ``python`` blocks share a namespace. Their output follows in a ``text`` block.
- ``bash`` blocks run in a temporary directory. If a page uses a MemoraDB port, a server is started on its database.
  Its token is in ``MEMORADB_TOKEN``, except that the sample is served without one, as by ``make run``.
  Blocks of only ``curl`` commands are sent with Python's HTTP client, and JSON responses are pretty-printed.
- A page that names ``--listen`` starts its own servers, on ``MEMBER_PORTS``. Background jobs end with the page.
- ``reembed english`` chooses a stand-in for that model, unless the run ``downloads``.
- In a result, ``...`` matches anything within a line.
- ``<!-- not run: reason -->`` skips the next block. A test limits the number of skipped blocks.
- The ``py``, ``js`` and ``sh`` blocks on Neo4j's clients are run elsewhere: see ``tests/clients/examples.py``.
  Those of the guide to an application are parts of ``examples/``: see ``test_web_app.py``.

The clock is fixed at 2025-06-15T10:30:00Z and the random source is seeded, so results are reproducible.
"""

from __future__ import annotations

import contextlib
import http.client
import io
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from types import TracebackType
from typing import Any
from unittest.mock import patch
from urllib.error import HTTPError

import memoradb
from memoradb import Database, Result
from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemoraDBError
from memoradb.core.rng import SeededRandom
from memoradb.memql.syntax.script import split_statements
from tests.docs.doc_blocks import Block, Page, read_page
from tests.docs.doc_rendering import json_text, result_text
from tests.memory.embed.models import stand_in
from tests.ports import free_port

ROOT = Path(__file__).parents[2]
PEOPLE = ROOT / "docs" / "memql" / "people.md"
NOW_NS = 1_749_983_400 * 1_000_000_000
PORTS = {"http": "8080", "wire": "7688", "mcp": "9090", "bolt": "7687"}
"""The documented ports, which are replaced by free ones when an example runs."""
MEMBER_PORTS = r"\b(?:760|770|800)[1-9]\b"

_UNSTABLE = (
    (re.compile(r'("(?:(?:statement_)?time_ms|compile_ms|log_bytes|log_syncs|undo_bytes)": )[0-9.e-]+'), r"\1..."),
    (re.compile(r"\bin [0-9.]+ (ms|s)\b"), r"in ... \1"),
    (re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}"), "..."),
)
"""Patterns that mask variable output: timings, log sizes and graph ids."""


class ExampleError(AssertionError):
    """An example did not do what the page says."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """An example's output, and how to compare it with the page."""

    text: str
    must_show: bool = False
    ordered: bool = True
    compared: bool = True


def steady_database(path: str | None = None) -> Database:
    """Open a database with a fixed clock and a seeded random source."""
    return memoradb.open(path, clock=ManualClock(NOW_NS), random=SeededRandom(1), durability="relaxed")


class PageRun:
    """One run through a page's examples. A context manager; ``directory`` is empty and the working directory."""

    def __init__(self, page: Page, directory: Path, downloads: bool = False) -> None:
        self._page = page
        self._downloads = downloads
        self._directory = directory
        self._parameters: dict[str, Any] = {}
        self._namespace: dict[str, Any] = {"__name__": "__example__"}
        text = "\n".join(b.text for b in page.examples if b.not_run is None and b.language != "memql")
        self._ports = {name: free_port() for name, port in PORTS.items() if re.search(rf"\b{port}\b", text)}
        self._replaced = {PORTS[name]: port for name, port in self._ports.items()}
        self._server = ExitStack()
        if "--listen" in text:
            ports = sorted(set(re.findall(MEMBER_PORTS, text)))  # in order, since the lowest address founds a cluster
            self._replaced |= zip(ports, sorted((free_port() for _ in ports), key=str), strict=True)
            # Python finds the token of the page's servers in the home folder of its commands.
            self._server.enter_context(patch.dict(os.environ, HOME=str(directory)))
        self._database: Database | None = None
        self._directories = 0
        self._is_sample = False

    def __enter__(self) -> PageRun:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: object, traceback: TracebackType | None) -> None:
        self._end()
        for left_open in self._namespace.values():
            if isinstance(left_open, Database | socket.socket | io.BufferedReader):
                left_open.close()

    def _end(self) -> None:
        self._server.close()
        if self._database is not None:
            self._database.close()
            self._database = None

    @property
    def database(self) -> Database:
        """The page's database: in memory, or in a directory with a server over it."""
        if self._database is None:
            served = bool(self._ports)
            self._directories += 1
            data = self._directory / f"memoradb-data-{self._directories}"
            self._database = steady_database(str(data) if served else None)
            if served:
                from memoradb.server.access.owner_token import ensure_token
                from memoradb.server.app import running
                from memoradb.server.config import ServerConfig

                if "mcp" in self._ports:
                    # Import before the server thread does, or an example could see a partly imported SDK.
                    import_module("memoradb.server.mcp.app")
                token = None if self._is_sample else ensure_token(str(data))
                self._server.enter_context(patch.dict(os.environ, {"MEMORADB_TOKEN": token} if token else {}))
                config = ServerConfig(token=token, **{f"{name}_port": self._ports.get(name, 0) for name in PORTS})
                self._server.enter_context(running(self._database, config))
        return self._database

    def run(self, block: Block) -> Outcome:
        """Run ``block`` and return its output.

        Raises:
            ExampleError: the example failed unexpectedly, or succeeded although it is marked as an error.
        """
        if block.database is not None:
            self._begin(block.database)
        match block.language:
            case "memql":
                return self._memql(block)
            case "python":
                return Outcome(self._as_written(self._python(block)), compared=not self._is_sample)
            case _:
                return Outcome(self._as_written(self._bash(block)), compared=not self._is_sample)

    def _begin(self, name: str) -> None:
        self._end()
        self._parameters = {}
        self._is_sample = name == "sample"
        match name:
            case "empty":
                pass
            case "people":
                for block in read_page(PEOPLE).examples:
                    if "graph" in block.flags:
                        self._statements(block.text)
            case "sample":
                from memoradb.sample.python_library import SCHEMA

                for statement in SCHEMA:
                    self.database.execute(statement)
            case _:
                raise ExampleError(f"There is no database {name!r}.")

    # --- memql

    def _statements(self, text: str) -> list[Result]:
        lines = text.split("\n")
        while lines and lines[0].startswith(":param "):
            _, name, value = lines.pop(0).split(" ", 2)
            self._parameters[name] = json.loads(value)
        return [self.database.execute(s, self._parameters) for s in split_statements("\n".join(lines))]

    def _memql(self, block: Block) -> Outcome:
        try:
            results = self._statements(block.text)
        except MemoraDBError as error:
            if "error" not in block.flags:
                raise ExampleError(f"the example fails:\n{error}") from error
            return Outcome(str(error), must_show=True)
        if "error" in block.flags:
            raise ExampleError("the example runs, though the page says that it fails")
        answers = any(r.columns or r.summary.plan is not None for r in results)
        ordered = "ORDER BY" in block.text.upper() or any(r.summary.plan is not None for r in results)
        return Outcome("\n\n".join(t for t in map(result_text, results) if t), answers, ordered, not self._is_sample)

    # --- python

    def _python(self, block: Block) -> str:
        printed = io.StringIO()
        if self._ports:
            _ = self.database
        code = compile(self._with_ports(block.text), f"{self._page.path.name}:{block.start + 1}", "exec")
        try:
            with contextlib.redirect_stdout(printed):
                exec(code, self._namespace)
        except Exception as error:
            if isinstance(error, HTTPError):
                error.close()
            raise ExampleError(f"the example raises {type(error).__name__}: {error}") from error
        return printed.getvalue()

    # --- bash

    def _with_ports(self, text: str) -> str:
        for written, port in self._replaced.items():
            text = re.sub(rf"\b{written}\b", str(port), text)
        return text

    def _as_written(self, text: str) -> str:
        for written, port in self._replaced.items():
            text = re.sub(rf"\b{port}\b", written, text)
        text = text.replace(str(self._directory), ".")
        for pattern, replacement in _UNSTABLE:
            text = pattern.sub(replacement, text)
        return text

    def _bash(self, block: Block) -> str:
        if self._ports:
            _ = self.database
        commands = self._with_ports(block.text).replace("\\\n", " ")
        if "reembed english" in commands and not self._downloads:
            url = self._server.enter_context(stand_in()).url
            commands = commands.replace("reembed english", f"reembed stand-in --endpoint {url}")
        lines = [shlex.split(line, comments=True) for line in _command_lines(commands)]
        if all(words[0] == "curl" for words in lines if words):
            return "\n".join(_curl(words, self._directory) for words in lines if words)
        environment = os.environ | {"PATH": f"{self._commands()}:{os.environ['PATH']}", "PYTHONPATH": str(ROOT / "src")}
        environment |= {"COLUMNS": "100", "NO_COLOR": "1", "HOME": str(self._directory), "MEMORADB_DATA": ""}
        shell = subprocess.Popen(
            ["bash", "-euo", "pipefail", "-c", commands],
            cwd=self._directory,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            process_group=0,
        )
        self._server.callback(_kill_jobs, shell)
        output, errors = shell.communicate(timeout=120)
        if shell.returncode:
            raise ExampleError(f"the commands end with {shell.returncode}:\n{output}{errors}")
        return output

    def _commands(self) -> Path:
        """Create a directory with `memoradb` and `python` wrappers for this checkout."""
        place = self._directory / ".bin"
        if not place.is_dir():
            place.mkdir()
            for name, arguments in (("memoradb", "-m memoradb"), ("python", "")):
                script = place / name
                script.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} {arguments} "$@"\n')
                script.chmod(0o755)
        return place


def _kill_jobs(shell: subprocess.Popen[str]) -> None:
    with shell, contextlib.suppress(ProcessLookupError):
        os.killpg(shell.pid, signal.SIGKILL)


def _command_lines(text: str) -> Iterator[str]:
    """Split a script into commands, joining lines inside quotes."""
    pending = ""
    for line in text.split("\n"):
        pending = f"{pending}\n{line}" if pending else line
        try:
            shlex.split(pending, comments=True)
        except ValueError:
            continue
        yield pending
        pending = ""
    if pending:
        raise ExampleError("a quote is never closed")


def _curl(words: list[str], directory: Path) -> str:
    """Emulate a ``curl`` command, supporting only the options that the pages use."""
    method, body, url, headers, show_status = None, None, "", {}, False
    rest = iter(words[1:])
    for word in rest:
        match word:
            case "-s":
                pass
            case "-i":
                show_status = True
            case "-X":
                method = next(rest)
            case "-d":
                body = next(rest)
                if body.startswith("@"):
                    body = (directory / body[1:]).read_text("utf-8")
            case "-H":
                name, _, value = next(rest).partition(":")
                headers[name] = os.path.expandvars(value.strip())
            case _ if word.startswith("-"):
                raise ExampleError(f"the runner does not know curl {word}")
            case _:
                url = word
    host, _, path = url.removeprefix("http://").partition("/")
    connection = http.client.HTTPConnection(host, timeout=30)
    try:
        connection.request(method or ("GET" if body is None else "POST"), f"/{path}", body, headers)
        response = connection.getresponse()
        answer = response.read().decode()
    finally:
        connection.close()
    shown = json_text(json.loads(answer)) if "json" in response.headers.get("Content-Type", "") else answer
    return f"HTTP/1.1 {response.status} {response.reason}\n{shown}" if show_status else shown
