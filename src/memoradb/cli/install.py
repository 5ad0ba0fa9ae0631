"""``memoradb install``: show the changes to assistants' files, ask, and apply them."""

from __future__ import annotations

import difflib
import json
import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import click

from memoradb.assistants.install import NAME, files
from memoradb.assistants.install.clients import Client, clients
from memoradb.assistants.install.launch import Launch, this_program
from memoradb.core.printable import printable
from memoradb.sharing.store import VARIABLE


def run(names: tuple[str, ...], data: str | None, capture: bool, remove: bool, yes: bool, dry_run: bool) -> bool:
    """Install into the named clients, or all that are present. Return whether every file could be edited."""
    data = data or os.environ.get(VARIABLE)  # clients do not pass the variable on
    launch = Launch(this_program(), ["--data", os.path.abspath(os.path.expanduser(data))] if data else [], capture)
    chosen = _choose(names, launch, remove)
    refused: list[files.File] = []

    def attempt(client: Client, step: Callable[[files.File, bool], bool]) -> bool:
        """Run a step on each file of a client, and return whether one of them changes."""
        changes = False
        for file in [file for file in client.files if file not in refused]:
            try:
                if client.files[0] in refused and not remove and file.installed(None, None):
                    raise ValueError("the server must be added first")
                changes |= step(file, remove)
            except (ValueError, OSError) as error:
                refused.append(file)
                _explain(file, error, remove)
        return changes

    pending = {name: client for name, client in chosen.items() if attempt(client, _show)}
    if not pending:
        click.echo("Nothing was changed." if refused or remove else f"Up to date: {', '.join(chosen)}.")
        return not refused
    if not remove and _is_temporary(Path(launch.program[0])):
        click.echo(f"Warning: {launch.program[0]} is in a temporary folder, and assistants need it to stay.", err=True)
    if not dry_run:
        if not yes:
            _confirm(f"Change these files of {', '.join(pending)}?")
        for name, client in pending.items():
            if attempt(client, files.apply):
                click.echo(f"{name}: removed." if remove else f"{name}: installed; restart it. {client.note}".strip())
        if files.backups().exists():
            click.echo(f"Backups are in {files.backups()}.")
    return not refused


def _choose(names: tuple[str, ...], launch: Launch, remove: bool) -> dict[str, Client]:
    known = clients(launch)
    unknown = [name for name in names if name not in known]
    chosen = names or [name for name, client in known.items() if remove or client.is_present]
    if unknown or not chosen:
        problem = f"Unknown client: {printable(unknown[0])}." if unknown else "No assistant was found."
        entry = json.dumps({"mcpServers": {NAME: {"command": launch.server[0], "args": launch.server[1:]}}}, indent=2)
        advice = "" if remove else f"\nFor another client, paste this into its MCP settings:\n{entry}"
        raise click.ClickException(f"{problem} Name one of {', '.join(known)}.{advice}")
    return {name: known[name] for name in chosen}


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


def _confirm(question: str) -> None:
    if not sys.stdin.isatty():
        raise click.ClickException("Nothing was changed: there is no terminal to ask on. Pass --yes to go ahead.")
    click.confirm(question, abort=True)


def _is_temporary(program: Path) -> bool:
    """Return whether a program is in the temporary folder, or in a cache such as that of uvx."""
    return program.is_relative_to(tempfile.gettempdir()) or bool({".cache", "cache", "Caches"} & set(program.parts))
