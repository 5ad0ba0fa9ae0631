"""The ``memoradb tables`` commands."""

from __future__ import annotations

import click

from memoradb.core.text.printable import printable

from .options import LocalPath
from .transfer import elements, split_group


@click.group()
def tables() -> None:
    """Describe Parquet files as a graph."""


@tables.command()
@click.argument("directory", type=LocalPath())
@click.option(
    "--nodes",
    multiple=True,
    required=True,
    metavar="LABEL=PATH[,PATH...]",
    help="Parquet files, folders, patterns, or Delta or Iceberg tables, local or in an object store. May be repeated.",
)
@click.option("--relationships", multiple=True, metavar="TYPE=PATH[,PATH...]", help="Likewise, for relationships.")
@click.option("--key", multiple=True, metavar="[LABEL=]COLUMN", help="The column that identifies a table's nodes.")
@click.option("--from", "source", multiple=True, metavar="[TYPE=]COLUMN[:LABEL]", help="The column of the start nodes.")
@click.option("--to", "target", multiple=True, metavar="[TYPE=]COLUMN[:LABEL]", help="The column of the end nodes.")
@click.option("--skip-dangling", is_flag=True, help="Leave out relationships whose start or end node does not exist.")
@click.option(
    "--ignore", multiple=True, metavar="COLUMN", help="Leave a column out. May be repeated, like all options."
)
def create(
    directory: str,
    nodes: tuple[str, ...],
    relationships: tuple[str, ...],
    key: tuple[str, ...],
    source: tuple[str, ...],
    target: tuple[str, ...],
    skip_dangling: bool,
    ignore: tuple[str, ...],
) -> None:
    """Describe Parquet files for `query --tables`, without copying them.

    DIRECTORY receives a small manifest. It is empty, or has an earlier description. Keys and endpoints are found as by
    `memoradb import`. All files are read once, to check them. Run the command again when they have changed: it then
    checks the new ones.

    \b
    Example:
      memoradb tables create graph --nodes Person=people --relationships KNOWS=knows --from a --to b
    """  # noqa: D301
    from memoradb.core.extras import import_extra

    for module in ("pyarrow", "duckdb"):
        import_extra(module, "tables", "Describing tables")
    from memoradb.bulk.open_tables.describe import describe_tables
    from memoradb.bulk.planning.links import Links

    from .progress import finished, progress

    for option in (*nodes, *relationships):
        if not all(split_group(option)):
            raise click.UsageError(f"{option!r} needs a label or type, and a path; write NAME=PATH.")
    groups = [split_group(option) for option in nodes], [split_group(option) for option in relationships]
    with finished() as done:
        with progress("Checking") as report:
            described = describe_tables(directory, *groups, Links(key, source, target), ignore, report, skip_dangling)
        for note in described.notes:
            click.echo(printable(note, keep=""), err=True)
        done(f"Described {elements(vars(described))} in {directory}")
