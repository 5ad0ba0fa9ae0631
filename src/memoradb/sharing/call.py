"""Connect a joiner to the process that has a directory open."""

from __future__ import annotations

import os
import socket
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Final

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.forks import keep_from_children
from memoradb.core.concurrency.signals import is_from_handler
from memoradb.core.version import __version__, peer_problem

from .greeting import NONCE_BYTES, TICK_SECONDS, Stranger, answer, converse, join
from .holder import DOOR, Holder
from .listener import GREETING_SECONDS, LOOPBACK
from .quick_client import is_stopped

if TYPE_CHECKING:
    from memoradb.core.errors import OutcomeUnknown

OPENING_SECONDS: Final = 600.0
"""How long a joiner waits for the holder to finish opening or closing its database."""

SILENCE_SECONDS: Final = 5.0
"""Seconds of silence before the holder is probed, if the request has no earlier time limit."""

PROBE_SECONDS_MIN: Final = 2.0
"""Time that the holder has for a handshake, however short the caller's time limit is."""


class Unreachable(Exception):
    """The holder cannot be joined. ``reason`` and ``hint`` are shown to users; ``is_final`` rules out a retry."""

    def __init__(self, reason: str, hint: str, is_final: bool = False, is_running: bool = False) -> None:
        super().__init__(reason)
        self.reason = reason
        self.hint = hint
        self.is_final = is_final
        self.is_running = is_running
        """Whether the holder has refused or is too old, rather than silent."""


class Connection(socket.socket):
    """A socket to the holder, which can tell a long request from a suspended process."""

    def __init__(self, holder: Holder) -> None:
        super().__init__(socket.AF_INET, socket.SOCK_STREAM)
        self.holder = holder
        self._probed = -SILENCE_SECONDS

    def silence(
        self, since: float, limit_ms: int | None = None, patience: float | None = None
    ) -> OutcomeUnknown | None:
        """Return the error for a request that is overdue because the holder does not run, or else None.

        Call this every ``TICK_SECONDS`` while waiting. A holder that has exited needs no error: the socket closes.

        Args:
            since: when the request was sent, by ``clock.monotonic``.
            limit_ms: the request's time limit.
            patience: seconds after which a holder that is known to be stopped counts, if the limit is unknown.
        """
        now = monotonic()
        due = since + (SILENCE_SECONDS if limit_ms is None else min(limit_ms / 1000, SILENCE_SECONDS))
        try:
            if now >= (due if patience is None else since + patience):
                _check_running(self.holder.pid)
            if now >= due and (self._probed < since or now >= self._probed + SILENCE_SECONDS):
                self._probed = now
                left_ms = None if limit_ms is None else limit_ms - round(1000 * (now - since))
                call(self.holder, "status", left_ms).close()
        except Unreachable as error:
            if error.is_final and not error.is_running:
                from memoradb.core.errors import OutcomeUnknown

                return OutcomeUnknown(
                    f"The answer of {self.holder} does not come: {error.reason}. What it was asked may still happen.",
                    hint=error.hint,
                )
        return None


def call(holder: Holder, protocol: str, limit_ms: int | None = None) -> Connection:
    """Connect to the holder for ``protocol``. Raises like ``ask``."""
    return ask(holder, protocol, limit_ms)[0]


def ask(holder: Holder, protocol: str, limit_ms: int | None = None) -> tuple[Connection, dict[str, str]]:
    """Connect to the holder for ``protocol``. Return the socket and the holder's handshake reply.

    ``limit_ms`` is the caller's time limit, which shortens the wait for a holder that does not answer.

    Raises:
        Unreachable: the holder cannot be joined, temporarily or permanently.
    """
    _check(holder)
    # A background holder of any release can be asked to leave.
    if protocol != "leave" and (problem := peer_problem(holder.version)):
        hint = "End that process, or upgrade and restart it. `memoradb stop` ends those of assistants."
        raise Unreachable(problem, hint, is_final=True, is_running=True)
    seconds = GREETING_SECONDS if limit_ms is None else min(max(limit_ms / 1000, PROBE_SECONDS_MIN), GREETING_SECONDS)
    check = partial(_check_running, holder.pid)
    # Connecting takes long only if the backlog is full, which it soon is at a suspended holder.
    if (connection := _connect(holder, TICK_SECONDS) or _connect(holder, seconds)) is None:
        raise _no_answer()
    try:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        wanted = {"protocol": protocol, "pid": str(os.getpid()), "version": __version__}
        converse(connection, join(holder.secret, os.urandom(NONCE_BYTES), wanted), seconds, check)
        told = converse(connection, answer(), OPENING_SECONDS, check)
    except TimeoutError as error:
        connection.close()
        if is_from_handler(error):
            raise
        raise _no_answer() from None
    except (OSError, Stranger) as error:  # the holder has just exited
        connection.close()
        raise Unreachable("it hangs up", "Try again in a moment.") from error
    except BaseException:
        connection.close()
        raise
    if "error" in told:
        connection.close()
        reason = f"it is MemoraDB {holder.version}. {told['error'].removesuffix('.')}"
        raise Unreachable(reason, told.get("hint", "Upgrade the older one of the two."), True, is_running=True)
    return connection, told


def _connect(holder: Holder, seconds: float) -> Connection | None:
    """Return None if the time runs out and the holder is not known to be stopped."""
    with ExitStack() as stack:
        try:
            keep_from_children(connection := stack.enter_context(Connection(holder)))
            connection.settimeout(seconds)
            connection.connect((LOOPBACK, holder.port))
        except TimeoutError as error:
            if is_from_handler(error):
                raise
            _check_running(holder.pid)
            return None
        except OSError as error:
            raise Unreachable(
                f"it cannot be reached at port {holder.port} of this machine ({error.strerror or error})",
                "A firewall, or a container of its own, may be between the two. In a sandbox, use the MCP tools.",
            ) from error
        stack.pop_all()
    return connection


def _no_answer() -> Unreachable:
    return Unreachable("it does not answer", "It may be stopped or very busy: let it go on, or end it.", True)


def _check(holder: Holder) -> None:
    """Raise ``Unreachable`` if the lock file shows that the holder cannot be joined."""
    if holder.door > DOOR:
        raise Unreachable(
            f"it is MemoraDB {holder.version}, which is newer than this one ({__version__})", "Upgrade this one.", True
        )
    if holder.port:
        return
    if not holder.pid:
        raise Unreachable(
            "the file `lock` does not say which, since it was removed or changed",
            "A running process writes it again, unless the disk is full. This one may be stopped, by Ctrl-Z or a "
            "debugger: let it go on, or end it.",
        )
    if holder.is_exposed:
        raise Unreachable("others could read the file `lock`", "Keep it on a disk that knows who owns a file.")
    if holder.version:
        raise Unreachable("it may not open a port on this machine", "Run it outside of its sandbox, or end it.")
    raise Unreachable(
        "it lets nobody join",
        "It is `memoradb check`, which soon ends, or a version of MemoraDB that cannot share: upgrade it, or end it.",
    )


def _check_running(pid: int) -> None:
    if is_stopped(pid):
        raise Unreachable("it is stopped, by Ctrl-Z or a debugger", "Let it go on, or end it.", True)
