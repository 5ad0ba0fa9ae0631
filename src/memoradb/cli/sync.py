"""``memoradb sync``."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import click
import msgspec

from memoradb.core.host.own_store import directory
from memoradb.core.text.printable import printable

from .options import LocalPath, json_option, store_option
from .target import opened

if TYPE_CHECKING:
    from memoradb.sync.api import Round, Sync

    from .target import Target

_HAS_UNDECIDED = "MATCH (m:Memory) WHERE m.undecided IS NOT NULL RETURN count(*) > 0"


class _RunByDefault(click.Group):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        is_named = args and (args[0] in ctx.help_option_names or not args[0].startswith("-"))
        return super().parse_args(ctx, args if is_named else ["run", *args])


@click.group(cls=_RunByDefault, subcommand_metavar="[COMMAND]")
def sync() -> None:
    """Keep one memory on several machines.

    TARGET is a folder that a file service carries, or an address like s3://BUCKET/PREFIX. The default command is run.

    \b
    Examples:
      memoradb sync init ~/Dropbox/memory --key-file ~/sync.key    on the first machine
      memoradb sync join ~/Dropbox/memory --key-file ~/sync.key    on each other one
      memoradb sync status
    """  # noqa: D301


def _entering(command: Callable[..., None]) -> Any:
    for option in (
        json_option,
        store_option(),
        click.option("--plain", is_flag=True, help="Let an encrypted store use a target without a key."),
        click.option("--name", help="What the other machines call this one. Defaults to the host name."),
        click.option(
            "--key-file",
            type=LocalPath(),
            metavar="FILE",
            help="A file with the key that encrypts the target. Keep it there.",
        ),
        click.option(
            "--space",
            "spaces",
            multiple=True,
            callback=lambda _context, _option, names: names or None,
            help="Sync only this space. May be repeated.",
        ),
        click.argument("target"),
    ):
        command = option(command)
    return command


def _tell_of_readers(data: str | None) -> None:
    """Say that colleagues will read what the installed assistants capture, if that goes into a space that syncs."""
    from memoradb.assistants.install.choices import Installation  # other commands need not load these

    from .install_store import Store

    installation, here = Installation(), os.path.realpath(directory(data))
    spaces: set[str] = set()
    for chosen in installation.choices.values():
        if chosen.captures and chosen.access.directory and os.path.realpath(chosen.access.directory) == here:
            spaces.update(chosen.access.spaces[:1])
    for space in sorted(spaces):
        Store(here, space=space).tell_of_readers(installation.name)


@sync.command()
@_entering
def init(target: str, data: str | None, as_json: bool, **options: Any) -> None:
    """Begin a group in an empty TARGET, and send the memories."""
    _round(data, as_json, lambda sync: sync.init(target, **options), creates=True)
    if not as_json:
        _tell_of_readers(data)
        key = " with the same --key-file" if options["key_file"] else ""
        click.echo(f"On each other machine, run `memoradb sync join` on this target{key}.")


@sync.command()
@_entering
@click.option("--receive-only", is_flag=True, help="Never write to the target.")
def join(target: str, data: str | None, as_json: bool, **options: Any) -> None:
    """Join the group in TARGET, and merge its memories with those here.

    Join again if the target or the key file has moved.
    """
    _round(data, as_json, lambda sync: sync.join(target, **options), creates=True, lists_folders=True)
    if not as_json:
        _tell_of_readers(data)
    if options["receive_only"] and not as_json:
        click.echo("This machine follows erasures but cannot confirm them, so only its own receipts speak for it.")


@sync.command()
@store_option()
@click.option("--allow-deleting", is_flag=True, help="Follow another machine even if it has removed most memories.")
@json_option
def run(data: str | None, allow_deleting: bool, as_json: bool) -> None:
    """Run a round with each target now. A process that keeps the store open does so by itself."""
    _round(data, as_json, lambda sync: sync.run(allow_deleting=allow_deleting))


@sync.command()
@store_option()
@json_option
def repair(data: str | None, as_json: bool) -> None:
    """Read every file of each target, replace the damaged ones, and fill an emptied target again."""
    _round(data, as_json, lambda sync: sync.repair())


@sync.command()
@click.argument("target")
@click.option(
    "--key-file", type=LocalPath(), metavar="FILE", required=True, help="A file with the new key. Keep it there."
)
@store_option()
@json_option
def rekey(target: str, key_file: str, data: str | None, as_json: bool) -> None:
    """Add a key to TARGET, or change it. All files are rewritten, and the old key opens none of them."""
    _round(data, as_json, lambda sync: sync.rekey(target, key_file))
    if not as_json:
        click.echo("On each other machine, run `memoradb sync join` on this target with the new --key-file.")
        click.echo("If one is lost, run `memoradb status --give-up NAME`, so that erasures do not wait for it.")


@sync.command()
@store_option()
@json_option
def status(data: str | None, as_json: bool) -> None:
    """Show the targets, and when each machine was last heard. Exits with 1 if the latest round failed."""
    with opened(data, None, None, creates=False) as database:
        found = database.sync.status()
    lines: list[str] = []
    for one in found:
        spaces = "all spaces" if one.spaces is None else ", ".join(name or "the default space" for name in one.spaces)
        traits = [spaces, "encrypted" if one.encrypted else "not encrypted", *["receive only"] * one.receive_only]
        lines += [f"{one.target} ({'; '.join(traits)})", f"  {one.name}: this machine"]
        lines += [f"  {name}: last heard {time.astimezone():%Y-%m-%d %H:%M}" for name, time in one.machines.items()]
        lines += [f"  The latest round failed: {one.error}"] if one.error else []
    text = "\n".join(lines) or "This store syncs with nothing. `memoradb sync init TARGET` begins."
    click.echo(msgspec.json.encode(found) if as_json else printable(text))
    sys.exit(1 if any(one.error for one in found) else 0)


@sync.command()
@click.argument("target")
@store_option()
def leave(target: str, data: str | None) -> None:
    """Stop syncing with TARGET. The memories stay, here and there."""
    with opened(data, None, None, creates=False) as database:
        database.sync.leave(target)
    click.echo(printable(f"This store no longer syncs with {target}. What the target holds stays there."))


def _missing_folders(database: Target) -> str:
    """Return the lines on the projects whose memories do not apply on this machine."""
    from memoradb.exchange.missing_folders import MISSING_FOLDERS, repairs

    from .memory_output import same_store

    commands = [f"\n  {printable(command + same_store(), keep='')}" for command in repairs(database)]
    return f"\n{MISSING_FOLDERS.capitalize()}:{''.join(commands)}" if commands else ""


def _round(
    data: str | None,
    as_json: bool,
    work: Callable[[Sync], Round],
    *,
    creates: bool = False,
    lists_folders: bool = False,
) -> None:
    with opened(data, None, None, creates=creates) as database:
        done = work(database.sync)
        cases = database.memory.review(limit=1).cases if database.execute(_HAS_UNDECIDED).value() else []
        question = next((case.why for case in cases if case.kind == "deleted"), None)
        if question and sys.stdin.isatty() and click.confirm(f"{question} Delete them here too?", err=True):
            done += database.sync.run(allow_deleting=True)
            question = None
        folders = _missing_folders(database) if lists_folders and not as_json else ""
    text = f"Changes: {done.sent:,} sent, {done.received:,} received."
    if question:
        text += (
            f"\n{question}\nDecide in `memoradb memory review`, or remove them with `memoradb sync --allow-deleting`."
        )
    if done.conflicts:
        text += f"\nConflicts: {done.conflicts:,}. `memoradb memory review` shows them."
    if done.waiting:
        text += f"\nFiles that wait: {done.waiting:,}. They are incomplete, or follow one that has not arrived."
        text += "\nIf that lasts, run `memoradb sync repair` on the other machines."
    click.echo(msgspec.json.encode(done) if as_json else text + folders)
