"""Runs the ``memoradb`` command in real subprocesses."""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

import memoradb
from tests.ports import free_port

SOURCE = Path(memoradb.__file__).parents[1]
READY = "Ctrl-C stops the server."


def environment(**more: str) -> dict[str, str]:
    """Return this process's environment without the variables of an enclosing make or virtual environment."""
    kept = {
        k: v for k, v in os.environ.items() if not k.startswith(("MAKE", "MFLAGS", "PYTHON", "VIRTUAL_ENV", "PYTEST"))
    }
    kept.pop("MEMORADB_TOKEN", None)
    return {**kept, "PYTHONPATH": str(SOURCE), **more}


class Process:
    """A subprocess whose output lines are collected as they arrive."""

    def __init__(
        self, arguments: Sequence[str | Path], *, cwd: Path | None = None, env: Mapping[str, str] | None = None
    ):
        self._process = subprocess.Popen(
            [str(a) for a in arguments],
            cwd=cwd,
            env=dict(environment() if env is None else env),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        self.lines: list[str] = []
        self._changed = threading.Condition()
        self._ended = False
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        assert self._process.stdout is not None
        with self._process.stdout as stream:
            for line in stream:
                with self._changed:
                    self.lines.append(line.rstrip("\n"))
                    self._changed.notify_all()
        with self._changed:
            self._ended = True
            self._changed.notify_all()

    @property
    def output(self) -> str:
        return "\n".join(self.lines)

    @property
    def pid(self) -> int:
        return self._process.pid

    def wait_for(self, text: str, seconds: float = 60.0) -> None:
        """Wait for a line that contains ``text``."""
        with self._changed:
            found = self._changed.wait_for(lambda: self._ended or any(text in line for line in self.lines), seconds)
        assert found, f"no `{text}` in time:\n{self.output}"
        assert any(text in line for line in self.lines), f"it ended without `{text}`:\n{self.output}"

    def wait(self, seconds: float = 60.0) -> int:
        """Wait for the process and return its exit status."""
        status = self._process.wait(seconds)
        self._reader.join(seconds)
        return status

    def terminate(self, seconds: float = 60.0) -> int:
        """Send SIGTERM and return the exit status."""
        self._process.terminate()
        return self.wait(seconds)

    def kill(self) -> None:
        """Send SIGKILL."""
        self._process.kill()
        self.wait()

    def close(self) -> None:
        """Stop the process if it is still running."""
        if self._process.poll() is None:
            self._process.kill()
        self.wait()


@contextmanager
def running(
    arguments: Sequence[str | Path], *, cwd: Path | None = None, env: Mapping[str, str] | None = None
) -> Iterator[Process]:
    """Run a program for the duration of the block."""
    process = Process(arguments, cwd=cwd, env=env)
    try:
        yield process
    finally:
        process.close()


def memoradb_command(*arguments: str | Path) -> list[str | Path]:
    """Return a command line that runs this checkout's ``memoradb``."""
    return [sys.executable, "-m", "memoradb", *arguments]


def refused(*arguments: str | Path, env: dict[str, str] | None = None, status: int = 1) -> str:
    """Run a command that must fail to start, and return its output."""
    found = subprocess.run(
        [str(a) for a in memoradb_command(*arguments)],
        env=env or environment(),
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert found.returncode == status
    assert "Traceback" not in found.stderr
    return found.stderr


class Ports:
    """Free ports and the corresponding command-line options."""

    def __init__(self, *, http: bool = True, wire: bool = True, mcp: bool = False, bolt: bool = False) -> None:
        self.http = free_port() if http else 0
        self.wire = free_port() if wire else 0
        self.mcp = free_port() if mcp else 0
        self.bolt = free_port() if bolt else 0

    @property
    def options(self) -> list[str]:
        return [f"--{name}-port={port}" for name, port in vars(self).items()]

    @property
    def wire_url(self) -> str:
        return f"memoradb://127.0.0.1:{self.wire}"


@contextmanager
def served(data: Path, ports: Ports, *options: str | Path, env: Mapping[str, str] | None = None) -> Iterator[Process]:
    """Start a server and wait until it reports that it is ready."""
    command = memoradb_command("serve", "--data", data, *ports.options, *options)
    with running(command, env=env) as process:
        process.wait_for(READY)
        yield process
