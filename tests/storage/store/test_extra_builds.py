"""Further graphs of one vector index get jobs of their own, while there are cores and memory for them."""

import numpy as np
import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.storage.store import index_builder
from memoradb.storage.store.free_cores import FreeCores
from memoradb.storage.vector.table import VectorTable
from tests.storage.internals import segments_of
from tests.storage.vector.indexes import small_graphs

pytestmark = pytest.mark.usefixtures("manual_jobs")


def building(monkeypatch, cores, **options):
    """Return a database whose index of four graphs is still to be built."""
    small_graphs(monkeypatch)
    monkeypatch.setattr(VectorTable, "_capacity", lambda _: 700)
    monkeypatch.setattr(index_builder, "FREE_CORES", FreeCores(cores, int, int))
    db = memoradb.open(clock=ManualClock(), **options)
    rows = np.random.default_rng(1).normal(size=(2_400, 8)).tolist()
    db.execute("UNWIND $rows AS row CREATE (:A {e: row})", {"rows": rows})
    db.execute("CREATE VECTOR INDEX v FOR (a:A) ON a.e OPTIONS {indexConfig: {`vector.dimensions`: 8}}")
    return db


def graph_jobs(db):
    return [job for job in db.storage.supervisor.jobs if job.policy.task == "vector_graph"]


@pytest.mark.parametrize(("cores", "limit", "has_extra"), [(1, None, False), (2, None, True), (2, "100MB", False)])
def test_an_extra_job_needs_a_core_and_memory(monkeypatch, cores, limit, has_extra):
    with building(monkeypatch, cores, memory_limit=limit) as db:
        most = 0
        while jobs := graph_jobs(db):
            most = max(most, len(jobs))
            assert jobs[0].run_if_due()
        assert (most > 1) == has_extra
        assert [bool(segment.graph) for segment in segments_of(db.storage.store.indexes["v"])] == [True] * 4


def test_a_build_that_keeps_failing_gains_no_jobs_and_recovers(monkeypatch):
    def fail(*_):
        raise MemoryError

    with building(monkeypatch, cores=2) as db:
        for is_broken in (True, False):
            with monkeypatch.context() as patch:
                if is_broken:
                    patch.setattr("memoradb.storage.vector.table.sealed", fail)
                for _ in range(5):
                    db.storage.supervisor.run_due()
                    db.backend.clock.advance(300 * 10**9)
            assert len(graph_jobs(db)) == (2 if is_broken else 0)
            assert db.storage.background.is_failing("vector_graph") == is_broken
