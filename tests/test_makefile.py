"""Plain ``make`` starts the server, and ``make help`` lists every target."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]

pytestmark = pytest.mark.skipif(not shutil.which("make"), reason="needs make")


def make(*arguments):
    """Return what make prints, without the variables of a make that runs the tests."""
    environment = {"PATH": os.environ["PATH"]}
    return subprocess.check_output(["make", *arguments], cwd=ROOT, env=environment, text=True)


def commands(*arguments):
    """Return the commands that would run once .venv is installed."""
    installed = [f"--old-file=.venv/.{name}" for name in ("made", "base", "run", "test", "all", "docs", "fleet")]
    return make("-n", *installed, *arguments)


def test_plain_make_starts_the_server():
    assert commands() == commands("run")


@pytest.mark.parametrize("protocol", ["http", "wire", "mcp", "bolt"])
def test_each_port_of_the_server_has_a_variable(protocol):
    assert f"--{protocol}-port 4711" in commands("run", f"{protocol.upper()}_PORT=4711")


def test_the_default_port_of_bolt_is_left_to_the_server_which_tolerates_that_it_is_taken():
    assert "--bolt-port" not in commands("run")


def test_help_lists_every_target():
    makefile = (ROOT / "Makefile").read_text("utf-8")
    targets = set(re.findall(r"(?m)^([a-z-]+):", makefile))
    listed = [line.split()[0] for line in make("help").splitlines() if line.startswith("  ")]
    assert sorted(listed) == sorted({*targets, "bench-SUBJECT"})


def test_help_puts_each_target_under_a_heading():
    for group in make("help").split("\n\n"):
        heading, *targets = group.splitlines()
        assert heading[0].isupper() and targets and all(line.startswith("  ") for line in targets)
