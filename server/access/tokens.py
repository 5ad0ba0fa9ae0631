"""Access tokens: the named ones of a data directory, and the single unnamed one from the settings.

Only the hash of a named token is stored. The file's existence turns authentication on, so revoking the last token locks
clients out instead of letting all in. Unlike the tokens of users, these are not replicated.
"""

from __future__ import annotations

import logging
import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import msgspec

from memoradb.core.atomic_write import AtomicWrite
from memoradb.core.clock import monotonic
from memoradb.core.errors import ConfigurationError, DatabaseLocked
from memoradb.memql.administration.catalogue import Token
from memoradb.memql.administration.secrets import check_name, new_token, token_hash
from memoradb.memql.syntax.suggest import did_you_mean
from memoradb.storage.disk.vfs import Lock, RealVfs, sync_descriptor, translate
from memoradb.storage.opening.directory import TOKENS

UNNAMED: Final = "token"
"""The name under which the single token from the settings appears."""

LOCK_SECONDS: Final = 10.0
"""How long a change waits for another process that is changing the tokens."""

_log = logging.getLogger("memoradb.server")


class Tokens:
    """The tokens that a server accepts. Every call sees the current file, at the cost of one ``stat``."""

    def __init__(self, directory: str | None, single: str | None = None) -> None:
        """``directory`` is None for an in-memory database. ``single`` is ``ServerConfig.token``."""
        self._path = None if directory is None else os.path.abspath(os.path.join(directory, TOKENS))
        self._single = [] if single is None else [Token(UNNAMED, token_hash(single))]
        self._by_hash = {token.sha256: token for token in self._single}
        self._required = single is not None
        self._version: tuple[int, ...] | None = None
        self.with_spaces: frozenset[str] = frozenset()
        """The names of the tokens that are restricted to spaces, as of the latest request."""
        self._refresh()

    @property
    def required(self) -> bool:
        """Whether clients must present a token. Once true it stays true, even if the file is deleted."""
        if not self._required:
            self._refresh()
        return self._required

    @property
    def has_limits(self) -> bool:
        """Whether a token is limited to some spaces or databases."""
        self._refresh()
        return any(token.spaces is not None or token.databases is not None for token in self._by_hash.values())

    def find(self, presented: bytes | str | None) -> Token | None:
        """Look up a secret, given as a header's bytes or as text. Return None if it is unknown or revoked.

        Only hashes are compared, so timing reveals nothing about a secret.
        """
        if presented is None:
            return None
        self._refresh()
        return self._by_hash.get(token_hash(presented))

    def _refresh(self) -> None:
        if self._path is None:
            return
        # Each request asks, and a failing ``stat`` would build an exception each time.
        if self._version is None and not os.access(self._path, os.F_OK):
            return
        try:
            found = os.stat(self._path)
            version = (found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns)
            self._required = True
        except OSError:
            version = None
        if version == self._version:
            return
        try:
            named = read_tokens(os.path.dirname(self._path))
        except ConfigurationError as error:
            if self._version != ():
                _log.error("%s Named tokens are refused.", error.message)
            named, version = [], ()  # matches no file, so the next call tries again
        self._by_hash = {token.sha256: token for token in (*self._single, *named)}
        self.with_spaces = frozenset(token.name for token in named if token.spaces is not None)
        self._version = version


def read_tokens(directory: str) -> list[Token]:
    """Return the named tokens, oldest first. Raise ``ConfigurationError`` if their file is unreadable."""
    path = Path(directory, TOKENS)
    try:
        return msgspec.json.decode(path.read_bytes(), type=list[Token])
    except FileNotFoundError, NotADirectoryError:
        return []
    except (OSError, msgspec.MsgspecError, UnicodeDecodeError) as error:
        hint = "Restore the file, or delete it and add the tokens again."
        raise ConfigurationError(f"{path} cannot be read: {error}.", hint=hint) from error


def add_token(directory: str, name: str, read_only: bool = False, **limits: Any) -> str:
    """Create a token with the ``limits`` that ``Token`` has, and return its secret.

    Raises:
        ConfigurationError: the name is invalid or taken.
    """
    check_name(name, "token", reserved=UNNAMED)
    secret, created = new_token(), datetime.now(UTC).isoformat(timespec="seconds")
    with _changing(directory) as tokens:
        if name in tokens:
            raise ConfigurationError(f"A token named `{name}` exists.", hint="Revoke it first, or choose another name.")
        tokens[name] = Token(name, token_hash(secret), read_only, created, **limits)
    return secret


def revoke_token(directory: str, name: str) -> None:
    """Delete a token. Raise ``ConfigurationError`` if there is none with that name."""
    names = [token.name for token in read_tokens(directory)]
    if name not in names:
        hint = did_you_mean(name, names) or "`memoradb token list` shows the names."
        raise ConfigurationError(f"There is no token named `{name}`.", hint=hint)
    with _changing(directory) as tokens:
        tokens.pop(name, None)


def rename_database(directory: str, old: str, new: str) -> None:
    """Limit the tokens for one database to another instead."""

    def renamed(token: Token) -> Token:
        names = token.databases and tuple(new if name.lower() == old else name for name in token.databases)
        return msgspec.structs.replace(token, databases=names)

    if any(renamed(token) != token for token in read_tokens(directory)):  # a new file would turn authentication on
        with _changing(directory) as tokens:
            tokens.update({name: renamed(token) for name, token in tokens.items()})


def forget_databases(directory: str, is_gone: Callable[[str], bool]) -> None:
    """Revoke the tokens whose databases are all gone."""

    def is_useless(token: Token) -> bool:
        return bool(token.databases) and all(map(is_gone, token.databases or ()))

    if any(map(is_useless, read_tokens(directory))):
        with _changing(directory) as tokens:
            for token in list(filter(is_useless, tokens.values())):
                del tokens[token.name]


@contextmanager
def _changing(directory: str) -> Iterator[dict[str, Token]]:
    """Yield the tokens by name under a lock, then replace their file atomically and durably."""
    path = os.path.join(directory, TOKENS)
    with token_lock(directory):
        tokens = {token.name: token for token in read_tokens(directory)}
        yield tokens
        temporary = f"{path}.tmp"  # a name that the data directory knows, should a crash leave the file
        try:
            Path(temporary).unlink(missing_ok=True)
            with AtomicWrite(path, sync=sync_descriptor, temporary=temporary) as file:
                file.write(msgspec.json.format(msgspec.json.encode(list(tokens.values()))) + b"\n")
        except OSError as error:
            raise translate(error, path) from error
        RealVfs().sync_directory(directory)


@contextmanager
def token_lock(directory: str) -> Iterator[None]:
    """Keep other processes from changing a directory's tokens."""
    lock = _lock(directory)
    try:
        yield
    finally:
        lock.release()


def _lock(directory: str) -> Lock:
    deadline = monotonic() + LOCK_SECONDS
    while True:
        try:
            return RealVfs().lock(os.path.join(directory, ".tokens.lock"))
        except DatabaseLocked:
            if monotonic() > deadline:
                raise
            time.sleep(0.01)
