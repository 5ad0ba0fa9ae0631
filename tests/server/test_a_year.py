"""A served database whose contents only change stays the same size, and as cheap, for a year on a manual clock."""

import gc
import sys
import threading
from functools import partial
from random import Random
from statistics import median

import psutil
import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.storage.checkpoint.manifest import KEPT
from memoradb.storage.checkpoint.thinning import HISTORY_STEPS
from tests import campaigns
from tests.memql.work import calls
from tests.server import ways_in
from tests.server.served import serve

EVENTS = 200
"""The events that exist at any time."""

BYTES_PER_DELETED = 128
"""What a deleted event and its relationship may leave behind, since their slots are never used again."""

ADD = "MATCH (u:User {id: $id % 20}) CREATE (u)-[:DID]->(:Event {id: $id, text: 'event ' + $id})"
REMOVE = "MATCH (e:Event {id: $id}) DETACH DELETE e"
TOUCH = "MATCH (u:User {id: $id % 20}) SET u.seen = $id"
READ = "MATCH (:User {id: $id % 20})-[:DID]->(e) RETURN count(e.text)"


def churn(served, ids, rng):
    """Replace some events over new connections, in transactions that overlap and end out of order."""
    first_url, second_url = (getattr(served, name) for name in rng.sample(ways_in.URLS, 2))
    with ways_in.connect(first_url) as first, ways_in.connect(second_url) as second:
        for id in ids[::2]:
            earlier, abandoned, later = first.begin(), first.begin(), second.begin()
            for transaction, number in ((earlier, id), (abandoned, id), (later, id + 1)):
                transaction.execute(ADD, {"id": number})
            later.commit()
            abandoned.rollback()
            earlier.commit()
            for text, number in ((REMOVE, id - EVENTS), (REMOVE, id + 1 - EVENTS), (TOUCH, id)):
                first.execute(text, {"id": number})
            assert second.execute(READ, {"id": id}).value() == EVENTS // 20


def measured(database, folder):
    found = {"calls of a commit": min(calls(partial(database.execute, TOUCH, {"id": id})) for id in range(3))}
    found["calls of a checkpoint"] = calls(database.checkpoint)
    gc.collect()
    found["memory blocks"] = sys.getallocatedblocks()
    found["memory of the graph"] = database.storage.store.memory_bytes
    found["threads"] = threading.active_count()
    found["open files"] = psutil.Process().num_fds()
    sizes = {path: size for path in folder.rglob("*") if (size := size_of(path)) is not None}
    # The log's segments double up to a fixed size and are removed whole, so their number shows whether it grows.
    segments = [size for path, size in sizes.items() if path.parent.name == "log"]
    found["log segments"] = len(segments)
    return found | {"files": len(sizes), "bytes beside the log": sum(sizes.values()) - sum(segments)}


def size_of(path):
    try:
        return path.stat().st_size
    except FileNotFoundError:  # background work has just removed it
        return None


@campaigns.SAMPLED
@pytest.mark.skipif(sys.platform == "win32", reason="it counts file descriptors")
def test_nothing_grows_with_age(tmp_path, monkeypatch):
    periods, replaced = campaigns.count(sample=30, soak=365), 2 * campaigns.count(sample=10, soak=50)
    clock, rng, history = ManualClock(20_000 * DAY_NS), Random(campaigns.SOAK_SEED), []
    monkeypatch.setattr(memoradb, "open", partial(memoradb.open, clock=clock, history="30d"))
    with serve(path=tmp_path, bolt=True) as served:
        database = served.database
        for label in ("User", "Event"):
            database.execute(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE")
        database.execute("UNWIND range(0, 19) AS id CREATE (:User {id: id})")
        for id in range(EVENTS):
            database.execute(ADD, {"id": id})
        for start in range(EVENTS, EVENTS + periods * replaced, replaced):
            churn(served, range(start, start + replaced), rng)
            clock.advance(365 * DAY_NS // periods)
            history.append(measured(database, tmp_path))
    third = periods // 3
    for name in history[0]:
        middle, last = (median(day[name] for day in days) for days in (history[third:-third], history[-third:]))
        print(f"{name}: {history[0][name]:,}, then {middle:,.0f}, then {last:,.0f}")
        if name == "memory blocks":  # of the whole process, so a share of them would hide a leak
            allowed = middle + 1_500 + third * replaced
        elif name == "log segments":  # one for each step of the history, the one before, the open and a prepared one
            allowed = min(middle + 1, HISTORY_STEPS + 3)
        elif name == "bytes beside the log":
            allowed = 1.25 * middle + (HISTORY_STEPS + KEPT) * BYTES_PER_DELETED * third * replaced
        elif name == "memory of the graph":
            allowed = 1.25 * middle + BYTES_PER_DELETED * third * replaced
        else:
            allowed = 1.25 * middle + 2
        assert last <= allowed, name
