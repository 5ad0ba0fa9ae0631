"""The statement log."""

import json
import threading
from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb.core.errors import DeadlineExceeded
from memoradb.server.config import ServerConfig
from memoradb.server.observing.log_queue import WAITING_MAX
from memoradb.server.observing.statement_log import TEXT_MAX, StatementLog, log_if_slow


def logged(file: Path, statements: dict[str, int], error: Exception | None = None, **config: Any) -> list[Any]:
    with memoradb.open() as database:
        database.execute("MATCH (n) RETURN n")
        log = StatementLog(database, ServerConfig(log_file=str(file), **config))
        for text, ms in statements.items():
            log.record(text, principal="ada", protocol="http", duration_ns=ms * 1_000_000, error=error)
        log.close(None)
    return [json.loads(line) for line in file.read_text("ascii").splitlines()]


def test_by_default_only_slow_statements_are_logged_with_their_plan(tmp_path: Path) -> None:
    slow, invalid = logged(tmp_path / "log", {"RETURN 1": 999, "MATCH (n) RETURN n": 1_000, "MATCH (": 1_000})
    assert (slow["client"], slow["duration_ms"], slow["error"]) == ("ada", 1_000, None)
    assert "NodeScan" in slow["plan"]
    assert invalid["plan"] is None


def test_on_request_every_statement_is_one_line(tmp_path: Path) -> None:
    text = "a\n\x1b\x9b\ud800"
    (entry,) = logged(tmp_path / "log", {text: 0}, DeadlineExceeded(text), log_statements=True)
    assert entry["statement"] == entry["error"]["message"] == text


def test_a_blocked_destination_drops_entries_instead_of_blocking_clients() -> None:
    with memoradb.open() as database:
        log, unblocked = StatementLog(database, ServerConfig(log_statements=True)), threading.Event()
        log.write = lambda lines: unblocked.wait()
        for _ in range(3 * WAITING_MAX):
            log.record("RETURN 1", principal="ada", protocol="http", duration_ns=0)
        unblocked.set()
        log.close(None)
    assert log.dropped >= WAITING_MAX


def test_what_is_to_be_erased_is_not_logged(tmp_path: Path) -> None:
    statement = "CALL memory.erase(null, {text: 'zorblax'})"
    (entry,) = logged(tmp_path / "log", {statement: 1_000}, DeadlineExceeded(statement))
    assert "memory.erase" in entry["statement"] and "zorblax" not in str(entry)


@pytest.mark.parametrize(
    "statement",
    [
        "CALL dbms.security.createUser('ada', 'zorblax', false)",
        "call `dbms` . security.changeUserPassword('ada', 'zorblax')",
        "CALL dbms.security.changePassword('zorblax')",
        "WITH 'zorblax' AS new CALL dbms.changePassword(new)",
        "CRATE USER ada SET PASSWORD 'zorblax'",
        "CREATE USER ada WITH PASSWORD 'zorblax'",
        "ALTER USER ada SET PASSWORD = 'zorblax'",
        'CREATE USER ada IDENTIFIED BY "zorblax"',
        "CREATE ALIAS far FOR DATABASE db AT 'neo4j://far' USER ada PASSWORD 'zorblax'",
    ],
)
def test_a_password_is_neither_in_the_statement_nor_in_its_error(tmp_path: Path, statement: str) -> None:
    (entry,) = logged(tmp_path / "log", {statement: 1_000}, DeadlineExceeded(statement))
    assert "******" in entry["statement"] and "zorblax" not in str(entry)


@pytest.mark.parametrize("ms", [0, 1_000])
@pytest.mark.parametrize("before", [0, TEXT_MAX - 40])
def test_a_secret_is_in_no_statement_plan_or_error(tmp_path: Path, caplog: Any, ms: int, before: int) -> None:
    statement = f"{' ' * before}RETURN 'postgres://app:Tr0ub4dor@db.example.org' AS url"
    (entry,) = logged(tmp_path / "log", {statement: ms}, DeadlineExceeded("Tr0ub4dor"), log_statements=True)
    log_if_slow(0, statement, 1)
    for text in (str(entry), caplog.text):
        assert "postgres://app:" in text and "Tr0ub" not in text
    assert bool(entry.get("plan")) == bool(ms)


def test_a_secret_parameter_is_not_in_an_error(tmp_path: Path) -> None:
    error = DeadlineExceeded("Cannot read postgres://app:Tr0ub4dor@db.example.org")
    (entry,) = logged(tmp_path / "log", {"RETURN $url": 1_000}, error)
    assert entry["error"]["message"] == "Cannot read postgres://app:[secret]@db.example.org"
