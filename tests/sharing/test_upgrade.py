"""A holder whose package was replaced does not serve with a mixture of two releases."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

import memoradb
from memoradb.core import version
from memoradb.core.errors import DatabaseLocked, MemoraDBError
from memoradb.sharing import host, leaving, upgrade
from memoradb.sharing.attach import attach
from memoradb.sharing.claim import Claim
from memoradb.sharing.open import hold
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment
from tests.sharing.elsewhere import open_elsewhere


@pytest.fixture
def installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Make this process take a copy of the version's file for its own."""
    monkeypatch.setattr(version, "__file__", shutil.copy(version.__file__, str(tmp_path / "version.py")))
    monkeypatch.setattr(upgrade, "_LOADED", upgrade._installation())
    return tmp_path / "version.py"


def reinstall(file: Path) -> None:
    os.replace(shutil.copy(file, file.with_suffix(".new")), file)


def test_joiners_are_told_to_restart_the_holder(tmp_path: Path, installed: Path) -> None:
    with memoradb.open(tmp_path / "store") as holder, open_elsewhere(tmp_path / "store") as earlier:
        reinstall(installed)
        with pytest.raises(DatabaseLocked, match=f"(?s)^Process {os.getpid()} .*must be restarted.*nothing is lost"):
            open_elsewhere(tmp_path / "store")
        earlier.execute("CREATE (:N)")
        assert holder.execute("MATCH (n) RETURN count(n)").value() == 1


def test_a_background_holder_makes_way(tmp_path: Path, installed: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leaving, "asked_to_leave", asked := threading.Event())
    monkeypatch.setattr("memoradb.sharing.open.dismiss", lambda _: None)  # as for a command
    with hold(store := str(tmp_path / "store"), Claim(store, is_background=True)) as background:
        threading.Thread(target=lambda: asked.wait() and background.close(), daemon=True).start()
        reinstall(installed)
        with memoradb.open(store) as successor:
            assert successor.snapshot().position == 0


def test_an_earlier_release_that_loads_the_new_files_knows_it(tmp_path: Path) -> None:
    program = (
        "import memoradb.core.version as version; version.__version__ = version.NEO4J_VERSION; "  # also in the file
        "from memoradb.sharing.greeting import is_upgraded; print(is_upgraded())"
    )
    assert run(sys.executable, "-c", program, cwd=tmp_path, env=environment()).stdout.split() == ["True"]
    assert not upgrade.is_upgraded()


def test_an_internal_failure_names_the_process_to_restart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with memoradb.open(tmp_path) as holder, open_elsewhere(tmp_path) as joined:
        monkeypatch.setattr(type(holder.query_engine), "execute", lambda: None)  # has the signature of another release
        with pytest.raises(MemoraDBError, match=f"upgraded after process {os.getpid()} .* restart"):
            joined.execute("RETURN 1")


@contextmanager
def holding(store: Path, then: str, package: Path | None = None) -> Iterator[int]:
    """Hold a store in another process, which must print a line when it is ready. Yield its id."""
    program = f"import memoradb, sys, threading; database = memoradb.open(sys.argv[1]); {then}"
    variables = environment() | ({"PYTHONPATH": str(package.parent)} if package else {})
    command = [sys.executable, "-P", "-c", program, str(store)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=variables) as process:
        assert process.stdout is not None and process.stdout.readline()
        yield process.pid


def test_a_holder_whose_package_was_removed_says_so(tmp_path: Path) -> None:
    package = shutil.copytree(Path(memoradb.__file__).parent, tmp_path / "site" / "memoradb")
    with holding(tmp_path / "store", "print(flush=True); sys.stdin.read()", package) as pid:
        shutil.rmtree(package)
        with pytest.raises(DatabaseLocked, match=f"Restart process {pid}"):
            memoradb.open(tmp_path / "store")


@pytest.mark.parametrize("protocol", host.PROTOCOLS)
def test_a_holder_that_cannot_load_a_protocol_says_so(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, protocol: str
) -> None:
    def fail(protocol: str) -> None:
        raise ImportError("No module named 'mcp'")

    monkeypatch.setattr(host, "_server_of", fail)
    expected = f"(?s)No module named 'mcp'.*Restart process {os.getpid()}"
    with memoradb.open(tmp_path), pytest.raises(DatabaseLocked, match=expected):
        attach(str(tmp_path), protocol, lambda: None)


@pytest.mark.parametrize("loads", ["pass", "import memoradb.sharing.host"])
def test_a_holder_that_outlives_its_main_thread_goes_on_serving(tmp_path: Path, loads: str) -> None:
    then = (
        f"{loads}; "
        "live = lambda: (threading.main_thread().join(), print(flush=True), sys.stdin.read()); "
        "threading.Thread(target=live).start()"
    )
    with holding(tmp_path, then), memoradb.open(tmp_path) as joined:
        joined.execute("UNWIND range(1, 20000) AS i CREATE (:N {i: i})")  # too long for the event loop
        joined.transaction(lambda tx: tx.memory.store("Ada likes tea."))
        assert joined.memory.recall("tea") and joined.export_jsonl(tmp_path.with_suffix(".jsonl")).nodes > 20_000
        assert joined.backend.role == "joined"
        for protocol in host.PROTOCOLS:
            attach(str(tmp_path), protocol, lambda: None).close()
