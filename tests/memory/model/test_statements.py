"""Dates follow the last statement."""

from datetime import UTC, datetime

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.datetimes import DAY_NS
from memoradb.memory.upgrading import clear_record


@pytest.fixture
def clock():
    return ManualClock(int(datetime(2026, 3, 2, 12, tzinfo=UTC).timestamp()) * 10**9)


@pytest.mark.parametrize(
    ("type", "first", "second", "question"),
    [
        ("preference", "Indent with tabs", "Indent with four spaces", "How do I indent?"),
        ("fact", "The standup is at 9", "The standup is at 10", "When is the standup?"),
    ],
)
def test_what_is_said_again_is_the_latest(clock, type, first, second, question):
    with memoradb.open(clock=clock) as db:
        for day, text in enumerate((first, second, first), 2):
            stored = db.memory.store(text, type=type, project="shop")
            best = db.memory.recall(question)[0]
            assert (best.content, str(best.at)[:10]) == (text, f"2026-03-0{day}")
            clock.advance(DAY_NS)
        briefing = db.memory.briefing(current_project="shop").text
        assert first in briefing and "2026-03-04" in briefing and "2026-03-02" not in briefing
        db.memory.undo(stored.transaction)
        assert db.memory.recall(question)[0].content == second


def test_only_the_days_that_a_correction_adds_count_from_it(clock, tmp_path):
    with memoradb.open(tmp_path / "store", clock=clock) as db:
        id = db.memory.store("I applied for the visa yesterday").id
        for hour in (8, 9, 10):
            clock.advance(12 * DAY_NS)
            db.memory.update(id, f"I applied for the visa yesterday. The interview is tomorrow at {hour}")
        clear_record(db.query_engine.storage)
    with memoradb.open(tmp_path / "store", clock=clock) as db:
        assert db.memory.recall("visa")[0].refers_to == ["2026-03-01", "2026-03-15"]
