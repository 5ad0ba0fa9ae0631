"""``memoradb query --tables``."""

from __future__ import annotations

import sys
import warnings
from contextlib import nullcontext
from typing import Any

import click

import memoradb
from memoradb.core.text.printable import printable

from .output import show
from .progress import progress


def query_tables(
    directory: str,
    text: str,
    parameters: dict[str, Any],
    form: str,
    engine: str | None,
    memory_limit: str | None,
    sql: bool,
    into: str | None,
) -> None:
    """Print a statement's rows or its SQL, or store the rows."""
    if sql and into is not None:
        raise click.UsageError("Give either --sql or --into.")
    warnings.filterwarnings("ignore", module="pyspark")  # our error says the same
    with memoradb.tables(directory, engine, memory_limit=memory_limit) as tables:
        if sql:
            shown = tables.sql(text, parameters)
            click.echo(printable(shown) if sys.stdout.isatty() else shown)
            return
        with progress("Running") if sys.stderr.isatty() else nullcontext() as report:
            if into is not None:
                rows = tables.write(into, text, parameters, progress=report)
                click.echo(printable(f"Wrote {rows:,} row{'s' * (rows != 1)} to {into}."), err=True)
                return
            result = tables.execute(text, parameters, progress=report)
    show(result, form)
