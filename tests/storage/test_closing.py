"""A closed database keeps little preallocated log, and all of its history."""

from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DiskFull
from memoradb.core.limits import SEGMENT_BYTES_FIRST


def no_space(*_: object) -> None:
    raise DiskFull("There is no space.")


@pytest.mark.parametrize("failing", [None, "supply.SegmentSupply._make", "archive.compress"])
def test_closing_releases_unused_log_if_it_can(tmp_path: Path, failing: str | None) -> None:
    with pytest.MonkeyPatch.context() as patch, memoradb.open(tmp_path) as db:
        for size in (1_000_000, 10_000):
            db.execute("CREATE ({text: $text})", {"text": "x" * size})
        db.checkpoint()
        if failing:
            patch.setattr(f"memoradb.storage.log.{failing}", no_space)
    sizes = [file.stat().st_size for file in sorted((tmp_path / "log").iterdir())]
    assert (max(sizes[-2:]) <= SEGMENT_BYTES_FIRST) == (failing is None)
    with memoradb.open(tmp_path) as db:
        db.execute("CREATE ({text: 'x'})")
        assert [len(one.changes[0].properties["text"]) for one in db.changes()] == [1_000_000, 10_000, 1]
