"""The clock of deadlines, which freezegun must not reach."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

import memoradb

PACKAGE = Path(memoradb.__file__).parent
WITHOUT_IMPORTS = {"assistants/hook/command.py", "sharing/quick_client.py"}
"""The hook's own process runs no program's code, and has no time to import ``typing``, as ``core.clock`` does."""

DIRECT_USE = re.compile(r"(?<!`)\btime\.monotonic|from time import .*\bmonotonic")

FROZEN = """
import sys, time
from freezegun import freeze_time

before = time.monotonic()
if sys.argv[1] == "before":
    import memoradb.core.clock
with freeze_time("2031-05-06"):
    from memoradb.core import clock
    inside = [clock.monotonic(), clock.monotonic_ns() / 1e9, clock.SystemClock().monotonic_ns() / 1e9]
readings = [before, *inside, clock.monotonic(), time.monotonic()]
assert readings == sorted(readings), readings
"""


@pytest.mark.parametrize("imported", ["before", "inside"])
def test_freezegun_does_not_replace_the_monotonic_clock(imported):
    subprocess.run([sys.executable, "-c", FROZEN, imported], check=True)


@pytest.mark.gate
def test_no_module_reads_the_monotonic_clock_of_the_module_time():
    folders = [PACKAGE, *filter(Path.is_symlink, PACKAGE.iterdir())]
    files = {file for folder in folders for file in folder.rglob("*.py")}
    direct = {file.relative_to(PACKAGE).as_posix() for file in files if DIRECT_USE.search(file.read_text("utf-8"))}
    assert {name for name in direct if not name.startswith("fuzz/")} == WITHOUT_IMPORTS
