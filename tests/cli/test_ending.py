"""Shutdown on signals and parent exit, tested with real processes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import memoradb

if os.name == "nt":
    pytest.skip("Windows lacks these signals, and orphans", allow_module_level=True)

SERVING = """
import sys, threading
from memoradb.cli import ending

ending.PARENT_SECONDS = 0.01
with ending.ended_from_outside(lambda: print("closed", flush=True)):
    # As the SDK of MCP does: a thread that the interpreter would wait for reads an input that may never end.
    reader = threading.Thread(target=sys.stdin.read)
    reader.start()
    print("ready", flush=True)
    reader.join()
"""
PARENT = "import subprocess, sys; subprocess.Popen([sys.executable, '-c', sys.argv[1]]).wait()"


def start(*arguments: str) -> subprocess.Popen[str]:
    environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
    return subprocess.Popen(
        [sys.executable, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment
    )


@pytest.mark.parametrize("how", ["end of input", "SIGINT", "SIGTERM", "SIGHUP"])
def test_a_process_that_serves_its_parent_closes_what_is_open_however_it_is_told_to_end(how: str) -> None:
    with start("-c", SERVING) as process:
        assert process.stdin is not None and process.stdout is not None
        assert process.stdout.readline() == "ready\n"
        if how == "end of input":
            process.stdin.close()
        else:
            process.send_signal(getattr(signal, how))
        assert process.stdout.read() == "closed\n"
        assert process.wait(20) == 0


def test_an_orphan_ends_though_its_input_goes_on() -> None:
    with start("-c", PARENT, SERVING) as parent:
        assert parent.stdout is not None
        assert parent.stdout.readline() == "ready\n"
        parent.kill()
        assert parent.stdout.read() == "closed\n"


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_command_that_is_told_to_end_closes_its_store(tmp_path: Path, number: signal.Signals) -> None:
    data = str(tmp_path / "data")
    with start("-m", "memoradb", "shell", "--data", data) as process:
        assert process.stdin is not None and process.stdout is not None
        process.stdin.write("CREATE (:Kept);\n")
        process.stdin.flush()
        assert "1 node created" in process.stdout.readline()
        process.send_signal(number)
        assert process.wait(20) == 128 + number
    assert list((tmp_path / "data" / "metadata").iterdir())  # a checkpoint, which only closing writes
