"""Send one request to a holder from a process that must end within milliseconds.

This repeats the joiner's side of ``holder`` and ``greeting`` with built-in modules only. Importing ``typing``,
``socket`` and ``hmac``, as those do, takes longer than starting Python.
"""

import _socket
import os
import sys
import time

from memoradb.core.version import peer_problem

try:
    _sha256 = __import__("_sha2").sha256
except ImportError:  # some distributions build only OpenSSL's
    from hashlib import sha256 as _sha256


class Receipt:
    """Keeps the connection of a ``knock`` open, so that the holder can be told that its reply was used."""

    connection: _socket.socket | None = None

    def send(self, message: bytes, seconds: float) -> None:
        """Send a last message, and wait up to ``seconds`` for the holder to act on it."""
        try:
            if self.connection:
                self.connection.settimeout(seconds)
                self.connection.sendall(message)
                self.connection.shutdown(_socket.SHUT_WR)
                self.connection.recv(1)
        except OSError:
            return

    def close(self) -> None:
        """Close the connection, if there is one."""
        if self.connection:
            self.connection.close()


def knock(
    directory: str, protocol: str, request: bytes, seconds: float, receipt: Receipt | None = None
) -> bytes | None:
    """Send ``request`` and return the reply, or None if there is no holder. Each is sent after its length in 4 bytes.

    A background holder that is too old counts as none, since the next one that the hook starts dismisses it.

    Raises:
        OSError: the holder cannot be joined, is too old, lacks the protocol, or does not answer within ``seconds``.
    """
    note = _note(os.path.join(directory, "lock"))
    if note is None:
        return None
    holder = {name: value for name, _, value in (line.partition(" ") for line in note.splitlines())}
    if peer_problem(holder.get("version", "")):
        if "background" in holder:
            return None
        raise ConnectionRefusedError
    if holder.get("door") != "1" or "secret" not in holder or is_stopped(note.partition("\n")[0]):
        raise ConnectionRefusedError
    connection, end = _socket.socket(_socket.AF_INET, _socket.SOCK_STREAM), time.monotonic() + seconds

    def receive(count: int) -> bytes:
        received = b""
        while len(received) < count:
            connection.settimeout(max(0.001, end - time.monotonic()))
            if not (piece := connection.recv(count - len(received))):
                raise ConnectionResetError
            received += piece
        return received

    try:
        connection.settimeout(seconds)
        connection.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        connection.connect((b"127.0.0.1", int(holder["port"])))
        connection.sendall(nonce := os.urandom(32))
        nonces = nonce + receive(32)
        if receive(32) != _hmac(holder["secret"], b"holder" + nonces):
            raise ConnectionRefusedError
        wanted = f"protocol {protocol}\npid {os.getpid()}".encode()
        proof = _hmac(holder["secret"], b"joiner" + nonces)
        connection.sendall(proof + len(wanted).to_bytes(2) + wanted + len(request).to_bytes(4) + request)
        receive(int.from_bytes(receive(2)))
        reply = receive(int.from_bytes(receive(4)))
        if receipt:
            receipt.connection = connection
        return reply
    finally:
        if not (receipt and receipt.connection is connection):
            connection.close()


def has_other_version(directory: str, version: str) -> bool:
    """Return whether a holder names another version of MemoraDB in its lock file."""
    note = _note(os.path.join(directory, "lock")) or ""
    return "\nversion " in note and f"version {version}" not in note.splitlines()


def is_stopped(pid: int | str) -> bool:
    """Return whether a process is suspended. This can be detected only on Linux."""
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:
            return file.read().rpartition(b") ")[2][:1] in (b"T", b"t")
    except OSError:
        return False


def _note(path: str) -> str | None:
    """Return the text of a lock file if it is locked."""
    if sys.platform == "win32":
        from memoradb.core.lock_file import read_holder

        return read_holder(path)
    import fcntl

    if os.path.isfile(path) and not os.path.islink(path):
        with open(path, encoding="utf-8", errors="replace") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return file.read()
    return None


def _hmac(secret: str, message: bytes) -> bytes:
    """Compute HMAC-SHA256 (RFC 2104) for a key of at most 64 bytes."""
    for pad in (0x36, 0x5C):
        message = _sha256(bytes(byte ^ pad for byte in secret.encode().ljust(64, b"\0")) + message).digest()
    return message
