"""Users' keys for stores, backups and exports: where they come from, and how they encrypt other keys and data."""

from __future__ import annotations

import hashlib
import os
from contextlib import suppress
from typing import Final

import msgspec
from msgspec import Struct

from ..atomic_write import AtomicWrite
from ..errors import ConfigurationError
from ..extras import import_extra

COMMAND_SECONDS: Final = 60.0
"""Time limit of a key's command, which may ask for a password."""

KEY_BYTES_MAX: Final = 64 << 10
NONCE_BYTES: Final = 12
TAG_BYTES: Final = 16
KEYRING_SERVICE: Final = "memoradb"
_NOT_FOUND: Final = 127
"""The status with which a POSIX shell reports an unknown program."""

random_bytes: Final = os.urandom
"""The source of keys, salts and nonces, which must be unpredictable also under a seed."""


class KeySource(Struct, frozen=True, omit_defaults=True):
    """A key, or where to get it. At most one of the first four fields is set."""

    key: bytes | None = None
    file: str | None = None
    command: str | None = None
    keyring: str | None = None
    """The name of an entry in the system's keyring."""
    search_path: str | None = None
    """The PATH that a remembered command was given with. Programs that start from the desktop have a bare one."""
    folder: str | None = None
    """The working directory that a remembered command was given in."""

    @staticmethod
    def of(key: str | bytes | None, *places: str | None) -> KeySource:
        """Create a source whose key may be text."""
        return KeySource(key.encode(errors="surrogateescape") if isinstance(key, str) else key, *places)

    @staticmethod
    def in_environment(variable: str) -> KeySource:
        """Read a variable, and those that add ``_FILE``, ``_COMMAND`` and ``RING`` to its name."""
        return KeySource.of(*(os.environ.get(variable + suffix) for suffix in ("", "_FILE", "_COMMAND", "RING")))

    @staticmethod
    def remembered(name: bytes) -> KeySource:
        """Return the source that ``remember`` has noted under a name, or an empty one."""
        if note := _note(name):
            with suppress(OSError, msgspec.MsgspecError), open(note, "rb") as file:
                return msgspec.json.decode(file.read(), type=KeySource)
        return KeySource()

    def remember(self, name: bytes) -> None:
        """Note this source in the user's home, or raise ``ConfigurationError``. A key itself is never stored."""
        if self and self.key is None and (note := _note(name)):
            source = msgspec.structs.replace(self, file=self.file and os.path.abspath(os.path.expanduser(self.file)))
            try:
                if self.command:
                    source = msgspec.structs.replace(source, search_path=os.environ.get("PATH"), folder=os.getcwd())
                os.makedirs(os.path.dirname(note), mode=0o700, exist_ok=True)
                with AtomicWrite(note, sync=os.fsync) as file:
                    file.write(msgspec.json.encode(source))
            except OSError as error:
                raise ConfigurationError(f"{note} cannot be written: {error.strerror}.") from None

    def __bool__(self) -> bool:
        return self != KeySource()

    def __repr__(self) -> str:
        return "KeySource(...)"

    def read(self, may_read_input: bool = False) -> bytes | None:
        """Return the key without final line breaks, or None if there is no source.

        A command gets no standard input unless ``may_read_input``, since hooks and MCP are using that.

        Raises:
            ConfigurationError: there are several sources, or the source fails or is empty.
        """
        key = self.key
        if (key, self.file, self.command, self.keyring).count(None) < 3:
            raise ConfigurationError("Give only one of a key, a key file, a key command and a keyring entry.")
        if self.file is not None:
            key = _from_file(self.file)
        elif self.command is not None:
            key = _from_command(self.command, may_read_input, self.search_path, self.folder)
        elif self.keyring is not None:
            key = from_keyring(self.keyring)
        if key is None:
            return None
        found = key.rstrip(b"\r\n")
        if not 0 < len(found) <= KEY_BYTES_MAX:  # an empty variable must not turn encryption off
            raise ConfigurationError(f"The key is {'too long' if found else 'empty'}.")
        return found


def _note(name: bytes) -> str | None:
    # XDG variables are ignored, because MCP clients drop them.
    note = os.path.expanduser(f"~/.config/memoradb/key-sources/{name[:16].hex()}.json")
    return note if os.path.isabs(note) else None  # without a home, the working directory would supply it


def _from_file(path: str) -> bytes:
    try:
        with open(os.path.expanduser(path), "rb") as file:
            return file.read(2 * KEY_BYTES_MAX)
    except OSError as error:
        folder = os.path.dirname(path)  # the rest may be the key itself, by mistake
        shown = f" in {folder}" if os.path.isdir(folder) else ""
        hint = "What is encrypted needs its own key: put it back. `openssl rand -hex 32 > FILE` makes a new one."
        raise ConfigurationError(f"The key file{shown} cannot be read: {error.strerror}.", hint=hint) from None


def _from_command(command: str, may_read_input: bool, search_path: str | None, folder: str | None) -> bytes:
    import subprocess  # takes as long as the rest of unlocking

    stdin = None if may_read_input else subprocess.DEVNULL
    environment = dict(os.environ)
    if search_path:
        environment["PATH"] = os.pathsep.join([search_path, *os.get_exec_path()])
    if folder and not os.access(folder, os.R_OK | os.X_OK):  # deleted since, or denied to this program
        folder = None
    hint = "Its output may be secret; run it yourself to see it."
    try:
        done = subprocess.run(
            command,
            shell=True,
            stdin=stdin,
            capture_output=True,
            check=True,
            timeout=COMMAND_SECONDS,
            env=environment,
            cwd=folder,
        )
        return done.stdout
    except subprocess.CalledProcessError as error:
        problem = f"exited with status {error.returncode}"
        if error.returncode == _NOT_FOUND:
            hint = "Its program was not found. For a store, run `memoradb encrypt --key-command` again where it works."
    except OSError as error:
        problem = f"cannot be started: {error.strerror}"
    except subprocess.TimeoutExpired:
        problem = f"took more than {COMMAND_SECONDS:g} seconds"
    raise ConfigurationError(f"The key command {problem}.", hint=hint)


def from_keyring(name: str, create: bool = False) -> bytes:
    """Read an entry of the system's keyring. With ``create``, a missing one gets a random key."""
    keyring = import_extra("keyring", "keyring", "A key in the system's keyring")
    try:
        if create and keyring.get_password(KEYRING_SERVICE, name) is None:
            keyring.set_password(KEYRING_SERVICE, name, os.urandom(32).hex())
        found: str | None = keyring.get_password(KEYRING_SERVICE, name)
    except keyring.errors.KeyringError as error:
        raise ConfigurationError(
            f"The system's keyring failed: {error}", hint="Unlock it, or use a key file."
        ) from None
    if found is None:
        raise ConfigurationError(f"The system's keyring has no entry `{name}` for {KEYRING_SERVICE}.")
    return found.encode()


def stretched(key: bytes, salt: bytes) -> bytes:
    """Derive an AES key from a key that may be a password."""
    return hashlib.scrypt(key, salt=salt, n=1 << 15, r=8, p=1, maxmem=64 << 20, dklen=32)


def seal(key: bytes, name: str, data: bytes | memoryview) -> bytes:
    """Encrypt data, bound to its name."""
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    nonce = os.urandom(NONCE_BYTES)
    return nonce + AESGCM(key).encrypt(nonce, data, name.encode())


def unseal(key: bytes, name: str, sealed: bytes) -> bytes | None:
    """Decrypt data, or return None if it, the key or the name is not the original."""
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    try:
        return AESGCM(key).decrypt(sealed[:NONCE_BYTES], memoryview(sealed)[NONCE_BYTES:], name.encode())
    except InvalidTag, ValueError:
        return None
