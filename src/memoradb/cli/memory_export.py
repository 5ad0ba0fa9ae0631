"""``memoradb memory export``: write memories as JSON Lines or Markdown."""

from __future__ import annotations

import os
import sys
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, nullcontext
from pathlib import Path

import click

from memoradb.backup.keys import read_key
from memoradb.bulk.export.graph_export import writing
from memoradb.core.errors import NotLeader
from memoradb.database import Database
from memoradb.exchange import json_lines
from memoradb.exchange.editing import entries
from memoradb.exchange.markdown import Entry, render
from memoradb.exchange.markdown_files import write_file, write_folder
from memoradb.exchange.report import Remarks
from memoradb.exchange.sealed import sealing
from memoradb.memory.operations.transfer import omissions
from memoradb.transaction import Transaction

from .options import LocalPath, target_options
from .target import opened


@click.command("export")
@click.argument("path", default="-", type=LocalPath(allow_dash=True))
@click.option(
    "--format",
    "form",
    type=click.Choice(["jsonl", "markdown"]),
    help="By default markdown if PATH is a folder or ends in .md or a slash, and otherwise jsonl.",
)
@click.option("--force", is_flag=True, help="Replace an existing file.")
@click.option("--space", "spaces", multiple=True, help="Export only this space, without the store's review policy.")
@click.option("--with-hidden", is_flag=True, help="Also export what was not to be kept. It stays withheld from models.")
@click.option("--key-file", type=LocalPath(), metavar="FILE", help="Encrypt the export with the key in this file.")
@target_options
def command(
    path: str,
    form: str | None,
    force: bool,
    spaces: tuple[str, ...],
    with_hidden: bool,
    key_file: str | None,
    data: str | None,
    url: str | None,
    token: str | None,
) -> None:
    """Export the memories of all spaces, or of some.

    JSON Lines has all memories with their ids and relationships, for `memory import`. Markdown has the current ones,
    for `memory edit`. Both leave out what was not to be kept. Without PATH, the export goes to standard output.
    """
    if path != "-" and os.path.isfile(path) and not force:
        raise click.ClickException(f"{path} exists. Give --force to replace it.")
    if form is None and (os.path.isdir(path) or path.lower().endswith((".md", "/", os.sep))):
        form = "markdown"
    skipped, key = Remarks(), None if key_file is None else read_key(file=key_file)
    if key and (form == "markdown" or (path == "-" and sys.stdout.isatty())):
        raise click.UsageError("An encrypted export is a file for `memory import`. Give a PATH such as notes.sealed.")
    if with_hidden and form == "markdown":
        raise click.UsageError("Markdown has only the memories in use. With --with-hidden, export JSON Lines.")
    with _snapshots(data, url, token, spaces) as (snapshot, unrestricted):
        if form == "markdown":
            left_out = {marks["node"].get("id") for marks in unrestricted.memory.run(omissions, {}).marks}
            current = [entry for entry in entries(snapshot) if entry.id not in left_out]
            count = len(current)
            _write_markdown(path, current)
        else:
            with (
                nullcontext(sys.stdout.buffer) if path == "-" else writing(path) as file,
                sealing(file, key) if key else nullcontext(file) as plain,
            ):
                count = json_lines.write(snapshot, plain, skipped, not spaces, unrestricted, with_hidden=with_hidden)
    click.echo(f"Memories exported: {count:,}", err=True)
    for what, remark in skipped.items():
        how = (
            "--with-hidden exports them" if what == json_lines.NOT_KEPT else "`memoradb export` writes the whole graph"
        )
        click.echo(f"Skipped {what} ({remark.count:,}); {how}.", err=True)


@contextmanager
def _snapshots(
    data: str | None, url: str | None, token: str | None, spaces: tuple[str, ...]
) -> Generator[tuple[Transaction | Database, Transaction | Database]]:
    """Yield a view of the chosen spaces, and one of all spaces that is no older."""

    def chosen(db: Database) -> Database:
        return db.restricted(read_spaces=spaces) if spaces else db

    with ExitStack() as stack:
        try:
            db = stack.enter_context(opened(data, url, token, creates=False))
            snapshot = chosen(db).begin(isolation="snapshot")
            stack.callback(snapshot.rollback)
            unrestricted = db.begin(isolation="snapshot")
            stack.callback(unrestricted.rollback)
        except NotLeader:
            click.echo("The cluster has no majority. Exporting what this member has, which may be old.", err=True)
        else:
            yield snapshot, unrestricted
            return
    # A transaction needs a leader. But without one the graph does not change, so statements see one state too.
    with opened(data, url, token, read="stale", creates=False) as db:
        db.execute("RETURN 1")  # gives a client its first bookmark
        position = db.bookmark
        yield chosen(db), db
        if db.bookmark != position:
            raise click.ClickException("The cluster has changed during the export. Run it again.")


def _write_markdown(path: str, current: list[Entry]) -> None:
    if path == "-":
        sys.stdout.buffer.writelines(piece.encode() for piece in render(current))
        return
    try:
        (write_file if path.lower().endswith(".md") else write_folder)(Path(path), current)
    except OSError as error:
        raise click.ClickException(f"{path} cannot be written: {error.strerror}.") from None
