"""``memoradb memory merge-projects``: make several projects part of one."""

from __future__ import annotations

import click

from memoradb.core.errors import ArgumentError

from .memory_output import say
from .options import project_named, target_options
from .target import opened


@click.command("merge-projects")
@click.argument("names", metavar="NAME...", nargs=-1, required=True)
@click.option("--project", required=True, help="The project that they become part of; `.` is that of this folder.")
@target_options
def command(names: tuple[str, ...], project: str, data: str | None, url: str | None, token: str | None) -> None:
    """Make projects part of another, such as those of deleted worktrees."""
    to, moved = project_named(project) or "", 0
    with opened(data, url, token, creates=False) as db:
        known = {name: one.name for one in db.memory.projects() for name in (*one.origins, one.name)}
        if unknown := [name for name in names if name not in known]:
            raise ArgumentError(f"There is no project `{unknown[0]}`.", hint="`memoradb memory projects` lists them.")
        to = known.get(to, to)
        for name in sorted({known[name] for name in names} - {to}):
            moved += db.memory.rename_project(name, to).moved
    say(f"Memories moved to {to}: {moved:,}.")
