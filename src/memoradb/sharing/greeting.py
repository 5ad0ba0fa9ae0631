"""The sans-IO handshake in which a joiner and a holder authenticate each other.

    joiner    nonce
    holder    nonce, proof
    joiner    proof, request
    holder    reply

A proof is an HMAC of both nonces, keyed with the secret in the ``lock`` file. Each side verifies the other's proof
before sending its request or reply. A process that reuses a former holder's port therefore learns nothing, and only
processes that can read the file can join.

Each side is a generator that yields either bytes to send or the number of bytes to receive. ``converse`` drives one
over a socket.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from importlib import import_module
from typing import TYPE_CHECKING, Final, TypeAlias, TypeVar

from memoradb.core.clock import monotonic

from .holder import from_text, to_text
from .upgrade import is_upgraded, refusal

if TYPE_CHECKING:
    from socket import socket

T = TypeVar("T")
Exchange: TypeAlias = Generator[bytes | int, bytes, T]

NONCE_BYTES: Final = 32
PROOF_BYTES: Final = 32
LENGTH_BYTES: Final = 2

TICK_SECONDS: Final = 0.25
"""Interval at which a process that waits for another one looks whether that is still running."""


class Stranger(Exception):
    """The other side does not know the secret."""


def _proof(secret: str, role: bytes, joiners: bytes, holders: bytes) -> bytes:
    import hmac  # lazily, since every holder loads this module

    # Python's own SHA-256 has no locks. A forked child can inherit OpenSSL's while another thread holds them.
    try:
        sha256 = import_module("_sha2").sha256
    except ImportError:  # some builds leave it out
        sha256 = "sha256"
    return hmac.new(secret.encode(), role + joiners + holders, sha256).digest()


def _proves(given: bytes, expected: bytes) -> bool:
    import hmac

    return hmac.compare_digest(given, expected)


def _message(fields: Mapping[str, str]) -> bytes:
    text = to_text(fields).encode("utf-8", "replace")[: (1 << 8 * LENGTH_BYTES) - 1]
    return len(text).to_bytes(LENGTH_BYTES, "big") + text


def _receive() -> Exchange[dict[str, str]]:
    length = int.from_bytes((yield LENGTH_BYTES), "big")
    return from_text((yield length).decode("utf-8", "replace")) if length else {}


def join(secret: str, nonce: bytes, wanted: Mapping[str, str]) -> Exchange[None]:
    """Run the joiner's side up to sending its request. Continue with ``answer``.

    Raises:
        Stranger: the peer is not the holder.
    """
    yield nonce
    theirs = yield NONCE_BYTES
    if not _proves((yield PROOF_BYTES), _proof(secret, b"holder", nonce, theirs)):
        raise Stranger
    yield _proof(secret, b"joiner", nonce, theirs) + _message(wanted)


def answer() -> Exchange[dict[str, str]]:
    """Receive the holder's reply, which it sends once its database is open."""
    return (yield from _receive())


def welcome(secret: str, nonce: bytes, is_outdated: Callable[[], bool] = is_upgraded) -> Exchange[dict[str, str]]:
    """Run the holder's side and return the joiner's request. Continue with ``reply``.

    An outdated holder refuses work here, because this is the first code that a holder of an earlier release loads.

    Raises:
        Stranger: the peer does not know the secret.
        ConnectionRefusedError: the joiner was told to restart this process.
    """
    theirs = yield NONCE_BYTES
    yield nonce + _proof(secret, b"holder", theirs, nonce)
    if not _proves((yield PROOF_BYTES), _proof(secret, b"joiner", theirs, nonce)):
        raise Stranger
    wanted = yield from _receive()
    if wanted.get("protocol") != "leave" and is_outdated():
        yield from reply(refusal())
        raise ConnectionRefusedError
    return wanted


def reply(fields: Mapping[str, str]) -> Exchange[None]:
    """Send the holder's reply."""
    yield _message(fields)


def converse[T](
    connection: socket, exchange: Exchange[T], seconds: float, while_waiting: Callable[[], object] = bool
) -> T:
    """Drive one side of the handshake over a socket and return its result.

    Args:
        connection: the socket to the peer.
        exchange: the generator to drive.
        seconds: the timeout.
        while_waiting: called every ``TICK_SECONDS`` while blocked. It may raise to abort the exchange.

    Raises:
        TimeoutError: the timeout expired.
        ConnectionError: the peer disconnected.
    """
    end = monotonic() + seconds
    given = b""
    try:
        while True:
            step = exchange.send(given) if given else next(exchange)
            given = b""
            if isinstance(step, bytes):
                connection.sendall(step)
                continue
            while len(given) < step:
                connection.settimeout(TICK_SECONDS)
                try:
                    piece = connection.recv(step - len(given))
                except TimeoutError as error:
                    from memoradb.core.concurrency.signals import (
                        is_from_handler,  # a hook's start does without its imports
                    )

                    if monotonic() > end or is_from_handler(error):
                        raise
                    while_waiting()
                    continue
                if not piece:
                    raise ConnectionResetError("the other side hung up")
                given += piece
    except StopIteration as done:
        return done.value
    finally:
        connection.settimeout(None)
