"""The web UI's uploads: import a file or preview it, and follow or cancel that while it runs."""

from __future__ import annotations

import os
import re
from functools import partial
from hashlib import blake2b
from pathlib import Path, PureWindowsPath
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final, TypedDict

import msgspec

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError, MemoraDBError

from ..request import Request
from ..session import Access
from ..transport.traffic import Payload
from .window import WindowHandler

if TYPE_CHECKING:
    from memoradb.exchange.formats.documents import Reading

NAME_BYTES_MAX: Final = 200

_YES: Final = ("1", "true")
_OPTIONS: Final = ("space", "project", "me", "dates", "encoding", "source", "erased", "branches", "keep_secrets")
_PARAMETERS: Final = ("name", "modified", "job", "dry_run", *_OPTIONS)


class _Job:
    """An import that is running. Its worker writes the progress, and the event loop reads it."""

    def __init__(self) -> None:
        self.reading: Reading | None = None
        self.share = 0.0
        """The fraction of the file that was read."""
        self.is_cancelled = False

    def advance(self, _file: str, share: float) -> None:
        """Record the progress."""
        self.share = share

    @property
    def memories(self) -> int:
        """The number of memories that are done, whether they were new or not."""
        return self.reading.report.memories.copy().total() if self.reading else 0


class _JobsHandler(WindowHandler):
    @property
    def jobs(self) -> dict[tuple[str, str, str], _Job]:
        """The imports that run at this server."""
        return self.settings["imports"]

    def key_of(self, job: str) -> tuple[str, str, str]:
        """Return the key of the caller's import, given the name that its page chose."""
        return self.session.database_name, self.session.caller.name, job


class ImportHandler(_JobsHandler):
    """POST ``api/import?name=FILE``: import the body, in statements with the caller's rights, and report on it."""

    takes, texts = None, (*_PARAMETERS, "refresh")

    async def post(self) -> None:
        self.session.authorize(Action.WRITE, Request())
        given = {name: self.get_query_argument(name, "") for name in _PARAMETERS}
        key = self.key_of(given["job"])
        job = self.jobs[key] = _Job()
        try:
            # Each statement has the server's time limit. All of them together may take longer.
            report = await self.session.perform(partial(_import, self.upload(), given, job), is_capped=False)
        finally:
            self.jobs.pop(key, None)
        await self.send_json(report)


class _Named(TypedDict):
    job: str


class ImportJobHandler(_JobsHandler):
    """POST ``api/import/progress`` or ``cancel``. Both give the progress, or null if no such import is running."""

    takes = _Named

    async def post(self, action: str) -> None:
        self.session.is_background = True
        job = self.jobs.get(self.key_of(str((await self.body()).get("job"))))
        if job and action == "cancel":
            job.is_cancelled = True
        self.answer(job and {"share": job.share, "memories": job.memories})


def _import(upload: Payload, given: dict[str, str], job: _Job, access: Access) -> dict[str, Any]:
    from memoradb.exchange import formats, importing, note_files, sealed
    from memoradb.exchange.advice import NeedsChoice
    from memoradb.exchange.origin import read_again

    name = PureWindowsPath(given["name"]).name
    if not name.strip(".") or "\0" in name or len(name.encode()) > NAME_BYTES_MAX:
        raise ArgumentError(f"The file needs a name of up to {NAME_BYTES_MAX} bytes.")
    content = upload.take()
    # With its content in the path, a file is a revision of another one of its name only if they share their items.
    reading = job.reading = _reading(given, f"/upload/{blake2b(content, digest_size=6).hexdigest()}/{name}", job)
    report = reading.report
    stopped: dict[str, Any] | None = None
    with TemporaryDirectory(prefix="memoradb-") as folder:
        path = Path(folder, name)
        path.write_bytes(content)
        if re.fullmatch("[0-9]{1,10}", given["modified"]):  # notes are dated by it
            os.utime(path, (int(given["modified"]), int(given["modified"])))
        if sealed.is_sealed(path):
            raise ArgumentError("This export is encrypted, so only `memoradb memory import` can read it.")
        if reading.again:
            read_again(access, reading, path)
        try:
            with importing.destination(access, report, is_dry_run=given["dry_run"] in _YES) as db:
                importing.Import(db, reading, job.advance).run(path)
        except NeedsChoice as error:
            stopped = {"message": error.message, "advice": error.advice}
        except MemoraDBError as error:
            if not (job.is_cancelled or report.has_changes):  # or else the report must say what stays
                raise
            stopped = {"message": error.message}
    for unmet in () if stopped else {*reading.me} - reading.met:
        report.warnings.add("names of yours that no speaker has", unmet)
    outcome = {"stopped": stopped, "has_changes": report.has_changes}
    return report.to_builtins() | msgspec.to_builtins(outcome) | {"formats": [*formats.NAMES, *note_files.FORMAT_NAMES]}


def _reading(given: dict[str, str], uploaded_as: str, job: _Job) -> Reading:
    from memoradb.exchange.formats.documents import Reading
    from memoradb.exchange.formats.written_times import ORDERS

    if given["dates"] and given["dates"] not in ORDERS:
        raise ArgumentError(f"`dates` is one of {', '.join(ORDERS)}.")
    return Reading(
        space=given["space"] or None,
        project=given["project"] or None,
        me=(given["me"],) if given["me"] else (),
        dates=given["dates"] or None,
        encoding=given["encoding"].strip() or None,
        again=given["source"] or None,
        end_deleted=True if given["source"] else None,  # the dialog says that the file replaces the source
        erased=given["erased"] in _YES,
        branches=given["branches"] in _YES,
        keep_secrets=given["keep_secrets"] in _YES,
        uploaded_as=uploaded_as,
        is_cancelled=lambda: job.is_cancelled,
    )
