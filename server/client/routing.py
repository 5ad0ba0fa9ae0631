"""What both clients do for a cluster: choose a member, carry the bookmark, and send requests again."""

from __future__ import annotations

import math
import os
import socket
import threading
import time
from collections.abc import Callable, Hashable, Mapping, Sequence
from contextlib import suppress
from copy import copy
from functools import partial
from typing import Any, Final, Self, TypeVar

from memoradb.core.clock import monotonic
from memoradb.core.errors import (
    ConnectionLost,
    DatabaseClosed,
    MemoraDBError,
    ProtocolError,
    TransactionClosed,
    TransactionLost,
)
from memoradb.core.origin import Origin
from memoradb.core.spaces import Spaces
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult

from ..options import DEFAULT_OPTIONS, RequestOptions, ServerStatus, max_age_ms, restricted, terms_in_transaction
from ..running.attempts import Attempts, lost_transaction
from .connections import no_answer, watched
from .own_servers import OwnerTokens
from .remote import FeedPage, RemoteCommit, client_closed

T = TypeVar("T")

Credential = str | tuple[str, str] | OwnerTokens | None
"""A token, a user's name and password, or what has made the dials and finds a token for each connection."""

Dial = Callable[..., socket.socket]
"""Connects to one server. If a client has several, each takes a ``timeout``."""

PATIENCE_SECONDS: Final = 0.5
"""Silence after which a member is probed, and its time to answer. Doubles whenever a request meets a silent member."""

SHUN_SECONDS: Final = 5.0
"""Time for which a silent member is the last choice."""

SURVEY_SECONDS: Final = 30.0
"""Interval at which a client that did not find the leader among its addresses looks again."""

HOLD_MS: Final = 2_000
"""How long a member without a leader may hold the request of a client that has other addresses."""

TICK_SECONDS: Final = 0.1
"""Interval at which a client that waits for its only server looks whether its statement was interrupted."""

RETRY_SECONDS: Final = 10.0
"""The default of ``retry_seconds``."""

PAUSE_SECONDS: Final = 0.05
"""Pause between attempts, from the second on."""


class RoutedConnection:
    """One connection of a client, to the best member. With one server outside a cluster, it sends each request once."""

    is_closed = False
    _is_interrupted: Callable[[], bool] = bool
    """That of the statement whose answer is being awaited."""

    def __init__(
        self,
        dials: Sequence[Dial],
        token: Credential,
        timeout: float,
        read: str,
        retry_seconds: float | None,
        database: str = "",
    ) -> None:
        max_age_ms(read)
        self.bookmark = 0
        self._credential, self._database_name = token, database
        self._token = None if isinstance(token, OwnerTokens) else token
        """What the connected server is sent."""
        self._retry_seconds = RETRY_SECONDS if retry_seconds is None else retry_seconds
        self._awaits_first = len(dials) > 1 or bool(retry_seconds)
        """Whether to wait for a first answer. A lone address at which nobody answers is more often a mistake."""
        self._dials, self.timeout, self._read = list(dials), timeout, read
        """The first of the dials is in use."""
        self._lock = threading.RLock()
        """Held during a request, since any thread may close the connection."""
        self._open: set[Hashable] = set()
        """The transactions that are open on the server in use."""
        self._standing: ServerStatus | None = None
        self._patience = PATIENCE_SECONDS
        self._shunned: dict[Dial, float] = {}
        self._surveyed = -math.inf, 0
        """The time of the latest survey, and the leader that it found."""
        self._start_disconnected()

    def duplicate(self) -> Self:
        """Return a further connection, which dials at its first request. It knows what this one does of a cluster."""
        other = copy(self)
        other._lock, other._open, other._shunned = threading.RLock(), set(), dict(self._shunned)
        other._start_disconnected()
        return other

    def _start_disconnected(self) -> None:
        """Set up the state of a connection that has not dialled yet."""
        raise NotImplementedError

    def _greet(self, dial: Dial, seconds: float) -> ServerStatus | None:
        """Ask a server for its standing on a new connection, or raise ``ProtocolError``."""
        raise NotImplementedError

    def _connect(self) -> None:
        """Connect through ``_dial`` unless the connection is intact, or raise ``ProtocolError``."""
        raise NotImplementedError

    def _open_socket(self) -> socket.socket | None:
        raise NotImplementedError

    def _disconnect(self) -> None:
        raise NotImplementedError

    def _pass_on_interrupt(self) -> None:
        """Stop the awaited statement if it was interrupted. The waiting thread does this, as it owns the socket."""
        raise NotImplementedError

    def send_statement(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        options: Options,
        terms: RequestOptions | None = None,
        transaction: Any = None,
    ) -> StatementResult:
        """Send one attempt at a statement. Like the next three, it takes the connection as it is."""
        raise NotImplementedError

    def send_begin(self, isolation: str, timeout_ms: int | None, terms: RequestOptions | None) -> Hashable:
        """Begin a transaction and return its name."""
        raise NotImplementedError

    def send_end(
        self, transaction: Any, commit: bool, origin: Origin | None, terms: RequestOptions | None
    ) -> RemoteCommit:
        """Commit or roll back."""
        raise NotImplementedError

    def send_changes(self, after: int, wait_ms: int, limit: int, terms: RequestOptions | None) -> FeedPage:
        """Fetch a page of the change feed."""
        raise NotImplementedError

    def _heard(self, standing: ServerStatus | None, is_result: bool) -> None:
        """Note what a server says about itself, with a result or else with a greeting or an error."""
        if standing is None:
            return
        self._standing = standing
        # A member that greets may be behind. With its position as a bookmark, the first read would not be linearizable.
        if is_result or self.bookmark or not self._is_clustered:
            self.bookmark = max(self.bookmark, standing.bookmark)

    @property
    def position(self) -> int:
        """The server's position at its latest answer. Unlike the bookmark, it is known from the greeting on."""
        return self._standing.bookmark if self._standing else 0

    @property
    def _is_clustered(self) -> bool:
        return self._standing is not None and self._standing.member > 0

    # --- requests

    def run(
        self, query: str, parameters: Mapping[str, Any] | None, options: Options, read: str | None
    ) -> StatementResult:
        """Run a statement outside a transaction."""

        def send(terms: RequestOptions | None) -> StatementResult:
            return self.send_statement(query, parameters, options, restricted(terms, options.caller.spaces))

        return self._routed(send, read, not options.read_only)

    def begin(self, isolation: str, timeout_ms: int | None, spaces: Spaces | None) -> Hashable:
        """Begin a transaction and return its name."""
        with self._lock:
            name = self._routed(lambda terms: self.send_begin(isolation, timeout_ms, restricted(terms, spaces)))
            self._open.add(name)
        return name

    def run_in(
        self, transaction: Hashable, query: str, parameters: Mapping[str, Any] | None, options: Options
    ) -> StatementResult:
        """Run a statement of a transaction."""
        terms = terms_in_transaction(options)
        return self._within(transaction, partial(self.send_statement, query, parameters, options, terms, transaction))

    def page(self, after: int, wait_ms: int, limit: int, spaces: Spaces | None) -> FeedPage:
        """Fetch a page of the change feed."""
        return self._routed(lambda terms: self.send_changes(after, wait_ms, limit, restricted(terms, spaces)))

    def check_open(self) -> None:
        """Raise ``ClientClosed`` after ``close``."""
        if self.is_closed:
            raise client_closed()

    def close(self) -> None:
        """Disconnect for good. A request of another thread fails, and its socket is closed when it is given back."""
        self.is_closed = True
        if self._lock.acquire(blocking=False):
            try:
                self._disconnect()
            finally:
                self._lock.release()
        elif (connection := self._open_socket()) is not None:
            # Closing would not wake that thread, which might then read from the next socket with this number.
            with suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)  # below TLS, whose state that thread uses

    # --- attempts

    def _routed(self, send: Callable[[RequestOptions | None], T], read: str | None = None, writes: bool = False) -> T:
        """Send a request, and again while that is safe and ``retry_seconds`` have not passed since it first failed."""
        read = self._read if read is None else read
        max_age_ms(read)
        with self._lock:
            self.check_open()
            if self._standing is None and self._awaits_first:
                self._reach_first()
            if len(self._dials) == 1 and not (self._is_clustered and self._retry_seconds):
                self._connect()
                is_single = self._standing is not None and not self._is_clustered
                return send(None if is_single else RequestOptions(read, self.bookmark))
            hold_ms, end = HOLD_MS if len(self._dials) > 1 else DEFAULT_OPTIONS.hold_ms, 0.0
            self._patience = PATIENCE_SECONDS

            def give_up(error: MemoraDBError) -> MemoraDBError | None:
                nonlocal end
                self._surveyed = -math.inf, 0
                time.sleep(end and PAUSE_SECONDS)
                end = end or monotonic() + self._retry_seconds
                return error if monotonic() >= end or self.is_closed or not self._is_clustered else None

            key = os.urandom(12).hex() if writes else ""
            attempts = Attempts(RequestOptions(read, self.bookmark, key, hold_ms=hold_ms), give_up, writes)
            while True:
                with attempts:
                    self._choose()
                    self._connect()
                    return send(attempts.sending(self._standing and self._standing.bookmark))

    def _reach_first(self) -> None:
        """Connect, trying for ``retry_seconds`` while no server answers. Nothing has been sent, so this is safe."""
        end = monotonic() + self._retry_seconds
        while True:
            try:
                self._choose()
                return self._connect()
            except (ProtocolError, DatabaseClosed) as error:
                is_passing = error.retryable or isinstance(error, (ConnectionLost, DatabaseClosed))
                if not is_passing or monotonic() >= end or self.is_closed:
                    raise
            time.sleep(PAUSE_SECONDS)

    def _within(self, transaction: Hashable, send: Callable[[], T]) -> T:
        """Send a request of an open transaction, which cannot move to another member."""
        with self._lock:
            self.check_open()
            if not self._is_clustered:
                return send()
            if transaction not in self._open:
                raise lost_transaction()
            try:
                return send()
            except (ConnectionLost, TransactionClosed) as error:
                self._open.discard(transaction)
                self._surveyed = -math.inf, 0
                raise lost_transaction() from error

    def end(self, transaction: Hashable, commit: bool, origin: Origin | None = None) -> RemoteCommit | None:
        """Commit or roll back. Any member can tell what became of a commit, so that is sent again like a write."""
        send = partial(self.send_end, transaction, commit, origin)
        with self._lock:
            try:
                if commit and self._is_clustered and self._retry_seconds and transaction in self._open:
                    return self._routed(send, writes=True)
                if commit and transaction in self._open:
                    self.check_open()
                    return send(None)
                if commit or not self.is_closed:  # closing has rolled it back
                    return self._within(transaction, lambda: send(None))
            except TransactionLost:
                if commit or not self._is_clustered:
                    raise
            finally:
                self._open.discard(transaction)
        return None

    # --- members

    def _dial(self) -> socket.socket:
        dial, is_alone = self._dials[0], len(self._dials) == 1
        connection = dial() if is_alone else dial(timeout=self._patience)
        if isinstance(self._credential, OwnerTokens):
            self._token = self._credential.of(connection)
        return connection if is_alone else watched(connection, self.timeout, partial(self._on_silence, dial))

    def _on_silence(self, dial: Dial) -> None:
        self._pass_on_interrupt()
        self._probe(dial)

    def _probe(self, dial: Dial) -> ServerStatus:
        began = monotonic()
        try:
            return self._greet(dial, self._patience) or ServerStatus(0)
        except ProtocolError:
            if monotonic() - began >= self._patience:
                self._shunned[dial] = monotonic() + SHUN_SECONDS
                self._patience = min(2 * self._patience, self.timeout)
            raise

    def _choose(self) -> None:
        """Look for a better member after a failure, or if this one does not lead and no transaction is open."""
        if len(self._dials) == 1:
            return
        (surveyed, leader), standing = self._surveyed, self._standing
        if standing is not None and surveyed > -math.inf:
            is_recent = monotonic() < surveyed + (SURVEY_SECONDS if leader else PATIENCE_SECONDS)
            if self._open or standing.member == standing.leader or (is_recent and standing.leader == leader):
                return
        dial, standing = self._survey()
        self._standing, self._surveyed = standing, (monotonic(), standing.leader)
        if at := self._dials.index(dial):
            self._dials = self._dials[at:] + self._dials[:at]
            self._open.clear()
            self._disconnect()

    def _survey(self) -> tuple[Dial, ServerStatus]:
        """Return the leader, or else a member that knows one, or else any that answers."""
        found: list[tuple[Dial, ServerStatus]] = []
        problems, now = list[ProtocolError](), monotonic()
        others_first = self._dials[1:] + self._dials[:1] if self._standing else self._dials
        for dial in sorted(others_first, key=lambda dial: max(now, self._shunned.get(dial, now))):
            if found and self._shunned.get(dial, now) > now:
                break
            try:
                standing = self._probe(dial)
            except ProtocolError as error:
                problems.append(error)
                continue
            if standing.member == standing.leader:
                return dial, standing
            found.append((dial, standing))
        if not found:
            message = f"No member answers. {' '.join(problem.message for problem in problems)}"
            if all(problem.hint for problem in problems):  # TLS has failed, which waiting does not mend
                raise ProtocolError(message, hint=problems[0].hint)
            raise no_answer(message)
        return max(found, key=lambda pair: pair[1].leader > 0)
