"""``memoradb install``: ask everything, then act, and say what is on.

Nothing is written before the last answer, so a terminal that is closed at a question leaves no trace. What stays of
an earlier installation is decided in ``assistants.install.choices``. The questions are in ``install_questions``.
``install_files`` changes the assistants' files, and ``install_store`` sets up the store.
"""

from __future__ import annotations

import compileall
import json
import os
import shlex
from collections.abc import Iterable
from pathlib import Path
from typing import Final

import click

from memoradb.assistants.hook import following
from memoradb.assistants.install.choices import Access, Choices, Given, Installation
from memoradb.assistants.install.clients import clients
from memoradb.clients.setup import NAME
from memoradb.clients.setup.client import Client
from memoradb.clients.setup.files import shown
from memoradb.clients.setup.launch import Launch, this_program
from memoradb.core.errors import AuthenticationError
from memoradb.core.host.capture_scope import Scope, absolute
from memoradb.core.host.hook_folder import CAPTURED_AT, HookFolder
from memoradb.core.host.own_store import remote_store
from memoradb.core.text.printable import printable
from memoradb.memory.transfer.assistant_homes import Homes
from memoradb.server.client.assistant import Remote
from memoradb.server.hook.notes import drop_excluded
from memoradb.server.hook.starts import start_anew

from .install_files import Edits
from .install_questions import Questions, history_sources
from .install_store import Store

TRY: Final = """Restart your assistants. Then try it: say "Remember that I am allergic to peanuts", and in a new
session in the same folder ask "What am I allergic to?". If that fails, `memoradb doctor` says why."""
TRY_READING: Final = """Restart your assistants. They may only read, so try it with a question about what is stored.
If that fails, `memoradb doctor` says why."""


def given_by(
    data: str | None,
    remote: Remote | None,
    spaces: tuple[str, ...],
    read_spaces: tuple[str, ...],
    capture: bool | None,
    only: tuple[str, ...],
    excepted: tuple[str, ...],
    no_only: bool,
    no_except: tuple[str, ...],
    reset: bool,
    name: str | None,
) -> Given:
    """Return the options that are kept for each assistant, with absolute paths."""
    return Given(
        Access(data and os.path.abspath(data), remote, spaces, read_spaces),
        capture,
        only=tuple(map(absolute, only)),
        excepted=tuple(map(absolute, excepted)),
        no_only=no_only,
        no_except=tuple(map(absolute, no_except)),
        reset=reset,
        name=name,
    )


def run(
    names: tuple[str, ...],
    given: Given,
    imports: bool | None,
    follow: bool | None,
    model: str | None,
    remove: bool,
    yes: bool,
    dry_run: bool,
) -> bool:
    """Install into the named clients, or all that are present. Return whether every step succeeded."""
    program, installation = this_program(), Installation()
    launch = Launch(program, given.access.options, [])
    questions = Questions(yes, dry_run)
    if remove:
        return _remove(names, launch, installation, questions, dry_run)

    found = _choose(names, launch, remove=False)
    choices = _choices_after(given, found, installation)
    if not choices:
        return False
    scope = installation.scope(choices)
    store_of = {name: _store(chosen.access, scope) for name, chosen in choices.items()}
    stores = _distinct(store_of.values())
    _check(given, stores, model, reads_files=bool(imports or follow))

    with_hook = [name for name in choices if found[name].has_hook]
    read_only = [store for store in stores if store.is_read_only]
    may_capture = [name for name in with_hook if store_of[name] not in read_only]
    for name in with_hook:
        if choices[name].captures and name not in may_capture:
            advice = f"Install with --capture and {store_of[name].right_to_write}."
            click.echo(f"{name} may only read, and so cannot capture. {advice}", err=True)
    if given.capture is None:
        for name, captures in questions.capture(may_capture, {} if given.reset else installation.choices).items():
            choices[name] = choices[name]._replace(captures=captures)
    choices |= {name: choices[name]._replace(captures=False) for name in choices if name not in may_capture}
    captured = [name for name in choices if choices[name].captures]
    capturing_stores = _distinct(store_of[name] for name in captured)
    launches = {name: chosen.launch(program) for name, chosen in choices.items()}
    chosen = {name: clients(launches[name])[name] for name in choices}
    for name in questions.permissions(chosen):
        chosen[name] = chosen[name].with_permission()
    edits = Edits(chosen, remove=False)
    pending = edits.plan(launches.values(), dry_run)
    is_decided = len(choices) == len(found)
    own_name = installation.name_after(given)
    if dry_run:
        _show_choices(choices, own_name)
        for each in capturing_stores:
            each.tell_of_readers(own_name)
        _show_reading(history_sources(scope) if imports else [], Homes.here().files() if follow else [])
        return is_decided and edits.is_complete

    store, *others = stores
    sources, imported, learner = list[Path](), list[Path](), None
    if not others:  # with several stores, it is unclear which one a question is about
        if imports or (pending and imports is None and not store.is_read_only):
            sources = history_sources(scope)
        imported = sources if imports or questions.imports(sources) else []
        if follow is None and not store.consent.is_given:
            follow = questions.follow(store)
        learner = questions.learner(store) if captured or imported else None
        if model is None and pending:
            model = questions.model(store)
    if pending:
        click.echo(printable(edits.listing()))
    _show_choices(choices, own_name)
    for each in capturing_stores:
        each.tell_of_readers(own_name)
    if pending:
        questions.confirm(default=True)

    _start_captures(installation, {name: choices[name] for name in pending})  # first, since it may fail
    installation.keep_folders(choices)
    installation.keep_name(own_name)
    done = edits.apply()
    _drop_waiting(installation, {name: choices[name] for name in done})
    _withdraw_unused()
    _compile_package()
    for each in stores:
        each.set_up(imported, follow, learner, model)
    if done or (questions.is_asking and edits.is_complete):
        set_up = {name: client for name, client in chosen.items() if client.is_installed}
        _report(set_up, may_capture, captured, stores, has_history=bool(sources and not imported))
    if done:
        notes = [f"{name}: {chosen[name].note}" for name in done if chosen[name].note]
        click.echo("\n".join([*notes, TRY_READING if read_only == stores else TRY]))
    return is_decided and edits.is_complete and all(each.is_complete for each in stores)


def _choices_after(given: Given, names: Iterable[str], installation: Installation) -> dict[str, Choices]:
    """Return what each client is to have. A new one is left out if it is unclear which of the others it follows."""
    choices = dict[str, Choices]()
    excepted = set[str]()
    for name in names:
        if chosen := installation.after(given, name):
            choices[name] = chosen
            excepted.update((installation.after(given._replace(no_except=()), name) or chosen).scope.excepted)
        else:
            advice = f"Run `memoradb install {name}` with its --data, --url or --space, or with --reset."
            click.echo(f"{name} is not connected: your assistants differ in their store or spaces. {advice}", err=True)
    if choices and (unknown := [folder for folder in given.no_except if folder not in excepted]):
        listed = ", ".join(sorted(excepted)) or "none"
        raise click.ClickException(printable(f"{unknown[0]} is not among the excepted folders: {listed}."))
    return choices


def _store(access: Access, scope: Scope) -> Store:
    data, remote, spaces, read_spaces = access
    return Store(
        data, remote, spaces[0] if spaces else "", scope, has_only_read_spaces=bool(read_spaces and not spaces)
    )


def _distinct(stores: Iterable[Store]) -> list[Store]:
    """Return each store or server once for each home space."""
    distinct = list[Store]()
    for store in stores:
        if store not in distinct:
            distinct.append(store)
    return distinct


def _check(given: Given, stores: list[Store], model: str | None, reads_files: bool) -> None:
    """Refuse what cannot be done, and warn of a folder that may be misspelt."""
    for warning in Scope(given.only, given.excepted).warnings():
        click.echo(printable(f"Warning: {warning}"), err=True)
    if reads_files and len(stores) > 1:
        raise click.UsageError("Your assistants differ in their store or spaces. For --import or --follow, name one.")
    for remote in [store.remote for store in stores if store.remote]:
        if model not in (None, "none"):
            raise click.UsageError("A server's model is chosen on its machine, with `memoradb memory reembed`.")
        if given.access.remote:  # an upgrade must work while the server is away
            _check_server(remote)
    if reads_files and stores[0].is_read_only:
        advice = f"For --import or --follow, install with {stores[0].right_to_write}."
        raise click.UsageError(f"Your assistants may only read. {advice}")


def _show_choices(choices: dict[str, Choices], own_name: str) -> None:
    """Print the options in force, once for the clients that have the same."""
    names_by_options = dict[str, list[str]]()
    for name, chosen in choices.items():
        if chosen.options:
            names_by_options.setdefault(shlex.join(chosen.options), []).append(name)
    for options, names in names_by_options.items():
        click.echo(printable(f"Options for {', '.join(names)}: {options}"))
    if own_name:
        click.echo(printable(f"Your name in shared spaces: {own_name}"))


def _show_reading(imported: Iterable[Path], followed: Iterable[Path]) -> None:
    """Print what would be read into the store."""
    for verb, paths in (("import", imported), ("follow", followed)):
        if listed := ", ".join(map(shown, paths)):
            click.echo(printable(f"Would {verb}: {listed}"))


def _compile_package() -> None:
    """Write the bytecode that uv leaves out. Without it, the first hook takes three times as long."""
    package = Path(__file__).parents[1]
    if os.access(package, os.W_OK):
        compileall.compile_dir(package, quiet=2)


def _remove(
    names: tuple[str, ...], launch: Launch, installation: Installation, questions: Questions, dry_run: bool
) -> bool:
    before = installation.choices
    edits = Edits(_choose(names, launch, remove=True), remove=True)
    pending = edits.plan([], dry_run)
    if dry_run:
        return edits.is_complete
    if pending:
        click.echo(printable(edits.listing()))
        questions.confirm(default=False)
    installation.keep_folders({})
    if done := edits.apply():
        click.echo("Your memories stay. `memoradb stop` ends what is still running.")
    _drop_waiting(installation, dict.fromkeys(done, Choices()))
    _withdraw_unused()
    is_last = not any(client.is_installed for client in clients(launch).values())
    for store in {before[name].access.directory for name in done if name in before}:
        if store:
            Store(store).stop_learning(list(clients(launch)) if is_last else done)
    return edits.is_complete


def _start_captures(installation: Installation, changed: dict[str, Choices]) -> None:
    """Keep out what was said under other choices, or while an assistant was removed. It was not meant for the store."""
    folders = dict[str, HookFolder]()
    for name, chosen in changed.items():
        before = installation.choices.get(name)
        folder = HookFolder(chosen.access.directory or remote_store())
        if chosen.captures and chosen != before and (before or folder.read(CAPTURED_AT)):
            folders[folder.store] = folder
    for folder in folders.values():
        start_anew(folder)


def _drop_waiting(installation: Installation, changed: dict[str, Choices]) -> None:
    """Drop the sessions that wait to be captured, if the clients' new choices leave them out."""
    for name, chosen in changed.items():
        before = installation.choices.get(name)
        if before and (before.captures, before.scope) != (chosen.captures, chosen.scope):
            drop_excluded(before.access.directory or remote_store(), name, chosen.scope if chosen.captures else None)


def _withdraw_unused() -> None:
    """End following wherever no assistant writes any longer. It would otherwise resume unasked if one came back."""
    stores = _distinct(_store(chosen.access, Scope()) for chosen in Installation().choices.values())
    if following.withdraw_others(each.consent for each in stores if each.consent.is_given and not each.is_read_only):
        click.echo("The assistants' memory files are no longer followed into a store or space that none writes to.")


def _report(
    chosen: dict[str, Client], may_capture: list[str], captured: list[str], stores: list[Store], has_history: bool
) -> None:
    """Say what is on, and how to turn on the rest."""
    on, off = ["the tools"], list[str]()
    if with_hook := [name for name, client in chosen.items() if client.has_hook]:
        on.append("reminders")
    if capturing := [name for name in with_hook if name in captured]:
        on.append("capture" if capturing == with_hook else f"capture in {', '.join(capturing)}")
    if uncaptured := [name for name in with_hook if name in may_capture and name not in captured]:
        where = f" in {', '.join(uncaptured)}" if capturing else ", so new sessions are not remembered"
        off.append(f"capture{where} (--capture)")
    if asking := [name for name, client in chosen.items() if client.lacks_permission]:
        off.append(f"tool calls without a question in {', '.join(asking)} (install again, and answer yes)")
    if has_history:
        off.append("earlier history (`memoradb install --import`)")
    if len(stores) == 1:
        stores[0].add_features(on, off)
    click.echo(printable(f"On: {'; '.join(on)}."))
    if off:
        click.echo(printable(f"Off: {'; '.join(off)}."))


def _check_server(remote: Remote) -> None:
    """Connect as the assistants will: without this shell's MEMORADB_TOKEN, which they do not pass on."""
    from memoradb.server.client.releases import check_server

    try:
        with remote.connect() as database:
            check_server(database)
    except AuthenticationError as error:
        error.hint = "Put your token in a file that only you can read, and give --token-file FILE."
        raise


def _choose(names: tuple[str, ...], launch: Launch, remove: bool) -> dict[str, Client]:
    known = clients(launch)
    unknown = [name for name in names if name not in known]
    chosen = names or [name for name, client in known.items() if remove or client.is_present]
    if unknown or not chosen:
        problem = f"Unknown client: {printable(unknown[0])}." if unknown else "No assistant was found."
        entry = json.dumps({"mcpServers": {NAME: {"command": launch.server[0], "args": launch.server[1:]}}}, indent=2)
        advice = "" if remove else f"\nFor another client, paste this into its MCP settings:\n{entry}"
        raise click.ClickException(f"{problem} Name one of {', '.join(known)}.{advice}")
    if not remove:
        return {name: known[name] for name in chosen}
    # VS Code and Copilot CLI share the hooks' file, which goes with the last of the two.
    kept = [file for name, other in known.items() if name not in chosen and other.is_installed for file in other.files]
    removed: dict[str, Client] = {}
    for name in chosen:
        client = known[name].with_permission()
        removed[name] = client._replace(files=[file for file in client.files if file not in kept])
    return removed
