"""Print results as a table, JSON lines or CSV."""

from __future__ import annotations

import csv
import re
import sys
from collections.abc import Container
from itertools import islice
from pathlib import Path
from typing import Any, Final

import click
import msgspec

from memoradb.core.text.printable import printable
from memoradb.result import Result, changes, counted
from memoradb.server.formats.http_values import json_bytes, json_value

TABLE_ROWS_MAX: Final = 1_000
"""Maximum rows in a table, which must measure all rows before printing. JSON and CSV are not limited."""

_ADMINISTRATION: Final = r"(?i)\s*(create|alter|drop)\s+(user|role|token|database)\s+(\w+|`[^`]+`)"
_PAST: Final = {"create": "Created", "alter": "Changed", "drop": "Dropped"}


def text_of(value: Any) -> str:
    """Format a value for CSV: strings unchanged, everything else as JSON."""
    value = json_value(value)
    if value is None:
        return "null"
    return value if isinstance(value, str) else json_bytes(value).decode()


def show(result: Result, form: str = "table") -> None:
    """Print a result's rows, update counters and, for EXPLAIN and PROFILE, its plan.

    In JSON and CSV, standard output gets only the rows, or the plan if there are no columns; counters and notes go to
    standard error.
    """
    plan = result.summary.plan
    show_notes(result)
    if form == "table":
        print(table_of(result))
        return
    changed = changes(result.summary)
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
    return printable(msgspec.json.format(msgspec.json.encode(result.summary.plan_tree)).decode()) + "\n"


def show_notes(result: Result, first_line: int = 1, first_column: int = 1, shown: Container[str] = ()) -> None:
    """Print a result's notifications to standard error, given where the statement starts in its script.

    Those whose descriptions are in ``shown`` are left out.
    """
    for notification in result.summary.notifications:
        if notification.description in shown:
            continue
        where = ""
        if (place := notification.position) is not None:
            column = place.column + first_column - 1 if place.line == 1 else place.column
            where = f" (line {place.line + first_line - 1}, column {column})"
        print(printable(f"Note{where}: {notification.description}", keep=""), file=sys.stderr)


def table_of(result: Result) -> str:
    """Return a result's plan, table and summary as text."""
    from memoradb.display.notation import cell
    from memoradb.display.tables import text_table  # loads rich, which the memory commands do without

    text = "" if result.summary.plan is None else printable(result.summary.plan) + "\n"
    if result.columns:
        text += text_table(result.columns, (map(cell, row) for row in islice(result, TABLE_ROWS_MAX)))
        if len(result) > TABLE_ROWS_MAX:
            text += f"... and {len(result) - TABLE_ROWS_MAX:,} more rows: --format json or csv prints them all.\n"
    if administered := _administered(result):  # these statements are not timed
        return f"{text}{administered}."
    return f"{text}{counted(result)} in {result.summary.time_ns / 1e6:.1f} ms."


def _administered(result: Result) -> str | None:
    """Say what a statement about access did, which has no counters. With ``IF``, it may have done nothing."""
    query = result.summary.query
    found = not (result.columns or re.search(r"(?i)\bif\b", query)) and re.match(_ADMINISTRATION, query)
    return printable(f"{_PAST[found[1].lower()]} the {found[2].lower()} {found[3]}") if found else None
