"""A store with a clock that tests move, or set ahead without any time passing."""

from datetime import UTC, datetime

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.calendar import DAY_NS

START = datetime(2027, 1, 1, tzinfo=UTC)


class Clock(ManualClock):
    def __init__(self, day=0):
        super().__init__(int(START.timestamp()) * 10**9 + day * DAY_NS)

    def pass_days(self, days):
        self.advance(int(days * DAY_NS))

    def jump(self, days):
        self._now += days * DAY_NS


def opened(path, clock, **options):
    return memoradb.open(path, clock=clock, durability="relaxed", **options)


def texts(db):
    return set(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text"))


def turn(prompt, reply="I see.", **fields):
    return [{"role": "user", "content": prompt, **fields}, {"role": "assistant", "content": reply, **fields}]
