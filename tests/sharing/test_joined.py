"""Open one directory as two processes would: the second database forwards to the first, then takes over."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb import Origin
from memoradb.core.errors import (
    ArgumentError,
    ConfigurationError,
    ConnectionLost,
    DatabaseClosed,
    DatabaseLocked,
    OutcomeUnknown,
    TransactionClosed,
    TransactionLost,
    UndefinedVariable,
    WriteConflict,
)
from memoradb.memql.session import Options
from memoradb.server.client import remote
from memoradb.server.client.wire_client import WireConnection
from memoradb.server.running.stored_answers import KEPT_ROWS_MAX
from tests.sharing.elsewhere import open_elsewhere
from tests.traces import traces


@pytest.fixture
def holder(tmp_path: Path) -> Iterator[memoradb.Database]:
    with memoradb.open(tmp_path / "store") as database:
        database.execute("CREATE (:Note {text: 'first'})")
        yield database


@pytest.fixture
def joined(holder: memoradb.Database) -> Iterator[memoradb.Database]:
    assert holder.path is not None
    with open_elsewhere(holder.path) as database:
        assert database.backend.role == "joined"
        yield database


def notes(database: memoradb.Database) -> list[Any]:
    return database.execute("MATCH (n:Note) RETURN n.text AS text ORDER BY text").column("text")


@pytest.fixture
def lose(monkeypatch: pytest.MonkeyPatch) -> Callable[[int], None]:
    """Return a function that drops the next n responses by disconnecting after each request has run."""
    left = 0
    collect = WireConnection._collect

    def collected(client: WireConnection, number: int, query: str) -> Any:
        nonlocal left
        answer = collect(client, number, query)
        if left > 0:
            left -= 1
            client._socket.close()
            raise ConnectionLost("The connection is gone.")
        return answer

    monkeypatch.setattr(WireConnection, "_collect", collected)

    def lose(count: int) -> None:
        nonlocal left
        left = count

    return lose


def test_it_has_the_methods_of_a_database(joined: memoradb.Database, holder: memoradb.Database) -> None:
    made = joined.execute("CREATE (n:Note {text: $text}) RETURN n", {"text": "second"})
    assert made.single()["n"].labels == ("Note",) and made.summary.counters.nodes_created == 1
    assert notes(holder) == notes(joined) == ["first", "second"]
    assert joined.path == holder.path and "joined" in repr(joined)
    assert joined.execute("RETURN 1", read_only=True).value() == 1
    assert notes_before(joined, made.summary.transaction) == ["first"]
    with joined.transaction() as transaction:
        transaction.execute("CREATE (:Note {text: 'third'})")
        assert notes(holder) == ["first", "second"] and transaction.is_open
    assert not transaction.is_open and len(notes(holder)) == 3
    transaction.rollback()
    with pytest.raises(TransactionClosed):
        transaction.commit()
    assert joined.transaction(lambda tx: tx.execute("RETURN 7").value()) == 7
    joined.checkpoint()


def notes_before(database: memoradb.Database, transaction: int | None) -> list[Any]:
    assert transaction is not None
    found = database.execute("MATCH (n:Note) RETURN n.text AS text", options=Options(as_of=transaction - 1))
    return found.column("text")


def test_errors_are_those_of_an_open_database(joined: memoradb.Database) -> None:
    with pytest.raises(UndefinedVariable) as raised:
        joined.execute("RETURN nobody")
    assert raised.value.position is not None and raised.value.position.column == 8
    with pytest.raises(memoradb.MemoraDBError, match="timeout_ms"):
        joined.execute("RETURN 1", timeout_ms=-1)
    with pytest.raises(memoradb.MemoraDBError, match="may only read"):
        joined.execute("CREATE (:Note)", read_only=True)
    first, second = joined.begin(), joined.begin()
    for transaction in (first, second):
        transaction.execute("MATCH (n:Note) SET n.text = 'changed'")
    first.commit()
    with pytest.raises(WriteConflict):
        second.commit()


def test_what_needs_the_engine_says_who_has_it(joined: memoradb.Database) -> None:
    for use in (
        joined.snapshot,
        lambda: joined.register_procedure("own.one", [], [("one", "INTEGER")], lambda: [{"one": 1}]),
    ):
        with pytest.raises(DatabaseLocked, match="holds the database, which is process"):
            use()


def test_changes_are_followed_from_one_holder_to_the_next(
    joined: memoradb.Database, holder: memoradb.Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote, "FOLLOW_MS", 20)
    joined.execute("CREATE (:Note {text: 'by me'})", options=Options(origin=Origin("me", reason="a test")))
    first, second = joined.changes()
    assert [change.properties for change in second.changes] == [{"text": "by me"}]
    assert (second.principal, second.reason) == ("me", "a test")
    assert [first, second] == list(holder.changes()) and not list(joined.changes(second.position))
    with pytest.raises(ArgumentError):
        joined.changes(100)
    followed = joined.changes(second.position, follow=True)
    holder.execute("CREATE (:Note {text: 'later'})")
    assert next(followed).transaction == 3
    holder.close()
    joined.execute("CREATE (:Note {text: 'after the holder'})")
    assert next(followed).transaction == 4
    joined.close()
    assert not list(followed)


def test_the_next_one_takes_over_and_has_all_that_a_database_has(
    joined: memoradb.Database, holder: memoradb.Database
) -> None:
    assert holder.path is not None
    with open_elsewhere(holder.path) as third:
        holder.close()
        joined.execute("CREATE (:Note {text: 'second'})")
        assert notes(third) == ["first", "second"]
        assert joined.snapshot().labels() == ["Note"] and "joined" in repr(third)
        joined.close()
        assert notes(third) == ["first", "second"] and "joined" not in repr(third)
        with pytest.raises(DatabaseClosed):
            joined.execute("RETURN 1")


@pytest.mark.parametrize("losses", [1, 2, 3])
def test_a_write_whose_answer_is_lost_is_done_once_and_answered(
    joined: memoradb.Database, holder: memoradb.Database, lose: Callable[[int], None], losses: int
) -> None:
    lose(losses)
    made = joined.execute("CREATE (n:Note {text: 'once'}) RETURN n.text, date('2025-06-15') AS day")
    lose(0)
    assert (made.single()[0], str(made.single()["day"])) == ("once", "2025-06-15")
    assert (made.summary.transaction, made.summary.counters.nodes_created) == (2, 1)
    assert notes(holder) == ["first", "once"]


def test_a_memory_whose_answer_is_lost_is_stored_once(joined: memoradb.Database, lose: Callable[[int], None]) -> None:
    lose(1)
    stored = joined.memory.store("Ada prefers tea")
    assert stored.status == "created"
    (found,) = joined.memory.recent()
    assert (found.id, found.content) == (stored.id, "Ada prefers tea")


def test_a_commit_whose_answer_is_lost_has_happened_once(
    joined: memoradb.Database, holder: memoradb.Database, lose: Callable[[int], None]
) -> None:
    transaction = joined.begin(origin=Origin("me"))
    transaction.execute("CREATE (:Note {text: 'once'})")
    lose(1)
    transaction.commit()
    assert notes(holder) == ["first", "once"]
    assert next(iter(joined.changes(1))).principal == "me"


def test_many_rows_of_a_write_are_not_kept_and_that_is_said(
    joined: memoradb.Database, holder: memoradb.Database, lose: Callable[[int], None]
) -> None:
    lose(1)
    with pytest.raises(ConnectionLost, match="has happened, as transaction 2"):
        joined.execute(f"UNWIND range(0, {KEPT_ROWS_MAX}) AS i CREATE (n:Row {{i: i}}) RETURN n.i")
    assert holder.execute("MATCH (n:Row) RETURN count(*)").value() == KEPT_ROWS_MAX + 1


def test_what_ends_holders_does_not_end_them_all(joined: memoradb.Database, lose: Callable[[int], None]) -> None:
    lose(1_000)
    with pytest.raises(OutcomeUnknown, match="5 successive holders exited"):
        joined.execute("RETURN 1")


def test_a_transaction_ends_with_its_holder_and_can_be_run_again(
    joined: memoradb.Database, holder: memoradb.Database
) -> None:
    transaction = joined.begin()
    transaction.execute("CREATE (:Note {text: 'lost'})")
    holder.close()
    with pytest.raises(TransactionLost) as raised:
        transaction.execute("RETURN 1")
    assert raised.value.retryable
    with pytest.raises(TransactionLost):
        transaction.commit()
    assert notes(joined) == ["first"]


def test_work_in_a_transaction_is_run_again_by_itself(joined: memoradb.Database, holder: memoradb.Database) -> None:
    runs = 0

    def work(transaction: Any) -> None:
        nonlocal runs
        runs += 1
        transaction.execute("CREATE (:Note {text: 'second'})")
        holder.close()

    joined.transaction(work)
    assert runs == 2 and notes(joined) == ["first", "second"]


def test_it_finds_its_store_again_from_another_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    with memoradb.open("store") as holder, open_elsewhere("store") as joined:
        joined.execute("CREATE (:Note {text: 'here'})")
        (tmp_path / "elsewhere").mkdir()
        monkeypatch.chdir(tmp_path / "elsewhere")
        holder.close()
        assert notes(joined) == ["here"] and joined.path == "store"
    assert not list((tmp_path / "elsewhere").iterdir())


@pytest.mark.parametrize("setting", [{"durability": "perhaps"}, {"history": "a while"}, {"memory_limit": "much"}])
def test_settings_that_count_later_are_checked_at_once(holder: memoradb.Database, setting: dict[str, str]) -> None:
    assert holder.path is not None
    with pytest.raises(ConfigurationError):
        open_elsewhere(holder.path, **setting)  # pyright: ignore[reportArgumentType]


def test_threads_do_not_wait_for_each_other(joined: memoradb.Database) -> None:
    inside = threading.Event()
    transaction = joined.begin()

    def write() -> None:
        joined.execute("CREATE (:Note {text: 'from a thread'})")
        inside.set()

    thread = threading.Thread(target=write)
    thread.start()
    assert inside.wait(20)  # though this thread is in the middle of a transaction
    transaction.rollback()
    thread.join()


def test_a_holder_that_ends_during_the_greeting_is_replaced(
    holder: memoradb.Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    connect, left = WireConnection._connect, 3

    def hung_up(client: WireConnection) -> None:
        nonlocal left
        if (left := left - 1) >= 0:
            client._dial().shutdown(socket.SHUT_RDWR)
        connect(client)

    monkeypatch.setattr(WireConnection, "_connect", hung_up)
    with open_elsewhere(holder.path) as joined:
        joined.execute("CREATE (:Note {text: 'second'})")
        left = 2
        joined.backend._database.backend.pool.idle.pop().close()
        with joined.begin() as transaction:
            transaction.execute("CREATE (:Note {text: 'third'})")
    assert left < 0 and notes(holder) == ["first", "second", "third"]


def test_an_export_names_files_as_its_caller_does_and_can_take_over(
    joined: memoradb.Database, holder: memoradb.Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert joined.export_jsonl("notes.jsonl").files == (str(tmp_path / "notes.jsonl"),)
    holder.close()
    assert joined.import_jsonl("notes.jsonl").nodes == 1 and notes(joined) == ["first", "first"]


@pytest.mark.parametrize("has_run", [True, False])
@pytest.mark.parametrize("explicit", [True, False])
def test_after_its_own_takeover_a_write_in_doubt_happens_once(
    joined: memoradb.Database, holder: memoradb.Database, monkeypatch: pytest.MonkeyPatch, has_run: bool, explicit: bool
) -> None:
    method = "send_end" if explicit else "send_statement"
    send = getattr(WireConnection, method)

    def lost(*arguments: Any) -> None:
        if has_run:
            send(*arguments)
        holder.close()
        raise ConnectionLost("The connection is gone.")

    def write(runner: Any) -> Any:
        return runner.execute("CREATE (n:Note {text: 'once'}) RETURN n.text").value()

    monkeypatch.setattr(WireConnection, method, lost)
    assert (joined.transaction(write) if explicit else write(joined)) == "once"
    assert notes(joined) == ["first", "once"] and joined.snapshot().position == 2


def test_a_backup_right_after_an_erasure_waits_for_the_holders_purge(joined: memoradb.Database, tmp_path: Path) -> None:
    joined.memory.store("My ferret is Zorblax", space="bo")
    joined.backup(tmp_path / "backup")
    joined.memory.erase(space="bo")
    joined.backup(tmp_path / "backup")
    assert not traces(tmp_path / "backup", ["zorblax"])
