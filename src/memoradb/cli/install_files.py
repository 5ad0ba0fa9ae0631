"""The part of ``memoradb install`` that shows and makes the changes to assistants' files."""

from __future__ import annotations

import difflib
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path

import click

from memoradb.clients.setup import NAME, files
from memoradb.clients.setup.client import Client
from memoradb.clients.setup.entries import SlotTaken
from memoradb.clients.setup.launch import Launch, access_warning
from memoradb.core.text.printable import printable


class Edits:
    """The changes to some clients' files. A file that cannot be edited is explained once, and then left alone."""

    def __init__(self, chosen: dict[str, Client], remove: bool) -> None:
        self._chosen, self._remove = chosen, remove
        self._refused: list[files.File] = []
        self._pending: dict[str, list[Path]] = {}

    @property
    def is_complete(self) -> bool:
        """Whether no file was refused."""
        return not self._refused

    def plan(self, launches: Iterable[Launch], shows_lines: bool) -> list[str]:
        """Return the clients whose files would change, and print the warnings that concern them."""
        for name, client in self._chosen.items():
            if paths := self._attempt(client, _show if shows_lines else _changes):
                self._pending[name] = paths
        if not self._pending:
            is_up_to_date = self.is_complete and not self._remove
            click.echo(f"Up to date: {', '.join(self._chosen)}." if is_up_to_date else "Nothing was changed.")
        elif not self._remove:
            for warning in dict.fromkeys(warning for launch in launches for warning in _warnings(launch)):
                click.echo(printable(f"Warning: {warning}"), err=True)
        return list(self._pending)

    def listing(self) -> str:
        """Return a line for each planned client, with its files."""
        width = max(map(len, self._pending))
        lines = (f"{name:<{width}}  {', '.join(map(files.shown, paths))}" for name, paths in self._pending.items())
        return "\n".join(lines)

    def apply(self) -> list[str]:
        """Make the planned changes. Return the clients that have all of theirs."""
        done = list[str]()
        for name in self._pending:
            client = self._chosen[name]
            self._attempt(client, files.apply)
            if not any(file in self._refused for file in client.files):
                done.append(name)
        if done:
            verb, backups = "Removed" if self._remove else "Installed", files.shown(files.backups())
            click.echo(printable(f"{verb}: {', '.join(done)}. Backups are in {backups}."))
        return done

    def _attempt(self, client: Client, step: Callable[[files.File, bool], bool]) -> list[Path]:
        """Run a step on each file of a client, and return those that change."""
        changed = list[Path]()
        for file in [file for file in client.files if file not in self._refused]:
            try:
                if client.files[0] in self._refused and not self._remove and file.installed(None, None):
                    raise ValueError("the server must be added first")
                if step(file, self._remove):
                    changed.append(file.path)
            except SlotTaken as error:  # the other files would be of no use
                self._refused += client.files
                click.echo(printable(f"Cannot edit {file.path}: {error}. Turn that off, and try again."), err=True)
                return []
            except (ValueError, OSError) as error:
                self._refused.append(file)
                _explain(file, error, self._remove)
        return changed


def _warnings(launch: Launch) -> list[str]:
    found = list[str]()
    if _is_temporary(Path(program := launch.program[0])):
        found.append(f"{program} is in a temporary folder, and assistants need it to stay.")
    if warning := access_warning(launch.server):
        found.append(warning)
    return found


def _changes(file: files.File, remove: bool) -> bool:
    before, after = files.plan(file, remove)
    return before != after


def _show(file: files.File, remove: bool) -> bool:
    """Print a file's diff, with little context since other entries may hold keys. Return whether there is one."""
    before, after = files.plan(file, remove)
    old, new = ((text or "").removeprefix(files.BOM).splitlines() for text in (before, after))
    source, target = ("(no file)" if text is None else str(file.path) for text in (before, after))
    for line in difflib.unified_diff(old, new, source, target, n=1, lineterm=""):
        click.secho(printable(line), fg={"+": "green", "-": "red"}.get(line[0]))
    return before != after


def _explain(file: files.File, error: Exception, remove: bool) -> None:
    text = None if remove else file.installed(None, None)
    advice = f"add this by hand:\n{text.removeprefix(files.BOM)}" if text else f"remove any {NAME} entries by hand."
    click.echo(printable(f"Cannot edit {file.path}: {error}.\nFix that and try again, or {advice}"), err=True)


def _is_temporary(program: Path) -> bool:
    """Return whether a program is in the temporary folder, or in a cache such as that of uvx."""
    return program.is_relative_to(tempfile.gettempdir()) or bool({".cache", "cache", "Caches"} & set(program.parts))
