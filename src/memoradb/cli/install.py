"""``memoradb install``: show the changes to assistants' files, ask, and apply them."""

from __future__ import annotations

import difflib
import json
import os
import sys
import tempfile
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import Final

import click

import memoradb
from memoradb.assistants.hook import following
from memoradb.assistants.install import NAME, files
from memoradb.assistants.install.clients import Client, clients
from memoradb.assistants.install.language import proposed_model
from memoradb.assistants.install.launch import Launch, access_warning, this_program
from memoradb.core.errors import AuthenticationError, MemoraDBError
from memoradb.core.extras import extra_hint
from memoradb.core.printable import printable
from memoradb.exchange import history
from memoradb.memory.transfer.assistant_homes import Homes
from memoradb.server.client.assistant import Remote
from memoradb.server.hook.events import Scope
from memoradb.sharing.store import VARIABLE, own_store

from .options import space_words

TRY: Final = """Restart your assistants. Then try it: say "Remember that I am allergic to peanuts", and in a new
session ask "What am I allergic to?". If that fails, `memoradb doctor` says why."""
MODELS: Final = """Without a model, recall needs a word that the question and the memory share.
These models find by meaning too, and run on this machine:
  english       the better one for English; downloads 90 MB from huggingface.co, once
  multilingual  for 50 languages; downloads 480 MB
  none          downloads nothing"""


def run(
    names: tuple[str, ...],
    data: str | None,
    capture: bool,
    scope: Scope,
    imports: bool | None,
    model: str | None,
    remove: bool,
    yes: bool,
    dry_run: bool,
    remote: Remote | None = None,
    spaces: tuple[str, ...] = (),
    read_spaces: tuple[str, ...] = (),
    follow: bool | None = None,
) -> bool:
    """Install into the named clients, or all that are present. Return whether every step succeeded."""
    if remote and not remove:
        _check_server(remote, model)
    data = None if remote else data or os.environ.get(VARIABLE)  # clients do not pass the variable on
    capturing = ["--capture", *_paths("--only", *scope.only), *_paths("--except", *scope.excepted)]
    where = remote.options if remote else _paths("--data", data) if data else []
    bound = [word for pair in space_words(spaces, read_spaces) for word in pair]
    launch = Launch(this_program(), [*where, *bound], capturing if capture else [])
    chosen = _choose(names, launch, remove)
    done, is_complete = _edit(chosen, launch, remove, yes, dry_run)
    if remove and not dry_run and not any(client.is_installed for client in clients(launch).values()):
        following.withdraw_all()
    if not (remove or dry_run):
        if not remote:
            _set_zone(data and launch.options[1])
        if (imports or (done and imports is None)) and (spaces or not read_spaces):
            is_complete &= _offer_import(data and launch.options[1], scope, imports, yes, remote, *spaces[:1])
        if spaces or not read_spaces:
            store = launch.options[1] if data else own_store()
            consent = following.Consent(store, remote, spaces[0] if spaces else "", scope)
            is_complete &= _offer_following(consent, follow, yes, is_new=bool(done))
        if (model or done) and not remote:
            is_complete &= _offer_model(data and launch.options[1], model, yes)
        if done:
            click.echo("\n".join([*(f"{name}: {chosen[name].note}" for name in done if chosen[name].note), TRY]))
    return is_complete


def _check_server(remote: Remote, model: str | None) -> None:
    """Connect as the assistants will: without this shell's MEMORADB_TOKEN, which they do not pass on."""
    if model not in (None, "none"):
        raise click.UsageError("A server's model is chosen on its machine, with `memoradb memory reembed`.")
    try:
        with remote.connect() as database:
            database.execute("RETURN 1")
    except AuthenticationError as error:
        error.hint = "Put your token in a file that only you can read, and give --token-file FILE."
        raise


def _edit(chosen: dict[str, Client], launch: Launch, remove: bool, yes: bool, dry_run: bool) -> tuple[list[str], bool]:
    """Change the clients' files. Return the clients that were changed, and whether no file was refused."""
    refused: list[files.File] = []

    def attempt(client: Client, step: Callable[[files.File, bool], bool]) -> list[Path]:
        """Run a step on each file of a client, and return those that change."""
        changed = list[Path]()
        for file in [file for file in client.files if file not in refused]:
            try:
                if client.files[0] in refused and not remove and file.installed(None, None):
                    raise ValueError("the server must be added first")
                changed += [file.path] * step(file, remove)
            except (ValueError, OSError) as error:
                refused.append(file)
                _explain(file, error, remove)
        return changed

    pending = {name: paths for name, one in chosen.items() if (paths := attempt(one, _show if dry_run else _changes))}
    if not pending:
        click.echo("Nothing was changed." if refused or remove else f"Up to date: {', '.join(chosen)}.")
        return [], not refused
    if not remove and _is_temporary(Path(launch.program[0])):
        click.echo(f"Warning: {launch.program[0]} is in a temporary folder, and assistants need it to stay.", err=True)
    if not remove and (warning := access_warning(launch.server)):
        click.echo(printable(f"Warning: {warning}"), err=True)
    if dry_run:
        return [], not refused
    for name, paths in pending.items():
        click.echo(printable(f"{name:<{max(map(len, pending))}}  {', '.join(map(files.shown, paths))}"))
    if not yes:
        _confirm("Change these files? (--dry-run shows how.)")
    for name in pending:
        attempt(chosen[name], files.apply)
    if done := [name for name in pending if not any(file in refused for file in chosen[name].files)]:
        backups = files.shown(files.backups())
        click.echo(printable(f"{'Removed' if remove else 'Installed'}: {', '.join(done)}. Backups are in {backups}."))
        if remove:
            click.echo("Your memories stay. `memoradb stop` ends what is still running.")
    return done, not refused


def _set_zone(data: str | None) -> None:
    """Give the store the machine's time zone. The user's own store takes it by itself when it is made."""
    from memoradb.memory.local_time import machine_zone, set_zone

    if (zone := machine_zone()) and (data or os.path.exists(own_store())):
        try:
            with memoradb.open(data or own_store()) as database:
                set_zone(database.execute, zone)
        except (memoradb.MemoraDBError, OSError) as error:
            click.echo(printable(f"The store's time zone was not set to {zone}: {error}"), err=True)


def _offer_import(
    data: str | None, scope: Scope, imports: bool | None, yes: bool, remote: Remote | None, space: str = ""
) -> bool:
    """Import the assistants' history if the user wants that. Return False if nothing could be read."""
    if not (found := history.found()):
        return True
    if imports is None:
        click.echo(printable(f"Earlier sessions and memory files are in {', '.join(map(files.shown, found))}."))
        if yes or not click.confirm("Import them, each into its project?"):
            click.echo("To import them later, run `memoradb install --import` with the same options.")
            return True
    from . import memory_import  # loads the engine

    where = {"url": remote.url, "token": remote.token()} if remote else {"data": data}
    click.get_current_context().meta["memoradb.ca_file"] = remote and remote.ca_file
    try:
        click.get_current_context().invoke(
            memory_import.command, paths=found, has_folder=scope.has, space=space or None, **where
        )
    except SystemExit as end:  # the report has said what was skipped
        return end.code != 1
    return True


def _offer_following(consent: following.Consent, follow: bool | None, yes: bool, is_new: bool) -> bool:
    """Follow the assistants' own files if the user wants that, or has agreed before. Return False if reading fails."""
    if follow is None and not consent.is_given:
        if not (homes := [files.shown(home) for home in Homes.here() if home.is_dir()]):
            return True
        if yes or not sys.stdin.isatty():
            if is_new and Homes.here().files():
                click.echo("To share what one assistant saves in its own memory files with the others, pass --follow.")
            return True
        click.echo(printable(f"Assistants keep instructions and memories of their own in {', '.join(homes)}."))
        follow = click.confirm("Read those files whenever they change, so that all assistants know them?")
    if follow is False:
        consent.withdraw()
        return True
    try:
        consent.give()
        report = following.follow(consent.listed)
    except (MemoraDBError, OSError) as error:
        click.echo(printable(f"The assistants' memory files were not read: {error}"), err=True)
        return False
    for what, remark in report.failed.items():
        click.echo(printable(f"Not read: {what} ({', '.join(remark.examples)})."), err=True)
    click.echo("The assistants' memory files are followed, and never edited. --no-follow stops that.")
    return True


def _offer_model(data: str | None, model: str | None, yes: bool) -> bool:
    """Set up an embedding model if the user wants one. Return False if the chosen one fails."""
    from . import reembed

    try:
        if model is None:
            has_extra = all(map(find_spec, ("huggingface_hub", "tokenizers")))
            if has_extra and reembed.has_model(data):
                return True
            if yes or not has_extra:
                click.echo(f"To recall by meaning too, pass --model {proposed_model()}.")
                if not has_extra:
                    click.echo(extra_hint("embed"))
                return True
            click.echo(MODELS)
            model = click.prompt("Model", proposed_model(), type=click.Choice(["english", "multilingual", "none"]))
            if model == "none":
                return True
        click.get_current_context().invoke(reembed.command, model=model, data=data)
    except (MemoraDBError, click.ClickException) as error:
        advice = f"The assistants work without it. To try again, pass --model {model or proposed_model()}."
        click.echo(printable(f"The model is not set up: {error.message}\n{advice}"), err=True)
        return model is None  # none was asked for; `doctor` tells of a store that does not open
    return True


def _paths(option: str, *paths: str) -> list[str]:
    return [word for path in paths for word in (option, os.path.abspath(os.path.expanduser(path)))]


def _choose(names: tuple[str, ...], launch: Launch, remove: bool) -> dict[str, Client]:
    known = clients(launch)
    unknown = [name for name in names if name not in known]
    chosen = names or [name for name, client in known.items() if remove or client.is_present]
    if unknown or not chosen:
        problem = f"Unknown client: {printable(unknown[0])}." if unknown else "No assistant was found."
        entry = json.dumps({"mcpServers": {NAME: {"command": launch.server[0], "args": launch.server[1:]}}}, indent=2)
        advice = "" if remove else f"\nFor another client, paste this into its MCP settings:\n{entry}"
        raise click.ClickException(f"{problem} Name one of {', '.join(known)}.{advice}")
    # VS Code and Copilot CLI share the hooks' file, which goes with the last of the two.
    kept = [
        file for name, one in known.items() if remove and name not in chosen and one.is_installed for file in one.files
    ]
    return {
        name: known[name]._replace(files=[file for file in known[name].files if file not in kept]) for name in chosen
    }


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


def _confirm(question: str) -> None:
    sys.stdout.flush()  # in a pipe, the plan would otherwise follow the refusal
    if not sys.stdin.isatty():
        raise click.ClickException("Nothing was changed: there is no terminal to ask on. Pass --yes to go ahead.")
    click.confirm(question, abort=True)


def _is_temporary(program: Path) -> bool:
    """Return whether a program is in the temporary folder, or in a cache such as that of uvx."""
    return program.is_relative_to(tempfile.gettempdir()) or bool({".cache", "cache", "Caches"} & set(program.parts))
