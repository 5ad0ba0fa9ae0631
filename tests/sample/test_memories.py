"""The made-up memories."""

from pathlib import Path

import click
import pytest

import memoradb
from memoradb.cli.samples import load_sample
from memoradb.sample.memories import FERRY_QUESTION, PHONE


def test_the_story_is_loaded_once_and_the_phone_was_told_the_wrong_time(tmp_path: Path) -> None:
    load_sample(str(tmp_path), "memories")
    with memoradb.open(tmp_path) as db:
        with pytest.raises(click.UsageError, match="has memories already"):
            load_sample(db, "memories")
        assert db.memory.statistics().statuses == {
            "active": 52,
            "conflict": 2,
            "proposed": 1,
            "ended": 1,
            "archived": 1,
        }
        assert db.execute("MATCH (m:Memory) RETURN count(DISTINCT m.client)").value() == 4
        (asked,) = db.memory.questions(client=PHONE)
        assert asked.question == FERRY_QUESTION and "21:40" in asked.memories[0].content
