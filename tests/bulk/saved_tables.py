"""Save the same rows for each reader of tables. An entry in ``SAVERS`` makes a new reader run their tests."""

import csv
import json
import sqlite3
from contextlib import ExitStack, closing
from importlib import import_module
from inspect import isabstract
from pathlib import Path
from pkgutil import walk_packages

import pytest

from memoradb.bulk import readers
from memoradb.bulk.mapping.plan import Settings
from memoradb.bulk.readers.databases.reader import DatabaseReader, open_snapshot
from memoradb.bulk.readers.formats import reader_for
from memoradb.bulk.readers.table import Expectation, Reader, Table

DATABASE = "tables.sqlite"


def _flat(row):
    """A format without nested values has them as JSON text."""
    return [json.dumps(cell) if isinstance(cell, list) else cell for cell in row.values()]


def _save_csv(name, rows):
    with open(name, "w", newline="") as file:
        csv.writer(file).writerows([rows[0], *map(_flat, rows)])


def _save_jsonl(name, rows):
    Path(name).write_text("".join(json.dumps(row) + "\n" for row in rows))


def _save_parquet(name, rows):
    pyarrow = pytest.importorskip("pyarrow")
    import_module("pyarrow.parquet").write_table(pyarrow.Table.from_pylist(rows), name)


def _save_sqlite(name, rows):
    with closing(sqlite3.connect(DATABASE)) as connection, connection:
        connection.execute(f"CREATE TABLE {name} ({', '.join(rows[0])})")
        connection.executemany(f"INSERT INTO {name} VALUES ({', '.join('?' * len(rows[0]))})", map(_flat, rows))


SAVERS = {"csv": _save_csv, "jsonl": _save_jsonl, "parquet": _save_parquet, "database": _save_sqlite}


def save(form: str, name: str, rows: list[dict]) -> str:
    """Save a table in the working directory, and return the name by which its reader finds it."""
    name = name if form == "database" else f"{name}.{form}"
    SAVERS[form](name, rows)
    return name


def write_plan(form: str, text: str, **named_rows: list[dict]) -> str:
    """Save tables and a plan, in which ``@name`` stands for a table. Return the plan's path."""
    for name, rows in named_rows.items():
        text = text.replace(f"@{name}", f'{"table" if form == "database" else "files"} = "{save(form, name, rows)}"')
    source = f'database = "{DATABASE}"' if form == "database" else f'format = "{form}"'
    Path("plan.toml").write_text(f"{source}\n{text}")
    return "plan.toml"


def open_table(form: str, rows: list[dict], resources: ExitStack, **settings) -> tuple[Reader, Table]:
    """Save some rows, and open them."""
    name = save(form, "things", rows)
    if form == "database":
        snapshot = resources.enter_context(closing(open_snapshot(DATABASE)))
        reader = DatabaseReader(snapshot, DATABASE, Settings(**settings).options())
    else:
        reader = reader_for(form, Settings(form, **settings).options())
    return reader, reader.open([name], Expectation())[0]


def reader_classes() -> set[type[Reader]]:
    """Find every reader in the package."""
    modules = (import_module(found.name) for found in walk_packages(readers.__path__, f"{readers.__name__}."))
    classes = {value for module in modules for value in vars(module).values() if isinstance(value, type)}
    return {found for found in classes if issubclass(found, Reader) and not isabstract(found)}
