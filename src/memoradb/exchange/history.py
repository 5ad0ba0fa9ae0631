"""Find the sessions and memory files that coding assistants keep, and the folder that each memory file is about."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import Any, Final

from memoradb.clients.claude_code import slug_of
from memoradb.clients.reading.past import Past
from memoradb.clients.reading.records import value_at
from memoradb.clients.registry import ASSISTANTS
from memoradb.memory.transfer.assistant_homes import Homes

_INSTRUCTIONS: Final = ("CLAUDE.md", "CLAUDE.local.md", "AGENTS.md", "AGENTS.override.md", "GEMINI.md")
_SLUG: Final = r"(?:[A-Za-z]-)?-[A-Za-z0-9-]*"
"""Claude Code names a project's directory by its path, with a dash for all but ASCII letters and digits."""
_UUID: Final = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_WORKING_FILE: Final = re.compile(rf"/{_SLUG}/(?:{_UUID}/|sessions-index\.json$)")
_CWD: Final = re.compile(rb'"cwd": ?("(?:[^"\\]|\\.)*")')
_HEAD_BYTES: Final = 64 << 10
_LATEST_SESSIONS: Final = 200
_SESSION_MARKS: Final = (
    {"type", "sessionId"},
    {"type", "leafUuid"},
    {"type", "messageId", "snapshot"},
    {"id", "timestamp", "instructions"},  # starts the sessions of early versions of Codex
)


def found() -> list[Path]:
    """Return the files and folders to import from this home folder: memory files first, then sessions."""
    past = (path for path, (_, past) in past_sources().items() if path.is_file() or next(past.read(path), None))
    return [*file_sources(Homes.here()), *past]


def file_sources(homes: Homes) -> list[Path]:
    """Return the sources whose files are read one by one."""
    sources = list(filter(os.path.isfile, homes.personal_places()))
    for kept in homes.imported():
        files = kept.files()
        is_whole_folder = "*" in kept.pattern and files and set(files).issuperset(kept.folder.glob("[!.]*"))
        sources += [kept.folder] if is_whole_folder else files
    for home, own in homes.declared:
        for pattern in own.history:
            sources += (one for one in home.glob(pattern) if any(one.rglob("*.jsonl*")) or any(one.rglob("*.md")))
    return list(dict.fromkeys(sources))


def past_sources() -> dict[Path, tuple[str, Past]]:
    """Return the real paths whose sessions an assistant's own module lists, each with the assistant's name."""
    sources: dict[Path, tuple[str, Past]] = {}
    for name, assistant in ASSISTANTS.items():
        if (own := assistant.own_files) and own.past:
            with suppress(OSError):
                for path in sorted(own.root(assistant.home()).glob(own.past.pattern)):
                    sources[path.resolve()] = name, own.past
    return sources


def latest_folders(most: int | None = None) -> list[Path]:
    """Return the folders of this machine in which Claude Code and Codex worked last, the latest first."""
    sessions: list[Path] = []
    for home, own in Homes.here().declared:
        if own.sessions:
            sessions += home.glob(own.sessions)
    folders: dict[str, None] = {}
    for session in sorted(filter(Path.is_file, sessions), key=os.path.getmtime, reverse=True)[:_LATEST_SESSIONS]:
        folders[_folder_in(session)] = None
    return [Path(folder) for folder in folders if os.path.isdir(folder)][:most]


def _folder_in(session: Path) -> str:
    """Return the folder in which a session began, if its transcript tells."""
    with suppress(OSError, ValueError), session.open("rb") as file:
        if named := _CWD.search(file.read(_HEAD_BYTES)):
            return json.loads(named[1])
    return ""


def is_working_file(path: str) -> bool:
    """Return whether Claude Code keeps a file beside a session, such as a tool's output or a sub-agent's transcript."""
    return bool(_WORKING_FILE.search(Path(path).as_posix()))


def is_of_session(record: Any) -> bool:
    """Return whether a record is from a transcript of Claude Code or Codex."""
    if not isinstance(record, dict):
        return False
    return record.get("type") in ("session_meta", "response_item") or any(map(set(record).issuperset, _SESSION_MARKS))


def is_of_subagent(record: Any) -> bool:
    """Return whether a transcript that starts with this record has a model in the user's role."""
    return bool(record.get("isSidechain") or value_at(record, "payload.source.subagent"))


def session_in(file_name: str) -> str | None:
    """Return the id in a transcript's name, by which the hook knows it. A fork's records may have its parent's id."""
    return next(reversed(re.findall(_UUID, file_name)), None)


def folder_of(path: Path, worked_in: Iterable[str], is_here: bool = True) -> str | None:
    """Return the folder that a memory file is about, ``""`` if that is unknown, or None for any other file.

    ``worked_in`` has the folders of sessions, for those that are not on this machine. Unless the file ``is_here``,
    nothing is looked up on the disk.
    """
    if not is_here:
        return "" if path.name in _INSTRUCTIONS else None
    directory = path.parent.parent
    if path.parent.name == "memory" and re.fullmatch(_SLUG, directory.name):
        beside = map(_folder_in, filter(Path.is_file, sorted(directory.glob("*.jsonl"))))
        return with_slug(directory.name, chain(beside, sorted(worked_in)))
    if path.parent.name == "memory":
        with suppress(OSError):  # Gemini CLI
            return os.fsdecode((directory / ".project_root").read_bytes()).strip()
    if path.name in _INSTRUCTIONS or path.parts[-3:-1] == (".claude", "rules"):
        return str(path.parent) if os.path.isfile(path) else ""
    return None


def with_slug(slug: str, worked_in: Iterable[str]) -> str:
    """Return the folder that has a slug. Several may, so the sessions' own folders count before those on the disk."""
    for folder in worked_in:
        if slug_of(folder[: len(slug)]) == slug and folder[len(slug) : len(slug) + 1] in ("", "/", "\\"):
            return folder[: len(slug)]
    found = list(_unslugged(f"{slug[0]}:\\" if slug[0] != "-" else "/", slug))
    is_certain = len(set(map(os.path.realpath, found))) == 1
    return found[0] if is_certain else slug if found else slug.replace("-", "/")


def _unslugged(folder: str, slug: str) -> Iterator[str]:
    """Yield the folders at or below ``folder`` that have this slug."""
    if slug_of(folder) == slug:
        yield folder
        return
    with suppress(OSError):
        for path in (os.path.join(folder, name) for name in sorted(os.listdir(folder))):
            if f"{slug}-".startswith(f"{slug_of(path)}-") and os.path.isdir(path):
                yield from _unslugged(path, slug)
