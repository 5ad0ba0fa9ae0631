"""Server settings: address, ports, limits and authentication."""

from __future__ import annotations

import ipaddress
import os
import re
from dataclasses import dataclass, field
from typing import Final

from memoradb.core import limits
from memoradb.core.errors import ConfigurationError

_OF_THIS_PROCESS: Final = os.urandom(24).hex()


@dataclass(frozen=True, slots=True)
class ServerConfig:
    """The settings of a server. Port 0 disables a protocol.

    Clients must present ``token`` or a named token; see ``tokens``. With neither, authentication is off, which is
    allowed only on loopback, and which ``memoradb serve`` does only if told to. ``settings`` describes the other
    fields. A negative ``slow_statement_ms`` turns the log of slow statements off.
    """

    host: str = "127.0.0.1"
    http_port: int = 8080
    wire_port: int = 7688
    mcp_port: int = 9090
    token: str | None = field(default=None, repr=False)
    stand_in: str = field(default=_OF_THIS_PROCESS, repr=False)
    """What a browser's cookie holds in place of the owner's token.

    The browser also sends it to the next program on the port, so it must be worthless once this process has ended.
    """
    query_timeout_ms: int = limits.QUERY_TIMEOUT_MS
    body_bytes_max: int = limits.HTTP_BODY_BYTES_MAX
    grace_seconds: float = 5.0
    mcp_tools: str = "standard"
    mcp_read_only: bool = False
    log_statements: bool = False
    slow_statement_ms: int = 1_000
    log_file: str | None = None
    import_directory: str | None = None
    mcp_memory_file: str = ""
    """The file that the ``server-memory`` tools import first, from MEMORY_FILE_PATH."""
    workers: int = 0
    cors_origins: str | None = None
    tls_certificate: str | None = None
    tls_key: str | None = None
    oidc_issuer: str | None = None
    oidc_audience: str | None = None
    oidc_algorithms: str = "RS256,ES256"
    oidc_roles_claim: str = "roles"
    backup: str | None = None
    backup_keep: str | None = None
    backup_key: bytes | None = field(default=None, repr=False)
    restore_directory: str | None = None
    sync_directory: str | None = None
    sync_bytes_max: int = 4 << 30
    import_hosts: str | None = None
    bolt_port: int = 0
    """Off by default, unlike the setting, so that a program's server takes no port that it did not ask for."""
    bolt_advertise: str | None = None
    shown: dict[str, tuple[object, str]] = field(default_factory=dict, repr=False, compare=False)
    """The values and descriptions of all settings but secrets, for SHOW SETTINGS."""
    embedding_model: str | None = None
    embedding_endpoint: str | None = None
    embedding_revision: str | None = None
    embedding_question_prefix: str | None = None
    embedding_memory_prefix: str | None = None
    distilling_model: str | None = None
    distilling_endpoint: str | None = None
    distilling_requests: int = 100
    distilling_concurrency: int = 4
    distilling_context: int = 0
    distilling_tasks: str | None = None

    def check(self, has_named_tokens: bool = False) -> None:
        """Raise ``ConfigurationError`` if a port is invalid or a non-loopback host has no token."""
        if self.token is self.oidc_issuer is None and not has_named_tokens and not is_loopback(self.host):
            raise ConfigurationError(
                f"Refusing to listen on {self.host} without authentication.",
                hint="Set a token (`memoradb token add`, --token-file or MEMORADB_TOKEN), or listen on 127.0.0.1.",
            )
        if self.tls_key and not self.tls_certificate:
            raise ConfigurationError("tls_key needs tls_certificate.")
        if bool(self.oidc_issuer) != bool(self.oidc_audience):
            raise ConfigurationError("Give both oidc_issuer and oidc_audience.")
        if self.oidc_issuer is not None and not is_safe_url(self.oidc_issuer):
            raise ConfigurationError(f"oidc_issuer must be an https:// address, not `{self.oidc_issuer}`.")
        if not self.algorithms or not all(re.fullmatch("[REP]S(256|384|512)|EdDSA", name) for name in self.algorithms):
            raise ConfigurationError(
                "oidc_algorithms takes algorithms with public keys, such as RS256, ES256 and EdDSA."
            )
        if self.bolt_advertise is not None:
            found = re.fullmatch(
                r"(?:[\w.-]{1,150}|\[[0-9a-fA-F:.]{2,45}\]):([0-9]{1,5})", self.bolt_advertise, re.ASCII
            )
            if not (found and 0 < int(found[1]) <= 65_535):
                raise ConfigurationError(f"bolt_advertise must be HOST:PORT, not `{self.bolt_advertise}`.")
        for origin in self.origins:
            if not re.fullmatch(r"[a-z][a-z0-9+.-]*://[a-z0-9.:\[\]_-]+", origin):
                hint = "Name each one, without a path: https://app.example.com,http://localhost:5173."
                raise ConfigurationError(f"`{origin}` in cors_origins is no origin.", hint=hint)
        for name in ("http_port", "wire_port", "mcp_port", "bolt_port"):
            port = getattr(self, name)
            if not 0 <= port <= 65_535:
                raise ConfigurationError(f"{name} must be between 0 and 65535, not {port}.")

    @property
    def origins(self) -> list[str]:
        """The origins of the web pages that may call the server, as browsers write them."""
        return [origin.rstrip("/") for origin in (self.cors_origins or "").lower().replace(",", " ").split()]

    @property
    def algorithms(self) -> list[str]:
        """The algorithms with which the identity provider may sign."""
        return self.oidc_algorithms.replace(",", " ").split()

    def http_url(self, host: str = "", port: int = 0) -> str:
        """Return the address of the HTTP port or another that speaks HTTP, by default for a local client."""
        return f"http{'s' * bool(self.tls_certificate)}://{host or self.reachable_host}:{port or self.http_port}"

    @property
    def ports(self) -> tuple[int, ...]:
        """The ports of HTTP, the wire protocol, MCP and Bolt; 0 for those that are off."""
        return self.http_port, self.wire_port, self.mcp_port, self.bolt_port

    def bolt_url(self, host: str = "") -> str:
        """Return the address of the Bolt port, by default for a local client."""
        return f"bolt{'+s' * bool(self.tls_certificate)}://{host or self.reachable_host}:{self.bolt_port}"

    def bolt_address(self, peer: str) -> str:
        """Return HOST:PORT for the routing tables of other servers, which know this one as ``peer``, or nothing."""
        if not self.bolt_port:
            return ""
        if self.bolt_advertise:
            return self.bolt_advertise
        host = peer.rpartition(":")[0]
        if is_loopback(self.host) and not is_loopback(host.strip("[]")):
            return ""  # their clients would dial their own machines
        return f"{host if self.host in ('', '0.0.0.0', '::') else self.reachable_host}:{self.bolt_port}"

    def wire_url(self, host: str = "") -> str:
        """Return the address of the wire port, by default for a local client."""
        return f"memoradb{'+s' * bool(self.tls_certificate)}://{host or self.reachable_host}:{self.wire_port}"

    @property
    def reachable_host(self) -> str:
        """The host as a local client would write it in a URL."""
        if self.host in ("", "0.0.0.0", "::"):
            return "127.0.0.1"
        return f"[{self.host}]" if ":" in self.host else self.host


def is_safe_url(url: str) -> bool:
    """Return whether an address uses TLS or stays on this machine."""
    found = re.match(r"http://\[?([\w.]+|::1)\]?(:\d+)?(/|$)", url)
    return url.startswith("https://") or bool(found and is_loopback(found[1]))


def is_loopback(host: str) -> bool:
    """Return whether ``host`` is ``localhost`` or a loopback address."""
    if host == "localhost":
        return True
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
