"""Load the samples, for ``memoradb sample`` and ``memoradb serve --sample``."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext

import click

import memoradb
from memoradb.database import Database
from memoradb.sample import people

from .progress import finished, progress


def load_sample(place: str | Database, name: str = "python", tests: bool = False) -> None:
    """Load the sample graph into a directory or an open database, reporting progress and a final summary."""
    from memoradb.sharing import bulk

    if name == "people":
        with _opened(place) as database:
            if database.execute("MATCH (p:Person) RETURN p LIMIT 1", read_only=True):
                raise click.UsageError("This database has people already: give a new directory.")
            click.echo(database.execute(people.STATEMENT), err=True)
        return
    if name == "memories":
        if not _load_memories(place):
            raise click.UsageError("This database has memories already: give a new directory.")
        return
    click.echo("Building the sample: a graph of the modules, classes and functions of this Python's library.", err=True)
    with finished() as say:
        with progress("Loading the sample") as report:
            loaded = bulk.run(place, "sample", {"tests": tests}, report)
        say(f"Loaded {loaded['nodes']:,} nodes and {loaded['relationships']:,} relationships")
    if loaded["skipped"]:
        click.echo(f"Files that this Python cannot parse were left out: {loaded['skipped']}.", err=True)
    with _opened(place) as database:
        load_items(database)
        _load_memories(database)


def load_items(database: Database) -> None:
    """Load the made-up items, unless the database has items of its own or a schema for them."""
    from memoradb.sample import items
    from memoradb.server.items import DIMENSIONS, SCHEMA

    used = (
        "MATCH (n:Item) RETURN 1 LIMIT 1",
        "SHOW INDEXES WHERE 'Item' IN labelsOrTypes",
        "SHOW CONSTRAINTS WHERE 'Item' IN labelsOrTypes",
    )
    if any(database.execute(statement, read_only=True) for statement in used):
        return
    for statement in SCHEMA:
        database.execute(statement)
    items.load(database, DIMENSIONS)
    click.echo(f"Stored {len(items.ITEMS)} made-up items for /api/v1/nodes and /api/v1/vectors.", err=True)


def _load_memories(place: str | Database) -> bool:
    """Load the made-up memories, or return False if they would mix with others."""
    from memoradb.memory.schema import ANY_MEMORY
    from memoradb.sample import memories

    with _opened(place) as database:
        if database.execute(ANY_MEMORY, read_only=True):
            return False
        memories.load(database)
        click.echo(f"Stored {database.memory.statistics().memories} made-up memories.", err=True)
    return True


def _opened(place: str | Database) -> AbstractContextManager[Database]:
    return memoradb.open(place) if isinstance(place, str) else nullcontext(place)
