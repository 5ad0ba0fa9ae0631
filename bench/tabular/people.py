"""A generated graph of people with distinct names and addresses, and the everyday statements about it."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet

import memoradb

PEOPLE: Final = 300_000
LINKS: Final = 1_000_000
FORMATS: Final = {"csv": "CSV", "parquet": "Parquet"}
_NOT_ASCII: Final = ("José", "Müller", "Οδυσσέας", "Иван", "王伟", "İpek")
_SITE: Final = "https://www.example.org/directory/people/"


def _found(cypher: str, sql: str) -> tuple[str, str]:
    return f"MATCH (a:P) WHERE {cypher} RETURN count(*)", f"SELECT count(*) FROM P WHERE {sql}"


def _first(key: str) -> tuple[str, str]:
    return f"MATCH (a:P) RETURN a.{key} ORDER BY a.{key} LIMIT 5", f"SELECT {key} FROM P ORDER BY {key} LIMIT 5"


SEARCHES: Final = {
    "`toLower(name) CONTAINS`": _found("toLower(a.name) CONTAINS 'son 123 '", "contains(lower(name), 'son 123 ')"),
    "`name CONTAINS`": _found("a.name CONTAINS 'son 123 '", "contains(name, 'son 123 ')"),
    "`name CONTAINS`, true for most": _found("a.name CONTAINS 'son'", "contains(name, 'son')"),
    "`name STARTS WITH`": _found("a.name STARTS WITH 'Person 123 '", "starts_with(name, 'Person 123 ')"),
    "`name ENDS WITH`": _found("a.name ENDS WITH '4997'", "ends_with(name, '4997')"),
    "`name =~`": _found("a.name =~ '.*son 12[0-9] .*'", "regexp_full_match(name, '.*son 12[0-9] .*')"),
    "`url STARTS WITH`": _found(f"a.url STARTS WITH '{_SITE}1234'", f"starts_with(url, '{_SITE}1234')"),
    "`url CONTAINS`": _found("a.url CONTAINS 'people/1234'", "contains(url, 'people/1234')"),
}
SORTS: Final = {"the first five by name": _first("name"), "the first five by URL": _first("url")}
FRAMES: Final = {
    "the people": (
        "MATCH (a:P) RETURN a.id, a.score, a.name, a.url, a.seen",
        "SELECT id, score, name, url, seen FROM P",
    ),
    "four numbers for each relationship": (
        "MATCH (a:P)-[r:K]->(b:P) RETURN a.id, b.id, r.w, r.share",
        "SELECT source, target, w, share FROM K",
    ),
}
"""Each statement in Cypher and in SQL."""


def write_files(folder: Path, people: int, links: int) -> None:
    """Write the tables ``P`` and ``K`` in each format. A fifth of the names are not ASCII."""
    rng = np.random.default_rng(0)
    numbers = rng.permutation(max(people, 1_000_000))[:people].tolist()
    names = ["Person" if i % 5 else _NOT_ASCII[i % len(_NOT_ASCII)] for i in range(people)]
    tables = {
        "P": {
            "id": np.arange(people),
            "score": rng.random(people).round(4),
            "name": [f"{names[i]} {i} {numbers[i]}" for i in range(people)],
            "url": [f"{_SITE}{number}" for number in numbers],
            "seen": rng.integers(1_500_000_000, 1_700_000_000, people).astype("datetime64[s]"),
        },
        "K": {
            "source": rng.integers(people, size=links),
            "target": rng.integers(people, size=links),
            "w": rng.integers(100, size=links),
            "share": rng.random(links).round(4),
        },
    }
    for name, columns in tables.items():
        pyarrow.csv.write_csv(table := pa.table(columns), folder / f"{name}.csv")
        pyarrow.parquet.write_table(table, folder / f"{name}.parquet")


def import_files(db: memoradb.Database, folder: Path, format: str) -> None:
    """Import what ``write_files`` wrote."""
    if format == "csv":
        db.import_csv(nodes={"P": folder / "P.csv"}, relationships={"K": folder / "K.csv"})
    else:
        db.import_parquet(folder / "P.parquet", label="P", key="id")
        db.import_parquet(folder / "K.parquet", type="K", source=("P", "id", "source"), target=("P", "id", "target"))
