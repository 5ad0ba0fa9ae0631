"""``memoradb encrypt`` and ``memoradb rekey``."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import click

from memoradb.core.text.printable import printable

from .options import LocalPath, store_option

if TYPE_CHECKING:
    from memoradb.core.encoding.keys import KeySource


def _key_options(prefix: str, which: str) -> Callable[[Any], Any]:
    file = click.option(f"--{prefix}key-file", type=LocalPath(), metavar="FILE", help=f"A file with {which}.")
    command = click.option(f"--{prefix}key-command", metavar="COMMAND", help=f"A shell command that prints {which}.")
    keyring = click.option(f"--{prefix}keyring", metavar="NAME", help=f"The system keyring's entry with {which}.")
    return lambda function: file(command(keyring(function)))


def _new_source(file: str | None, command: str | None, keyring: str | None) -> KeySource:
    from memoradb.core.encoding.keys import KeySource, from_keyring

    if keyring is not None and file is command is None:
        from_keyring(keyring, create=True)
    return KeySource(None, file, command, keyring)


def _closed_store(data: str | None) -> str:
    from memoradb.core.host.own_store import directory
    from memoradb.sharing.leaving import dismiss

    dismiss(path := directory(data))
    return path


@click.command()
@store_option()
@_key_options("", "the key")
def encrypt(data: str | None, key_file: str | None, key_command: str | None, keyring: str | None) -> None:
    """Encrypt a closed store with its history, or create an encrypted one.

    Your home directory remembers where the key is, so hooks, assistants and commands need no option. For a store that
    is encrypted already, only that is noted. A missing keyring entry gets a random key. After an interruption, run the
    command again. Sync with a target that has no key stops until you allow it.
    """
    from memoradb.storage.disk.vfs import RealVfs
    from memoradb.storage.opening import encrypting

    from .copies import copies_of

    path = _closed_store(data)
    source = _new_source(key_file, key_command, keyring)
    if encrypting.encrypt(RealVfs(), path, source):
        click.echo(printable(f"{path} is encrypted. Keep a copy of the key elsewhere: nothing can be read without it."))
        click.echo("Exports, backups that are not continued, and freed blocks of the disk may still hold plain text.")
        for copy in copies_of(path):
            if copy["kind"] != "sync target":  # those without a key are named below
                click.echo(printable(f"This copy stays as it is: {copy['kind']} {copy['name']}"))
    else:
        click.echo(printable(f"{path} is already encrypted with this key."))
    _ask_about_sync(path, source)


def _ask_about_sync(path: str, source: KeySource) -> None:
    """Name each target without a key. Rounds refuse it until the person agrees."""
    import memoradb
    from memoradb.sharing.holder import is_member

    if is_member(path):  # it cannot sync, nor be opened here
        return
    with memoradb.open(path, key=source.read()) as database:
        for status in database.sync.status():
            if status.encrypted or status.receive_only:
                continue
            click.echo(printable(f"This store syncs with {status.target}, which holds its memories as plain text."))
            if status.error is None:
                continue
            if sys.stdin.isatty() and click.confirm("Go on sending plain text there?"):
                database.sync.join(status.target, plain=True)
            else:
                click.echo(printable(f"Sync has stopped. {status.error}"))


@click.command()
@store_option()
@_key_options("", "the present key")
@_key_options("new-", "the new key")
@click.option("--data-key", is_flag=True, help="Also replace the data key, which rewrites every file.")
def rekey(data: str | None, data_key: bool, **keys: str | None) -> None:
    """Change the key of a closed, encrypted store.

    Your key only wraps the data key, so this takes a moment. If someone may have had both the old key and a copy of the
    store, add --data-key. After an interruption, run the command again.
    """
    from memoradb.core.encoding.keys import KeySource
    from memoradb.storage.disk.vfs import RealVfs
    from memoradb.storage.opening import encrypting

    new = _new_source(keys["new_key_file"], keys["new_key_command"], keys["new_keyring"])
    if not new and not data_key:
        raise click.UsageError("Give --new-key-file, --new-key-command, --new-keyring or --data-key.")
    old = KeySource(None, keys["key_file"], keys["key_command"], keys["keyring"])
    encrypting.rekey(RealVfs(), _closed_store(data), old, new, data_key)
    click.echo("The key is changed. Backups need the old key until they are continued.")
