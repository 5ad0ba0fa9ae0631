"""Imports a SQLite file, beside a plain fetch of its rows and an import of the same rows from CSV.

    make bench-relational [SCALE=1] [ROUNDS=5]

The file has a million rows: customers, and nine orders for each with a foreign key. Each measurement is a process of
its own, and times are processor time. The aim is at most 1.5 times the fetch plus the import from CSV. At SCALE=10, the
aim is a peak of memory no higher than with CSV.
"""

from __future__ import annotations

import argparse
import csv
import json
import sqlite3
import statistics
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Final

from bench.report import ROUNDS, Row, publish

ROWS: Final = 1_000_000
SCHEMA: Final = """
    PRAGMA synchronous = off;
    CREATE TABLE customers (id integer PRIMARY KEY, name text, city text);
    CREATE TABLE orders (
        id integer PRIMARY KEY, customer_id integer REFERENCES customers, day date, total real, code text
    );
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {customers})
    INSERT INTO customers SELECT i, 'Customer ' || i, 'City ' || (i % 500) FROM n;
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 9 * {customers})
    INSERT INTO orders
    SELECT i, 1 + i * 7919 % {customers}, date(2458850 + i % 1500), i % 9973 / 4.0, 'code-' || (i * 31) FROM n;
"""
MEASURING: Final = """
import json, resource, sqlite3, tempfile, time
import memoradb
with tempfile.TemporaryDirectory(dir=".") as folder, memoradb.open(folder) as db:
    began = time.process_time()
    {work}
    print(json.dumps([time.process_time() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024]))
"""
FOREIGN_KEY: Final = "HAS_CUSTOMER=Orders.customer_id:Customers"
WORKS: Final = {
    "fetch": "for table in ('customers', 'orders'): "
    "sqlite3.connect('shop.db').execute(f'SELECT * FROM {table}').fetchall()",
    "csv": f"db.import_csv(['customers.csv', 'orders.csv'], foreign_keys={FOREIGN_KEY!r})",
    "sqlite": "db.import_tables('shop.db')",
}


def write_sources(folder: Path, rows: int) -> None:
    with closing(sqlite3.connect(folder / "shop.db")) as connection:
        connection.executescript(SCHEMA.format(customers=rows // 10))
        write_csv(connection, folder)


def write_csv(connection: sqlite3.Connection, folder: Path) -> None:
    for table in ("customers", "orders"):
        cursor = connection.execute(f"SELECT * FROM {table}")
        with open(folder / f"{table}.csv", "w", encoding="utf-8", newline="") as file:
            writer = csv.writer(file)
            writer.writerow(column[0] for column in cursor.description)
            writer.writerows(cursor)


def measure(work: str, folder: Path) -> tuple[float, float]:
    """Return the processor seconds of some work, and the peak memory of its process in MB."""
    output = subprocess.check_output([sys.executable, "-c", MEASURING.format(work=work)], cwd=folder)
    seconds, megabytes = json.loads(output)
    return seconds, megabytes


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    options = parser.parse_args()
    rows = int(ROWS * options.scale)
    found: dict[str, list[tuple[float, float]]] = {name: [] for name in WORKS}
    with tempfile.TemporaryDirectory() as folder:
        write_sources(Path(folder), rows)
        for _ in range(options.rounds):
            for name, work in WORKS.items():
                found[name].append(measure(work, Path(folder)))
    seconds = {name: statistics.median(run[0] for run in runs) for name, runs in found.items()}
    megabytes = {name: statistics.median(run[1] for run in runs) for name, runs in found.items()}
    results = [
        Row("time", seconds["sqlite"], seconds["fetch"] + seconds["csv"], "a fetch and an import from CSV", "s"),
        Row("peak memory", megabytes["sqlite"], megabytes["csv"], "an import from CSV", "MB"),
    ]
    publish("relational", f"An import of {rows:,} rows from SQLite", results, write=False)
