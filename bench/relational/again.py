"""The table ``import-update`` of bench/reports: a later export of the same files is imported with ``update``."""

from __future__ import annotations

import shutil
import sqlite3
import statistics
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from importlib import import_module
from pathlib import Path
from typing import Final

import memoradb
from bench.manual.pages import Table
from bench.report import ROUNDS

from .run import FOREIGN_KEY, ROWS, write_csv, write_sources

PACKAGES: Final = ("duckdb",)
CHANGES: Final = {
    "nothing": "",
    "1% of the orders": """
        UPDATE orders SET total = total + 1 WHERE id % 125 = 1;
        INSERT INTO orders SELECT -id, customer_id, day, total, code FROM orders WHERE id % 1000 = 2;
        DELETE FROM orders WHERE id % 1000 = 3;
    """,
    "the total of every order": "UPDATE orders SET total = total + 1",
}
"""What happens to the source between the two exports."""
COLUMNS: Final = {"customers": ("name", "city"), "orders": ("customer_id", "day", "total", "code")}
MERGE: Final = """
    MERGE INTO {table} AS old USING (FROM read_csv($file)) AS new ON old.id = new.id
    WHEN MATCHED AND ({differs}) THEN UPDATE SET {assignments}
    WHEN NOT MATCHED THEN INSERT BY NAME
    WHEN NOT MATCHED BY SOURCE THEN DELETE
"""

Answer = tuple[int, float]
"""The number of orders, and the sum of their totals."""


def load_memoradb(path: Path, sources: Path, is_update: bool) -> tuple[float, Answer]:
    """Import the files. Return the processor seconds up to the end of a checkpoint, and what the database holds."""
    with memoradb.open(path) as db:
        began = time.process_time()
        db.import_csv([sources / f"{table}.csv" for table in COLUMNS], foreign_keys=FOREIGN_KEY, update=is_update)
        db.checkpoint()
        seconds = time.process_time() - began
        count, total = db.execute("MATCH (o:Orders)-[:HAS_CUSTOMER]->() RETURN count(o), sum(o.total)").rows[0]
    return seconds, (count, total)


def load_duckdb(path: Path, sources: Path, is_update: bool) -> tuple[float, Answer]:
    """Do the same with two plain tables of DuckDB."""
    path.mkdir(exist_ok=True)
    with import_module("duckdb").connect(path / "db", config={"threads": 1}) as connection:
        began = time.process_time()
        connection.begin()
        for table, columns in COLUMNS.items():
            statement = f"CREATE TABLE {table} AS FROM read_csv($file)"
            if is_update:
                differs = " OR ".join(f"old.{name} IS DISTINCT FROM new.{name}" for name in columns)
                assignments = ", ".join(f"{name} = new.{name}" for name in columns)
                statement = MERGE.format(table=table, differs=differs, assignments=assignments)
            connection.execute(statement, {"file": str(sources / f"{table}.csv")})
        connection.commit()
        connection.checkpoint()
        seconds = time.process_time() - began
        return seconds, connection.execute("SELECT count(*), sum(total) FROM orders").fetchone()


SYSTEMS: Final[dict[str, Callable[[Path, Path, bool], tuple[float, Answer]]]] = {
    "MemoraDB": load_memoradb,
    "DuckDB": load_duckdb,
}


def measure(home: Path, is_update: bool, rounds: int) -> list[float]:
    """Return each system's median seconds, on a copy of its first import or on a new database."""
    seconds: dict[str, list[float]] = {name: [] for name in SYSTEMS}
    answers = set[Answer]()
    for _ in range(rounds):
        for name, load in SYSTEMS.items():
            if is_update:
                shutil.copytree(home / name, home / "copy")
            taken, answer = load(home / "copy", home, is_update)
            seconds[name].append(taken)
            answers.add(answer)
            shutil.rmtree(home / "copy")
    if len(answers) != 1:
        raise SystemExit(f"The systems hold different orders: {answers}")
    return [statistics.median(times) for times in seconds.values()]


def table(rows: int = ROWS, rounds: int = ROUNDS) -> Table:
    """Measure a first import, and an update after each of the changes."""
    with tempfile.TemporaryDirectory() as folder:
        home = Path(folder)
        write_sources(home, rows)
        for name, load in SYSTEMS.items():
            load(home / name, home, False)
        found = {"first import": measure(home, is_update=False, rounds=rounds)}
        for title, script in CHANGES.items():
            with closing(sqlite3.connect(shutil.copy(home / "shop.db", home / "later.db"))) as connection:
                connection.executescript(script)
                write_csv(connection, home)
            found[f"update of {title}"] = measure(home, is_update=True, rounds=rounds)
    results = [[title, ours, theirs, ours / theirs] for title, (ours, theirs) in found.items()]
    return [["", *(f"{name}, s" for name in SYSTEMS), "Ratio"], *results]
