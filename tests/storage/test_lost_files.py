"""A database notices when its log is taken away, and stops acknowledging."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.errors import ReadOnlyDatabase
from memoradb.storage.engine import Engine
from tests.storage.commits import write

pytestmark = pytest.mark.skipif(os.name == "nt", reason="Windows protects open files")


def replace(path: Path) -> None:
    shutil.copytree(path.rename(path.with_name(".old")), path)


LOSSES: dict[str, Callable[[Path], object]] = {
    "deleted": shutil.rmtree,
    "moved": lambda path: path.rename(path.with_name("moved")),
    "replaced": replace,
    "log deleted": lambda path: shutil.rmtree(path / "log"),
    "log replaced": lambda path: replace(path / "log"),
    "segment emptied": lambda path: min((path / "log").iterdir()).write_bytes(b""),
}


@pytest.mark.parametrize("loss", LOSSES)
@pytest.mark.parametrize("durability", ["strict", "relaxed"])
@pytest.mark.parametrize("action", [write, Engine.checkpoint, None])
def test_a_lost_log_fails_the_engine(
    tmp_path: Path, loss: str, durability: str, action: Callable[[Engine], None] | None
) -> None:
    clock = ManualClock()
    engine = Engine.open(str(tmp_path / "db"), durability=durability, clock=clock, background=False)
    write(engine)
    assert engine.failure is None
    LOSSES[loss](tmp_path / "db")
    files = sorted(tmp_path.rglob("*"))
    clock.advance(10**9)
    if action is not None:
        with pytest.raises(ReadOnlyDatabase, match="while it was open"):
            action(engine)
    assert engine.snapshot().node_count() == 1
    engine.close()
    assert "while it was open" in (engine.failure or "")
    assert sorted(tmp_path.rglob("*")) == files
