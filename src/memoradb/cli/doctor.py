"""``memoradb doctor``: print what works in each assistant, and what to do about the rest."""

from __future__ import annotations

import json
import shlex
from datetime import datetime
from pathlib import Path

import click

import memoradb
from memoradb.assistants.doctor import Doctor, Health, Problem
from memoradb.assistants.install.choices import Installation
from memoradb.clients.setup.files import shown
from memoradb.core.errors import MemoraDBError
from memoradb.core.host.own_store import directory
from memoradb.core.host.repository import place_of
from memoradb.core.text.printable import printable
from memoradb.memory.operations.health import health as health_operation
from memoradb.sharing.holder import holder_of

from .copies import copies_of, is_stopped_sync, line_of


def run_as_json() -> bool:
    """Like ``run``, but print one JSON object for each assistant that is set up."""
    works = list[bool]()
    with Doctor() as doctor:
        for name in doctor.known:
            try:
                found = (health := doctor.check(name)) and health._asdict() | {"problem": _stopped_sync(health.store)}
            except Problem as problem:
                found = {"problem": str(problem)}
            if found:
                works.append(found["problem"] is None)
                click.echo(json.dumps({"assistant": name} | found, default=datetime.isoformat))
    return bool(works) and all(works)


def run() -> bool:
    """Check every assistant. Return whether some are set up, and none has a problem."""
    works, absent = list[bool](), list[str]()
    advice: dict[str, None] = {}  # assistants that share a store get it once
    stores: set[str] = set()
    in_force = Installation().choices
    with Doctor() as doctor:
        for name, client in doctor.known.items():
            try:
                if health := doctor.check(name):
                    works.append(True)
                    stores.add(health.store)
                    where = health.store if "://" in health.store else shown(Path(health.store))
                    click.echo(printable(f"{name}: works, with {where}\n{_details(health)}"))
                    scope = in_force[name].scope
                    if scope.options:
                        click.echo(printable(f"  folders {shlex.join(scope.options)}"))
                    advice |= dict.fromkeys(f"Warning: {one}" for one in scope.warnings())
                    if health.advice:
                        advice[health.advice] = None
                    if client.note and not (health.tool_called and (health.hook_called or not health.has_hook)):
                        click.echo(printable(f"  If you have not yet: {client.note}"))
                    if client.lacks_permission and not health.tool_called:
                        click.echo("  It may ask before each call of a tool. `memoradb install` offers to allow them.")
                elif client.is_present:
                    absent.append(name)
            except Problem as problem:
                works.append(False)
                click.secho(printable(f"{name}: has a problem\n  {problem}"), fg="red")
    if warning := place_of(".").warning:
        advice[f"Warning: {warning}"] = None
    for line in advice:
        click.echo(printable(line))
    if absent or not works:
        which = f"Not set up: {', '.join(absent)}." if absent else "No assistant is set up."
        click.echo(f"{which} Run `memoradb install`, unless you use a plugin.")
    if not works:  # as on a server, where no assistant's check has asked the store
        for problem in _holder_problems(directory(None, make=False)):
            click.secho(printable(problem), fg="red")
    for store in sorted(stores or [directory(None, make=False)]):
        if stopped := _stopped_sync(store):
            works.append(False)
            click.secho(printable(stopped), fg="red")
        for copy in copies_of(store):
            if copy["state"] in ("pending", "stopped") and not is_stopped_sync(copy):
                click.echo(printable(line_of(copy)))
    return bool(works) and all(works)


def _holder_problems(store: str) -> list[str]:
    """Return what the process that has a store open knows to be wrong, such as a failing background job."""
    if holder_of(store) is None:
        return []
    try:
        with memoradb.open(store) as database:
            return database.memory.run(health_operation, {}).problems
    except MemoraDBError as error:
        return [error.message]


def _stopped_sync(store: str) -> str | None:
    lines = [line_of(copy) for copy in copies_of(store) if is_stopped_sync(copy)]
    return (
        "\n  ".join(["Sync has stopped. `memoradb sync` tries again, and says what to do.", *lines]) if lines else None
    )


def _details(health: Health) -> str:
    def when(what: str, time: datetime | None) -> str:
        if time is None and "://" in health.store:  # a token's name replaces the client's in the server's records
            return ""
        return f"; last {what} {time.astimezone():%Y-%m-%d %H:%M}" if time else f"; never {what} so far"

    lines = [f"  server  {health.tools} tools{when('called', health.tool_called)}"]
    if health.has_hook:
        capture = "on" if health.captures else "off"
        lines.append(f"  hook    answers, capture is {capture}{when('gave a memory', health.hook_called)}")
        if health.captures and "://" not in health.store:
            lines.append(f"  capture no session waits{when('captured a turn of any assistant', health.last_captured)}")
        if health.late:
            lines.append(f"  Warning: reminders that came an event late in the last week: {health.late}.")
    if health.warning:
        lines.append(f"  Warning: {health.warning}")
    return "\n".join(lines)
