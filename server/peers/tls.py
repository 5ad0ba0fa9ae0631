"""Mutual TLS between members. A certificate's subject names its holder: ``O=<cluster>, CN=member <number>``."""

from __future__ import annotations

import logging
import os
import re
import ssl
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from memoradb.core.errors import AuthenticationError, ConfigurationError

AUTHORITY: Final = "tls/authority.pem"
AUTHORITY_KEY: Final = "tls/authority.key"
MEMBER: Final = "tls/member.pem"
"""The member's key and certificate, in one file so that one rename replaces both."""

_log = logging.getLogger("memoradb.cluster")


def trusting(authority: str, *, is_server: bool) -> ssl.SSLContext:
    """Return a context that requires a certificate of ``authority`` (PEM), whatever the host's name."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_verify_locations(cadata=authority)
    if is_server:
        context.num_tickets = 0
    return context


def explain(error: Exception) -> str:
    """Say why a connection failed, as a clause for the operator."""
    if isinstance(error, ssl.SSLCertVerificationError):
        if error.verify_code in (9, 10):  # OpenSSL's "not yet valid" and "expired"
            return f"its {error.verify_message}; compare the machines' clocks"
        return "its certificate is not from this cluster's authority, but another cluster's or a stranger's"
    if isinstance(error, ssl.SSLError):
        reason = (getattr(error, "reason", None) or str(error)).lower().replace("_", " ")
        if "unknown ca" in reason:
            return "it does not trust this cluster's authority, so it belongs to another cluster"
        return f"TLS failed ({reason})"
    text = getattr(error, "message", None) or getattr(error, "strerror", None) or str(error)
    return text[:1].lower() + text[1:].removesuffix(".")


class Credentials:
    """A member's TLS contexts. Replaced files count from the next connection, unless they are unusable."""

    def __init__(self, path: str, cluster: str, member: int) -> None:
        """Load the files of the data directory ``path``, or raise ``ConfigurationError``."""
        self.cluster, self.member = cluster, member
        self._authority, self._own = Path(path, AUTHORITY), Path(path, MEMBER)
        self._version = self._version_on_disk()
        self._contexts = self._load()

    @property
    def client(self) -> ssl.SSLContext:
        """The context for connecting to a member."""
        return self._current()[0]

    @property
    def server(self) -> ssl.SSLContext:
        """The context for accepting a member."""
        return self._current()[1]

    @property
    def joining(self) -> ssl.SSLContext:
        """The context for accepting a machine that has no certificate yet."""
        return self._current()[2]

    def member_of(self, connection: ssl.SSLObject | ssl.SSLSocket) -> int:
        """Return the number of the member at the other end, or raise ``AuthenticationError``."""
        certificate: dict[str, Any] = connection.getpeercert() or {}
        subject = dict(pair for name in certificate.get("subject", ()) for pair in name)
        cluster = subject.get("organizationName")
        if cluster != self.cluster:
            raise AuthenticationError(f"Its certificate is for cluster {cluster}, not {self.cluster}.")
        named = re.fullmatch(r"member ([1-9][0-9]*)", subject.get("commonName", ""))
        if named is None:
            raise AuthenticationError("Its certificate names no member.")
        return int(named[1])

    def _version_on_disk(self) -> list[tuple[int, int, int]]:
        with suppress(OSError):
            return [(s.st_ino, s.st_ctime_ns, s.st_size) for s in map(os.stat, (self._authority, self._own))]
        return []

    def _current(self) -> list[ssl.SSLContext]:
        version = self._version_on_disk()
        if version != self._version:
            self._version = version
            try:
                self._contexts = self._load()
            except ConfigurationError as error:
                _log.warning("%s The previous certificate stays in use.", error.message)
        return self._contexts

    def _load(self) -> list[ssl.SSLContext]:
        try:
            authority = self._authority.read_text("ascii")
            client, server, joining = contexts = [trusting(authority, is_server=side) for side in (False, True, True)]
            joining.verify_mode = ssl.CERT_NONE
            for context in contexts:
                context.load_cert_chain(self._own, password="")  # never prompt
            if (named := self.member_of(_shake_hands(client, server))) != self.member:
                raise AuthenticationError(f"Its certificate is for member {named}.")
        except (OSError, ValueError, AuthenticationError) as error:
            raise ConfigurationError(
                f"Member {self.member} cannot use {self._own}: {explain(error)}.",
                hint="Restore the file, or delete it to have a new one issued.",
            ) from error
        return contexts


def _shake_hands(client: ssl.SSLContext, server: ssl.SSLContext) -> ssl.SSLObject:
    """Connect two contexts in memory, which checks their certificates as a peer would. Return the server's end."""
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = client.wrap_bio(down, up), server.wrap_bio(up, down, server_side=True)
    for end in ends * 3:
        with suppress(ssl.SSLWantReadError):
            end.do_handshake()
    return ends[1]
