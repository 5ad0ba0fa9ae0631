"""What the layout of an export says about its files: which are copies, settings or trash, and what describes them."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any, Final

from msgspec.structs import replace

from memoradb.core.text.text_files import decode_leniently

from .files import READ_ERRORS, File, start_of
from .formats import signal_export
from .formats.note_apps import ENCRYPTED, KEEP_MARKS, TRASH

SPARE: Final = "indexes, settings and second copies in exports"

_DESCRIPTION_BYTES_MAX: Final = 4 << 20
_TRASH: Final = re.compile(
    r"_?(?:trash|recently deleted|papierkorb|corbeille|papelera|cestino|lixeira|prullenbak)_?", re.IGNORECASE
)
_NOTE_SUFFIXES: Final = (".md", ".markdown", ".txt", ".html", ".htm", ".pdf", ".docx", ".enex")
_DISCORD_FOLDERS: Final = ("account", "activity", "activities", "ads", "programs", "servers", "support_tickets")


class Layout:
    """The files of one import, seen together."""

    def __init__(self, files: Sequence[File]) -> None:
        self._files = {file.name: file for file in files}
        self._spare: set[PurePosixPath] = set()
        """Files and whole folders."""
        self._simplenote: set[PurePosixPath] = set()
        self._signal_pages: set[PurePosixPath] = set()
        self._keep_pages: dict[PurePosixPath, File] = {}
        self.channels: dict[str, str] = {}
        """The names of Discord's channels, by id."""
        for file in files:
            if not file.is_named:  # it may be a pipe
                self._survey(file)

    def _survey(self, file: File) -> None:
        name, folder = file.name, file.name.parent
        if name.name.startswith("Standard Notes Backup and Import File"):
            self._spare.add(folder / "Items")
        elif name.match("source/notes.json") and b'"activeNotes"' in _start(file):
            self._simplenote.add(folder.parent)
            self._spare.add(folder.parent / "trash")
        elif name.name == "info.json" and _bundle(file):
            self._spare |= {name, folder.parent / "tags.json", folder.parent / "backup.json"}
        elif name.name == "channel.json" and re.fullmatch(r"c?\d+", folder.name):
            self._survey_discord(folder)
        elif name.name in ("chat.md", "index.md") and folder / "index.html" in self._files:
            self._survey_signal(file)
        elif name.suffix == ".json" and (page := self._files.get(name.with_suffix(".html"))):
            if self._json(name).keys() >= KEEP_MARKS:
                self._keep_pages[name] = page
                self._spare |= {page.name, folder / "Labels.txt"}

    def _survey_discord(self, channel: PurePosixPath) -> None:
        index, root = channel.parent / "index.json", channel.parent.parent
        self._spare.add(channel / "channel.json")
        if index in self._files and index not in self._spare:
            self.channels |= {id: name for id, name in self._json(index).items() if isinstance(name, str)}
            self._spare |= {index, root / "README.txt"}
            for name in _DISCORD_FOLDERS:
                self._spare |= {root / name, root / name.title()}

    def _survey_signal(self, chat: File) -> None:
        folder, start = chat.name.parent, decode_leniently(_start(chat))
        if signal_export.is_chat(start) or (not start and chat.name.stem == "chat"):  # a contact who never wrote
            self._signal_pages.add(folder / "index.html")
            self._spare |= {folder / "data.json", folder.parent / "style.css", folder.parent / "chat.js"}

    def reason_to_skip(self, file: File) -> str | None:
        """Return what a file is, for the report, if it must not be read."""
        name = file.name
        if not self._spare.isdisjoint((name, *name.parents)) or (
            name.suffix == ".txt" and name.parent in self._simplenote
        ):
            return SPARE
        if name in self._signal_pages:  # not SPARE, so that what earlier releases made of the page ends
            return "web pages that repeat a chat"
        if name.suffix.lower() not in _NOTE_SUFFIXES:
            return None
        bear = self._bear(name.parent.parent if name.parent.name == "assets" else name.parent)
        if bear.get("trashed") or any(map(_TRASH.fullmatch, name.parent.parts)):
            return TRASH
        return ENCRYPTED if bear.get("encrypted") else None

    def keep_page(self, file: File) -> File | None:
        """Return the web page that repeats a note of Google Keep. Earlier releases read that instead."""
        return self._keep_pages.get(file.name)

    def as_bundle(self, file: File) -> File | None:
        """Return the text of a TextBundle, as Bear writes them, with the name and the time of its note."""
        if file.name.stem != "text" or not (title := _bundle(file)):
            return None
        created = self._bear(file.name.parent).get("creationDate")
        name = file.name.parent.parent / f"{title}{file.name.suffix}"
        return replace(file, name=name, modified=created if isinstance(created, str) else file.modified)

    def _bear(self, folder: PurePosixPath) -> dict[str, Any]:
        found = folder / "info.json" in self._spare and self._json(folder / "info.json").get("net.shinyfrog.bear")
        return found if isinstance(found, dict) else {}

    def _json(self, name: PurePosixPath) -> dict[str, Any]:
        with suppress(ValueError, RecursionError):
            if isinstance(found := json.loads(_start(self._files[name])), dict):
                return found
        return {}


def _start(file: File) -> bytes:
    try:
        return start_of(file.chunks(), _DESCRIPTION_BYTES_MAX)
    except READ_ERRORS:
        return b""


def _bundle(file: File) -> str | None:
    folder = PurePosixPath(file.origin.replace("\\", "/")).parent
    return folder.stem if folder.suffix in (".textbundle", ".textpack", ".bearnote") else None
