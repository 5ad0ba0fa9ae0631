"""Decide which credential ``memoradb serve`` asks for."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from typing import Self

from memoradb.core.errors import ConfigurationError, StorageError
from memoradb.server.access.owner_token import ensure_token, token_path
from memoradb.server.access.tokens import read_tokens
from memoradb.server.client.own_servers import Listing
from memoradb.server.config import ServerConfig, is_loopback
from memoradb.server.settings import Settings
from memoradb.storage.opening.directory import TOKENS


class Access:
    """A context for the life of a server. Enter it before listening.

    Raises:
        ConfigurationError: ``--no-auth`` does not fit the address or the credentials.
    """

    def __init__(self, settings: Settings, config: ServerConfig, directory: str) -> None:
        self.is_open: bool = settings.values["no_auth"]
        self.token_file: str | None = settings.values["token_file"]
        """The file of the single token, if that has one."""
        self.tokens_directory = None if settings.values["store"] else directory
        """Where ``memoradb token add`` makes a token for this server. A store's cache has none."""
        self.is_owners = False
        """Whether the single token is the owner's."""
        self.is_listed = False
        """Whether the owner's programs find it by themselves."""
        if self.is_open:
            _check_open(config, directory)
        self._listing = Listing(config.host, _client_ports(config))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._listing.close()

    def secured(
        self, config: ServerConfig, directory: str, has_users: Callable[[], bool], shared_secret: bytes | None = None
    ) -> ServerConfig:
        """Return ``config`` with the owner's token, if the server takes that. It may block.

        The token is made only if nobody could sign in otherwise, but one that exists stays valid, so that adding the
        first user does not lock the owner out. Servers with a ``shared_secret`` must all agree on it, so their users,
        which arrive at different times, do not count.

        Raises:
            ConfigurationError: the token cannot be read or written, or ``--no-auth`` meets users.
        """
        if self.is_open and has_users():
            raise _cannot_open("this database has users", "Leave it out, and sign in.")
        if not self.is_open and config.token is None and is_loopback(config.host):
            self.is_owners = os.path.lexists(token_path(directory)) or not (
                config.oidc_issuer or read_tokens(directory) or (shared_secret is None and has_users())
            )
        if not self.is_owners:
            self._listing.close()
            return config
        try:
            token = ensure_token(directory, shared_secret)
        except StorageError as error:
            hint = "Give it one with --token-file or MEMORADB_TOKEN, or let every local program in with --no-auth."
            raise ConfigurationError(f"The server cannot store a token. {error.message}", hint=hint) from error
        self.token_file = token_path(directory)
        self.is_listed = self._listing.publish(_client_ports(config), self.token_file)
        return replace(config, token=token)

    def withdraw(self) -> None:
        """Call this before the ports close, so that no client sends the token to their next owner."""
        self._listing.withdraw()


def _client_ports(config: ServerConfig) -> tuple[int, int]:
    """Return the ports that ``memoradb.connect`` can use."""
    return config.http_port, config.wire_port


def _check_open(config: ServerConfig, directory: str) -> None:
    if not is_loopback(config.host):
        raise _cannot_open(f"other machines can reach {config.host}", "Listen on 127.0.0.1, or set a token.")
    if config.token is not None or config.oidc_issuer is not None:
        raise _cannot_open("a token or an identity provider is set", "`memoradb config` shows where.")
    if os.path.exists(path := os.path.join(directory, TOKENS)):
        raise _cannot_open("this database is protected by tokens", f"To end them all, delete {path}.")


def _cannot_open(reason: str, hint: str) -> ConfigurationError:
    return ConfigurationError(f"--no-auth is refused, because {reason}.", hint=hint)
