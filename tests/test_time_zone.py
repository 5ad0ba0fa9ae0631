"""A store takes the machine's time zone when it is made, and it and its copies keep that on any machine."""

import json
import shutil
from contextlib import contextmanager
from datetime import date, datetime, timedelta

import pytest

import memoradb
from memoradb.bucket.places import store_at
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, CorruptionError
from memoradb.core.host.machine import machine_zone
from memoradb.core.host.own_store import own_store
from memoradb.core.temporal import calendar
from memoradb.core.temporal.parse import parse_datetime
from memoradb.database import open_here
from memoradb.memql.options import Options
from memoradb.memql.session import QueryEngine
from memoradb.server.readers.process import Follower
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.opening.salvage import salvage
from tests.bucket.served import client
from tests.cli.command import memoradb as command
from tests.server.several_databases import several

WEST, EAST = "America/Los_Angeles", "Asia/Tokyo"
ZONES = pytest.mark.parametrize("zone", [WEST, EAST, "UTC"])
DENTIST = "Dentist tomorrow at 9"


@pytest.fixture
def move_to(monkeypatch):
    return lambda zone: monkeypatch.setenv("TZ", zone)


def zone_of(db):
    return db.execute("SHOW SETTINGS 'timezone' YIELD value").value()


def instant(local, zone):
    """Place a local time with the standard library, as a judge."""
    return datetime.fromisoformat(local).replace(tzinfo=calendar.zone(zone))


def clock_at(time):
    return ManualClock(int(time.timestamp()) * 10**9)


def succeed(*words):
    result = command(*words)
    assert result.exit_code == 0, (result.output, result.exception)


@pytest.mark.parametrize(
    ("variable", "zone"),
    [(EAST, EAST), (f":{WEST}", WEST), (f"/nowhere/zoneinfo/{EAST}", EAST), ("UTC", None), ("Etc/UTC", None)],
)
def test_the_zone_of_the_machine(variable, zone, move_to):
    move_to(variable)
    assert machine_zone() == zone


# --- new stores


@contextmanager
def own(folder, monkeypatch):
    for name in ("HOME", "LOCALAPPDATA"):
        monkeypatch.setenv(name, str(folder))
    with memoradb.open(own_store()) as db:
        yield db


@contextmanager
def encrypted(folder, monkeypatch):
    monkeypatch.setenv("MEMORADB_KEY", "the key of a test, which is long enough")
    succeed("encrypt", "--data", folder / "db")
    with memoradb.open(folder / "db", create=False) as db:
        yield db


@contextmanager
def created(folder, _):
    with several(folder) as served, memoradb.connect(served.wire_url, database="ada") as db:
        db.execute("CREATE DATABASE ada")
        yield db


NEW = {
    "in memory": lambda *_: memoradb.open(None),
    "on a path": lambda folder, _: memoradb.open(folder / "db"),
    "with a key": lambda folder, _: memoradb.open(folder / "db", key="the key of a test, which is long enough"),
    "the user's own": own,
    "by encrypt": encrypted,
    "by CREATE DATABASE": created,
    "in a bucket": lambda folder, _: client(store_at(str(folder / "store")), folder / "cache"),
}


@pytest.mark.parametrize("way", NEW)
def test_a_new_store_takes_the_zone_of_the_machine_without_a_node_or_a_commit(way, tmp_path, monkeypatch, move_to):
    move_to(EAST)
    with NEW[way](tmp_path, monkeypatch) as db:
        assert zone_of(db) == EAST
        assert db.execute("MATCH (n) RETURN count(n)").value() == 0
        assert db.execute("CREATE ()").summary.position == 1


def test_a_store_that_an_import_makes_takes_it_too(tmp_path, move_to):
    move_to(EAST)
    (tmp_path / "people.csv").write_text("id\n1\n")
    succeed("import", "--data", tmp_path / "db", tmp_path / "people.csv")
    with memoradb.open(tmp_path / "db", create=False) as db:
        assert zone_of(db) == EAST


@ZONES
def test_a_new_store_takes_the_zone_that_is_asked_for(zone, tmp_path, move_to):
    move_to("Europe/Rome")
    for path in (None, tmp_path / "db", tmp_path / "db"):
        with memoradb.open(path, timezone=zone.lower()) as db:
            assert (zone_of(db), db.storage.position) == (zone, 0)


def test_an_unknown_zone_makes_no_store(tmp_path):
    with pytest.raises(ArgumentError, match="Unknown time zone"):
        memoradb.open(tmp_path / "db", timezone="Mars/Olympus")
    assert not (tmp_path / "db").exists()


# --- days


@ZONES
@pytest.mark.parametrize(
    "local",  # in Los Angeles, 8 March has 23 hours and 1 November has 25
    ["2026-03-07T23:59", "2026-03-08T00:00", "2026-03-08T03:00", "2026-10-31T23:59", "2026-11-01T23:59"],
)
def test_days_and_times_without_a_zone_are_those_of_the_machine(zone, local, move_to):
    move_to(zone)
    now = instant(local, zone)
    today, tomorrow = now.date(), now.date() + timedelta(days=1)
    with memoradb.open(None, clock=clock_at(now), values="python") as db:
        db.memory.store(DENTIST, valid_to=tomorrow + timedelta(days=1))
        db.memory.store("The gate is open", at=now.replace(tzinfo=None))
        stored = db.execute("MATCH (m:Memory) RETURN m.at, m.refers_to, m.valid_to ORDER BY m.content").rows
        assert [at.timestamp() for at, _, _ in stored] == [now.timestamp()] * 2
        assert stored[0][1] == [str(tomorrow)]
        assert stored[0][2].timestamp() == instant(str(tomorrow + timedelta(days=1)), zone).timestamp()
        assert len(db.memory.recent(since="today", until="today")) == 2
        assert not db.memory.recent(until=today)
        assert db.memory.recall("What is tomorrow?")[0].content == DENTIST
        assert f"\n{today}:" in db.memory.context("gate").text


@ZONES
def test_retention_counts_from_the_local_end_of_the_day_that_a_memory_names(zone, move_to, manual_jobs):
    move_to(zone)
    clock = clock_at(now := instant("2026-03-07T12:00", zone))
    with memoradb.open(None, clock=clock) as db:
        db.memory.set_retention(1, types=["observation"])
        db.memory.store(DENTIST, type="observation")
        due_seconds = int(instant("2026-03-09T00:00", zone).timestamp() - now.timestamp()) + 86_400
        clock.advance((due_seconds - 60) * 10**9)
        assert db.memory.apply_retention().deleted == 0
        clock.advance(120 * 10**9)
        assert db.memory.apply_retention().deleted == 1


# --- copies


def moved(source, copy):
    shutil.copytree(source, copy)


def restored(source, copy):
    backup = memoradb.Backup(copy.parent / "backup")
    backup.update(source)
    backup.restore(copy)


def restored_after_an_erasure(source, copy):  # which begins a new catalog
    memoradb.Backup(copy.parent / "backup").update(source)
    with memoradb.open(source) as db:
        db.memory.erase(ids=[db.memory.store("A secret").id], purge=True)
    restored(source, copy)


def salvaged(source, copy):
    salvage(str(source), str(copy))


def salvaged_with_a_damaged_identity(source, copy):
    (source / "memoradb.json").write_text("{")
    salvaged(source, copy)


def salvaged_without_an_identity(source, copy):
    (source / "memoradb.json").unlink()
    salvaged(source, copy)


COPIES = [
    moved,
    restored,
    restored_after_an_erasure,
    salvaged,
    salvaged_with_a_damaged_identity,
    salvaged_without_an_identity,
]


@pytest.mark.parametrize(("initial", "zone"), [(WEST, WEST), ("UTC", "UTC"), ("Europe/Rome", WEST)])
@pytest.mark.parametrize("make_copy", COPIES)
def test_a_copy_on_a_machine_in_another_zone_keeps_the_zone_and_the_days(make_copy, initial, zone, tmp_path, move_to):
    move_to(initial)
    memoradb.open(tmp_path / "db").close()
    with memoradb.open(tmp_path / "db", timezone=zone, durability="relaxed") as db:
        db.memory.store(DENTIST, at="2026-03-09T18:00")
    move_to(EAST)
    make_copy(tmp_path / "db", tmp_path / "copy")
    with memoradb.open(tmp_path / "copy", create=False) as db:
        assert_has_the_days_of(zone, db)


def assert_has_the_days_of(zone, db):
    (memory,) = db.memory.recent(since="2026-03-09", until="2026-03-09")
    assert zone_of(db) == zone
    assert (str(memory.at)[:16], memory.refers_to) == ("2026-03-09T18:00", ["2026-03-10"])


def test_encrypting_reading_and_following_a_store_keep_its_zone(tmp_path, monkeypatch, move_to):
    path = tmp_path / "db"
    with memoradb.open(path, timezone=WEST) as db:
        db.memory.store(DENTIST, at="2026-03-09T18:00")
        move_to(EAST)
        follower = Follower(db.storage.vfs, db.storage.path, db.storage.uuid)
        assert follower.reach(db.storage.position)
        with pytest.raises(ArgumentError, match=WEST):
            QueryEngine(follower.engine).execute("AS OF '2026-03-09' RETURN 1")
    with open_here(str(path), opener=Engine.open_read_only) as db:
        assert_has_the_days_of(WEST, db)
    with encrypted(tmp_path, monkeypatch) as db:
        assert_has_the_days_of(WEST, db)
    assert check(str(path)).ok


def test_a_database_in_a_bucket_keeps_its_zone_on_another_server(tmp_path, move_to):
    move_to(WEST)
    with client(store_at(str(tmp_path / "store")), tmp_path / "first") as db:
        db.memory.store(DENTIST, at="2026-03-09T18:00")
    move_to(EAST)
    with client(store_at(str(tmp_path / "store")), tmp_path / "second") as db:
        assert_has_the_days_of(WEST, db)


def test_a_past_state_has_the_zone_that_it_had(tmp_path):
    with memoradb.open(tmp_path, timezone=WEST) as db:
        db.memory.store(DENTIST, at="2026-03-09T18:00")
        before = db.storage.position
        memoradb.open(tmp_path, timezone=EAST).close()
        asked = "CALL memory.recent() YIELD at RETURN toString(at)"
        assert db.execute(asked, options=Options(as_of=before)).value() == "2026-03-09T18:00:00-07:00"
        assert db.execute(asked).value() == "2026-03-10T10:00:00+09:00"


@pytest.mark.parametrize("way", ["export", "sync"])
def test_memories_bring_their_instants_and_days_into_a_store_that_keeps_its_own_zone(way, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    with memoradb.open(tmp_path / "a", timezone=WEST) as west, memoradb.open(tmp_path / "b", timezone=EAST) as east:
        west.memory.store(DENTIST, at="2026-03-09T18:00")
        if way == "sync":
            west.sync.init(tmp_path / "folder")
            east.sync.join(tmp_path / "folder")
        else:
            succeed("memory", "export", tmp_path / "all.jsonl", "--data", tmp_path / "a")
            succeed("memory", "import", tmp_path / "all.jsonl", "--data", tmp_path / "b")
        (memory,) = east.memory.recent()
        assert (zone_of(east), str(memory.at), memory.refers_to) == (EAST, "2026-03-10T10:00+09:00", ["2026-03-10"])


def test_a_damaged_zone_is_noticed(tmp_path):
    memoradb.open(tmp_path, timezone=WEST).close()
    identity = json.loads((tmp_path / "memoradb.json").read_text())
    (tmp_path / "memoradb.json").write_text(json.dumps(identity | {"zone": EAST}))
    with pytest.raises(CorruptionError, match="time zone"):
        memoradb.open(tmp_path)


# --- past states by time

BEGAN = parse_datetime("2026-03-01T00:00Z", 0).utc_ns()
WITHOUT_ZONE = ["2026-03-08T02:30", "2026-03-08", datetime(2026, 3, 8, 2, 30), date(2026, 3, 8)]
WITH_ZONE = ["2026-03-08T02:30Z", "2026-03-08T02:30+00:00:01", f"2026-03-08T02:30[{EAST}]", instant("2026-03-08", WEST)]
STORES = [(WEST, WEST), (EAST, EAST), ("UTC", "UTC"), ("UTC", WEST), ("Europe/London",) * 2, ("Etc/GMT",) * 2]


def with_history(path, initial, zone):
    clock = ManualClock(BEGAN)
    memoradb.open(path, timezone=initial).close()
    db = memoradb.open(path, timezone=zone, clock=clock, durability="relaxed")
    db.execute("CREATE (:Early)")
    clock.advance(30 * 86_400 * 10**9)
    db.execute("CREATE (:Late)")
    return db


@pytest.mark.parametrize(("initial", "zone"), [*STORES, (WEST, "UTC")])
def test_as_of_refuses_a_time_without_a_zone_unless_the_store_is_in_utc(initial, zone, tmp_path):
    late = "MATCH (n:Late) RETURN count(n)"
    with with_history(tmp_path, initial, zone) as db:
        for ask in (
            lambda time: db.execute(f"AS OF $time {late}", {"time": time}).value() == 0,
            lambda time: db.execute(late, options=Options(as_of=time)).value() == 0,
            lambda time: db.execute("CALL db.changes($time)", {"time": time}).column("labels") == [["Late"]],
            lambda time: ["Late"] not in db.execute("CALL db.changes(1, $time)", {"time": time}).column("labels"),
        ):
            assert all(map(ask, WITH_ZONE))
            for time in WITHOUT_ZONE:
                if zone in ("UTC", "Etc/GMT"):
                    assert ask(time)
                else:
                    with pytest.raises(ArgumentError, match=f"needs a time with a zone.*{zone}"):
                        ask(time)
        assert db.execute("RETURN toString(datetime('2026-03-08T02:30'))").value() == "2026-03-08T02:30:00Z"


@pytest.mark.parametrize("url", ["http_url", "wire_url"])
def test_a_server_refuses_it_too_and_says_what_to_write(url, tmp_path, move_to):
    move_to(WEST)
    with (
        several(tmp_path, "ada") as served,
        memoradb.connect(getattr(served, url), database="ada") as db,
        pytest.raises(ArgumentError) as refused,
    ):
        db.execute("RETURN 1", options=Options(as_of=datetime(2026, 3, 9, 18)))
    assert "'2026-03-09T18:00-07:00'" in refused.value.hint and "'2026-03-09T18:00Z'" in refused.value.hint


@pytest.mark.parametrize(("initial", "zone"), STORES[1:4])
def test_so_does_a_restore(initial, zone, tmp_path):
    with_history(tmp_path / "db", initial, zone).close()
    backup, time = memoradb.Backup(tmp_path / "backup"), "2026-03-08T02:30"
    backup.update(tmp_path / "db")
    if zone != "UTC":
        with pytest.raises(ArgumentError, match=f"needs a time with a zone.*{zone}"):
            backup.restore(tmp_path / "copy", to=time)
        assert {path.name for path in tmp_path.iterdir()} == {"db", "backup"}
        time += "Z"
    backup.restore(tmp_path / "copy", to=time)
    with memoradb.open(tmp_path / "copy") as db:
        assert (zone_of(db), db.execute("MATCH (n:Late) RETURN count(n)").value()) == (zone, 0)
