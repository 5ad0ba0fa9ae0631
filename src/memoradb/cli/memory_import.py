"""``memoradb memory import``: import exports and notes, and report the outcome."""

from __future__ import annotations

import json
import shlex
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import cache
from pathlib import Path
from typing import Any, Final

import click

from memoradb.assistants.install.choices import Installation
from memoradb.backup.keys import read_key
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.host.capture_scope import Scope
from memoradb.core.text.printable import printable
from memoradb.core.text.text_files import check_encoding
from memoradb.exchange import formats, history, importing, note_files, recognising, sealed
from memoradb.exchange.formats.documents import Reading
from memoradb.exchange.formats.written_times import ORDERS
from memoradb.exchange.origin import read_again
from memoradb.exchange.report import EXAMPLES_MAX, Report
from memoradb.memory.attribute import HasMemory
from memoradb.memory.operations.embedding import embedder

from .memory_output import same_store, say
from .memory_preview import show_preview
from .options import LocalPath, project_named, target_options
from .progress import progress
from .target import opened

_OUTCOMES: Final = {
    "added": "added",
    "known": "already there",
    "moved": "moved to their present place, time, space or project",
    "corrected": "corrected",
    "retracted": "removed as in the export",
    "disputed": "corrected on both sides (see `memoradb memory review`)",
    "forgotten": "left removed",
    "hidden": "withheld with a paragraph that was not to be kept",
    "ended": "ended because their source changed",
}


def _encoding(ctx: click.Context, param: click.Parameter, name: str | None) -> str | None:
    try:
        check_encoding(name or "utf-8")
    except ArgumentError as error:
        raise click.BadParameter(f"{error.message} {error.hint}") from None
    return name or None


def _installed_scope() -> Scope:
    """Return the folders that ``memoradb install`` allows, and name them if it leaves any out."""
    scope = Installation().scope()
    if scope.options:
        click.echo(printable(f"Sessions are limited as in `memoradb install`: {shlex.join(scope.options)}"), err=True)
    return scope


@click.command("import")
@click.argument("paths", metavar="[PATH]...", nargs=-1, type=LocalPath(exists=True, path_type=Path))
@click.option("--assistants", is_flag=True, help="Import the sessions and memory files in your home folder.")
@click.option("--dry-run", is_flag=True, help="Show what would be added or ended, with samples, and store nothing.")
@click.option("--again", metavar="SOURCE", help="Read a source again, by default at its path and with its options.")
@click.option("--erased", is_flag=True, help="Also import what was erased from this store.")
@click.option("--space", help="The space to store the memories in.")
@click.option("--project", help="The project of memories whose source names none; `.` is that of this folder.")
@click.option("--encoding", callback=_encoding, help="The encoding of files that are not Unicode, such as cp1251.")
@click.option("--me", multiple=True, help="Your name or address in chats and mail. Other speakers get low trust.")
@click.option(
    "--dates", type=click.Choice(list(ORDERS)), help="How to read dates such as 01/02/24, if a file is unclear."
)
@click.option("--branches", is_flag=True, help="Also import prompts that were edited and answers that were replaced.")
@click.option(
    "--end-deleted/--keep-deleted",
    default=None,
    help="End or keep the memories of notes that are gone from PATH. By default they end, unless most are gone.",
)
@click.option("--keep-secrets", is_flag=True, help="Do not mask keys and passwords, except in assistants' sessions.")
@click.option("--key-file", type=LocalPath(), metavar="FILE", help="A file with the key of an encrypted export.")
@click.option("--format", "form", type=click.Choice(["text", "json"]), default="text", help="The form of the report.")
@target_options
def command(
    paths: tuple[Path, ...],
    assistants: bool,
    dry_run: bool,
    form: str,
    key_file: str | None,
    data: str | None,
    url: str | None,
    token: str | None,
    **options: Any,
) -> None:
    """Import assistants' sessions, chats, mail, exports of other tools, or notes.

    PATH is a file, folder or archive from Claude Code, Codex, ChatGPT, Claude, WhatsApp, Telegram, Slack,
    server-memory, mem0, Letta or `memory export`. It may also have mail, notes, documents, messages with `role` and
    `content`, or JSON and CSV with the fields of `store`. A repository's `.git` gives its newest commits. Importing
    again adds what is new, and follows the notes that were edited, renamed or deleted.

    The exit status is 0 if everything was read, 3 if only a part was, and 1 if nothing was or the import stopped.
    """
    paths = (*paths, *(history.found() if assistants else ()))
    if options["again"] and len(paths) > 1:
        raise click.UsageError("--again takes a source, and at most one PATH: `memoradb memory import --again SOURCE`.")
    if not (paths or options["again"]):
        missing = "No assistant has sessions or memory files in your home folder."
        raise click.UsageError(missing if assistants else "Give a PATH, or --assistants.")
    options["project"] = project_named(options["project"])
    scope = cache(_installed_scope)  # only sessions ask, so other imports need no home folder
    options.setdefault("has_folder", lambda *place: scope().has(*place))
    reading = Reading(**options)
    reading.mem0_users.paths += paths
    if reading.again:
        with opened(data, url, token, creates=False) as db:
            paths = (read_again(db, reading, paths[0] if paths else None),)
    with opened(data, url, token, creates=not dry_run, may_be_missing=True) as db:
        try:
            with importing.destination(db, reading.report, is_dry_run=dry_run) as target:
                for path in paths:
                    with _readable(path, key_file) as plain, progress("Reading" if dry_run else "Importing") as advance:
                        importing.Import(target, reading, advance).run(plain, path)
            for name in sorted({*reading.me} - reading.met):
                reading.report.warnings.add("names of --me that no speaker has", name)
        except OSError as error:
            raise click.ClickException(str(error)) from None
        finally:  # an interrupted import keeps what it has stored
            _show(reading.report, form)
        if form != "json" and reading.report.memories["added"] and not dry_run:
            _tell_of_vectors(db)
    raise SystemExit(reading.report.exit_status)


def _tell_of_vectors(db: HasMemory) -> None:
    """Say that the new memories wait for the store's model, if it has one. It may not have counted them yet."""
    with suppress(MemoraDBError):  # a server may refuse this token
        if db.memory.run(embedder, {}).active:
            say("Recall finds them by their words until the model has embedded them.")
            say(f"To see how many wait: memoradb memory reembed{same_store()}")


def _readable(path: Path, key_file: str | None) -> AbstractContextManager[Path]:
    """Return a context that gives the path itself, or that of the decrypted export."""
    key = None if key_file is None else read_key(file=key_file)
    if sealed.is_sealed(path) != bool(key):  # whoever gives a key relies on the file being the sender's
        problem = "is not an encrypted export; leave out" if key else "is encrypted; give its key with"
        raise click.UsageError(f"{path} {problem} --key-file.")
    return sealed.unsealed(path, key) if key else nullcontext(path)


def _show(report: Report, form: str) -> None:
    refusals = {
        recognising.UNKNOWN,
        recognising.UNKNOWN_TABLES,
        recognising.UNKNOWN_RECORDS,
        recognising.UNKNOWN_CHATS,
        recognising.NOTHING,
    }
    known = [*formats.NAMES, *note_files.FORMAT_NAMES] if refusals.intersection(report.failed) else []
    if form == "json":
        click.echo(json.dumps(report.to_builtins() | ({"known_formats": known} if known else {})))
        return
    for what, count in report.read.items():
        say(f"Read {what}: {count:,}")
    counts = ", ".join(
        f"{count:,} {_OUTCOMES[name]}" for name, count in report.memories.items() if count or name == "added"
    )
    if report.preview:
        say(f"Nothing was stored. The import would report: {counts}.", bold=True)
        show_preview(report.preview)
    else:
        say(f"Memories: {counts}.", bold=True)
    sections = {
        "Skipped:": report.skipped,
        "Note:": report.hints,
        "Warnings:": report.warnings,
        "Failed:": report.failed,
    }
    for heading, remarks in sections.items():
        if remarks:
            say(heading, bold=True)
        for what, remark in remarks.items():
            say(f"{what} ({remark.count:,})", "  ")
            for example in remark.examples:
                say(example + same_store() if remarks is report.hints else example, "    ")  # a hint is a command
            if remark.count > len(remark.examples) == EXAMPLES_MAX:
                say("...", "    ")
            if remark.advice:
                say(remark.advice.for_terminal(same_store()), "    ")
    is_first = not any(report.memories[outcome] for outcome in ("known", "moved", "ended"))  # or more would go
    for id in report.sources[:EXAMPLES_MAX] if report.memories["added"] and is_first else ():
        say(f"To undo the import: memoradb memory remove-source {id}{same_store()}")
    if len(report.sources) > EXAMPLES_MAX:
        say(f"`memoradb memory sources` lists all {len(report.sources):,} sources.")
    if known:
        say("Known formats, also in zip and tar archives:", bold=True)
    for name in known:
        say(name, "  ")
