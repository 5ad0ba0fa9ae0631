"""A store with a clock that tests advance, and memories to grow old in it."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.origin import Origin
from memoradb.memory.memory import Memory
from memoradb.memql.options import Options

DAY = 86_400 * 10**9
TRIP = ("The ferry to Elba leaves at 9:10", "Ok, thanks!", "Our hotel on Elba is the Mare", "Bo rents the bikes")


@pytest.fixture
def clock():
    return ManualClock(20_454 * DAY)  # 2026-01-01


@pytest.fixture
def db(clock):
    with memoradb.open(None, clock=clock) as database:
        yield database


@pytest.fixture
def memory(db):
    return db.memory


@pytest.fixture
def model(db):
    return Memory(
        lambda text, parameters: db.execute(
            text, parameters, options=Options(origin=Origin("Phone"), caller=Caller(is_model=True))
        )
    )


def trip(memory, **options):
    options |= {"session": "trip", "about": "Elba", "speaker": "Ada"}
    return [memory.store(text, at=f"2025-05-0{day}", **options).id for day, text in enumerate(TRIP, 1)]
