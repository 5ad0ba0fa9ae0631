"""``memoradb install``: ask everything, then act, and say what is on.

Nothing is written before the last answer, so a terminal that is closed at a question leaves no trace. The questions
are in ``install_questions``. ``install_files`` changes the assistants' files, and ``install_store`` sets up the store.
"""

from __future__ import annotations

import compileall
import json
import os
from pathlib import Path
from typing import Final

import click

from memoradb.assistants.hook import following
from memoradb.assistants.install.clients import clients
from memoradb.assistants.installed import launch_in_force, scope_in
from memoradb.clients.setup import NAME
from memoradb.clients.setup.client import Client
from memoradb.clients.setup.launch import Launch, this_program
from memoradb.core.errors import AuthenticationError
from memoradb.core.own_store import remote_store
from memoradb.core.printable import printable
from memoradb.server.client.assistant import Remote
from memoradb.server.hook.events import Scope
from memoradb.server.hook.notes import drop_excluded
from memoradb.sharing.store import VARIABLE

from .install_files import Edits
from .install_questions import Questions, history_sources
from .install_store import Store
from .options import space_words

TRY: Final = """Restart your assistants. Then try it: say "Remember that I am allergic to peanuts", and in a new
session in the same folder ask "What am I allergic to?". If that fails, `memoradb doctor` says why."""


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
    data = None if remote else data or os.environ.get(VARIABLE)  # clients do not pass the variable on
    data = _absolute(data) if data else None
    where = remote.options if remote else ["--data", data] if data else []
    bound = [word for pair in space_words(spaces, read_spaces) for word in pair]
    capturing = ["--capture", *_paths("--only", *scope.only), *_paths("--except", *scope.excepted)]
    launch = Launch(this_program(), [*where, *bound], capturing)
    questions = Questions(yes, dry_run)
    if remove:
        return _remove(names, launch, questions, dry_run)
    for warning in scope.warnings():
        click.echo(printable(f"Warning: {warning}"), err=True)
    if remote:
        _check_server(remote, model)

    found = _choose(names, launch, remove=False)
    before = _in_force(launch)
    captures = dict.fromkeys(found, capturing) if capture else questions.capture(found, before, capturing)
    chosen = {name: clients(launch._replace(capture=captures[name]))[name] for name in found}
    for name in questions.permissions(chosen):
        chosen[name] = chosen[name].with_permission()
    edits = Edits(chosen, remove=False)
    pending = edits.plan(launch, dry_run)
    if dry_run:
        return edits.is_complete

    captured = [name for name in found if captures[name] and found[name].has_hook]
    if captured and scope == Scope():  # the folders that the user has left out before stay out of imports too
        scope = scope_in(captures[captured[0]])
    store = Store(data, remote, spaces[0] if spaces else "", scope, is_read_only=bool(read_spaces and not spaces))
    sources = history_sources(scope) if not store.is_read_only and (imports or (pending and imports is None)) else []
    imported = sources if imports or questions.imports(sources) else []
    if follow is None and not store.consent.is_given:
        follow = questions.follow(store)
    learner = questions.learner(store) if captured or imported else None
    if model is None and pending:
        model = questions.model(store)
    if pending:
        dropped = _dropped_options({name: before[name] for name in pending if name in before}, launch)
        click.echo(printable("\n".join([edits.listing(), *dropped])))
        questions.confirm(default=not dropped)

    done = edits.apply()
    _drop_notes(before, {name: captures[name] for name in done})
    _compile_package()
    store.set_up(imported, follow, learner, model)
    if done or (questions.is_asking and edits.is_complete):
        if ended := [name for name in done if name in before and before[name].capture and not captures[name]]:
            click.echo(f"Capture was on, and is now off, in {', '.join(ended)}.")
        set_up = {name: client for name, client in chosen.items() if client.is_installed}
        _report(set_up, captured, store, has_history=bool(sources and not imported))
    if done:
        click.echo("\n".join([*(f"{name}: {chosen[name].note}" for name in done if chosen[name].note), TRY]))
    return edits.is_complete and store.is_complete


def _compile_package() -> None:
    """Write the bytecode that uv leaves out. Without it, the first hook takes three times as long."""
    package = Path(__file__).parents[1]
    if os.access(package, os.W_OK):
        compileall.compile_dir(package, quiet=2)


def _remove(names: tuple[str, ...], launch: Launch, questions: Questions, dry_run: bool) -> bool:
    before = _in_force(launch)
    edits = Edits(_choose(names, launch, remove=True), remove=True)
    pending = edits.plan(launch, dry_run)
    if dry_run:
        return edits.is_complete
    if pending:
        click.echo(printable(edits.listing()))
        questions.confirm(default=False)
    if done := edits.apply():
        click.echo("Your memories stay. `memoradb stop` ends what is still running.")
    _drop_notes(before, {name: [] for name in done})
    is_last = not any(client.is_installed for client in clients(launch).values())
    if is_last:
        following.withdraw_all()
    for store in {Store.directory_of(before[name]) for name in done if name in before}:
        if store:
            Store(store).stop_learning(list(clients(launch)) if is_last else done)
    return edits.is_complete


def _drop_notes(before: dict[str, Launch], captures: dict[str, list[str]]) -> None:
    """Apply the clients' new options for capturing to the sessions that wait."""
    for name, capture in captures.items():
        if name in before and before[name].capture != capture:
            store = Store.directory_of(before[name]) or remote_store()
            drop_excluded(store, name, scope_in(capture) if capture else None)


def _report(chosen: dict[str, Client], captured: list[str], store: Store, has_history: bool) -> None:
    """Say what is on, and how to turn on the rest."""
    on, off = ["the tools"], list[str]()
    if with_hook := [name for name, client in chosen.items() if client.has_hook]:
        on.append("reminders")
    uncaptured = [name for name in with_hook if name not in captured]
    if captured and uncaptured:
        on.append(f"capture in {', '.join(captured)}")
        off.append(f"capture in {', '.join(uncaptured)} (--capture)")
    elif uncaptured:
        off.append("capture, so new sessions are not remembered (--capture)")
    elif with_hook:
        on.append("capture")
    if asking := [name for name, client in chosen.items() if client.lacks_permission]:
        off.append(f"tool calls without a question in {', '.join(asking)} (install again, and answer yes)")
    if has_history:
        off.append("earlier history (`memoradb install --import` with the same options)")
    store.add_features(on, off)
    click.echo(printable(f"On: {'; '.join(on)}."))
    if off:
        click.echo(printable(f"Off: {'; '.join(off)}."))


def _in_force(launch: Launch) -> dict[str, Launch]:
    """Return how each client that is set up starts MemoraDB now."""
    launches = {name: launch_in_force(client) for name, client in clients(launch).items()}
    return {name: found for name, found in launches.items() if found}


def _dropped_options(before: dict[str, Launch], launch: Launch) -> list[str]:
    """Return a line for each client that loses its store or spaces. Enter must not move it, or widen its rights."""
    lines = list[str]()
    for name, earlier in before.items():
        pairs = zip(earlier.options[::2], earlier.options[1::2], strict=True)
        if lost := [f"{option} {value}" for option, value in pairs if option not in launch.options]:
            lines.append(f"{name} loses {' '.join(lost)}. To keep that, give it again.")
    return lines


def _check_server(remote: Remote, model: str | None) -> None:
    """Connect as the assistants will: without this shell's MEMORADB_TOKEN, which they do not pass on."""
    from memoradb.server.client.releases import check_server

    if model not in (None, "none"):
        raise click.UsageError("A server's model is chosen on its machine, with `memoradb memory reembed`.")
    try:
        with remote.connect() as database:
            check_server(database)
    except AuthenticationError as error:
        error.hint = "Put your token in a file that only you can read, and give --token-file FILE."
        raise


def _absolute(path: str) -> str:
    return os.path.abspath(os.path.expanduser(path))


def _paths(option: str, *paths: str) -> list[str]:
    return [word for path in paths for word in (option, _absolute(path))]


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
