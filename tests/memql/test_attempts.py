"""Each kind of statement against each way to restart one: an effect outside the database does not happen twice."""

import asyncio
import io
from collections import Counter
from contextlib import suppress
from threading import Thread

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemoraDBError, WriteConflict
from memoradb.database import open_here
from memoradb.memql import sources
from memoradb.memql.exec.runtime.spill import SYSTEM_FILES
from memoradb.memql.exec.scans import import_directory
from memoradb.memql.functions.registry import FunctionDefinition
from memoradb.memql.plan.restart import Restart
from memoradb.memql.types import Type
from memoradb.server.config import ServerConfig
from memoradb.server.endpoint import Endpoint
from memoradb.server.readers.pool import _is_movable
from memoradb.server.request import Request
from memoradb.server.session import Session
from tests.memql.meanwhile import elsewhere

ADD = "MATCH (c:Counter) SET c.n = c.n + 1"
WRITE = "MATCH (c:Counter) SET c.n = test.run(c.n) + 10"
KINDS = {
    "plain": "",
    "LOAD CSV": "LOAD CSV FROM 'file:///one.csv' AS row ",
    "nested LOAD CSV": "CALL apoc.cypher.run(\"LOAD CSV FROM 'file:///one.csv' AS r RETURN r\", {}) YIELD value ",
    "procedure": "CALL test.effect() WITH 1 AS one ",
}
WRITES = {kind: start + WRITE for kind, start in KINDS.items()}
WRITES["IN TRANSACTIONS"] = f"""UNWIND [1, 2] AS i CALL (i) {{
    CALL (i) {{ WITH i WHERE i = 1 CREATE (:First) }} WITH i WHERE i = 2 {WRITE} }} IN TRANSACTIONS OF 1 ROW"""


class Scene:
    """A database that counts runs and outside effects, and lets something happen during the first run."""

    def __init__(self, db, kind):
        self.db, self.kind, self.counts = db, kind, Counter()
        self.meanwhile = lambda: None

    def count_run(self, value):
        self.counts["runs"] += 1
        if self.counts["runs"] == 1:
            self.meanwhile()
        return value

    def count_effect(self):
        self.counts["effects"] += 1

    def contend(self):
        """Provoke conflicts, after which the writers of the counter take turns. Return a holder of the turn."""
        for text in (WRITES[self.kind] if self.kind in KINDS else ADD, ADD):
            first, second = self.db.begin(), self.db.begin()
            first.execute(text)
            second.execute(text)
            first.commit()
            with suppress(WriteConflict):
                second.commit()
        holder = self.db.begin()
        elsewhere(holder.execute, ADD)
        self.counts.clear()
        return holder

    def outcome(self):
        effects = self.counts["effects"] + self.db.execute("MATCH (f:First) RETURN count(f)").value()
        return self.counts["runs"], effects


@pytest.fixture(params=WRITES)
def scene(request, tmp_path, monkeypatch):
    (tmp_path / "one.csv").write_text("a\n")
    monkeypatch.setattr("memoradb.storage.transactions.writer_lock.SLICE_SECONDS", 0.001)
    with open_here(None, clock=ManualClock(), import_directory=str(tmp_path)) as db:
        found, open_inside = Scene(db, request.param), import_directory.open_inside

        def counted(*arguments):
            found.count_effect()
            return open_inside(*arguments)

        monkeypatch.setattr(import_directory, "open_inside", counted)
        run = FunctionDefinition("test.run", (Type.ANY,), 1, False, Type.ANY, False, found.count_run, volatile=True)
        db.query_engine.functions.register(run)
        if found.kind == "procedure":
            db.register_procedure("test.effect", [], [], found.count_effect, mode="READ")
        db.execute("CREATE (:Counter {n: 0})")
        yield found


def test_a_writer_that_takes_the_lock_and_changes_other_data(scene):
    scene.meanwhile = lambda: elsewhere(scene.db.execute, "CREATE (:Other)")
    scene.db.execute(WRITES[scene.kind])
    runs = 1 if scene.kind in ("LOAD CSV", "procedure") else 2
    assert scene.outcome() == (runs, scene.kind != "plain")
    assert scene.db.execute("MATCH (c:Counter) RETURN c.n").value() == 10


def test_a_writer_that_takes_the_lock_and_changes_the_same_data(scene, tmp_path):
    def overtake():
        elsewhere(scene.db.execute, ADD)
        (tmp_path / "two.csv").write_text("a\nb\n")
        with suppress(PermissionError):  # Windows does not replace an open file
            (tmp_path / "two.csv").replace(tmp_path / "one.csv")

    scene.meanwhile = overtake
    scene.db.execute(WRITES[scene.kind])
    # What a procedure read is out of date, so it is called again, as the manual warns.
    assert scene.outcome() == (2, {"plain": 0, "procedure": 2}.get(scene.kind, 1))
    assert scene.db.execute("MATCH (c:Counter) RETURN c.n").value() == 11


@pytest.mark.parametrize("scene", ["plain"], indirect=True)
@pytest.mark.parametrize("call", ["CALL test.mail()", "CALL apoc.cypher.doIt('CALL test.mail()', {}) YIELD value"])
@pytest.mark.parametrize("is_overtaken_first", [False, True])
def test_a_procedure_that_is_not_repeatable_is_called_once_despite_a_rival(scene, call, is_overtaken_first):
    rival = Thread(target=scene.db.execute, args=[ADD])

    def mail():
        scene.count_effect()
        rival.start()
        rival.join(0.05)  # fifty slices of the lock, which it would otherwise take

    scene.db.register_procedure("test.mail", [], [], mail, mode="READ", repeatable=False)
    if is_overtaken_first:
        scene.meanwhile = lambda: elsewhere(scene.db.execute, "CREATE (:Other)")
    scene.db.execute(f"{WRITE} WITH c {call} RETURN 1")
    rival.join()
    assert scene.outcome() == (1 + is_overtaken_first, 1)
    assert scene.db.execute("MATCH (c:Counter) RETURN c.n").value() == 11


def test_the_turn_of_an_auto_commit_statement(scene):
    holder = scene.contend()
    scene.db.execute(WRITES[scene.kind])  # the holder is idle, and loses its turn
    holder.rollback()
    assert scene.outcome() == ((2, 0) if scene.kind == "plain" else (1, 1))


def test_the_turn_of_a_first_statement(scene):
    holder = scene.contend()
    transaction = scene.db.begin()
    scene.meanwhile = lambda: elsewhere(holder.commit)
    if scene.kind == "IN TRANSACTIONS":
        with pytest.raises(MemoraDBError, match="IN TRANSACTIONS"):
            transaction.execute(WRITES[scene.kind])
        assert scene.outcome() == (0, 0)
    else:
        transaction.execute(WRITES[scene.kind])
        assert scene.outcome() == ((2, 0) if scene.kind == "plain" else (1, 1))


def test_the_event_loop(scene, tmp_path):
    async def is_tried_on_the_loop():
        endpoint = Endpoint(scene.db, ServerConfig(import_directory=str(tmp_path)))
        try:
            for _ in range(10):  # the first run is slow, since it compiles
                await Session(endpoint, "test").run(Request(WRITES[scene.kind]), lambda result: None)
            return endpoint.core.short.get(WRITES[scene.kind]) is not None
        finally:
            await endpoint.drain(0)
            endpoint.close()

    assert asyncio.run(is_tried_on_the_loop()) == (scene.kind == "plain")
    assert scene.outcome() == (10, 0 if scene.kind == "plain" else 10)


def test_the_reader_processes(scene):
    text = KINDS[scene.kind] + "RETURN 1" if scene.kind in KINDS else WRITES[scene.kind]
    prepared = scene.db.query_engine.prepare(text, scene.db.snapshot())
    assert _is_movable(prepared) == (scene.kind == "plain")


@pytest.mark.parametrize(
    ("text", "restart"),
    [
        ("MATCH (n) SET n.a = 1", Restart.ANY_TIME),
        ("SHOW INDEXES", Restart.ANY_TIME),
        ("CALL db.index.fulltext.queryNodes('i', 'a')", Restart.ANY_TIME),
        ("CALL db.labels()", Restart.WHEN_USEFUL),
        ("SHOW TRANSACTIONS", Restart.WHEN_USEFUL),
        ("CREATE INDEX FOR (n:A) ON (n.a)", Restart.WHEN_USEFUL),
        ("RETURN apoc.cypher.runFirstColumnSingle('RETURN 1', {})", Restart.AFTER_CONFLICT),
        ("CALL apoc.cypher.doIt('RETURN 1', {})", Restart.AFTER_CONFLICT),
        ("CALL db.path.mine()", Restart.AFTER_CONFLICT),
        ("LOAD CSV FROM 'a' AS row RETURN row", Restart.AFTER_CONFLICT),
        ("CALL () { CREATE () } IN TRANSACTIONS", Restart.NEVER),
    ],
)
def test_the_level_of_a_statement_in_a_database_with_a_users_procedure(text, restart):
    with open_here(None) as db:
        db.register_procedure("db.path.mine", [], [], lambda: None, mode="READ")
        assert db.query_engine.prepare(text, db.snapshot()).plan.logical.restart is restart


class Download(io.RawIOBase):
    """A stream that cannot seek, and fails at its end if told to."""

    def __init__(self, data, error=None):
        self._data, self._error = io.BytesIO(data), error

    def readable(self):
        return True

    def readinto(self, buffer):
        count = self._data.readinto(memoryview(buffer)[:1000])
        if not count and (error := self._error) is not None:
            self._error = None
            raise error
        return count


@pytest.mark.parametrize("stopped_at", [0, 1, 20_000, 10**6])
def test_a_later_attempt_reads_what_has_arrived_and_then_the_rest(stopped_at):
    data = bytes(range(256)) * 200
    kept, streams = sources.KeptSources(SYSTEM_FILES), [io.BufferedReader(Download(data))]
    with kept.open("a", 1, streams.pop) as first:
        assert first.read(stopped_at) == data[:stopped_at]
    assert kept.open("a", 2, streams.pop).read() == kept.open("a", 3, streams.pop).read() == data
    assert kept.open("a", 3, lambda: io.BufferedReader(Download(b"new"))).read() == b"new"
    kept.close()


def test_a_download_that_failed_is_opened_again():
    kept = sources.KeptSources(SYSTEM_FILES)
    with pytest.raises(MemoraDBError):
        kept.open("a", 1, lambda: io.BufferedReader(Download(b"ha", import_directory.unreadable("Cut off.")))).read()
    assert kept.open("a", 2, lambda: io.BufferedReader(Download(b"half"))).read() == b"half"
    kept.close()


def test_only_so_many_sources_stay_open():
    kept = sources.KeptSources(SYSTEM_FILES)
    streams = [io.BufferedReader(io.BytesIO(b"a")) for _ in range(sources.KEPT_MAX + 3)]
    for stream in streams:
        kept.open("a", 1, lambda stream=stream: stream).close()
    assert sum(not stream.closed for stream in streams) == sources.KEPT_MAX
    kept.close()
    assert all(stream.closed for stream in streams)
