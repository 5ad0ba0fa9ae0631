"""A failure of any background task reaches the log, the metrics, the health routes and ``doctor``, until it is over."""

from unittest.mock import Mock

import pytest

from memoradb.memory.operations.health import health
from tests.server.served import serve
from tests.waiting import eventually

CHECKPOINTER = "checkpoint.checkpointer.Checkpointer"
TASKS = {
    "checkpoint": (f"{CHECKPOINTER}._write", lambda db: db.storage.checkpointer.hurry()),
    "merge": (f"{CHECKPOINTER}._fold", lambda db: db.storage.checkpointer._merges.wake()),
    "retention": (f"{CHECKPOINTER}._forget", lambda db: db.storage.checkpointer.sweep_soon()),
    "log": ("log.writer.LogWriter.tend", lambda db: db.execute("CREATE ()")),
    "index": ("store.index_builder.IndexBuilder._build", lambda db: db.execute("CREATE INDEX i FOR (a:A) ON (a.x)")),
    "purge": (
        "erasure.purger.Purger.scrub",
        lambda db: db.execute("MATCH (a:A) CALL db.erase(a, 'asked') YIELD erasure RETURN erasure"),
    ),
}


@pytest.mark.parametrize("task", TASKS)
def test_an_unexpected_exception_is_reported_and_ends_no_thread(task, tmp_path, monkeypatch, caplog):
    broken, provoke = TASKS[task]
    with serve(path=tmp_path / "db") as served:
        db = served.server.endpoint.core.database
        db.execute("CREATE (:A {x: 1})")
        with monkeypatch.context() as patch:
            patch.setattr(db.storage.store.builder, "takes", lambda _: True)
            patch.setattr(f"memoradb.storage.{broken}", Mock(side_effect=MemoryError("planted")))
            provoke(db)
            eventually(lambda: "planted" in caplog.text)
            for route in ("health", "health/ready"):
                response = served.request("GET", f"/api/v1/{route}")
                assert response.status == 200 and response.json()["background"] == {
                    "state": "failing",
                    "failing": [task],
                }
            metrics = served.request("GET", "/metrics").json()
            assert metrics["background_failing"] == 1 <= metrics["background_failures"]
            assert "planted" in " ".join(db.memory.run(health, {}).problems)
        db.execute("DROP INDEX i IF EXISTS")
        db.storage.checkpointer.sweep_soon()
        eventually(lambda: served.request("GET", "/api/v1/health").json()["background"]["state"] == "ok")
        assert sum("planted" in message for message in caplog.messages) == 1
