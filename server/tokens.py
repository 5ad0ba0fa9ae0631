"""Access tokens: the named ones of a data directory, and the single unnamed one from the settings.

Only the SHA-256 hash of a named token is stored. A token has 256 random bits, so it needs no salt or slow hash. The
file's existence turns authentication on, so revoking the last token locks clients out instead of letting all in.
"""

from __future__ import annotations

import hashlib
import logging
import os
import re
import secrets
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import msgspec

from memoradb.core.errors import ConfigurationError, DatabaseLocked
from memoradb.memql.syntax.suggest import did_you_mean
from memoradb.storage.disk.vfs import Lock, RealVfs, sync_descriptor, translate

FILE: Final = "tokens.json"

UNNAMED: Final = "token"
"""The name under which the single token from the settings appears."""

LOCK_SECONDS: Final = 10.0
"""How long a change waits for another process that is changing the tokens."""

_NAME: Final = re.compile(r"\w[\w.@-]{0,63}")
_log = logging.getLogger("memoradb.server")


class Token(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A token's identity and rights, without its secret. ``created`` is in ISO 8601."""

    name: str
    sha256: str
    read_only: bool = False
    created: str = ""


class Tokens:
    """The tokens that a server accepts. Every call sees the current file, at the cost of one ``stat``."""

    def __init__(self, directory: str | None, single: str | None = None) -> None:
        """``directory`` is None for an in-memory database. ``single`` is ``ServerConfig.token``."""
        self._path = None if directory is None else os.path.abspath(os.path.join(directory, FILE))
        self._single = [] if single is None else [Token(UNNAMED, _hash(single))]
        self._by_hash = {token.sha256: token for token in self._single}
        self._required = single is not None
        self._version: tuple[int, ...] | None = None
        self._refresh()

    @property
    def required(self) -> bool:
        """Whether clients must present a token. Once true it stays true, even if the file is deleted."""
        if not self._required:
            self._refresh()
        return self._required

    def find(self, presented: bytes | str | None) -> Token | None:
        """Look up a secret, given as a header's bytes or as text. Return None if it is unknown or revoked.

        Only hashes are compared, so timing reveals nothing about a secret.
        """
        if presented is None:
            return None
        self._refresh()
        return self._by_hash.get(_hash(presented))

    def is_valid(self, token: Token) -> bool:
        """Return whether a token that ``find`` returned earlier is still accepted."""
        self._refresh()
        return token.sha256 in self._by_hash

    def _refresh(self) -> None:
        if self._path is None:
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
        self._version = version


def _hash(secret: bytes | str) -> str:
    return hashlib.sha256(secret.encode("utf-8", "surrogatepass") if isinstance(secret, str) else secret).hexdigest()


def read_tokens(directory: str) -> list[Token]:
    """Return the named tokens, oldest first. Raise ``ConfigurationError`` if their file is unreadable."""
    path = Path(directory, FILE)
    try:
        return msgspec.json.decode(path.read_bytes(), type=list[Token])
    except (FileNotFoundError, NotADirectoryError):
        return []
    except (OSError, msgspec.MsgspecError, UnicodeDecodeError) as error:
        hint = "Restore the file, or delete it and add the tokens again."
        raise ConfigurationError(f"{path} cannot be read: {error}.", hint=hint) from error


def add_token(directory: str, name: str, read_only: bool = False) -> str:
    """Create a token and return its secret. Raise ``ConfigurationError`` if the name is invalid or taken."""
    if name == UNNAMED or not _NAME.fullmatch(name):
        hint = f"Use up to 64 letters, digits and _ . @ -, starting with a letter or digit. `{UNNAMED}` is reserved."
        raise ConfigurationError(f"{name!r} is not a valid token name.", hint=hint)
    secret = f"mdb_{secrets.token_urlsafe(32)}"
    with _changing(directory) as tokens:
        if name in tokens:
            raise ConfigurationError(f"A token named `{name}` exists.", hint="Revoke it first, or choose another name.")
        tokens[name] = Token(name, _hash(secret), read_only, datetime.now(UTC).isoformat(timespec="seconds"))
    return secret


def revoke_token(directory: str, name: str) -> None:
    """Delete a token. Raise ``ConfigurationError`` if there is none with that name."""
    names = [token.name for token in read_tokens(directory)]
    if name not in names:
        hint = did_you_mean(name, names) or "`memoradb token list` shows the names."
        raise ConfigurationError(f"There is no token named `{name}`.", hint=hint)
    with _changing(directory) as tokens:
        tokens.pop(name, None)


@contextmanager
def _changing(directory: str) -> Iterator[dict[str, Token]]:
    """Yield the tokens by name under a lock, then replace their file atomically and durably."""
    path = os.path.join(directory, FILE)
    lock = _lock(directory)
    try:
        tokens = {token.name: token for token in read_tokens(directory)}
        yield tokens
        part = Path(f"{path}.tmp")
        part.unlink(missing_ok=True)
        with open(part, "xb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.write(msgspec.json.format(msgspec.json.encode(list(tokens.values()))) + b"\n")
            file.flush()
            sync_descriptor(file.fileno())
        part.replace(path)
        RealVfs().sync_directory(directory)
    except OSError as error:
        raise translate(error, path) from error
    finally:
        lock.release()


def _lock(directory: str) -> Lock:
    deadline = time.monotonic() + LOCK_SECONDS
    while True:
        try:
            return RealVfs().lock(os.path.join(directory, ".tokens.lock"))
        except DatabaseLocked:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.01)
