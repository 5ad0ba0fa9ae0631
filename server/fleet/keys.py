"""The secrets by which the servers of one installation know each other. Access to the store is access to them.

The first server creates them, encrypted if the store is. They are the key for gossip, and a certificate authority from
which each server issues its own certificate for forwarding.
"""

from __future__ import annotations

import secrets
import ssl
from datetime import UTC, date, datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import msgspec

from memoradb.backup.target import Target
from memoradb.core.errors import ConfigurationError

from ..peers.authority import Authority
from ..peers.tls import trusting

OBJECT: Final = "secrets/keys"


class _Stored(msgspec.Struct):
    gossip: bytes
    certificate: bytes
    key: bytes


class Keys:
    """The key that seals gossip, and mutual TLS for forwarding. Ask for a context at each connection."""

    def __init__(self, store: Target) -> None:
        """Read the keys, which the first server creates. It blocks.

        Raises:
            ConfigurationError, StorageError: they are damaged, or the store fails.
        """
        if (found := store.read(OBJECT)) is None:
            new = Authority.create(secrets.token_hex(8))
            store.create(OBJECT, msgspec.json.encode(_Stored(secrets.token_bytes(32), new.certificate, new.key)))
            found = store.read(OBJECT)  # another server may have been first
        try:
            stored = msgspec.json.decode(found or b"", type=_Stored)
            self.gossip, self._authority = stored.gossip, Authority(stored.certificate, stored.key)
        except ValueError as error:
            hint = "Stop all servers, delete it, and start them again. No database depends on it."
            raise ConfigurationError(f"{OBJECT} in {store.location} is damaged.", hint=hint) from error
        self._issued: date | None = None
        self._contexts: list[ssl.SSLContext] = []

    @property
    def client(self) -> ssl.SSLContext:
        """The context for connecting to a server. It accepts only those of this installation."""
        return self._current()[0]

    @property
    def server(self) -> ssl.SSLContext:
        """The context for accepting a server. It accepts only those of this installation."""
        return self._current()[1]

    def _current(self) -> list[ssl.SSLContext]:
        """Issue a certificate each day, so that none expires."""
        if (today := datetime.now(UTC).date()) != self._issued:
            contexts = [trusting(self._authority.certificate.decode(), is_server=side) for side in (False, True)]
            with TemporaryDirectory() as folder:  # ``ssl`` loads keys only from files
                (file := Path(folder, "server.pem")).write_bytes(self._authority.issue(1))
                for context in contexts:
                    context.load_cert_chain(file)
            self._issued, self._contexts = today, contexts
        return self._contexts
