"""Log statements as JSON lines: slow ones with their plan, and all others on request.

A background thread renders plans and writes, so a slow disk or a full pipe never blocks a client. Lines are pure
ASCII, so a client's text cannot forge a line or control a terminal. Parameters are not logged, and secrets are
masked by the memory's filter.
"""

from __future__ import annotations

import json
import logging
import os
import re
from collections.abc import Callable
from contextvars import Context
from datetime import UTC, datetime
from typing import Any, Final

from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import MemoraDBError
from memoradb.database import Database
from memoradb.memory.text.secrets import without_secrets
from memoradb.memql.as_of import is_timed
from memoradb.memql.syntax.administration import without_passwords

from ..config import ServerConfig
from .log_queue import LogQueue

TEXT_MAX: Final = 10_000
"""Characters kept of a statement, plan or error message."""

SEARCHED_MAX: Final = 2 * TEXT_MAX
"""Characters that are searched for secrets, since half of one may not be recognised."""

WHOLE_MAX: Final = 16
"""Maximum waiting entries that keep a long statement whole, which is needed to find its plan."""

PLAN_NS: Final = 250_000_000
"""Nanoseconds allowed for compiling a slow statement whose plan is not cached."""

_ERASING: Final = re.compile(r"(?i)\bmemory[`\s]*\.[`\s]*erase\b")
_ERASED: Final = "CALL memory.erase(...)"
"""Stands for a statement that may spell out what is to be erased."""
_DOT: Final = r"[`\s]*\.[`\s]*"
_PASSWORD_PROCEDURE: Final = re.compile(rf"(?i)\bdbms{_DOT}(?:security{_DOT})?(?:createUser|change\w*Password)\b")
_PASSWORD_CLAUSE: Final = re.compile(
    r"""(?is)^(\s*\w+\s+(?:\w+\s+){0,2}(?:USER|ALIAS)\s.{0,500}?\b(?:PASSWORD|IDENTIFIED\s+BY))[\s=]*['"].*"""
)


def without_credentials(statement: str) -> str:
    """Leave out the passwords of a statement, also in the forms of other databases, which fail here.

    >>> without_credentials("WITH 'secret' AS p CALL dbms.security.createUser('ada', p, false)")
    'CALL dbms.security.createUser(******)'
    >>> without_credentials("CREATE USER ada IDENTIFIED BY 'secret'")
    'CREATE USER ada IDENTIFIED BY ******'
    """
    if procedure := _PASSWORD_PROCEDURE.search(statement):
        return f"CALL {procedure[0]}(******)"
    return _PASSWORD_CLAUSE.sub(r"\1 ******", without_passwords(statement))


def loggable(statement: str) -> str:
    """Return a statement without its passwords, other secrets, and what it is to erase.

    >>> loggable("RETURN 'postgres://app:Tr0ub4dor@db.example.org'")
    "RETURN 'postgres://app:[secret]@db.example.org'"
    """
    return _masked(_without_forbidden(statement))


def _without_forbidden(statement: str) -> str:
    """Leave out what the statement's form tells to be private. Unlike ``_masked``, this is quick."""
    return _ERASED if _ERASING.search(statement) else without_credentials(statement)


def _masked(text: str) -> str:
    # In an empty context, since the filter would stop at the deadline of the statement that is logged.
    return Context().run(without_secrets, text)[0]


def log_if_slow(slow_ns: float, statement: str | bytes, duration_ns: int) -> None:
    """Log a slow statement of an embedded database with Python's ``logging``, on one line."""
    if duration_ns >= slow_ns:
        whole = statement if isinstance(statement, str) else statement.decode(errors="replace")
        text = _shortened(_masked(_without_forbidden(whole)[:SEARCHED_MAX]))
        logging.getLogger("memoradb.statements").warning("A statement took %.1f ms: %r", duration_ns / 1e6, text)


class StatementLog(LogQueue[dict[str, Any]]):
    """The statement log of one server; thread-safe."""

    def __init__(self, database: Database, config: ServerConfig) -> None:
        super().__init__()
        self.write: Callable[[bytes], object] = lambda lines: append(config.log_file, lines)
        """Receives whole lines, in the background thread."""
        self.slow = 0
        self._engine = database.query_engine
        self._slow_ns = float("inf") if config.slow_statement_ms < 0 else config.slow_statement_ms * 1_000_000
        self.logged_from_ns = 0 if config.log_statements else self._slow_ns
        """The shortest duration of a statement that gets an entry."""

    def record(
        self,
        statement: str,
        *,
        principal: str | None,
        protocol: str,
        duration_ns: int,
        client: str | None = None,
        rows: int | None = None,
        error: BaseException | None = None,
        database: str = "",
    ) -> None:
        """Report a finished statement. Call it for every statement; it never blocks or raises.

        ``client`` is the client's own name or address, and defaults to ``principal``.
        """
        if duration_ns < self.logged_from_ns:
            return
        is_slow = duration_ns >= self._slow_ns
        given, statement = statement, _without_forbidden(statement)
        is_cut = statement != given  # then an error's message may quote what was left out
        entry = {
            "time": datetime.fromtimestamp(self._engine.clock.now_ns() / 1e9, UTC).isoformat(timespec="milliseconds"),
            "principal": principal,
            "client": client or principal,
            "protocol": protocol,
            "duration_ms": round(duration_ns / 1e6, 3),
            "statement": statement if is_slow and len(self._waiting) < WHOLE_MAX else statement[:SEARCHED_MAX],
            "rows": rows,
            "error": None if error is None else _described(error) | ({"message": None} if is_cut else {}),
            "slow": is_slow,
            **({"database": database} if database else {}),
        }
        with self._lock:
            self.slow += is_slow
        self.put(entry)

    def _write(self, entries: list[dict[str, Any]]) -> None:
        for entry in entries:
            given = entry["statement"]
            statement = _masked(given)
            entry["statement"] = _shortened(statement)
            if entry["slow"]:
                entry["plan"] = self._plan(statement)
            if (error := entry["error"]) and error["message"]:
                # A message may quote a secret without the words by which it is recognised, or a parameter.
                error["message"] = _shortened(_masked(error["message"])) if statement == given else None
        self.write("".join(f"{json.dumps(entry)}\n" for entry in entries).encode())

    def _plan(self, statement: str) -> str | None:
        """Render the statement's plan, normally from the plan cache. Return None if it has none."""
        from memoradb.memql.explain.report import report
        from memoradb.memql.explain.text import text_of

        engine = self._engine
        CURRENT.set(Cancellation(engine.clock, engine.clock.monotonic_ns() + PLAN_NS))
        try:
            view = engine.storage.snapshot()
            if past := is_timed(statement):
                statement = engine.preparation.timed(statement, view).rest
            return _shortened(text_of(report(engine.prepare(statement, view, past=past).plan, None)))
        except MemoraDBError, RecursionError:
            return None


def append(path: str | None, lines: bytes) -> None:
    """Append to a log file, or to standard error if ``path`` is None. Reopening each time allows rotation."""
    target = 2 if path is None else os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    with open(target, "wb", closefd=path is not None) as file:
        file.write(lines)


def _shortened(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."


def _described(error: BaseException) -> dict[str, str | None]:
    code, message = (error.code, error.message) if isinstance(error, MemoraDBError) else (None, str(error))
    return {"type": type(error).__name__, "code": code, "message": message[:SEARCHED_MAX]}
