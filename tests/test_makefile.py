"""Each target of the Makefile keeps running the same commands, and ``make help`` lists it."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
EXPECTED = Path(__file__).with_name("golden") / "make.txt"
VARIABLES = """PYTHON DATA HTTP_PORT WIRE_PORT MCP_PORT WORKERS PERSONS ENGINES ROUNDS COMMIT SCALE MEMORIES SEED
    COUNT MAP    ONLY CLONE CLONES KIT LOCOMO BEAM HOPS LDBC LSQB STORES SWEEP KILL""".split()

pytestmark = pytest.mark.skipif(not shutil.which("make"), reason="needs make")


def make(*arguments):
    """Return what make prints, without the variables of a make that runs the tests."""
    environment = {"PATH": os.environ["PATH"]}
    printed = subprocess.check_output(["make", *arguments], cwd=ROOT, env=environment, text=True)
    return printed.replace(str(ROOT.resolve()), "ROOT")


def commands(*arguments):
    """Return the commands that would run once .venv is installed, each on one line."""
    installed = [f"--old-file=.venv/.{name}" for name in ("made", "base", "run", "test", "all", "docs", "fleet")]
    printed = make("-n", *installed, "MAKE=true", "SEED=1", *arguments)
    return [" ".join(line.split()) for line in printed.replace("\\\n", " ").splitlines()]


def transcript(targets):
    lines = []
    for target in targets:
        with_defaults = commands(target)
        with_variables = commands(target, *(f"{name}={name.lower()}" for name in VARIABLES))
        lines += [f"$ make {target}", *with_defaults]
        if with_variables != with_defaults:
            lines += ["$ with each variable set to its name", *with_variables]
    return "\n".join(lines) + "\n"


def recorded_targets():
    return re.findall(r"(?m)^\$ make (\S+)$", EXPECTED.read_text("utf-8"))


def test_targets_run_the_recorded_commands(request):
    """To record a new target, add a line ``$ make TARGET`` to the file and pass ``--rewrite-golden``."""
    found = transcript(recorded_targets())
    if request.config.getoption("--rewrite-golden"):
        EXPECTED.write_text(found, "utf-8")
    assert found == EXPECTED.read_text("utf-8")


def test_plain_make_starts_the_server():
    assert commands() == commands("run")


def test_help_lists_every_target_and_all_are_phony():
    makefile = (ROOT / "Makefile").read_text("utf-8").replace("\\\n", " ")
    targets = set(re.findall(r"(?m)^([a-z-]+):", makefile))
    listed = [line.split()[0] for line in make("help").splitlines()]
    assert sorted(listed) == sorted({*targets, "bench-SUBJECT"})
    phony = re.findall(r"(?m)^\.PHONY:(.*)", makefile)[0].split()
    assert {target for target in targets if not target.startswith("bench-")} <= set(phony)
