"""Other users of the machine cannot read the memories."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

import memoradb
from memoradb.cli.memory_export import command as export
from memoradb.storage.opening.salvage import salvage

pytestmark = pytest.mark.skipif(os.name == "nt", reason="Windows has no modes")


@pytest.fixture(autouse=True)
def _usual_umask() -> Iterator[None]:
    before = os.umask(0o022)
    yield
    os.umask(before)


def test_every_directory_and_export_that_is_created_is_private(tmp_path: Path) -> None:
    with memoradb.open(store := tmp_path / "new" / "store") as database:
        database.memory.store("Ada likes tea.")
        database.checkpoint()
        database.backup(tmp_path / "vault")
    memoradb.Backup(tmp_path / "vault").restore(tmp_path / "restored")
    salvage(str(store), str(tmp_path / "saved"))
    for name in ("out.jsonl", "out.md", "out/"):
        assert CliRunner().invoke(export, [f"{tmp_path}/{name}", "--data", str(store)]).exit_code == 0
    made = [path for path in tmp_path.rglob("*") if path.is_dir() or "out" in str(path.relative_to(tmp_path))]
    assert len(made) > 12 and [path for path in made if path.stat().st_mode & 0o077] == []


def test_a_directory_that_exists_keeps_its_mode(tmp_path: Path) -> None:
    (store := tmp_path / "store").mkdir()
    memoradb.open(store).close()
    assert (store.stat().st_mode & 0o777, (store / "log").stat().st_mode & 0o777) == (0o755, 0o700)
