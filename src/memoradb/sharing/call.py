"""Connect a joiner to the process that has a directory open."""

from __future__ import annotations

import os
import socket
from contextlib import suppress
from functools import partial
from typing import Final

from memoradb.core.forks import keep_from_children
from memoradb.core.version import __version__

from .door import GREETING_SECONDS, LOOPBACK
from .greeting import NONCE_BYTES, Stranger, answer, converse, join
from .holder import DOOR, Holder

OPENING_SECONDS: Final = 600.0
"""How long a joiner waits for the holder to finish opening or closing its database."""


class Unreachable(Exception):
    """The holder cannot be joined. ``reason`` and ``hint`` are shown to users; ``is_final`` rules out a retry."""

    def __init__(self, reason: str, hint: str, is_final: bool = False) -> None:
        super().__init__(reason)
        self.reason = reason
        self.hint = hint
        self.is_final = is_final


def call(holder: Holder, protocol: str) -> socket.socket:
    """Connect to the holder for ``protocol``. Raises like ``ask``."""
    return ask(holder, protocol)[0]


def ask(holder: Holder, protocol: str) -> tuple[socket.socket, dict[str, str]]:
    """Connect to the holder for ``protocol``. Return the socket and the holder's handshake reply.

    Raises:
        Unreachable: the holder cannot be joined, temporarily or permanently.
    """
    _check(holder)
    try:
        connection = socket.create_connection((LOOPBACK, holder.port), GREETING_SECONDS)
    except OSError as error:
        raise Unreachable(
            f"it cannot be reached at port {holder.port} of this machine ({error.strerror or error})",
            "A firewall, or a container of its own, may be between the two.",
        ) from error
    try:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        keep_from_children(connection)
        wanted = {"protocol": protocol, "pid": str(os.getpid()), "version": __version__}
        check = partial(_check_running, holder.pid)
        converse(connection, join(holder.secret, os.urandom(NONCE_BYTES), wanted), GREETING_SECONDS, check)
        told = converse(connection, answer(), OPENING_SECONDS, check)
    except TimeoutError:
        connection.close()
        raise Unreachable(
            "it does not answer", "It may be stopped or very busy: let it go on, or end it.", True
        ) from None
    except (OSError, Stranger) as error:  # the holder has just exited
        connection.close()
        raise Unreachable("it hangs up", "Try again in a moment.") from error
    except BaseException:
        connection.close()
        raise
    if "error" in told:
        connection.close()
        raise Unreachable(
            f"it is MemoraDB {holder.version}. {told['error']}", "Upgrade the older one of the two.", True
        )
    return connection, told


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
            "A running process writes it again. This one may be stopped, by Ctrl-Z or a debugger: let it go on, or "
            "end it.",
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
    """Raise ``Unreachable`` if the process is suspended. This can be detected only on Linux."""
    with suppress(OSError, IndexError), open(f"/proc/{pid}/stat", "rb") as file:
        if file.read().rpartition(b") ")[2][:1] in b"Tt":
            raise Unreachable("it is stopped, by Ctrl-Z or a debugger", "Let it go on, or end it.", True)
