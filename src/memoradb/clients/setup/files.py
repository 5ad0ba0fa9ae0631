"""Plan and apply the change to one file. Texts are None for a missing file.

A file has up to two backups: ``previous``, from before the last change, and ``original``, from before MemoraDB was
added. The latter tells a removal whether the file and its empty containers were there before.

A removal keeps what the user has changed since. If there is no such change, it restores the file byte for byte.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final, NamedTuple

from memoradb.core.atomic_write import AtomicWrite
from memoradb.core.host.own_store import own_store

from . import NAME
from .entries import Document, Entry, Hook
from .launch import HookCommand, hook_of
from .scripts import MARK, hook_commands, server_command

BOM: Final = "\ufeff"
_CLOSING: Final = re.compile(r"\r?\n[ \t]*(?=[\]}])")
"""A line break before a closing bracket. Whether a removal leaves one depends on the order of earlier changes."""
_PLUGIN_FOLDERS: Final = ("plugins", "extensions")


class SharedFile(NamedTuple):
    """A configuration file in which only some entries belong to MemoraDB."""

    path: Path
    entries: list[Entry]

    def is_installed(self, text: str | None) -> bool:
        """Return whether the text has one of the entries."""
        document = self._parse(text)
        return any(any(entry.places(document)) for entry in self.entries)

    def installed(self, text: str | None, original: str | None) -> str | None:
        """Return the text with all entries up to date."""
        if not any(entry.value for entry in self.entries):
            return self.removed(text, original)
        return self._edited(text, original, removes=False)

    def removed(self, text: str | None, original: str | None) -> str | None:
        """Return the text without the entries: exactly ``original``, if nothing else has changed since."""
        if not self.is_installed(text):
            return text
        rest = self._edited(text, original, removes=True)
        # Placeholders stand for the hooks that other options would have installed.
        entries = [entry._replace(value=entry.value or {"server": NAME, "tool": "remind"}) for entry in self.entries]
        with suppress(ValueError):
            fresh = self._replace(entries=entries)._edited(original, original, removes=False)
            if _CLOSING.sub("", rest) == _CLOSING.sub("", self._edited(fresh, original, removes=True)):
                return original
        return rest

    def server(self, text: str | None) -> dict[str, Any]:
        """Return the server's entry, if this is the server's file."""
        found = self._parse(text).get(self.entries[0].keys)
        return found if isinstance(found, dict) else {}

    def hook_commands(self, text: str | None) -> list[HookCommand]:
        """Return the commands of MemoraDB's hooks."""
        document = self._parse(text)
        places = (place for entry in self.entries if isinstance(entry, Hook) for place in entry.places(document))
        handlers = (document.get((*place, "hooks", 0)) or document.get(place) for place in places)
        return list(filter(None, map(hook_of, handlers)))

    def _edited(self, text: str | None, original: str | None, removes: bool) -> str:
        document, first = self._parse(text), self._parse(original)
        for entry in self.entries:
            if removes:
                entry.remove(document, first)
            else:
                entry.add(document, first)
        return (BOM if text and text.startswith(BOM) else "") + document.text

    def _parse(self, text: str | None) -> Document:
        return Document((text or "").removeprefix(BOM), self.path.suffix)


class OwnFile(NamedTuple):
    """A file that belongs to MemoraDB as a whole."""

    path: Path
    text: str | Callable[[], str] | None
    """A function if the text is slow to make, since the memory commands list all clients' files too."""

    def is_installed(self, text: str | None) -> bool:
        """Return whether MemoraDB wrote the text."""
        return MARK in (text or "")

    def installed(self, text: str | None, original: str | None) -> str | None:
        """Return the file's text, unless that would replace the user's own."""
        if self.text and text is not None and not self.is_installed(text):
            raise ValueError("it was not written by MemoraDB")
        if callable(self.text):
            return self.text()
        return self.text or self.removed(text, original)

    def removed(self, text: str | None, original: str | None) -> str | None:
        """Return None, unless the text is the user's own."""
        return None if self.is_installed(text) else text

    def server(self, text: str | None) -> dict[str, Any]:
        """Return the server's entry, if this is Continue's block or a plugin that passes the tools on."""
        if self.path.suffix != ".yaml":
            return {"command": command} if (command := server_command(text or "")) else {}
        return Document(text or "", self.path.suffix).get(("mcpServers", 0), {})

    def hook_commands(self, text: str | None) -> list[HookCommand]:
        """Return the hook's command, if this is a script or plugin."""
        return hook_commands(text, str(self.path)) if text and self.is_installed(text) else []


File = SharedFile | OwnFile


def plan(file: File, removes: bool) -> tuple[str | None, str | None]:
    """Return the file's text before and after the change. Raise ``ValueError`` or ``OSError`` to refuse the file."""
    before = read(file.path)
    try:
        after = (file.removed if removes else file.installed)(before, read(_backup(file, "original")))
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    if before not in (None, after) and not (os.access(file.path, os.W_OK) and file.path.stat().st_mode & 0o222):
        raise ValueError("it is read-only")
    return before, after


def apply(file: File, removes: bool) -> bool:
    """Back up and change a file; return whether it changed. It is read again, since its client may be running."""
    before, after = plan(file, removes)
    if before == after:
        return False
    backups().parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    if before is not None:
        _write(_backup(file, "previous"), before)
    if not file.is_installed(before):
        _write(_backup(file, "original"), before)
    _write(file.path, after)
    if after is None:
        _remove_own_folders(file.path)
    return True


def _remove_own_folders(deleted: Path) -> None:
    """Remove the folders of a plugin or skill once its last file is gone."""
    cache = deleted.with_name("__pycache__")
    if deleted.suffix == ".py":
        for compiled in cache.glob(f"{deleted.stem}.*.pyc"):
            compiled.unlink()
    for folder in (cache, *deleted.parents[:2]):
        is_of_plugin = any((kind, NAME) in (folder.parts[-2:], folder.parts[-3:-1]) for kind in _PLUGIN_FOLDERS)
        if is_of_plugin or folder.name.startswith(f"{NAME}-"):
            with suppress(OSError):  # not empty
                folder.rmdir()


def backups() -> Path:
    """Return the folder of backups. Beside their files, they could be loaded as hooks or committed with dotfiles."""
    return Path(own_store()).with_name("install-backups")


def _backup(file: File, kind: str) -> Path:
    digest = blake2b(bytes(file.path), digest_size=4).hexdigest()
    return backups() / f"{file.path.parent.name.lstrip('.')}-{file.path.name}-{digest}.{kind}"


def shown(path: Path) -> str:
    """Return a path with ``~`` for the home folder."""
    return str("~" / path.relative_to(Path.home()) if path.is_relative_to(Path.home()) else path)


def read(path: Path) -> str | None:
    """Return a file's text. Raise ``ValueError`` or ``OSError`` if it is unreadable."""
    try:
        return path.read_bytes().decode()
    except FileNotFoundError:
        return None
    except UnicodeDecodeError:
        raise ValueError("it is not UTF-8 text") from None


def _write(path: Path, text: str | None) -> None:
    """Replace a file, or a link's target, atomically. It keeps its mode and owner; a new file is private."""
    from memoradb.storage.disk.vfs import sync_descriptor  # only now, since the memory commands read these files

    path = path.resolve()
    if text is None:
        path.unlink(missing_ok=True)
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    mode = 0o700 if text.startswith("#!") else 0o600
    with AtomicWrite(path, mode=mode, keeps_mode=True, keeps_owner=True, sync=sync_descriptor) as file:
        file.write(text.encode())
