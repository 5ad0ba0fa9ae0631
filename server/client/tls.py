"""The client's end of TLS. It always verifies the server's certificate and name."""

from __future__ import annotations

import socket
import ssl
from typing import Any, cast

from memoradb.core.concurrency.forks import keep_from_children
from memoradb.core.concurrency.signals import is_from_handler
from memoradb.core.errors import ConfigurationError, ProtocolError

from .connections import Patient, dial


class TlsSocket(Patient, ssl.SSLSocket):
    """Adds what the clients need of a plain socket: a look at the next byte, to notice a closed connection."""

    _peeked = b""

    def recv(self, buflen: int = 1024, flags: int = 0) -> bytes:
        if flags != socket.MSG_PEEK:
            return super().recv(buflen, flags)
        try:
            self._peeked = self._peeked or super().recv(1)
        except ssl.SSLWantReadError:
            raise BlockingIOError from None
        return self._peeked

    def read(self, len: int = 1024, buffer: Any = None) -> Any:
        peeked, self._peeked = self._peeked, b""
        if not peeked:
            return self._patiently(super().read, len, buffer)
        if buffer is None:
            return peeked
        buffer[:1] = peeked
        return 1

    def send(self, data: Any, flags: int = 0) -> int:
        return self._patiently(super().send, data, flags)


def trusting(ca_file: str | None) -> ssl.SSLContext:
    """Return settings that trust the authorities in a PEM file, or without one those of the system."""
    try:
        context = ssl.create_default_context(cafile=ca_file)
    except OSError as error:
        raise ConfigurationError(f"The CA file {ca_file} cannot be read: {error.strerror or error}.") from error
    context.sslsocket_class = TlsSocket
    return context


def dial_tls(host: str, port: int, timeout: float, context: ssl.SSLContext) -> TlsSocket:
    """Connect like ``dial``, and verify the server. Raise ``ProtocolError`` if that fails."""
    with dial(host, port, timeout) as plain:
        try:
            secure = context.wrap_socket(plain, server_hostname=host)
        except ssl.SSLCertVerificationError as error:
            hints = {10: "The server's operator must renew it.", 62: "Use a name that it lists."}
            hint = hints.get(62 if error.verify_code == 64 else error.verify_code)
            hint = hint or "Name its authority with --ca-file, MEMORADB_CA_FILE or ca_file=."
            message = f"The certificate of {host}:{port} is refused: {error.verify_message.rstrip('.')}."
            raise ProtocolError(message, hint=hint) from error
        except OSError as error:
            if is_from_handler(error):
                raise
            hint = "If the server has no certificate, use http:// or memoradb://."
            raise ProtocolError(f"{host}:{port} does not answer in TLS: {error}.", hint=hint) from error
    keep_from_children(secure)
    return cast(TlsSocket, secure)
