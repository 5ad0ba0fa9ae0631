"""The connection of a machine that has the join token but no certificate yet. Both ends block.

    member   the authority's certificate, in the clear; the joiner compares it with the token's fingerprint
    both     TLS, in which the member proves that this authority signed its certificate
    joiner   the token and a request
    member   the authority's key and an answer; an empty key refuses the token

So the token is only ever sent to a member of the cluster that it names.

A machine that waits to form a cluster is a *candidate*. It sends an empty field in place of the certificate. Another
candidate then sends a random challenge, and gets an answer that is sealed with the token and that challenge.

The token's secret derives from the authority's key and a salt in the roster, which changes with the token. A joiner
gets the key only after the leader has confirmed the salt.

A token for forming a cluster is older than the authority, and so cannot hold its fingerprint. Instead, the serial
number of the authority's certificate is an HMAC of its public key under that token, which joiner and member both check.
"""

from __future__ import annotations

import hashlib
import re
import secrets
import socket
import ssl
from collections.abc import Callable
from typing import Final

from memoradb.core.clock import monotonic
from memoradb.core.encoding.keys import seal, unseal
from memoradb.core.errors import AuthenticationError, ConnectionLost
from memoradb.server.peers.addresses import HANDSHAKE_SECONDS, PREAMBLE_BYTES, Purpose, dial
from memoradb.server.peers.authority import Authority, fingerprint, is_founded_with
from memoradb.server.peers.tls import Credentials, explain, trusting

ANSWER_SECONDS: Final = 40.0
"""Time that a joiner waits for the cluster's answer."""

_ONLY_ASKING: Final = b"?"
_HINT: Final = "Use the join token that `memoradb cluster init` printed for this cluster."


def join(address: str, token: str, request: bytes) -> tuple[Authority, bytes]:
    """Send ``request`` to the member at ``address``; return the cluster's authority and the answer.

    Raises:
        AuthenticationError: the token is wrong, or another cluster's.
        ConnectionLost: no member answered; the caller may retry.
    """
    parts = re.fullmatch(r"memoradb-([0-9a-f]{32})-[0-9a-f]{32}", token.strip())
    if parts is None:
        raise AuthenticationError("This is not a join token.", hint=_HINT)
    try:
        with dial(address, Purpose.JOIN) as plain:
            if not (certificate := _receive(plain)):
                raise ConnectionLost(f"The cluster at {address} has not formed yet.")
            if fingerprint(certificate) != parts[1] and not is_founded_with(certificate, parts[0]):
                raise AuthenticationError(f"The join token is for another cluster than that at {address}.", hint=_HINT)
            with trusting(certificate.decode(), is_server=False).wrap_socket(plain) as secure:
                _send(secure, parts[0].encode(), request)
                try:
                    key = _receive(secure, ANSWER_SECONDS)
                except ConnectionError as error:
                    raise ConnectionLost(f"No leader of the cluster at {address} has answered.") from error
                if not key:
                    raise AuthenticationError(f"The cluster at {address} refuses the join token.", hint=_HINT)
                return Authority(certificate, key), _receive(secure)
    except ssl.SSLCertVerificationError as error:
        raise AuthenticationError(f"Cannot join at {address}: {explain(error)}.") from error
    except OSError as error:
        raise ConnectionLost(
            f"Cannot join at {address}: {explain(error)}.", hint="Give a running member's cluster address."
        ) from error


def has_member_at(address: str, authority: Authority) -> bool:
    """Return whether a member of the authority's cluster answers at ``address``."""
    try:
        with dial(address, Purpose.JOIN) as plain:
            return _receive(plain) == authority.certificate
    except TimeoutError:
        return True  # something accepted the connection, perhaps a paused member
    except OSError, ConnectionLost:
        return False


def ask_candidate(address: str, token: str) -> bytes | None:
    """Return a candidate's answer, or None if a member of some cluster is at ``address``.

    Raises:
        AuthenticationError, ConnectionLost: the candidate has another token, or nothing answers.
    """
    challenge = secrets.token_hex(16)
    try:
        with dial(address, Purpose.JOIN) as plain:
            if (greeting := _receive(plain)).startswith(b"-----BEGIN CERTIFICATE"):
                plain.sendall(_ONLY_ASKING)
                return None
            if greeting:
                raise ConnectionError("it is another program")
            _send(plain, challenge.encode())
            answer = unseal(hashlib.sha256(token.encode()).digest(), challenge, _receive(plain))
    except OSError as error:
        raise ConnectionLost(f"No member answers at {address}: {explain(error)}.") from error
    if answer is None:
        raise AuthenticationError(f"The machine at {address} has another join token.")
    return bytes(answer)


def answer_candidate(plain: socket.socket, token: str, answer: bytes) -> None:
    """Answer ``ask_candidate`` on a new connection, or raise ``OSError``."""
    plain.settimeout(HANDSHAKE_SECONDS)
    if plain.recv(PREAMBLE_BYTES) == Purpose.JOIN:
        _send(plain, b"")
        challenge = _receive(plain).decode("ascii", "replace")[:64]
        _send(plain, seal(hashlib.sha256(token.encode()).digest(), challenge, answer))


def answer_joiner(
    plain: socket.socket, authority: Authority, credentials: Credentials, answer: Callable[[bytes], bytes]
) -> None:
    """Check a joiner's token and send it ``answer(request)``. If that raises, the joiner gets no key.

    Raises:
        AuthenticationError: the token is wrong.
        OSError: the connection failed, or the joiner was too slow.
    """
    plain.settimeout(HANDSHAKE_SECONDS)
    _send(plain, authority.certificate)
    if plain.recv(1, socket.MSG_PEEK) == _ONLY_ASKING:
        return
    with credentials.joining.wrap_socket(plain, server_side=True) as secure:
        token, request = _receive(secure), _receive(secure)
        try:
            if not authority.accepts(token.decode("ascii", "replace")):
                raise AuthenticationError("Its join token is wrong.")
            _send(secure, authority.key, answer(request))
        except AuthenticationError:
            _send(secure, b"")
            raise


def _send(connection: socket.socket, *fields: bytes) -> None:
    """Send each field after two bytes of length, which limit what a stranger can make a member buffer."""
    connection.sendall(b"".join(len(field).to_bytes(2) + field for field in fields))


def _receive(connection: socket.socket, seconds: float = HANDSHAKE_SECONDS) -> bytes:
    deadline = monotonic() + seconds

    def read(size: int) -> bytes:
        data = b""
        while len(data) < size:
            connection.settimeout(max(0.001, deadline - monotonic()))
            if not (piece := connection.recv(size - len(data))):
                raise ConnectionError("the connection was closed")
            data += piece
        return data

    return read(int.from_bytes(read(2)))
