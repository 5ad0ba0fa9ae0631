"""A store that cannot be written can be read, and reading needs no free space."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DatabaseLocked, ReadOnlyDatabase
from memoradb.database import open_here
from memoradb.memql.session import Options
from memoradb.storage.engine import Engine
from tests.end_to_end.processes import environment
from tests.storage.archives import unpack
from tests.storage.stored import sample_aged


@pytest.fixture
def killed(tmp_path: Path) -> Path:
    """A store as a kill leaves it, with commits after its checkpoint."""
    with memoradb.open(tmp_path / "live") as database:
        database.memory.store("Ada likes tea.")
        database.checkpoint()
        database.memory.store("Bo likes green tea.")
        database.storage._idle.job.stop()  # so that no file changes during the copy
        database.storage.checkpointer.stop()
        return Path(shutil.copytree(tmp_path / "live", tmp_path / "store"))


def contents(directory: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in directory.rglob("*") if file.is_file()}


def test_it_is_read_with_its_history_and_not_changed(killed: Path) -> None:
    before = contents(killed)
    with open_here(str(killed), opener=Engine.open_read_only) as database:
        assert len(database.memory.recall("tea")) == 2
        last = list(database.changes())[-1]
        assert database.storage.metrics()["transactions"] == last.transaction
        earlier = Options(as_of=last.transaction - 1)
        assert database.execute("MATCH (m:Memory) RETURN count(m)", options=earlier).value() == 1
        for write in (lambda: database.memory.store("Lost."), database.checkpoint):
            with pytest.raises(ReadOnlyDatabase, match="open for reading only"):
                write()
    assert contents(killed) == before


def test_a_store_of_an_earlier_format_is_read_and_keeps_that_format(tmp_path: Path) -> None:
    expected = unpack(sample_aged.NAME, tmp_path)
    before = contents(tmp_path)
    with open_here(str(tmp_path / "db"), opener=Engine.open_read_only) as database:
        assert list(sample_aged.answers(database)) == expected
    assert contents(tmp_path) == before


@pytest.mark.skipif(os.name == "nt", reason="Windows locks no directories")
def test_readers_exclude_writers_but_not_each_other(killed: Path) -> None:
    read = partial(open_here, str(killed), opener=Engine.open_read_only)
    with read(), read(), pytest.raises(DatabaseLocked):
        open_here(str(killed))
    with open_here(str(killed)), pytest.raises(DatabaseLocked):
        read()


def mounted(script: str, directory: Path) -> str:
    """Run a shell script with mounts of its own, in which ``memoradb`` is the command, and return its output."""
    command = ["unshare", "--mount", "--map-root-user", "sh", "-ec"]
    if not shutil.which("unshare") or subprocess.run([*command, "mount --bind . ."], cwd=directory).returncode:
        pytest.skip("like Windows, this system has no mount namespaces")
    script = f'python="{sys.executable}"; memoradb() {{ "$python" -m memoradb "$@"; }}\n{script}'
    done = subprocess.run([*command, script], cwd=directory, env=environment(), capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_commands_read_a_read_only_mount(killed: Path) -> None:
    script = """
        mount --bind store store && mount -o remount,ro,bind store
        memoradb memory recall green --data store
        memoradb memory export memories.jsonl --data store
        memoradb memory store Lost --data store 2>&1 || echo refused
        "$python" -m memoradb window --data store --no-browser --port 0 > window.txt &
        until grep -q token= window.txt; do kill -0 $!; sleep 0.1; done
        kill $! && wait $!
    """
    printed = mounted(script, killed.parent)
    assert "Bo likes green tea." in printed and "open for reading only" in printed and "refused" in printed
    assert "Ada likes tea." in (killed.parent / "memories.jsonl").read_text()


def test_a_command_reads_an_earlier_format_on_a_read_only_mount(tmp_path: Path) -> None:
    unpack(sample_aged.NAME, tmp_path)
    script = """
        mount --bind db db && mount -o remount,ro,bind db
        memoradb query "MATCH (n) RETURN 'has ' + count(n) + ' nodes'" --data db
    """
    assert "has 78 nodes" in mounted(script, tmp_path)


def test_commands_read_a_full_disk(killed: Path) -> None:
    script = """
        mkdir disk && mount -t tmpfs -o size=4m none disk && cp -r store disk
        cat /dev/zero > disk/filler || true
        memoradb memory recall green --data disk/store
        memoradb memory export memories.jsonl --data disk/store
    """
    assert "Bo likes green tea." in mounted(script, killed.parent)
    assert "Ada likes tea." in (killed.parent / "memories.jsonl").read_text()
