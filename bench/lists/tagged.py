"""Generated nodes with short lists and with numbers as text, and the questions about them in Cypher and SQL."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute
import pyarrow.csv
import pyarrow.parquet

import memoradb

NODES: Final = 100_000
MANY_NODES: Final = 1_600_000
ITEMS: Final = 1_000
"""The distinct items of ``tags`` and of ``codes``."""

compute: Any = pyarrow.compute
"""Typed as ``Any`` because its functions are generated at import time."""


def _texts(prefix: str, numbers: Any) -> Any:
    return compute.binary_join_element_wise(prefix, pa.array(numbers).cast(pa.string()), "")


def _lists(items: Any, lengths: Any) -> Any:
    return pa.ListArray.from_arrays(np.concatenate([[0], np.cumsum(lengths)]).astype(np.int32), items)


def tagged(count: int) -> pa.Table:
    """Return nodes with lists. Most ``tags`` and ``codes`` differ, whereas ``lands`` and ``zones`` have 280 values."""
    random = np.random.default_rng(1)
    lengths = random.integers(1, 6, count)
    items = random.integers(ITEMS, size=lengths.sum())
    pairs = np.column_stack([random.integers(7, size=count), random.integers(40, size=count)]).ravel()
    columns = {
        "id": np.arange(count),
        "tag": _texts("tag", random.integers(ITEMS, size=count)),
        "tags": _lists(_texts("tag", items), lengths),
        "codes": _lists(items, lengths),
        "lands": _lists(_texts("land", pairs), np.full(count, 2)),
        "zones": _lists(pairs, np.full(count, 2)),
    }
    return pa.table(columns)


def priced(count: int) -> pa.Table:
    """Return nodes with prices and days as text. Each value occurs 100 times."""
    return _with_texts(np.random.default_rng(2).permutation(count) // 100)


def unique(count: int) -> pa.Table:
    """Return nodes as ``priced`` does, but with ``tags``, and without any value or item that repeats."""
    tags = _lists(_texts("tag", np.arange(3 * count)), np.full(count, 3))
    return _with_texts(np.random.default_rng(2).permutation(count)).append_column("tags", tags)


def _with_texts(numbers: Any) -> pa.Table:
    # Quarters have exact sums, which the systems must agree on.
    days = np.datetime64("2000-01-01") + numbers.astype("timedelta64[D]")
    return pa.table({"id": np.arange(len(numbers)), "price": _texts("", numbers / 4), "day": _texts("", days)})


def write_database(folder: Path, table: pa.Table) -> None:
    """Create a database whose nodes ``T`` have the key ``id``."""
    with memoradb.open(folder, durability="relaxed") as db:
        db.import_arrow(table, label="T", key="id")


def write_triples(folder: Path, count: int, items: str) -> None:
    """Write three "strings" or "integers" for each node, as ``lists`` and ``separate``, in Parquet and CSV."""
    numbers = np.random.default_rng(3).integers(ITEMS, size=3 * count)
    values = _texts("tag", numbers) if items == "strings" else pa.array(numbers)
    ids = pa.array(np.arange(count))
    lists = _lists(values, np.full(count, 3))
    separate = [ids, values[0::3], values[1::3], values[2::3]]
    pyarrow.parquet.write_table(pa.table([ids, lists], ["id", "tags"]), folder / "lists.parquet")
    pyarrow.parquet.write_table(pa.table(separate, ["id", "a", "b", "c"]), folder / "separate.parquet")

    kind = "string" if items == "strings" else "long"
    joined = compute.binary_join(lists.cast(pa.list_(pa.string())), ";")
    pyarrow.csv.write_csv(pa.table([ids, joined], ["id:long", f"tags:{kind}[]"]), folder / "lists.csv")
    names = ["id:long", f"a:{kind}", f"b:{kind}", f"c:{kind}"]
    pyarrow.csv.write_csv(pa.table(separate, names), folder / "separate.csv")


class Question(NamedTuple):
    cypher: str
    sql: str
    ladybug: str = ""
    """Ladybug's spelling, if it differs from ``cypher``."""


def _counted(cypher: str, sql: str) -> Question:
    return Question(f"MATCH (t:T) WHERE {cypher} RETURN count(*)", f"SELECT count(*) FROM T WHERE {sql}")


def _about_lists(key: str, repeating: str, item: str, cypher_test: str, sql_test: str) -> dict[str, Question]:
    """Return the questions about the lists ``key``. They search for ``item``, and for an ``x`` that passes a test."""
    return {
        "`size`": Question(f"MATCH (t:T) RETURN sum(size(t.{key}))", f"SELECT sum(len({key})) FROM T"),
        "`IN`": _counted(f"{item} IN t.{key}", f"list_contains({key}, {item})"),
        "`any`": _counted(
            f"any(x IN t.{key} WHERE {cypher_test})", f"len(list_filter({key}, lambda x: {sql_test})) > 0"
        ),
        "`UNWIND`, count by item": Question(
            f"MATCH (t:T) UNWIND t.{key} AS x RETURN x, count(*)",
            f"SELECT x, count(*) FROM (SELECT unnest({key}) AS x FROM T) GROUP BY x",
        ),
        "count by list, 280 lists": Question(
            f"MATCH (t:T) RETURN t.{repeating}, count(*)", f"SELECT {repeating}, count(*) FROM T GROUP BY {repeating}"
        ),
        "count distinct lists": Question(
            f"MATCH (t:T) RETURN count(DISTINCT t.{key})", f"SELECT count(DISTINCT {key}) FROM T"
        ),
    }


SCANS: Final = {
    "strings": _about_lists("tags", "lands", "'tag7'", "x STARTS WITH 'tag12'", "starts_with(x, 'tag12')"),
    "integers": _about_lists("codes", "zones", "7", "x > 988", "x > 988"),
}
"""By the type of the items, the questions about ``tagged``."""

STRING_SCAN: Final = _counted("t.tag = 'tag7'", "tag = 'tag7'")

WRITES: Final = (
    Question(
        "MATCH (t:T) WHERE t.id % 1000 = 1 SET t.tags = t.tags + 'new', t.codes = t.codes + 7, "
        "t.lands = ['new'], t.zones = [99]",
        "UPDATE T SET tags = list_append(tags, 'new'), codes = list_append(codes, 7), lands = ['new'], zones = [99] "
        "WHERE id % 1000 = 1",
    ),
    Question(
        "MATCH (t:T) WHERE t.id % 1000 = 2 REMOVE t.tags, t.codes, t.lands, t.zones",
        "UPDATE T SET tags = NULL, codes = NULL, lands = NULL, zones = NULL WHERE id % 1000 = 2",
    ),
    Question("MATCH (t:T) WHERE t.id % 1000 = 3 DELETE t", "DELETE FROM T WHERE id % 1000 = 3"),
    Question(
        "UNWIND range(1, 100) AS i CREATE (:T {id: -i, tags: ['tag7'], codes: [7], lands: [], zones: []})",
        "INSERT INTO T SELECT -i, NULL, ['tag7'], [7], [], [] FROM range(1, 101) AS numbers(i)",
    ),
)
"""Changes to ``tagged``, each to a thousandth of the nodes, and 100 new nodes."""

CHAINS: Final = {
    "`sum(toFloat(price))`": Question(
        "MATCH (t:T) RETURN sum(toFloat(t.price))",
        "SELECT sum(price::DOUBLE) FROM T",
        "MATCH (t:T) RETURN sum(cast(t.price AS DOUBLE))",
    ),
    "count by `substring(day, 0, 4)`": Question(
        "MATCH (t:T) RETURN substring(t.day, 0, 4), count(*)",
        "SELECT substring(day, 1, 4) AS year, count(*) FROM T GROUP BY year",
        "MATCH (t:T) RETURN substring(t.day, 1, 4), count(*)",
    ),
    "`max(toInteger(split(day, '-')[1]))`": Question(
        "MATCH (t:T) RETURN max(toInteger(split(t.day, '-')[1]))",
        "SELECT max(string_split(day, '-')[2]::BIGINT) FROM T",
        "MATCH (t:T) RETURN max(cast(string_split(t.day, '-')[2] AS INT64))",
    ),
}
"""The questions about ``priced`` and ``unique``."""

type Generate = Callable[[int], pa.Table]
"""One of ``tagged``, ``priced`` and ``unique``."""
