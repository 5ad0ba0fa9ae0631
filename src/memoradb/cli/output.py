"""Print results as a table, JSON lines or CSV."""

from __future__ import annotations

import csv
import sys
from pathlib import Path
from typing import Any, Final

import click
import orjson
from rich.console import Console
from rich.table import Table
from rich.text import Text

from memoradb.core.printable import printable
from memoradb.result import Result
from memoradb.server.http.values import json_bytes, json_value
from memoradb.storage.view import Counters

TABLE_ROWS_MAX: Final = 1_000
"""Maximum rows in a table, which must measure all rows before printing. JSON and CSV are not limited."""

WIDTH_ELSEWHERE: Final = 100_000
"""Console width when the output is not a terminal, so that nothing is wrapped or truncated in a pipe."""


def text_of(value: Any) -> str:
    """Format a value for a cell: strings unchanged, everything else as JSON."""
    value = json_value(value)
    if value is None:
        return "null"
    return value if isinstance(value, str) else json_bytes(value).decode()


def changes(counters: Counters) -> list[str]:
    """Describe a statement's non-zero update counters."""
    return [f"{v:,} {n.replace('_', ' ')}" for n in type(counters).__struct_fields__ if (v := getattr(counters, n))]


def show(result: Result, form: str = "table", hide_empty: bool = False) -> None:
    """Print a result's rows, update counters and, for EXPLAIN and PROFILE, its plan.

    With ``hide_empty``, a table omits columns that have no values. In JSON and CSV, standard output gets only the rows,
    or the plan if there are no columns; counters and notes go to standard error.
    """
    plan = result.summary.plan
    for notification in result.summary.notifications:
        place = notification.position
        where = "" if place is None else f" (line {place.line}, column {place.column})"
        print(printable(f"Note{where}: {notification.description}", keep=""), file=sys.stderr)
    if form == "table":
        _show_table(result, hide_empty)
        return
    changed = changes(result.summary.counters)
    if changed:
        print(", ".join(changed), file=sys.stderr)
    if form == "json":
        if plan is not None and not result.columns:
            sys.stdout.write(_plan_json(result))
        for row in result:
            sys.stdout.write(printable(json_bytes({k: json_value(v) for k, v in row.data().items()}).decode()) + "\n")
        return
    if plan is not None and not result.columns:
        print(printable(plan))
    if result.columns:
        writer = csv.writer(sys.stdout, lineterminator="\n")
        shown = printable if sys.stdout.isatty() else str  # CSV has no escapes, so a file gets the exact text
        writer.writerow(map(shown, result.columns))
        writer.writerows(["" if v is None else shown(text_of(v)) for v in row] for row in result)


def write_plan(result: Result, path: str) -> None:
    """Write the plan of EXPLAIN or PROFILE to a file as JSON. ``-`` means standard output.

    Raises:
        click.UsageError: the result has no plan, or the file cannot be written.
    """
    if result.summary.plan_tree is None:
        raise click.UsageError("Only EXPLAIN and PROFILE have a plan: write one of them before the statement.")
    if path == "-":
        sys.stdout.write(_plan_json(result))
        return
    try:
        Path(path).write_text(_plan_json(result), "utf-8")
    except OSError as error:
        raise click.UsageError(f"The plan cannot be written to {path}: {error.strerror}.") from None


def _plan_json(result: Result) -> str:
    return printable(orjson.dumps(result.summary.plan_tree, option=orjson.OPT_INDENT_2).decode()) + "\n"


def _show_table(result: Result, hide_empty: bool) -> None:
    console = Console(width=None if sys.stdout.isatty() else WIDTH_ELSEWHERE, highlight=False)
    if result.summary.plan is not None:
        print(printable(result.summary.plan))
    if result.columns:
        table = Table(header_style="bold")
        rows = result.rows[:TABLE_ROWS_MAX]
        places = [
            i for i in range(len(result.columns)) if not (hide_empty and all(r[i] in (None, [], {}) for r in rows))
        ]
        for place in places:
            table.add_column(Text(printable(result.columns[place])), overflow="fold")
        for row in rows:
            table.add_row(*(Text(printable(text_of(row[place]))) for place in places))
        console.print(table)
        if len(result) > TABLE_ROWS_MAX:
            more = len(result) - TABLE_ROWS_MAX
            console.print(f"... and {more:,} more rows: --format json or csv prints them all.", markup=False)
    rows = f"{len(result):,} row{'' if len(result) == 1 else 's'}"
    parts = ([rows] if result.columns else []) + changes(result.summary.counters)
    console.print(f"{', '.join(parts) or 'Done'} in {result.summary.time_ns / 1e6:.1f} ms.", style="dim", markup=False)
