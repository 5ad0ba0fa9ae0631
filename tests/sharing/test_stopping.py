"""``memoradb stop``, in a home folder of its own, so that it sees only the test's processes."""

import os
import subprocess
import sys
from contextlib import closing

import pytest

import memoradb
from memoradb.sharing.holder import holder_of
from memoradb.sharing.stopping import arguments_of
from tests.cli.assistant import Assistant
from tests.cli.command import memoradb as cli
from tests.waiting import eventually


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE", "LOCALAPPDATA"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.delenv("MEMORADB_DATA")


@pytest.mark.parametrize(
    ("line", "is_ours"),
    [
        ("C:\\x\\memoradb.EXE mcp", True),
        ("python.exe C:\\x\\memoradb.exe mcp", True),
        ("/x/MacOS/Python -E /x/memoradb mcp", True),
        ("python3.14t -m memoradb mcp", True),
        ("python other.py memoradb mcp", False),
        ("python -c memoradb mcp", False),
        ("ssh memoradb mcp", False),
        ("", False),
    ],
)
def test_only_our_command_lines_are_recognised(line, is_ours):
    assert arguments_of(line.split()) == (["mcp"] if is_ours else [])


def test_a_program_that_holds_the_store_is_named(tmp_path):
    assert cli("stop").output == "Nothing was running.\n" and not os.listdir(tmp_path)
    with memoradb.open(tmp_path / "store"):
        ran = cli("stop", "--data", tmp_path / "store")
    assert ran.exit_code == 1 and f"Still running: process {os.getpid()}" in ran.output


def test_servers_and_hooks_end_and_nothing_is_lost(tmp_path):
    store, of_hook = tmp_path / "my store", str(tmp_path / "other")
    background = [sys.executable, "-P", "-m", "memoradb.assistants.hook.background", of_hook]
    with (
        closing(Assistant(store)) as first,
        closing(Assistant(store)) as second,
        subprocess.Popen(background, stdin=subprocess.DEVNULL) as hook,
    ):
        try:
            first.greet()
            second.greet()
            second.call("store_memory", content="Ada likes tea.")
            eventually(lambda: holder_of(of_hook))
            ran = cli("stop", "--data", store)
            assert ran.exit_code == 0 and ran.output.count("(memoradb mcp)") == 2, ran.output
            assert hook.poll() is None
            ran = cli("stop")
            assert ran.exit_code == 0 and "(memoradb memory hook)" in ran.output, ran.output
            assert holder_of(of_hook) is None
        finally:
            hook.kill()
    with memoradb.open(store) as database:
        assert database.execute("MATCH (m:Memory) RETURN m.content").value() == "Ada likes tea."
