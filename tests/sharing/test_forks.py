"""A forked child joins its parent, has its own connections, and leaves the parent's transactions alone."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DatabaseClosed, DatabaseLocked
from memoradb.database import open_here
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment
from tests.sharing.elsewhere import open_elsewhere
from tests.sharing.forking import count, forked, leaves_the_transaction_to_its_parent
from tests.sharing.forking import pytestmark as pytestmark


@pytest.mark.parametrize("role", ["holder", "joiner", "successor"])
def test_a_child_reads_the_present_and_writes(tmp_path: Path, role: str) -> None:
    with memoradb.open(tmp_path / "store") as first, open_elsewhere(tmp_path / "store") as second:
        if role == "successor":
            first.close()
        database = first if role == "holder" else second
        database.execute("CREATE (:N)")
        memory = database.memory

        def work() -> None:
            assert count(database) == 2 and len(list(database.changes())) == 3
            assert [found.content for found in memory.recall("tea")] == ["Ada likes tea."]
            database.execute("CREATE (:N)")
            database.transaction(lambda transaction: transaction.execute("CREATE (:N)"))
            database.checkpoint()
            with pytest.raises(DatabaseLocked):
                database.snapshot()
            database.close()

        with forked(work):
            database.execute("CREATE (:N)")
            memory.store("Ada likes tea.")
        assert count(database) == 4


def test_a_child_that_outlives_its_parent_takes_over_with_its_procedures(tmp_path: Path) -> None:
    def work() -> None:
        assert database.snapshot().statistics.nodes() == 1
        database.execute("CALL my.seven() YIELD n CREATE (:N {n: n})")
        with forked(lambda: database.execute("CALL my.seven() YIELD n CREATE (:N {n: n})")):
            pass
        database.close()

    database = memoradb.open(tmp_path)
    database.register_procedure("my.seven", [], [("n", "INTEGER")], lambda: [{"n": 7}])
    with forked(work), database:
        database.execute("CREATE (:N {n: 1})")
    with memoradb.open(tmp_path) as again:
        assert again.execute("MATCH (n:N) RETURN sum(n.n)").value() == 15


def test_a_database_that_cannot_be_joined_does_not_answer_from_the_past(tmp_path: Path) -> None:
    def work() -> None:
        with pytest.raises(DatabaseClosed, match="was forked"):
            count(database)

    with open_here(str(tmp_path)) as database:
        database.execute("CREATE (:N)")
        assert count(database) == count(database) == 1
        with forked(work):
            database.execute("CREATE (:N)")


@pytest.mark.parametrize("is_joined", [False, True])
def test_an_open_transaction_stays_with_the_parent(tmp_path: Path, is_joined: bool) -> None:
    with memoradb.open(tmp_path) as first, open_elsewhere(tmp_path) as second:
        leaves_the_transaction_to_its_parent(second if is_joined else first)


def test_workers_are_forked_while_the_parent_serves_the_earlier_ones(tmp_path: Path) -> None:
    program = """
import memoradb, multiprocessing
database = memoradb.open("store")
def work(number):
    return database.memory.store(f"Fact {number}.").id
with multiprocessing.get_context("fork").Pool(3, maxtasksperchild=1) as pool:
    print(len(set(pool.map(work, range(12), 1))))
database.close()
"""
    done = run(sys.executable, "-W", "ignore", "-c", program, cwd=tmp_path, env=environment())
    assert (done.stdout, done.stderr) == ("12\n", "")
