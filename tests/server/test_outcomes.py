"""Whatever a sync does, an error tells the truth about its write, on every way in."""

import errno
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext
from itertools import count

import neo4j
import pytest

import memoradb
from memoradb.core import errors, outcomes
from memoradb.core.limits import SEGMENT_BYTES_FIRST
from memoradb.fuzz.histories import Log, Operation, check_linearizable, outcome_of, outcomes_of_batches
from memoradb.storage.log import sync_watch
from memoradb.storage.transactions import commit_pipeline
from tests.backup.sites import Store
from tests.bucket.served import client as stored_client
from tests.server.served import serve
from tests.server.ways_in import URLS, connect
from tests.sharing.elsewhere import open_elsewhere
from tests.waiting import eventually

CREATE = "CREATE (:U {k: $k})"
KEYS = "MATCH (u:U) WHERE u.k > 0 RETURN u.k AS k ORDER BY k"
APPEND = "MERGE (l:List) SET l.values = coalesce(l.values, []) + value"
LIMIT_MS = 300

each_way = pytest.mark.parametrize("way", ["embedded", "joined", *URLS])


class Disk:
    """Lets the syncs of this process hang or fail."""

    def __init__(self):
        self.works = threading.Event()
        self.works.set()
        self.fails = lambda: False

    def sync(self, descriptor):
        assert self.works.wait(60)
        if self.fails():
            raise OSError(errno.EIO, "Input/output error")

    @contextmanager
    def hanging(self):
        self.works.clear()
        try:
            yield
        finally:
            self.works.set()


@pytest.fixture
def disk(monkeypatch):
    disk = Disk()
    monkeypatch.setattr("memoradb.storage.disk.vfs.sync_descriptor", lambda descriptor, **_: disk.sync(descriptor))
    return disk


@pytest.fixture
def impatient(monkeypatch):
    """Return a function that shortens the minimum wait, once the database is set up."""
    return lambda: monkeypatch.setattr(outcomes, "PATIENCE_SECONDS_MIN", 0.05)


@contextmanager
def opened(path, way, **config):
    """Yield a server and a client. ``CREATE`` has run before, so that the server tries it on its event loop."""
    with serve(path=path, bolt=True, **config) as served:
        served.database.execute("CREATE CONSTRAINT FOR (u:U) REQUIRE u.k IS UNIQUE")
        if way in URLS:
            connection = connect(getattr(served, way))
        else:
            connection = open_elsewhere(path) if way == "joined" else nullcontext(served.database)
        with connection as client:
            for k in range(-5, 0):
                client.execute(CREATE, {"k": k})
            yield served, client


def alone(client, text, parameters, timeout_ms=None):
    client.execute(text, parameters, timeout_ms=timeout_ms)


def in_transaction(client, text, parameters, timeout_ms=None):
    transaction = client.begin(timeout_ms=timeout_ms)
    transaction.execute(text, parameters)
    transaction.commit()


def outcome(write, *arguments):
    try:
        write(*arguments)
    except errors.MemoraDBError as error:
        return outcome_of(error)
    except neo4j.exceptions.WriteServiceUnavailable:  # the driver's name for ReadOnlyDatabase
        return "failed"
    return "ok"


@each_way
@pytest.mark.parametrize("write", [alone, in_transaction, "in batches"])
def test_a_history_with_a_failing_sync_is_linearizable(tmp_path, disk, way, write):
    with opened(tmp_path, way) as (served, client):
        storage = served.database.storage
        last_sound = storage._log.appended + 2
        disk.fails = lambda: storage._log.appended > last_sound
        if write == "in batches":
            with pytest.raises(errors.OutcomeUnknown) as raised:
                client.execute(f"UNWIND range(0, 4) AS value CALL (value) {{ {APPEND} }} IN TRANSACTIONS OF 1 ROW")
            told = outcomes_of_batches(raised.value, 5)
        else:
            told = [outcome(write, client, f"WITH $k AS value {APPEND}", {"k": k}) for k in range(5)]
        disk.fails = lambda: False
    times = count()
    history = [Operation(k, "append", 0, k, None, next(times), next(times), told[k]) for k in range(5)]
    with memoradb.open(tmp_path) as database:
        values = database.execute("MATCH (l:List) RETURN l.values").value()
    history.append(Operation(9, "read", 0, None, tuple(values), next(times), next(times)))
    assert check_linearizable(history, Log()).answer == "valid"
    assert told == ["ok", "ok", "unknown", "failed", "failed"]


@pytest.mark.parametrize("way", ["embedded", "http_url", "wire_url"])
def test_a_failed_sync_is_still_a_read_only_database_and_proves_no_duplicate(tmp_path, disk, way):
    with opened(tmp_path, way) as (_, client):
        disk.fails = lambda: True
        for expected in ("unknown", "failed"):
            with pytest.raises(errors.ReadOnlyDatabase) as raised:
                client.execute(CREATE, {"k": 1})
            assert outcome_of(raised.value) == expected


def test_a_driver_does_not_retry_an_unknown_outcome(tmp_path, disk):
    runs = []
    with opened(tmp_path, "embedded") as (served, _), neo4j.GraphDatabase.driver(served.bolt_url) as driver:
        disk.fails = lambda: True
        with driver.session() as session, pytest.raises(neo4j.exceptions.DatabaseError):
            session.execute_write(lambda transaction: runs.append(transaction.run(CREATE, k=1).consume()))
    assert len(runs) == 1


@each_way
def test_writes_end_while_the_disk_hangs_and_a_late_sync_commits_them(tmp_path, disk, impatient, way):
    with opened(tmp_path, way) as (served, client):
        impatient()
        with disk.hanging():
            told = {
                1: outcome(alone, client, CREATE, {"k": 1}, LIMIT_MS),
                2: outcome(in_transaction, client, CREATE, {"k": 2}, LIMIT_MS),
            }
            appended = [k for k in told if told[k] == "unknown"]  # on a busy machine, one may time out before that
            assert "ok" not in told.values()
            for write, k in zip((alone, in_transaction), appended, strict=False):
                with pytest.raises(errors.DeadlineExceeded):  # "already exists" would not survive a power failure
                    write(client, CREATE, {"k": k}, LIMIT_MS)
            assert client.execute(KEYS).column("k") == []
        storage = served.database.storage
        eventually(lambda: storage.position == storage.store.position)
        assert client.execute(KEYS).column("k") == appended


@pytest.mark.parametrize("way", ["embedded", "wire_url"])
def test_writes_end_while_a_new_segment_hangs(tmp_path, disk, impatient, way):
    with opened(tmp_path, way) as (served, client):
        impatient()
        with disk.hanging():
            while not served.database.storage.pipeline.would_sync(0):
                assert outcome(alone, client, CREATE, {"k": os.urandom(SEGMENT_BYTES_FIRST)}, LIMIT_MS) == "failed"
            for write in (alone, in_transaction):
                assert outcome(write, client, CREATE, {"k": 1}, LIMIT_MS) == "failed"
        client.execute(CREATE, {"k": 2})
    with memoradb.open(tmp_path) as database:
        assert database.execute(KEYS).column("k") == [2]


def test_a_write_ends_while_the_object_store_hangs(tmp_path, impatient):
    store, gate = Store(), Disk()
    with stored_client(store, tmp_path) as client:
        client.execute(CREATE, {"k": 1})
        impatient()
        store.before = lambda *_: gate.works.wait(60)
        with gate.hanging():
            told = outcome(alone, client, "CREATE (:U {k: 2})", {}, LIMIT_MS)
        client.execute(CREATE, {"k": 3})
        assert client.execute(KEYS).column("k") == {"unknown": [1, 2, 3], "failed": [1, 3]}[told]


def test_a_stall_is_reported_for_as_long_as_it_lasts(tmp_path, disk, monkeypatch, caplog):
    monkeypatch.setattr(sync_watch, "REVIEW_SECONDS", 0.01)
    with opened(tmp_path, "embedded") as (served, client), ThreadPoolExecutor() as pool:
        monkeypatch.setattr(sync_watch, "STALL_SECONDS", 0.05)
        with disk.hanging():
            writing = pool.submit(client.execute, CREATE, {"k": 1})
            eventually(lambda: "The disk is stalled" in caplog.text)
            assert served.request("GET", "/api/v1/health/ready").status == 503
            metrics = served.request("GET", "/metrics").json()
            assert metrics["log_unsynced_seconds"] > 0 and not metrics["healthy"]
        writing.result()
        assert served.request("GET", "/api/v1/health/ready").status == 200
        assert served.request("GET", "/metrics").json()["log_unsynced_seconds"] == 0
        eventually(lambda: "has ended" in caplog.text)
        assert caplog.text.count("The disk is stalled") == 1


def test_running_out_of_memory_after_the_append_is_no_refusal(tmp_path, monkeypatch):
    def apply(*_):
        raise MemoryError

    with memoradb.open(tmp_path) as database, monkeypatch.context() as patch:
        patch.setattr(commit_pipeline, "apply", apply)
        assert outcome(alone, database, CREATE, {"k": 1}) == "unknown"
    with memoradb.open(tmp_path) as database:
        assert database.execute(KEYS).column("k") == [1]
