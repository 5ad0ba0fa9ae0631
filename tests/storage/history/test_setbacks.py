"""Under a wrong clock, a lookup by time is right or is refused, and no history is lost."""

import random
from contextlib import suppress

import pytest

from memoradb.backup.moments import Moment, locate
from memoradb.backup.repository import Repository
from memoradb.core.clock import ManualClock
from memoradb.core.errors import HistoryUnavailable
from memoradb.memql.past import Moments, time_of
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from tests.backup.sites import Site
from tests.cluster.replicas import adding, values
from tests.storage.workload import PATH, commit

HOUR = 3_600 * 10**9
DAY = 24 * HOUR


class WrongClock(ManualClock):
    error_ns = 0

    def now_ns(self):
        return 10**18 + self.monotonic_ns() + self.error_ns


def opened(vfs, clock, path=PATH, **options):
    return Engine.open(path, vfs=vfs, clock=clock, background=False, **options)


def write_daily(engine, clock, errors):
    """Commit once a day with each error of the clock, and return a true time at which each state held."""
    times = []
    for error_ns in errors:
        clock.error_ns = error_ns
        commit(engine, adding(len(times)))
        clock.error_ns = 0
        times.append((clock.now_ns() + HOUR) // 1_000)
        clock.advance(DAY)
        engine.rest()
    return times


def lookups(errors):
    """Return the times of ``write_daily``, and each way to find a position by them."""
    site, clock, other_clock = Site(), WrongClock(), WrongClock()
    site.vfs = MemoryVfs()
    engine, in_memory = opened(site.vfs, clock, "/d"), opened(None, other_clock, None)
    times = write_daily(engine, clock, errors)
    write_daily(in_memory, other_clock, errors)
    site.back_up()
    repository, moments = Repository.open(site.store), Moments(engine, clock)
    return times, [
        lambda time_us: moments.position_of(time_of(time_us), False),
        in_memory.history.position_at,
        opened(site.vfs.copy(), clock, "/d").history.position_at,
        lambda time_us: locate(repository, repository.catalog, Moment(time_us, True))[1].position,
    ]


@pytest.mark.parametrize("seed", range(12))
def test_a_lookup_is_right_or_refused(seed):
    choice, errors = random.Random(seed), [0] * 12
    for _ in range(2):
        errors[choice.randrange(2, 11, 2)] = choice.choice((60 * HOUR, -60 * HOUR, 365 * DAY, -9_000 * DAY))
    times, ways = lookups(errors)
    for find in ways:
        for position, time_us in enumerate(times, 1):
            with suppress(HistoryUnavailable):
                assert find(time_us) == position


def test_a_refusal_names_the_state_and_other_times_still_work():
    times, ways = lookups([0, 0, 100 * HOUR, 0, 0, 0, 0, 0, 0])
    for find in ways:
        assert [find(times[at]) for at in (0, 7, 8)] == [1, 8, 9]
        with pytest.raises(HistoryUnavailable, match="clock") as refusal:
            find(times[4])
        assert refusal.value.hint.split(".")[0].endswith(" 5`")


def test_a_clock_is_reported_once_and_only_while_it_is_behind(caplog):
    engine = opened(MemoryVfs(), clock := WrongClock())
    write_daily(engine, clock, [0, 9 * DAY, 0, 0])
    assert len(caplog.records) == 1
    again = opened(engine.vfs.copy(), clock)
    assert [c.time_us for c in again.history.changes(0)] == [c.time_us for c in engine.history.changes(0)]
    assert engine.background.is_failing("clock") and again.background.is_failing("clock")
    clock.advance(9 * DAY)
    assert not engine.background.current()


def test_a_read_under_a_wrong_clock_does_not_move_the_log():
    engine = opened(MemoryVfs(), clock := WrongClock())
    clock.error_ns = 365 * DAY
    engine.pass_time(clock.now_ns() // 1_000)
    assert engine.history.position_at(*write_daily(engine, clock, [0])) == 1


def test_commits_with_a_time_in_the_future_expire_on_time():
    engine = opened(MemoryVfs(), clock := WrongClock(), history="8d")
    write_daily(engine, clock, [0, 365 * DAY, *[0] * 18])
    assert 11 <= engine.history.horizon <= 13


@pytest.mark.parametrize("is_wrong", [True, False])
def test_a_jump_at_opening_hides_the_history_but_removes_it_only_later(is_wrong, caplog):
    engine = opened(vfs := MemoryVfs(), clock := WrongClock(), history="30d")
    write_daily(engine, clock, [0] * 5)
    clock.error_ns = 365 * DAY
    for _ in range(3):
        engine.close()
        engine = opened(vfs, clock, history="30d")
        clock.advance(HOUR)
        engine.rest()
        commit(engine, adding(9))
        assert engine.history.horizon == 5 and not engine.background.current()
    assert "clock" in caplog.text
    if is_wrong:
        clock.error_ns = 0
    clock.advance(DAY)
    engine.rest()
    if is_wrong:
        assert values(engine.history.at(1)) == [0]
    else:
        assert engine.history.with_expired().horizon > 0
