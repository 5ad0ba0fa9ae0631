"""After a purge no file holds an erased element, and everything else is as before."""

import random
import struct
import threading
from concurrent.futures import ThreadPoolExecutor
from itertools import count

import numpy as np
import pytest
from msgspec.structs import replace

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DeadlineExceeded, DuplicateRequest, StorageError
from memoradb.core.origin import FINGERPRINT, Origin
from memoradb.fuzz import thresholds
from memoradb.memql.options import Options
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.beginning import PAST, UNPURGED
from memoradb.storage.disk.disk_image import Filler
from memoradb.storage.disk.holds import Hold
from memoradb.storage.disk.purged import read_purged, write_purged
from memoradb.storage.disk.vfs_memory import Crashed, Fault, MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.erasure import purger as module
from memoradb.storage.log import cut
from memoradb.storage.log.groups import GroupState
from memoradb.storage.opening.check import check
from tests import campaigns
from tests.campaigns import seeds
from tests.traces import traces

NUMBER, VECTOR = 0x5A5B_5C5D_5E5F_1234, [0.123456, -7.654321, 3.141592] * 6
MARKERS = ["zanzib", "quixot", "heliotrop", str(NUMBER), struct.pack("<q", NUMBER)]
MARKERS += [np.array(VECTOR[:3], kind).tobytes() for kind in ("<f4", "<f8")]
NODES = "{} MATCH (n) RETURN id(n), labels(n), properties(n) ORDER BY id(n)"
LINKS = "{} MATCH (a)-[r]->(b) RETURN id(a), id(b), id(r), properties(r) ORDER BY id(r)"


class Graph:
    def __init__(self, vfs, **options):
        self.vfs = vfs
        self.engine = Engine.open("/db", vfs=vfs, clock=ManualClock(), background=False, **options)
        self.queries = QueryEngine(self.engine)

    def __call__(self, text, origin=None, /, **parameters):
        return [tuple(row) for row in self.queries.execute(text, parameters, options=Options(origin=origin)).rows()]

    def past(self, since=0):
        """Return every retained state, without the secret nodes."""
        moments = [f"AS OF TRANSACTION {number}" for number in range(max(since, 1), self.engine.position + 1)]
        return [(self(NODES.format(at)), self(LINKS.format(at))) for at in moments]


def filled(seed=0, steps=25, **options):
    """Return a graph with a random history, and the ids of the nodes that have held markers."""
    graph, rng, secret = Graph(MemoryVfs(seed), **options), random.Random(seed), []
    graph("CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]")
    graph("CREATE INDEX FOR (n:N) ON (n.number)")
    graph("CREATE CONSTRAINT FOR (n:N) REQUIRE n.key IS UNIQUE")
    graph("CREATE VECTOR INDEX near FOR (n:N) ON n.vector OPTIONS {indexConfig: {`vector.dimensions`: 18}}")
    for step in range(steps):
        kind = rng.randrange(8) if step else 0
        if kind < 3:
            rows = [
                {"key": f"{step}.{i}", "text": f"plain {i}", "number": i, "tags": ["a"]}
                for i in range(rng.choice([1, 3, 90]))
            ]
            rows = [row | {"vector": [rng.random() for _ in VECTOR]} for row in rows]
            at = rng.randrange(len(rows)) if kind == 0 else None
            if at is not None:
                rows[at] |= {"text": "Zanzibars", "number": NUMBER, "vector": VECTOR, "tags": ["a", "quixotic"]}
            why = Origin("ada", reason=None if at is None else "heliotrope")
            made = graph("UNWIND $rows AS row CREATE (n:N) SET n = row RETURN id(n)", why, rows=rows)
            secret += made[at] if at is not None else ()
            continue
        ids = [id for (id,) in graph("MATCH (n) RETURN id(n)")]
        a, b = (rng.choice(rng.choice([ids, secret]) or secret) for _ in "ab")
        text = "quixotic" if a in secret else f"other {step}"
        change = rng.choice(
            ["SET a.text = $text", "SET a:Seen", "REMOVE a.tags", "DETACH DELETE a", "SET b.n = 1, a.n = 2"]
        )
        change = rng.choice([change, "CREATE (a)-[:R {text: $text}]->(b)", "MATCH (a)-[r]-() DELETE r"])
        graph(f"MATCH (a), (b) WHERE id(a) = $a AND id(b) = $b {change}", a=a, b=b, text=text)
        if kind == 7:
            graph.engine.checkpoint()
    graph.engine._log.begin_segment()  # so that a limited history begins at the next checkpoint
    graph("CREATE (:Late)")
    graph.engine.checkpoint()
    graph("MATCH (n:N) SET n.late = true")
    return graph, secret


def erase(graph, ids):
    return graph("CALL db.erase($ids, 'asked')", ids=[f"n:{graph.engine.uuid}:{id}" for id in ids])


def less(states, ids):
    return [
        ([n for n in nodes if n[0] not in ids], [r for r in links if not {*r[:2]} & {*ids}]) for nodes, links in states
    ]


def pending(erasures=1):
    """Return a small graph with a checkpoint, whose erasures have not been purged."""
    graph = Graph(MemoryVfs())
    ids = graph("UNWIND range(1, $count) AS i CREATE (n {text: 'Zanzibar'}) RETURN id(n)", count=erasures)
    graph.engine.checkpoint()
    for id in ids:
        erase(graph, id)
    return graph


def leave(graph, path, text=b"Zanzibar"):
    graph.vfs.make_directory(path.rpartition("/")[0])
    graph.vfs.write_atomically(path, text)


def test_what_a_purge_has_removed_does_not_return_after_a_power_failure():
    graph = pending()
    for path in ("questions/1", "questions/2", "metadata/snapshot-7.tmp", f"{PAST}/{UNPURGED}"):
        leave(graph, f"/db/{path}")
    others = [f"/db/metadata/{name}" for name in ("snapshot-notes", "other.tmp")]
    for path in others:
        leave(graph, path, b"kept")
    graph.engine.purger.run()
    for disk in (graph.vfs.image(filler=Filler.ZEROS) for _ in range(10)):
        assert not traces(disk, MARKERS) and read_purged(disk, "/db") == 1 and all(map(disk.exists, others))


def test_caches_are_dropped_before_a_purge_is_recorded_and_copies_are_told_afterwards():
    graph, seen = pending(2), []
    purger = graph.engine.purger

    def noting(step):
        return lambda: seen.append((step, read_purged(graph.vfs, "/db"), purger.is_due))

    purger.blank_questions, purger.afterwards = noting("questions"), noting("afterwards")
    purger.listeners.append(noting("caches"))
    assert purger.waiting_for(1) == ["this store"]
    assert purger.attempt() and purger.attempt()
    assert seen == [("questions", 0, True), ("caches", 0, True), ("afterwards", 2, False)]
    assert purger.waiting_for(1) == purger.waiting_for(2) == []


@pytest.mark.parametrize(("recorded", "believed"), [(0, 0), (1, 1), (2, 2), (3, 0)])
def test_the_record_of_a_purge_is_believed_unless_it_is_ahead_of_the_log(recorded, believed):
    disk = pending(2).vfs.copy()
    write_purged(disk, "/db", recorded)
    purger = Graph(disk).engine.purger
    assert (purger.purged, purger.is_due) == (believed, believed < 2)


def test_files_that_arrive_during_or_after_a_purge_make_it_begin_again_even_after_a_crash():
    graph, recorded = pending(), []
    purger = graph.engine.purger
    purger.run()
    purger.again()
    assert (purger.purged, purger.waiting_for(1)) == (0, ["this store"])
    purger.blank_questions = lambda: recorded or purger.again()
    purger.afterwards = lambda: recorded.append(read_purged(graph.vfs.image(), "/db"))
    purger.run()
    assert (recorded, purger.purged) == ([0, 1], 1)


@pytest.mark.usefixtures("manual_jobs")
def test_a_purge_that_fails_is_tried_again_after_longer_and_longer_pauses_and_logged_once(caplog):
    graph, pauses = pending(), []
    purger = graph.engine.purger

    def fail_five_times():
        if len(pauses) < 5:
            raise StorageError(f"It is {'full' if len(pauses) < 4 else 'gone'}.")

    purger.blank_questions = fail_five_times
    supervisor = graph.engine.supervisor
    supervisor.clock = clock = ManualClock()
    purger.start()
    while supervisor.run_due() and purger.is_due:
        purger.touch()  # a commit does not shorten the pause
        pauses.append((purger.job.due_ns - clock.monotonic_ns()) / 1e9)
        clock.advance(purger.job.due_ns - clock.monotonic_ns())
    assert (pauses, purger.failure) == ([0.5, 1, 2, 4, 8], None)
    assert caplog.messages == [f"/db: Erased data is still on the disk: It is {why}." for why in ("full", "gone")]


@pytest.mark.usefixtures("manual_jobs")
def test_a_started_purger_takes_up_each_later_erasure_by_itself():
    graph = pending()
    purger = graph.engine.purger
    purger.start()
    for cause in (lambda: None, lambda: erase(graph, graph("CREATE (n) RETURN id(n)")[0]), purger.again):
        cause()
        assert graph.engine.supervisor.run_due() and not purger.is_due
    assert purger.purged == 2


def test_finishing_purges_what_is_pending_and_leaves_all_later_work_to_the_next_opening():
    graph = pending()
    purger = graph.engine.purger
    purger.finish()
    purger.start()
    erase(graph, graph("CREATE (n) RETURN id(n)")[0])
    purger.finish()
    assert (purger.purged, purger.job.is_started) == (1, False)


@pytest.mark.usefixtures("manual_jobs")
@pytest.mark.parametrize(("is_started", "ends_after", "waits"), [(True, 2, 2), (True, None, 5), (False, None, 0)])
def test_a_purge_in_the_background_waits_a_while_for_open_transactions(monkeypatch, is_started, ends_after, waits):
    graph, pauses = pending(), []
    purger, transaction = graph.engine.purger, graph.queries.begin()

    def wait(seconds):
        pauses.append(seconds)
        if len(pauses) == ends_after:
            transaction.rollback()

    monkeypatch.setattr(module, "PATIENCE_SECONDS", 0.055)
    monkeypatch.setattr(purger._stopping, "wait", wait)
    (purger.start if is_started else purger.run)()
    graph.engine.supervisor.run_due()
    assert not purger.is_due and len(pauses) == waits


@pytest.mark.parametrize(
    ("state", "is_searched"), [({}, False), ({"term": 2}, True), ({"hard_state": b"vote"}, True)], ids=str
)
def test_any_sign_of_a_members_log_makes_a_purge_look_for_entries_that_were_cut(monkeypatch, state, is_searched):
    """``tests/cluster/test_erasure.py`` has such entries."""
    purger, searches, search = pending().engine.purger, [], cut.blanking_cut
    begin = purger.log.begin_segment
    monkeypatch.setattr(purger.log, "begin_segment", lambda: replace(begin(), groups=(GroupState(0, **state),)))
    monkeypatch.setattr(cut, "blanking_cut", lambda *given: searches.append(given) or search(*given))
    purger.run()
    assert bool(searches) == is_searched


@pytest.mark.parametrize("obstacle", ["log", "checkpointer", "failure"])
def test_a_database_that_cannot_write_keeps_its_erasure_pending(monkeypatch, obstacle):
    engine = pending().engine
    if obstacle == "failure":
        monkeypatch.setattr(type(engine), "failure", "The disk has failed.", raising=False)
    else:
        monkeypatch.setattr(engine.purger if obstacle == "log" else engine, obstacle, None)
    assert not engine.purger.attempt()
    why = "The disk has failed." if obstacle == "failure" else "The database is open for reading only."
    assert engine.purger.waiting_for(1) == [f"this store: {why}"]


@seeds(quick=1, long=2, soak=100)
@pytest.mark.parametrize("history", ["all", "1B"])
def test_a_purge_leaves_no_trace_and_all_other_history(history, seeds):
    for seed in seeds:
        with thresholds.for_seed(seed):
            graph, secret = filled(seed, history=history)
            erase(graph, secret)
            before, audit = graph.past(first := graph.engine.history.horizon), graph.engine._log.place.audit
            assert traces(graph.vfs, MARKERS) and (first > 0) == (history != "all")
            graph.engine.checkpointer.given_retention = type(
                graph.engine.checkpointer.retention
            )()  # so that the horizon stays
            graph("CALL db.awaitErasures(5)")
            assert not traces(graph.vfs, MARKERS) and graph.past(first) == less(before, secret), seed
            assert not {f"n:{graph.engine.uuid}:{id}" for id in secret} & {
                e for (e,) in graph("CALL db.changes(null) YIELD element")
            }
            graph.engine.close()
            report = check("/db", vfs=graph.vfs)
            assert not report.problems and report.audit == audit.hex() and not traces(graph.vfs, MARKERS), seed
            assert Graph(graph.vfs).past(first) == less(before, secret), seed


@seeds(quick=0, long=1, soak=3)
@pytest.mark.parametrize("history", ["all", "1B"])
@pytest.mark.parametrize("fault", [Fault.CRASH, Fault.EIO, Fault.ENOSPC])
def test_a_purge_goes_on_after_a_fault_at_each_file_operation(fault, history, seeds):
    for seed in seeds:
        graph, secret = filled(seed, 6, history=history)
        erase(graph, secret)
        expected, disk, stride = graph(NODES.format("")), graph.vfs.copy(), campaigns.stride(7)
        for step in count(list(Fault).index(fault) % stride, stride):
            graph = Graph(disk.copy())
            graph.vfs.fail_at(number := graph.vfs.operations + step, fault)
            try:
                graph.engine.purger.attempt()
                is_over = graph.vfs.operations <= number and not graph.engine.purger.failure
                graph.vfs.faults.at.clear()
                is_reported = graph.engine.purger.attempt()
                assert is_reported or graph.engine.failure, (seed, step)
                assert not is_reported or not traces(graph.vfs, MARKERS), (seed, step)
            except Crashed:
                is_over = False
            graph = Graph(graph.vfs.crash(filler=Filler.ZEROS))
            assert graph(NODES.format("")) == expected, (seed, step)
            graph.engine.close()
            assert not traces(graph.vfs, MARKERS) and not check("/db", vfs=graph.vfs).problems, (seed, step)
            if is_over:
                break
        assert step > 50


def test_the_id_of_a_node_that_was_erased_at_once_is_not_given_out_after_a_crash():
    graph = Graph(MemoryVfs(0))
    ((erased,),) = graph("CREATE (n) WITH n, id(n) AS id CALL db.erase(n) YIELD erasure RETURN id")
    assert Graph(graph.vfs.crash())("CREATE (n) RETURN id(n)") == [(erased + 1,)]


def test_a_full_disk_and_a_hold_leave_the_erasure_pending_and_say_why():
    graph, secret = filled(1, 4)
    erase(graph, secret)
    states = "CALL db.erasures() YIELD state, waiting_for"
    graph.vfs.faults.capacity_bytes = graph.vfs.used_bytes()
    with pytest.raises(DeadlineExceeded, match=r"this store: .*(full|space)"):
        graph("CALL db.awaitErasures(0.01)")
    graph.vfs.faults.capacity_bytes = None
    with Hold(graph.vfs, "/db", [path.removeprefix("/db/") for path in traces(graph.vfs, MARKERS)]):
        assert not graph.engine.purger.attempt()
        assert graph(states) == [
            ("pending", ["this store: Another process, such as a backup, still reads an earlier checkpoint."])
        ]
    graph("CALL db.awaitErasures()")
    assert graph(states) == [("purged", [])] and not traces(graph.vfs, MARKERS)


def test_a_request_that_is_retried_after_a_purge_does_not_run_twice():
    graph = Graph(MemoryVfs())
    origin = Origin("ada", request=f"first{FINGERPRINT}quixotic")
    [(id,)] = graph("CREATE (n {text: 'Zanzibar'}) RETURN id(n)", origin)
    graph("CREATE (:Other)", other := Origin("ada", request="second", answer=b"similar to Zanzibar"))
    erase(graph, [id])
    graph.engine.close()
    for checkpoint in [path for path in graph.vfs.files() if "/snapshot-" in path]:
        graph.vfs.remove(checkpoint)  # so that only the redacted log knows the requests
    graph = Graph(graph.vfs)
    for again in (origin, other):
        with pytest.raises(DuplicateRequest):
            graph("CREATE (:Other)", again)
    assert graph("MATCH (n) RETURN count(n)") == [(1,)] and not traces(graph.vfs, MARKERS)


def test_writers_and_other_erasures_go_on_beside_a_purge(tmp_path):
    with memoradb.open(tmp_path) as db:
        db.execute(
            "UNWIND range(1, 2000) AS i CREATE (:N {i: i, text: CASE WHEN i < 7 THEN 'Zanzibar' ELSE 'n' + i END})"
        )
        is_done, written = threading.Event(), []

        def write():
            while not is_done.is_set():
                written.append(db.execute("CREATE (n:W) RETURN id(n)").rows[0][0])

        def erase_one(i):
            db.execute("MATCH (n:N {i: $i}) CALL db.erase(n) YIELD erasure RETURN erasure", {"i": i})
            db.execute("CALL db.awaitErasures(60)")

        with ThreadPoolExecutor(5) as pool:
            writers = [pool.submit(write) for _ in range(2)]
            try:
                list(pool.map(erase_one, range(1, 7)))
            finally:
                is_done.set()
            assert [writer.result() for writer in writers] == [None, None]
        assert sorted(written) == [id for (id,) in db.execute("MATCH (n:W) RETURN id(n) ORDER BY id(n)").rows]
        assert [tuple(row) for row in db.execute("CALL db.erasures() YIELD erasure, state").rows] == [
            (i, "purged") for i in range(1, 7)
        ]
        assert not traces(tmp_path, MARKERS)
    assert not check(str(tmp_path)).problems
