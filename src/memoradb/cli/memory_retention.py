"""``memoradb memory set-retention``: show what a rule will delete, ask, and set it."""

from __future__ import annotations

import os
from contextlib import suppress
from functools import partial
from typing import Any

import click

from memoradb.core.errors import MemoraDBError
from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.retention import Rule
from memoradb.memory.operations.retention import RetentionPreview, set_retention

from .memory import command_of
from .memory_output import say, say_memory
from .outline import minute
from .output import show
from .target import opened


def _run(data: str | None, url: str | None, token: str | None, form: str, yes: bool, **given: Any) -> None:
    given = {name: value for name, value in given.items() if value not in (None, ())}
    may_ask = not (yes or given.get("dry_run"))
    if "history" not in given and (unused := os.environ.get("MEMORADB_HISTORY")):
        # Obeying it would let a variable that is meant for a server cut another store's history.
        click.echo(f"MEMORADB_HISTORY applies only to `serve`. To store it, add --history {unused}", err=True)
    with opened(data, url, token) as database:
        preview = partial(database.memory.run, set_retention, given | {"dry_run": True})
        if form != "table":
            if may_ask and _question(given, preview()):
                raise click.UsageError("With --format, give --yes or --dry-run.")
            show(database.execute(set_retention.statement, set_retention.statement_parameters(given)), form)
            return
        _show_preview(shown := preview())
        if given.get("dry_run"):
            return
        if may_ask and (question := _question(given, shown)):
            click.confirm(question, abort=True)
        database.memory.run(set_retention, given)
        if given.get("remove"):
            say("The rule is removed.")
        elif "days" in given:
            say("The rule is set. It applies while the store is open, or with `memoradb memory apply-retention`.")
        if "history" in given:
            say(f"The history is set to {shown.history}.")


def _question(given: dict[str, Any], preview: RetentionPreview) -> str | None:
    """Return what to ask before a change, or None if nothing is lost by it."""
    shortening = " and shorten the history" if preview.history_loss else ""
    if "days" in given:
        return f"Set this rule{shortening}? What it deletes cannot be brought back by undo."
    # What is put off may be due because of this change, too.
    if preview.newly_due or (given.get("remove") and preview.put_off):
        return f"Remove this rule{shortening}? Another rule then deletes these memories, beyond undo."
    if shortening:
        return "Shorten the history? What expires cannot be brought back."
    return None


def _show_preview(preview: RetentionPreview) -> None:
    show_rules(preview.rules)
    say(f"Memories to delete now: {preview.due:,}", bold=True)
    if 0 < preview.newly_due < preview.due:
        say(f"Of these, due only after this change: {preview.newly_due:,}")
    for example in preview.examples:
        say_memory((example.id, str(example.at)[:10], example.space and f"in {example.space}"), example.content or "")
    if preview.spared:
        say(f"As old, but spared: {'; '.join(f'{why} ({count:,})' for why, count in preview.spared.items())}.")
    _show_put_off(preview)
    if preview.history_loss:
        say(preview.history_loss, bold=True)
    for warning in preview.warnings:
        say(warning, fg="yellow")


def _show_put_off(preview: RetentionPreview) -> None:
    if preview.put_off_until is not None:
        until = minute(preview.put_off_until)
        say(f"Put off until {until}, in case the clock is wrong: {preview.put_off:,}", fg="yellow")


def show_status(rules: list[Rule], database: HasMemory) -> None:
    """Print the rules and, for a caller who may apply them, what is due and what is put off."""
    show_rules(rules)
    if rules:
        with suppress(MemoraDBError):  # it needs an administrator
            preview = database.memory.set_retention(dry_run=True)
            say(f"Due now: {preview.due:,}")
            _show_put_off(preview)


def show_rules(rules: list[Rule]) -> None:
    """Print a line for each rule."""
    for rule in rules:
        say(f"Keep {rule.describe()}.")
    if not rules:
        say("There are no rules, so nothing is deleted for its age.")


command = command_of(set_retention)
command.callback = _run
command.params = [
    click.Argument(["days"], type=int, required=False),
    *(option for option in command.params if isinstance(option, click.Option) and option.name != "days"),
    click.Option(["--yes", "-y"], is_flag=True, help="Do not ask."),
]
