"""One program gives the same answers whether it holds the store, has joined it or has connected to it."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from pathlib import Path

import numpy as np
import pytest

from memoradb import Database, Origin
from memoradb.bulk.export.graph_export import Exported
from memoradb.bulk.loading.graph_import import Imported
from memoradb.core import errors
from memoradb.database import Transaction
from memoradb.memql.options import Options
from memoradb.server.client import ClientTransaction, remote
from tests.backends import MODES, reaching
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment

TEXTS = "MATCH (n:Note) RETURN n.text ORDER BY n.text"


@pytest.fixture(params=MODES)
def mode(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def db(mode: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Database]:
    monkeypatch.setattr(remote, "FOLLOW_MS", 20)
    with reaching(mode, tmp_path) as reach, reach() as found:
        assert isinstance(found, Database) and found.path == reach.args[0]
        yield found


def test_the_same_program_runs_everywhere(db: Database) -> None:
    first = db.execute("CREATE (:Note {text: 'a'})", options=Options(origin=Origin("ada", reason="one"))).summary
    with db.transaction(origin=Origin("bo")) as tx, db.outside_transaction():
        assert type(tx) is Transaction is ClientTransaction and tx.origin.principal == "bo"
        tx.execute(b"CREATE (:Note {text: $text})", {"text": "b"})
        tx.origin = Origin("bo", reason="two")
        assert tx.is_open and db.execute(TEXTS).rows == [("a",)]
    assert not tx.is_open
    db.transaction(lambda tx: tx.execute("CREATE (:Note {text: 'c'})"), origin=Origin("cy"))
    with db.begin() as tx:
        tx.execute("CREATE (:Note {text: 'never'})")
        tx.rollback()
    assert db.execute(TEXTS, read="linearizable").rows == [("a",), ("b",), ("c",)]
    assert db.execute(TEXTS, options=Options(as_of=first.transaction)).rows == [("a",)]

    feed = list(db.changes())
    assert [(c.principal, c.reason, c.changes[0].properties["text"]) for c in feed] == [
        ("ada", "one", "a"),
        ("bo", "two", "b"),
        ("cy", None, "c"),
    ]
    assert db.execute(TEXTS, options=Options(as_of=feed[1].time)).rows[:2] == [("a",), ("b",)]
    assert list(db.changes(first.position, wait_ms=1)) == feed[1:] and db.bookmark == feed[-1].position
    assert len([db.execute("CREATE (:Copy)") for _ in db.changes()]) == 3
    db.checkpoint()

    stored = db.memory.store("Ada prefers tea")
    assert [found.id for found in db.memory.recall("tea")] == [stored.id]
    with db.begin(origin=Origin("di")) as tx:
        tx.memory.store("Bo prefers coffee")
    last = list(db.changes())[-1]
    assert (last.principal, last.tool) == ("di", "memory.store")


def test_errors_have_the_same_classes(db: Database) -> None:
    db.execute("CREATE (:Note {text: 'a'})")
    first, second = db.begin(), db.begin()
    for tx in (first, second):
        tx.execute("MATCH (n:Note) SET n.text = n.text + '!'")
    first.commit()
    for kind, use in (
        (errors.WriteConflict, second.commit),
        (errors.TransactionClosed, first.commit),
        (errors.TransactionClosed, lambda: first.execute("RETURN 1")),
        (errors.UndefinedVariable, lambda: db.execute("RETURN nobody")),
        (errors.MemQLError, lambda: db.execute("CREATE ()", read_only=True)),
        (errors.MemQLError, lambda: db.execute("CREATE ()", options=Options(as_of=1))),
        (errors.TypeMismatch, lambda: db.execute(7)),
        (errors.TypeMismatch, lambda: db.execute("RETURN 1", [1])),
        (errors.ConfigurationError, lambda: db.execute("RETURN 1", timeout_ms=-1)),
        (errors.ConfigurationError, lambda: db.begin(isolation="chaos")),
        (errors.ArgumentError, lambda: db.changes(100)),
        (errors.ArgumentError, lambda: db.changes(-1)),
    ):
        with pytest.raises(kind):
            use()


def test_a_follower_sees_new_commits_until_the_database_is_closed(db: Database) -> None:
    followed = db.changes(follow=True)
    with ThreadPoolExecutor(1) as thread:
        seen = thread.submit(next, followed)
        written = db.execute("CREATE (:Note)").summary
        assert seen.result().position == written.position
        rest = thread.submit(list, followed)
        db.close()
        assert rest.result() == []


def test_closing_ends_everything(db: Database) -> None:
    tx = db.begin()
    db.close()
    for use in (lambda: db.execute("RETURN 1"), db.begin, db.changes, db.checkpoint, tx.commit):
        with pytest.raises(errors.DatabaseClosed):
            use()
    tx.rollback()
    db.close()


def test_only_the_holder_has_the_engine(db: Database, mode: str) -> None:
    for use in (db.snapshot, lambda: db.register_procedure("my.nothing", [], [], lambda: None)):
        if mode == "held":
            use()
        else:
            with pytest.raises(errors.DatabaseLocked, match=r"(?s)only in the process that holds.*Use statements"):
                use()


def test_columns_load_alike(db: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.bulk.loading.statement_graph.STATEMENT_ROWS", 2)
    columns = {"the `name`": ["Lima", "Oslo", "Rome"], "since": [date(1535, 1, 18), None, None]}
    ids = db.import_nodes(["Big city", "Place"], columns, key="the `name`")
    assert db.import_relationships("NEAR", ids, ids[1:] + ids[:1], {"km": np.array([1.5, 2.5, 3.5])}) == 3
    found = db.execute("MATCH (a:`Big city`:Place)-[r:NEAR]->(b) RETURN id(a), a.since, r.km, id(b) ORDER BY r.km")
    assert found.rows == list(zip(ids, columns["since"], [1.5, 2.5, 3.5], ids[1:] + ids[:1], strict=True))
    with pytest.raises(errors.UniqueViolation):
        db.import_nodes("Big city", {"the `name`": ["Bern", "Kyiv", "Rome"]}, key="the `name`")
    with pytest.raises(errors.ArgumentError, match="Row 1"):
        db.import_nodes("Big city", {"the `name`": ["Bern", None]}, key="the `name`")
    with pytest.raises(errors.EntityNotFound, match="Row 2"):
        db.import_relationships("FAR", ids, [*ids[:2], 99])
    assert db.execute("RETURN COUNT { () }, COUNT { ()-->() }").rows == [(3, 3)]


def test_a_load_that_stores_nothing_leaves_no_constraint(db: Database) -> None:
    with pytest.raises(errors.UniqueViolation):
        db.import_nodes("P", {"id": [1, 1]}, key="id")
    assert len(db.import_nodes("P", {"id": [1, 1]})) == 2


def test_files_are_imported_anywhere_and_exported_on_the_holders_machine(
    db: Database, mode: str, tmp_path: Path
) -> None:
    arrow, reports = pytest.importorskip("pyarrow"), []
    cities = arrow.table({"name": ["Lima", "Oslo"], "since": [date(1535, 1, 18), None]})
    assert db.import_parquet(cities, label="City", key="name", progress=lambda *told: reports.append(told)) == 2
    assert reports[-1][0] == 2 and type(reports[-1][1]) is int
    roads = arrow.table({"a": ["Lima"], "b": ["Oslo"]})
    assert db.import_arrow(roads, type="ROAD", source=("City", "name", "a"), target=("City", "name", "b")) == 1
    assert db.import_csv(nodes={"Town": cities}, key="name").nodes == 2
    if mode in ("wire", "http"):
        for use in (db.export_csv, db.backup):
            with pytest.raises(errors.DatabaseLocked, match="machine"):
                use(tmp_path / "out")
        return
    query = "MATCH (t:Town {since: $day}) RETURN t"
    written = db.export_csv(str(tmp_path / "out"), query=query, parameters={"day": date(1535, 1, 18)})
    assert written == Exported(1, 0, ("nodes-Town.csv",))
    assert db.import_csv(tmp_path / "out", append=True) == Imported(1, 0)
    with pytest.raises(errors.ArgumentError):
        db.import_jsonl([tmp_path / "missing.jsonl"])


def test_a_client_does_not_load_the_engine(tmp_path: Path) -> None:
    program = "import sys, memoradb; memoradb.connect; print(*sys.modules)"
    loaded = run(sys.executable, "-c", program, cwd=tmp_path, env=environment()).stdout.split()
    assert not {"memoradb.local", "memoradb.memql.session", "memoradb.storage.engine"} & set(loaded)


def test_a_restricted_database_works_everywhere(db: Database) -> None:
    ada, bo = db.restricted("ada"), db.restricted("bo", read_spaces="ada")
    ada.execute("CREATE (:Note {text: 'a'})")
    with bo.transaction() as tx:
        tx.execute("CREATE (:Note {text: 'b'})")
    db.execute("CREATE (:Note {text: 'c'})")
    assert [len(one.execute(TEXTS).rows) for one in (ada, bo, db)] == [1, 2, 3]
    assert [len(list(one.changes())) for one in (ada, bo, db)] == [1, 2, 3]
    with ada.transaction() as tx:
        assert tx.execute(TEXTS).rows == tx.execute(f"AS OF TRANSACTION 3 {TEXTS}").rows == [("a",)]
    with pytest.raises(errors.MemoraDBError, match="may not write in the space 'ada'"):
        bo.execute("MATCH (n) SET n.seen = true")
    ada.close()
    assert len(db.execute(TEXTS).rows) == 3
