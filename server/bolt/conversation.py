"""Answer one client's Bolt messages in order, by making requests of a ``Session``."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from functools import partial
from itertools import count
from typing import Any, Final

from msgspec import Struct, ValidationError, convert, structs

from memoradb.core.errors import (
    ArgumentError,
    AuthenticationError,
    Cancelled,
    LimitError,
    RemoteProtocolError,
)
from memoradb.core.origin import Origin
from memoradb.memql.administration.statements import ALIAS, ONLY_NAME
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import is_administration, parse_administration

from ..access.authority import FORBIDDEN, Password, Secret
from ..endpoint import Endpoint
from ..options import DEFAULT_OPTIONS, RequestOptions
from ..request import Request
from ..running.attempts import lost_transaction
from ..running.scheduler import Task
from ..session import Session
from ..tenants.databases import SYSTEM
from . import routing
from .answers import AGENT, success, summary
from .framing import Version
from .packing import Packer
from .records import Outcome, Records
from .unpacking import malformed

HELLO, GOODBYE, RESET, RUN, BEGIN, COMMIT, ROLLBACK = 0x01, 0x02, 0x0F, 0x10, 0x11, 0x12, 0x13
DISCARD, PULL, TELEMETRY, ROUTE, LOGON, LOGOFF = 0x2F, 0x3F, 0x54, 0x66, 0x6A, 0x6B

RESULTS_MAX: Final = 100
"""Results of one transaction that the client has not read to their end."""

SILENCE_SECONDS: Final = 60
"""The time without a byte after which a waiting driver takes the server for frozen."""

_BOOKMARK: Final = re.compile(r"memoradb:([\w.-]+):([0-9]{1,18})")
_INVALID_BOOKMARK: Final = "Neo.ClientError.Transaction.InvalidBookmark"
_READ_LEVEL: Final = "memoradb.read"
"""The key of a transaction's metadata that names a read level, for which Bolt has no field."""
_numbers: Final = count(1)


class _Terms(Struct, frozen=True):
    """The fields of RUN, BEGIN and ROUTE that say how a transaction runs."""

    db: str | None = None
    mode: str | None = None
    imp_user: str | None = None
    bookmarks: list[str] | None = None
    tx_timeout: int | None = None
    tx_metadata: dict[str, Any] | None = None


class _Transaction(Struct):
    request: Request
    """What its statements have in common."""
    wishes: dict[str, Any]
    is_used: bool = False
    command: Request | None = None
    """A change of users or databases. These know no transactions, so it runs at COMMIT."""


class Conversation:
    """The state of one connection after its handshake. An error leaves the rest to ``reset``."""

    def __init__(self, endpoint: Endpoint, version: Version, address: str, own_address: str) -> None:
        self._endpoint, self._version, self._address, self._dialled = endpoint, version, address, own_address
        self._hello: dict[str, Any] | None = None
        self.is_python = False
        self._has_utc = version >= (5, 0)
        self.session: Session | None = None
        """None until the client has signed in."""
        self._asked: str | None = None
        """The database that the session was made for, as the client calls it."""
        self._entered: tuple[dict[str, Any], Session, Request] | None = None
        """The argument and the result of the latest ``_enter``, which a driver repeats until its bookmark changes."""
        self._transaction: _Transaction | None = None
        self._results: dict[int, Records] = {}
        self._query_id = -1
        self._task: Task | None = None
        self._is_interrupted = False
        self._clock = endpoint.core.database.query_engine.clock
        self._due_ns: int | None = None
        """When the client's own time limit for its latest transaction ends."""

    async def answer(self, tag: int, fields: list[Any], send: Callable[[bytes], Awaitable[None]]) -> bytes:
        """Carry out a request, send its records, and return its SUCCESS.

        Raises:
            RemoteProtocolError: the request is malformed or out of place, so the connection must close.
            MemoraDBError: it has failed.
        """
        session, is_idle = self.session, not (self._transaction or self._results)
        match (tag, *fields):
            case (0x10, str(text), dict(parameters), dict(extra)) if session and (is_idle or self._transaction):
                metadata = await self._run(text, parameters, extra)
            case (0x3F | 0x2F, {"n": int(wanted)} as extra) if self._results and (wanted > 0 or wanted == -1):
                metadata = await self._pull(wanted, extra.get("qid", -1), send if tag == PULL else None)
            case (0x11, dict(extra)) if session and is_idle:
                metadata = await self._begin(extra)
            case (0x12,) if session and self._transaction:
                metadata = await self._commit(session, self._transaction)
            case (0x01, dict(extra)) if self._hello is None:
                self._hello = extra
                self.is_python = "neo4j-python" in str(extra.get("bolt_agent") or extra.get("user_agent"))
                if self._version < (5, 1):
                    await self._sign_in(extra)
                hints = {"connection.recv_timeout_seconds": SILENCE_SECONDS} if self.expects_keep_alive else {}
                metadata = {"server": AGENT, "connection_id": f"bolt-{next(_numbers)}", "hints": hints}
                if (
                    (4, 3) <= self._version < (5, 0)
                    and type(asked := extra.get("patch_bolt")) is list
                    and "utc" in asked
                ):
                    self._has_utc, metadata = True, metadata | {"patch_bolt": ["utc"]}
            case (0x6A, dict(extra)) if self._hello is not None and session is None:
                metadata = await self._sign_in(extra)
            case (0x0F,) | (0x13,) if session and (tag == RESET or self._transaction):
                await self.reset()
                metadata = {}
            case (0x66, dict(context), list(bookmarks), dict(extra)) if session and is_idle:
                metadata = await self._route(context, extra | {"bookmarks": bookmarks})
            case (0x66, dict(context), list(bookmarks), name) if session and is_idle and self._version == (4, 3):
                metadata = await self._route(context, {"db": name, "bookmarks": bookmarks})
            case (0x54, int()) if session and is_idle and self._version >= (5, 4):
                metadata = {}
            case (0x6B,) if session and is_idle and self._version >= (5, 1):
                self.close()
                self.session, metadata = None, {}
            case _:
                raise RemoteProtocolError(f"The message {tag:#x} has the wrong fields, or is not allowed now.")
        return success(metadata)

    @property
    def expects_keep_alive(self) -> bool:
        """Whether the driver is told to give up on a silent server."""
        return self._version >= (4, 3)

    @property
    def is_routed(self) -> bool:
        """Whether the driver follows routing tables."""
        return (self._hello or {}).get("routing") is not None

    @property
    def is_in_transaction(self) -> bool:
        """Whether the next message may be a COMMIT."""
        return self._transaction is not None

    @property
    def is_overdue(self) -> bool:
        """Whether the client's own time limit is over."""
        return self._due_ns is not None and self._clock.monotonic_ns() >= self._due_ns

    def interrupt(self) -> None:
        """Cancel the statement that runs, or that still waits for its database."""
        self._is_interrupted = True
        if self._task is not None:
            self._task.cancel()

    async def reset(self) -> None:
        """Drop the results, and roll back the transaction."""
        for records in self._close_results() if self._results else ():
            await records.wait_closed()
        self._transaction, self._query_id, self._is_interrupted = None, -1, False
        if self.session is not None:
            if self.session.has_transaction:
                self.session.rollback(0)
            self.session.leave()

    def _close_results(self) -> list[Records]:
        results, self._results = list(self._results.values()), {}
        for records in results:
            records.close()
        return results

    def close(self) -> None:
        """Cancel and roll back everything."""
        self._close_results()
        if self.session is not None:
            self.session.close()
            self.session.leave()

    # --- users and databases

    async def _sign_in(self, given: dict[str, Any]) -> dict[str, Any]:
        """Authenticate. Many programs can send only a name and a password, so that may be a token."""
        authority, secret = self._endpoint.authority, given.get("credentials", "")
        if authority.required and (given.get("scheme") not in ("basic", "bearer") or type(secret) is not str):
            raise AuthenticationError("A password or token is needed.", hint="Give auth=(user, password or token).")
        found: Secret = secret if type(secret) is str else None
        if found is not None and given.get("scheme") == "basic" and not authority.is_slow(found):
            try:
                authority.identify(found)
            except AuthenticationError:
                found = Password(str(given.get("principal")), found)
        self._open(await authority.login(found, self._address), "")
        self._asked = None
        return {}

    def _open(self, secret: Secret, database: str) -> Session:
        name = str((self._hello or {}).get("user_agent") or "").partition(" ")[0]
        given = {"secret": secret, "name": name, "address": self._address, "database": database}
        session = Session(self._endpoint, "bolt", is_connection=True, needs_access=False, **given)
        self.close()
        self.session, self._entered = session, None
        return session

    async def _enter(self, extra: dict[str, Any]) -> tuple[Session, Request]:
        """Return the session of the database that a message names, and a request with the message's terms."""
        if self._entered is not None and self._entered[0] == extra:
            _, session, request = self._entered
            await session.enter()
        else:
            session, request = await self._enter_anew(extra)
            if self._endpoint.databases is None and not request.metadata:  # == takes its 1 for 1.0 or true
                self._entered = extra, session, request
        self._due_ns = request.timeout_ms and self._clock.monotonic_ns() + request.timeout_ms * 1_000_000
        return session, request

    async def _enter_anew(self, extra: dict[str, Any]) -> tuple[Session, Request]:
        try:
            terms = convert(extra, _Terms)
        except ValidationError as error:
            raise malformed(str(error)) from None
        if terms.imp_user:
            raise AuthenticationError("There is no impersonation.", hint="Sign in as that user.", code=FORBIDDEN)
        session, asked = self.session, (terms.db or "").lower()
        assert session is not None
        if asked != self._asked:
            session, self._asked = self._open(session.secret, await self._database(session, asked)), asked
        await session.enter()
        metadata = terms.tx_metadata or {}
        reason = metadata.get("reason")
        options = self._after(session, terms.bookmarks) if terms.bookmarks else DEFAULT_OPTIONS
        if _READ_LEVEL in metadata:
            options = structs.replace(options, read=str(metadata[_READ_LEVEL]))
        timeout_ms = max(terms.tx_timeout or 0, 0) or None
        return session, Request(
            timeout_ms=timeout_ms,
            read_only=terms.mode == "r",
            origin=Origin(reason=reason) if type(reason) is str else None,
            options=options,
            metadata=terms.tx_metadata,
        )

    async def _database(self, session: Session, asked: str) -> str:
        """Return the name for a ``Session``. ``neo4j`` is the default, unless a database is called so."""
        if (databases := self._endpoint.databases) is None:
            return "" if asked in (ALIAS, ONLY_NAME, SYSTEM) else asked
        home = session.identity and session.identity.home
        if asked == ALIAS and home and not await session.call(partial(databases.names, ALIAS)):
            return home
        return asked or home or ALIAS

    def _name(self, session: Session) -> str:
        return session.database_name or self._asked or ALIAS

    async def _route(self, context: dict[str, Any], extra: dict[str, Any]) -> dict[str, Any]:
        session, _ = await self._enter(extra)
        try:
            dialled = address if type(address := context.get("address")) is str else self._dialled
            name = extra.get("db") or self._name(session)  # a driver looks for the name as it has spelt it
            return {"rt": routing.table(session, dialled, name, bool(self._asked))}
        finally:
            session.leave()

    # --- bookmarks

    def _log_of(self, session: Session) -> str:
        """Return the name that all servers give to the log of the session's database."""
        return session.database_name if self._endpoint.databases else self._endpoint.core.engine.storage.uuid

    def _bookmark(self, session: Session) -> dict[str, str]:
        return {"bookmark": f"memoradb:{self._log_of(session)}:{session.status().bookmark}"}

    def _after(self, session: Session, bookmarks: list[str]) -> RequestOptions:
        """Return the options that wait for bookmarks. Drivers send those of all databases, also of dropped ones.

        One server with several databases has nothing to wait for. In a fleet, an owner may have been replaced unawares.
        """
        position, log = 0, self._log_of(session)
        for bookmark in bookmarks:
            if (found := _BOOKMARK.fullmatch(bookmark)) is None:
                raise ArgumentError(f"`{bookmark[:80]}` is no bookmark of MemoraDB.", code=_INVALID_BOOKMARK)
            if found[1] == log and (not session.has_engine or self._endpoint.databases is None):
                position = max(position, int(found[2]))
        return RequestOptions(bookmark=position)

    # --- statements and transactions

    async def _run(self, text: str, parameters: dict[str, Any], extra: dict[str, Any]) -> dict[str, Any]:
        if len(self._results) >= RESULTS_MAX:
            raise LimitError("Too many results are open.", limit="RESULTS_MAX", value=RESULTS_MAX, hint="Consume some.")
        inside, session = self._transaction, self.session
        if inside is None or session is None:
            session, request = await self._enter(extra)
            request = structs.replace(request, text=text, parameters=parameters)
        else:
            request = _inside(inside, text, parameters)
            for earlier in list(self._results.values()):
                await earlier.buffer()
        if self._asked == SYSTEM and not is_administration(text):  # such as CALL dbms.components()
            request = structs.replace(request, transaction=None, read_only=True)
        wishes = (self._hello or {}) | (inside.wishes if inside else extra)
        records = Records(session.task(request.timeout_ms), Packer(self._version >= (5, 0), self._has_utc))
        request = structs.replace(request, stream=records)

        def present(result: StatementResult) -> dict[str, Any]:
            records.keep(result)
            return summary(result, self._version, wishes, records.packer.has_vectors)

        def reply(outcome: Outcome) -> None:
            if isinstance(outcome, dict):
                outcome["db"] = self._name(session)
                if inside is None:
                    outcome |= self._bookmark(session)
            if inside is None:
                session.leave()
            records.end(outcome)

        self._query_id += 1
        self._results[self._query_id] = records
        if self._is_interrupted or not session.try_answer(request, present, records.task, reply):
            records.run(self._statement(session, request, present, records.task), reply)
        await records.wait_started()
        waited_ms = (self._clock.monotonic_ns() - records.task.arrived_ns) // 1_000_000
        return {"fields": records.columns, "t_first": waited_ms} | ({"qid": self._query_id} if inside else {})

    async def _statement(
        self, session: Session, request: Request, present: Callable[[StatementResult], Any], task: Task
    ) -> Any:
        self._task = task
        if self._is_interrupted:
            self._task.cancel()
        try:
            return await session.run(request, present, self._task)
        except Cancelled:
            if self._endpoint.is_draining and request.transaction is not None:  # another server can run it again
                raise lost_transaction() from None
            raise
        finally:
            self._task = None

    async def _pull(self, wanted: int, number: Any, send: Callable[[bytes], Awaitable[None]] | None) -> dict[str, Any]:
        number = self._query_id if number == -1 else number
        if type(number) is not int or number not in self._results:
            raise RemoteProtocolError("No result with this qid is open.")
        records = self._results[number]
        if await records.take(wanted, send):
            return {"has_more": True}
        self._results.pop(number, None)
        records.close()
        assert records.ending is not None, "the statement has succeeded"
        return records.ending

    async def _begin(self, extra: dict[str, Any]) -> dict[str, Any]:
        session, request = await self._enter(extra)
        if self._asked != SYSTEM:
            await session.begin(request := structs.replace(request, transaction=0))
        self._transaction, self._query_id = _Transaction(structs.replace(request, timeout_ms=None), extra), -1
        return {}

    async def _commit(self, session: Session, inside: _Transaction) -> dict[str, Any]:
        for records in list(self._results.values()):
            await records.take(-1, None)
        if inside.command is not None:
            await self._statement(session, inside.command, lambda result: None, session.task())
        elif inside.request.transaction is not None:
            await session.commit(inside.request)
        bookmark = self._bookmark(session)
        await self.reset()
        return bookmark


def _inside(transaction: _Transaction, text: str, parameters: dict[str, Any]) -> Request:
    """Return the request for a statement of a transaction. Drivers put those about users and databases in one too."""
    if transaction.command is not None:
        raise ArgumentError("A statement that changes users or databases must be alone in its transaction.")
    request = structs.replace(transaction.request, text=text, parameters=parameters)
    command = parse_administration(text, parameters)
    if command and command.kind == "use" and command.fields["name"] == SYSTEM:
        command = parse_administration(command.fields["rest"], parameters)
    if command and (command.kind.startswith("show") or command.is_explained):
        return structs.replace(request, transaction=None)
    if command and command.kind not in ("use", "create_token") and not transaction.is_used:
        transaction.command = structs.replace(request, transaction=None)
        return structs.replace(transaction.command, text=f"EXPLAIN {text}")
    transaction.is_used = True
    return structs.replace(request, transaction=0)
