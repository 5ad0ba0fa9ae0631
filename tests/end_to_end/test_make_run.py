"""``make run`` in a fresh checkout installs everything, serves sample data, and prints three working commands."""

from __future__ import annotations

import ast
import builtins
import json
import os
import shlex
import signal
import subprocess
import sys
from pathlib import Path
from urllib.request import HTTPCookieProcessor, Request, build_opener, urlopen

import memoradb
from tests.docs.doc_blocks import read_page
from tests.docs.doc_rendering import agrees, result_text
from tests.end_to_end.checkout import clean_environment, copy_checkout
from tests.end_to_end.processes import READY, Ports, Process, running


def start(ports: Ports) -> list[str | Path]:
    numbers = (f"HTTP_PORT={ports.http}", f"WIRE_PORT={ports.wire}", f"MCP_PORT={ports.mcp}", f"BOLT_PORT={ports.bolt}")
    return ["make", "run", f"PYTHON={sys.executable}", *numbers]


def stop(server: Process) -> None:
    """Signal make and its children, as Ctrl-C in a terminal does."""
    os.killpg(server.pid, signal.SIGINT)
    server.wait(30)
    assert "Stopping." in server.output


def paste(line: str, cwd: Path) -> str:
    """Run a line as a shell would."""
    done = subprocess.run(
        ["bash", "-c", line], cwd=cwd, env=clean_environment(), capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode == 0, f"{line}\n{done.stderr}"
    return done.stdout


def paste_examples(checkout: Path, ports: Ports) -> None:
    """Type the examples of README and the sample's page into a shell or Python's prompt, and compare the output."""
    # The results of the sample's MemQL blocks depend on the version of Python.
    of_sample = [
        block for block in read_page(checkout / "docs/database/sample.md").examples if block.language != "memql"
    ]
    assert [block.language for block in of_sample] == ["bash", "bash", "python"]
    for block in (*read_page(checkout / "README.md").examples, *of_sample):
        text = block.text.replace("8080", str(ports.http)).replace("7688", str(ports.wire))
        if block.language == "memql":
            with memoradb.connect(ports.wire_url) as client:
                assert block.result is not None and agrees(block.result.text, result_text(client.execute(text)), False)
            continue
        if block.language == "python":
            text = f"python -qi <<'END'\n{text}\n\nEND"
        printed = paste(f"set -e; . .venv/bin/activate\n{text}", checkout)
        assert block.result is not None and agrees(block.result.text, printed), printed


def test_make_run_serves_the_sample_and_what_it_prints_can_be_pasted(tmp_path: Path) -> None:
    checkout = copy_checkout(tmp_path / "checkout")
    ports = Ports(mcp=True, bolt=True)
    with running(start(ports), cwd=checkout, env=clean_environment()) as server:
        server.wait_for(READY, 500)
        assert "Collecting" not in server.output
        steps = ("Creating a Python environment", "Installing MemoraDB", "Building the web UI", "Building the sample")
        assert sorted(steps, key=server.output.index) == list(steps)
        for tenth in range(11):
            assert sum(f"Loading the sample: {tenth * 10} %" in line for line in server.lines) <= 1
        assert sum("Loading the sample: " in line for line in server.lines) > 5
        assert "Loading the sample: 100 %" in server.output
        assert "in ./memoradb-data" in server.output
        for address in (f"http://127.0.0.1:{ports.http}", f"memoradb://127.0.0.1:{ports.wire}", f":{ports.mcp}/mcp"):
            assert address in server.output
        assert f"bolt://127.0.0.1:{ports.bolt}" in server.output
        link = next(word for word in server.output.split() if word.endswith("#/console?overview=1"))
        with build_opener(HTTPCookieProcessor()).open(Request(link, headers={"Accept": "text/html"})) as window:
            assert b'id="app"' in window.read()
        for route in ("nodes/1/related", "vectors/1/similar"):
            with urlopen(f"http://127.0.0.1:{ports.http}/api/v1/{route}") as response:
                assert json.load(response)["count"] > 1
        curl, shell, python = (line.strip() for line in server.lines[server.lines.index("Try:") + 1 :][:3])
        with memoradb.connect(ports.wire_url) as client:
            assert client.execute("MATCH (n) RETURN count(n)").value() > 30_000
            assert client.execute("MATCH ()-[r]->() RETURN count(r)").value() > 50_000

            assert curl.startswith("curl ")
            answer = json.loads(paste(curl, checkout))
            assert answer["columns"] == ["c.name"]
            names = [row[0] for row in answer["rows"]]
            assert len(names) == 5
            assert all(issubclass(getattr(builtins, n, OSError), OSError) for n in names)
            assert names == sorted(names)

            assert shell.startswith(".venv/bin/memoradb query ")
            text = shlex.split(shell)[-1]
            count = client.execute(text).value()
            assert count > 10
            assert str(count) in paste(shell, checkout)

            assert python.startswith(".venv/bin/python -c ")
            rows = ast.literal_eval(paste(python, checkout))
            assert rows[0][0] in ("ValueError", "TypeError")
            assert rows == sorted(rows, key=lambda row: -row[1])
        paste_examples(checkout, ports)
        stop(server)

    # The second start skips installation and loading, so it is fast.
    with running(start(ports), cwd=checkout, env=clean_environment()) as server:
        server.wait_for(READY, 60)
        assert "Loading" not in server.output
        assert "Installing" not in server.output
        assert "Collecting" not in server.output and "npm" not in server.output
        stop(server)


def test_an_old_python_gets_a_clear_message(tmp_path: Path) -> None:
    old = tmp_path / "old-python"
    imitation = 'import sys; sys.version_info = (3, 9, 1, "final", 0); exec(sys.argv[1])'
    old.write_text(f'#!/bin/sh\nexec {sys.executable} -c {shlex.quote(imitation)} "$2"\n')
    old.chmod(0o755)
    checkout = copy_checkout(tmp_path / "checkout")
    for target in ("run", "test"):
        done = subprocess.run(
            ["make", target, f"PYTHON={old}"],
            cwd=checkout,
            env=clean_environment(),
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode != 0
        assert (
            f"MemoraDB needs Python 3.14 or later; this is Python 3.9. Try: make PYTHON=python3.14 {target}"
            in done.stderr
        )
    assert not (checkout / ".venv").exists()


def test_nothing_is_installed_that_needs_a_compiler(tmp_path: Path) -> None:
    checkout = copy_checkout(tmp_path / "checkout")
    shown = subprocess.check_output(["make", "-n", "run"], cwd=checkout, env=clean_environment(), text=True)
    assert "-e .\n" in shown and "hnsw" not in shown
