"""Read the turns of the past sessions that an assistant's module lists."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Final

from memoradb.clients.reading.past import Past, PastSession

from .files import READ_ERRORS
from .history import with_slug
from .report import Report
from .transcripts import Turn, read_turns, turns

_NOT_OWNERS: Final = "sessions in which the assistant's owner did not write, or which others could read"
_DAMAGED: Final = "damaged lines in transcripts; the others were read"


def listed(past: Past, path: Path, report: Report) -> Iterator[PastSession]:
    """Yield the sessions at a path, and report it if they are damaged or in an unknown form."""
    try:
        yield from past.read(path)
    except (*READ_ERRORS, LookupError, ValueError, TypeError) as error:
        report.failed.add("assistants' sessions that are damaged, or in an unknown form", f"{path}: {error}")


def turns_of(session: PastSession, client: str, report: Report) -> Iterator[Turn]:
    """Yield a session's turns, each with its folder."""
    if session.records is None:
        read = read_turns(str(session.path), lambda line: report.failed.add(_DAMAGED, f"{session.path}, line {line}"))
        folder = session.folder or (session.slug and with_slug(session.slug, ()))
    else:
        read = turns(((0, record) for record in session.records), client)
        folder = session.folder or str(Path.home())
        if not session.records:
            report.skipped.add(_NOT_OWNERS)
    for turn in read:
        turn.folder, turn.branch = turn.folder or folder, turn.branch or session.branch
        turn.is_personal = session.records is not None
        yield turn
