"""Deferred and short garbage collections, and gradual freeing."""

import gc

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.ram import garbage
from memoradb.core.ram.garbage import DEFERRED_MIN, collection_deferred


@pytest.fixture(autouse=True)
def own_command(monkeypatch):
    monkeypatch.setattr("memoradb.core.tuning._is_allowed", True)


def test_collection_is_deferred_for_many_objects_alone():
    with collection_deferred(DEFERRED_MIN):
        assert not gc.isenabled()
    assert gc.isenabled()
    with collection_deferred(DEFERRED_MIN - 1):
        assert gc.isenabled()


def test_collection_goes_on_after_an_error():
    with pytest.raises(ValueError, match="no"), collection_deferred(DEFERRED_MIN):
        raise ValueError("no")
    assert gc.isenabled()


def test_who_has_turned_collection_off_finds_it_off():
    gc.disable()
    try:
        with collection_deferred(DEFERRED_MIN):
            assert not gc.isenabled()
        assert not gc.isenabled()
    finally:
        gc.enable()


def test_survivors_of_a_slow_pass_are_frozen_for_a_bounded_time():
    clock = ManualClock()
    callback = garbage.ShortCollections(clock)

    def frozen_after(pause_ns: int, pass_ns: int) -> bool:
        clock.advance(pause_ns)
        callback("start", {})
        clock.advance(pass_ns)
        callback("stop", {})
        return gc.get_freeze_count() > 0

    slow = garbage.SLOW_PASS_NS + 1
    gc.unfreeze()
    try:
        assert not frozen_after(0, 1)
        assert frozen_after(0, slow) and frozen_after(0, 1)
        assert not frozen_after(garbage.QUIET_NS, 1)
        assert frozen_after(0, slow) and frozen_after(garbage.FROZEN_NS_MAX, slow)
        assert not frozen_after(0, 1)
    finally:
        gc.unfreeze()


def test_only_unshared_containers_are_emptied():
    shared = [1, 2]
    containers = [[3], shared, {4: 5}]
    garbage.free_unshared(containers)
    assert containers == [shared] == [[1, 2]]
