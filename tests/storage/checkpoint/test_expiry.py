"""A history with a duration expires neither early nor late, whatever is written."""

import random

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.errors import HistoryUnavailable
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.retention import Retention
from memoradb.storage.disk.vfs_memory import Crashed, MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from tests.cluster.replicas import Replicas, adding, values
from tests.storage.properties.writes import create, delete
from tests.storage.workload import PATH, commit
from tests.traces import traces

SECONDS = 32
LATEST = SECONDS + SECONDS // 4 + 1


def opened(vfs, clock):
    return Engine.open(PATH, vfs=vfs, history=f"{SECONDS}s", clock=clock, background=False)


def wait(engine, clock, seconds):
    for _ in range(seconds):
        clock.advance(10**9)
        engine.rest()


@pytest.mark.parametrize("rate", [0.05, 0.2, 1])
def test_each_state_expires_within_a_quarter_of_the_duration(rate):
    choice, clock, times = random.Random(1), ManualClock(10**18), []
    engine = opened(MemoryVfs(), clock)
    for now in range(150):
        if now < 100 and choice.random() < rate:
            commit(engine, adding(now))
            times.append(now)
        if choice.random() < 0.1:
            engine.checkpoint()
        if choice.random() < 0.03:
            engine = opened(engine.vfs.crash(), clock)
        wait(engine, clock, 1)
        horizon, ages = engine.history.horizon, [now + 1 - time for time in times]
        assert sum(age >= LATEST for age in ages) <= horizon <= sum(age >= SECONDS for age in ages)
        assert values(engine.history.at(horizon)) == times[:horizon]
    engine.close()
    assert check(PATH, engine.vfs).problems == []


@pytest.mark.parametrize("seconds", [SECONDS - 2, 2 * SECONDS])
@pytest.mark.parametrize("cause", ["erasure", "shorter history"])
def test_states_expire_on_time_without_a_checkpoint_between_them(cause, seconds):
    vfs, clock = MemoryVfs(), ManualClock(10**18)
    engine = opened(vfs, clock) if cause == "erasure" else Engine.open(PATH, vfs=vfs, clock=clock, background=False)
    for now in range(seconds):
        commit(engine, adding(now))
        wait(engine, clock, 1)
    if cause == "erasure":
        horizon = engine.history.horizon
        QueryEngine(engine).execute("MATCH (n) WHERE id(n) = 0 CALL db.erase(n) YIELD erasure RETURN 1")
        engine.purger.run()
        assert engine.history.horizon >= horizon
    else:
        engine.close()
        engine = opened(vfs, clock)
    history = engine.history
    for now in range(seconds + 1, seconds + SECONDS):
        wait(engine, clock, 1)
        horizon = history.horizon
        assert now + 1 - LATEST <= horizon <= max(0, now + 1 - SECONDS)
        if horizon > 1:
            assert values(history.at(horizon))[-1] == horizon - 1
            assert history.position_of_transaction(history.transaction_at(horizon)) == horizon
            for read in (history.at, history.changes, history.position_of_transaction):
                with pytest.raises(HistoryUnavailable):
                    read(horizon - 1)
            with pytest.raises(HistoryUnavailable):
                history.position_at(10**15 + (horizon - 2) * 10**6)


def with_a_deleted_card():
    engine = opened(MemoryVfs(), clock := ManualClock(10**18))
    create(engine, 1, card=["card 4111"])
    wait(engine, clock, 1)
    delete(engine, [0])
    return engine, clock


def test_a_quiet_database_removes_its_expired_log_and_then_writes_nothing():
    engine, clock = with_a_deleted_card()
    wait(engine, clock, LATEST)
    assert not [path for path in traces(engine.vfs, ["card 4111"]) if "/log/" in path]
    with pytest.raises(HistoryUnavailable):
        opened(engine.vfs.copy(), clock).history.at(1)
    files = engine.vfs.files()
    wait(engine, clock, LATEST)
    assert engine.vfs.files() == files


def test_an_erasure_finds_what_has_expired_but_is_still_on_the_disk():
    engine, clock = with_a_deleted_card()
    engine.history.expire(0, clock.now_ns() // 1_000)
    assert (engine.history.horizon, engine.history.with_expired().horizon) == (2, 0)
    QueryEngine(engine).execute("CALL db.erase([$id])", {"id": f"n:{engine.uuid}:0"})
    engine.purger.run()
    assert traces(engine.vfs, ["card 4111"]) == []


def test_a_crash_during_expiry_loses_nothing():
    for operations in range(1, 1_000, 3):
        engine, clock = with_a_deleted_card()
        state = engine.store.state_hash()
        engine.vfs.faults.crash_at = engine.vfs.operations + operations
        try:
            wait(engine, clock, LATEST)
            break
        except Crashed:
            engine = opened(engine.vfs.crash(), clock)
        assert engine.store.state_hash() == state
        commit(engine, adding(1))
        engine.close()
        assert check(PATH, engine.vfs).problems == []


def test_the_history_of_quiet_members_expires():
    group = Replicas()
    group.elect(1)
    for member in group.up.values():
        member.engine.checkpointer.given_retention = Retention.parse("2s")
    for value in range(3):
        group.write(1, value)
        for _ in range(5):
            group.wait(100)
            for member in group.up.values():
                member.engine.rest()
        for member in group.up.values():
            assert member.engine.history.horizon == member.engine.position
    assert all(member.voter.log.archive.oldest > 1 for member in group.up.values())
    assert values(group.restart(2)) == [0, 1, 2]
