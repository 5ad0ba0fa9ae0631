"""``memoradb backup`` and ``memoradb restore``."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import wraps
from typing import TYPE_CHECKING, Any, Final

import click

import memoradb
from memoradb.core.clock import monotonic
from memoradb.core.text.printable import printable

from .options import DatabasePath, LocalPath, data_option, json_option, store_option

if TYPE_CHECKING:
    from memoradb.backup.api import Backup

QUIET_SECONDS: Final = 1.0
"""Work that ends sooner shows no progress."""


class _CreateByDefault(click.Group):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        is_named = not args or args[0] in (*self.commands, *ctx.help_option_names)
        if not is_named and args[0].isalpha() and not os.path.exists(args[0]):
            from difflib import get_close_matches

            # A slip would make a whole, perhaps unencrypted copy in a new folder of that name.
            meant = {name: f"backup {name}" for name in self.commands} | {"restore": "restore"}
            for name in get_close_matches(args[0], meant, 1, 0.8):
                ctx.fail(f"Did you mean `memoradb {meant[name]}`? To back up to a new folder, write ./{args[0]}.")
        return super().parse_args(ctx, args if is_named else ["create", *args])


def _with_target(command: Callable[..., None]) -> Callable[..., None]:
    """Give a command TARGET and the options for its key, and pass it the ``Backup``."""

    @click.argument("target")
    @click.option(
        "--key-file",
        type=LocalPath(),
        metavar="FILE",
        help="A file with the encryption key; or set MEMORADB_BACKUP_KEY.",
    )
    @click.option("--key-command", metavar="COMMAND", help="A shell command that prints the encryption key.")
    @wraps(command)
    def run(target: str, key_file: str | None, key_command: str | None, **others: Any) -> None:
        command(memoradb.Backup(target, key_file=key_file, key_command=key_command), **others)

    return run


@click.group(cls=_CreateByDefault, subcommand_metavar="[COMMAND] TARGET")
def backup() -> None:
    """Back up a database, even while it is in use.

    TARGET is a folder, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX. The default command is create.

    \b
    Examples:
      memoradb backup /mnt/disk/notes --data notes --keep 30d
      memoradb backup s3://bucket/notes --data notes --key-file backup.key
      memoradb backup verify /mnt/disk/notes --data notes
    """  # noqa: D301


@backup.command()
@_with_target
@store_option()
@click.option("--keep", help="Drop what is older than a duration (36h, 7d) or a number of backups.")
@json_option
def create(target: Backup, data: str | None, keep: str | None, as_json: bool) -> None:
    """Send what TARGET lacks or has lost. An interrupted backup continues."""
    from memoradb.core.host.own_store import directory
    from memoradb.sharing.holder import holder_of, is_member

    path = directory(data, make=False)
    is_in_use = False
    with suppress(OSError):  # the backup reports an unreadable directory
        is_in_use = holder_of(path) is not None
    with _progress("Backing up") as report:
        if is_in_use and is_member(path):  # its files may not yet say what is committed
            with memoradb.open(path) as database:
                done = database.backup(target, keep=keep, progress=report, gentle=True)
        else:
            done = target.update(path, keep=keep, progress=report, gentle=is_in_use)
    if data is None and not as_json:  # `query` has another default beside an import
        click.echo(printable(f"The database: {path}"))
    text = "Backed up to position {position} of {time}: sent {sent_bytes:,} bytes; the backup has {total_bytes:,}."
    _show(done, as_json, text)


@backup.command()
@_with_target
@data_option(False, "Also compare the state hash with that of this database.")
@json_option
def verify(target: Backup, data: str | None, as_json: bool) -> None:
    """Check a backup without restoring it. Exits with 1 on a problem."""
    with _progress("Verifying") as report:
        found = target.verify(data, progress=report)
    if found.ok or as_json:
        compared = "as in the database" if found.source_hash else "not compared with the database"
        text = "No problem found up to position {position} of {time}.\nState {state_hash}, " + f"{compared}."
        _show(found, as_json, text, ok=found.ok)
    else:
        click.echo(printable("\n".join(found.problems)))
    sys.exit(0 if found.ok else 1)


@backup.command()
@_with_target
@store_option()
@json_option
def repair(target: Backup, data: str | None, as_json: bool) -> None:
    """Read every object, and send the damaged ones again with what is new.

    It writes a new catalog if the manifests are lost, and drops old history that the database cannot send again.
    """
    from memoradb.core.host.own_store import directory

    with _progress("Repairing") as report:
        done = target.update(directory(data, make=False), progress=report, repair=True)
    _show(done, as_json, "Every object is intact up to position {position}: sent {sent_bytes:,} bytes.")


@backup.command()
@click.argument("target")
@store_option()
def forget(target: str, data: str | None) -> None:
    """Stop erasures from waiting for a TARGET that is gone for good. Nothing is deleted there."""
    from memoradb.backup.api import Backup
    from memoradb.core.host.own_store import directory

    (gone := Backup(target)).forget(directory(data, make=False))
    click.echo(printable(f"Erasures no longer wait for {gone.location}. What it holds stays there."))


@backup.command("list")
@_with_target
@json_option
def list_command(target: Backup, as_json: bool) -> None:
    """Show the positions and times that can be restored."""
    for span in target.list():
        first = "position {first_position} of {first_time}" if span.first_position else "the first commit"
        _show(span, as_json, "From " + first + " to position {last_position} of {last_time}")


@backup.command()
@_with_target
@click.option("--new-key-file", type=LocalPath(), metavar="FILE", help="A file with the new key.")
@click.option("--new-key-command", metavar="COMMAND", help="A shell command that prints the new key.")
def rekey(target: Backup, new_key_file: str | None, new_key_command: str | None) -> None:
    """Change the key of an encrypted backup, without copying it again."""
    from memoradb.backup.keys import read_key

    if (new_key_file is None) == (new_key_command is None):
        raise click.UsageError("Give either --new-key-file or --new-key-command.")
    target.change_key(read_key(None, new_key_file, new_key_command) or b"")
    click.echo("The key is changed.")


@click.command()
@_with_target
@click.argument("directory", type=DatabasePath())
@click.option("--to", metavar="TIME|POSITION", help="A log position, or an ISO time such as 2026-03-01T09:30Z.")
@click.option("--salvage", is_flag=True, help="For a damaged backup: do without older history and the questions.")
@json_option
def restore(target: Backup, directory: str, to: str | None, salvage: bool, as_json: bool) -> None:
    """Restore a backup into DIRECTORY, which must be new or empty.

    Without --to, it restores the latest state. `memoradb backup list TARGET` shows the others.
    """
    with _progress("Restoring") as report:
        done = target.restore(directory, to=to, salvage=salvage, progress=report)
    _show(done, as_json, "Restored {directory} to position {position} of {time}.")
    if done.users and not as_json:
        click.echo(printable(f"Users: {', '.join(done.users)}. Their tokens: {', '.join(done.tokens) or 'none'}."))
        click.echo("They have the passwords and rights of that moment. Revoke again what was revoked since.")
    if not as_json:
        click.echo(
            "If you had made tokens with `memoradb token add`, add them again: backups never have them.", err=True
        )
    if to is not None and not as_json:
        click.echo("Give this database a new backup target: a backup with later changes refuses it.", err=True)
    if done.lost_positions:
        click.echo(f"A manifest is lost, so {done.lost_positions:,} later positions could not be restored.", err=True)


def _show(result: Any, as_json: bool, template: str, **more: object) -> None:
    import json

    from memoradb.backup.api import fields_of

    fields = more | fields_of(result)
    shown = {name: "an empty database" if value is None else value for name, value in fields.items()}
    click.echo(json.dumps(fields, default=str) if as_json else printable(template.format(**shown)))


@contextmanager
def _progress(title: str) -> Iterator[Callable[[int, int], None]]:
    started, show = monotonic(), None

    def report(done_bytes: int, total_bytes: int) -> None:
        nonlocal show
        if total_bytes and monotonic() - started >= QUIET_SECONDS:
            from .progress import progress

            show = show or stack.enter_context(progress(title))
            show(f"{total_bytes / 1e6:,.1f} MB", min(1, done_bytes / total_bytes))

    with ExitStack() as stack:
        yield report
