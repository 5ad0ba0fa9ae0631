"""Generated events, periods, contacts and payments, with joins that have no equality and statistics by group."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.parquet

import memoradb

EVENTS: Final = 20_000
PERIODS: Final = 4_000
CONTACTS: Final = 3_000
ACCOUNTS: Final = 20_000
PAYMENTS: Final = 1_000_000
_FIRST_SECOND: Final = 1_500_000_000

_PERIOD_COLUMNS: Final = "lo INT64, hi INT64"
LABELS: Final = {
    "Event": "t INT64",
    "Period": _PERIOD_COLUMNS,
    "IndexedPeriod": _PERIOD_COLUMNS,
    "Contact": "mail STRING, phone STRING",
    "Account": "region INT64",
}
"""The columns of each label, besides ``id``. ``IndexedPeriod`` is a copy of ``Period`` with an index on ``lo``."""


class Question(NamedTuple):
    """A statement for each system. Ladybug's is None for deviations, which it lacks."""

    cypher: str
    sql: str
    ladybug: str | None


def _in_period(label: str, event: str = "") -> str:
    return f"MATCH (e:Event{event}), (r:{label}) WHERE r.lo <= e.t AND e.t < r.hi"


def _latest_period(label: str, event: str = "") -> str:
    search = f"MATCH (r:{label}) WHERE r.lo <= e.t RETURN r ORDER BY r.lo DESC LIMIT 1"
    return f"MATCH (e:Event{event}) CALL (e) {{ {search} }}"


def _interval_join(label: str) -> Question:
    result = "count(*), sum(e.id * r.id)"
    cypher = f"{_in_period(label)} RETURN {result}"
    return Question(cypher, f"SELECT {result} FROM Event e JOIN Period r ON r.lo <= e.t AND e.t < r.hi", cypher)


def _as_of_join(label: str) -> Question:
    return Question(
        f"{_latest_period(label)} RETURN count(*), sum(e.t - r.lo)",
        "SELECT count(*), sum(e.t - r.lo) FROM Event e ASOF JOIN Period r ON r.lo <= e.t",
        # Ladybug has no CALL with a subquery.
        f"MATCH (e:Event), (r:{label}) WHERE r.lo <= e.t WITH e.id AS id, e.t AS t, max(r.lo) AS lo "
        "RETURN count(*), sum(t - lo)",
    )


def _duplicates(*conditions: str) -> Question:
    """Return the union of the pairs of contacts that meet each condition."""
    tests = [f"({condition}) AND a.id < b.id" for condition in conditions]
    cypher = " UNION ".join(f"MATCH (a:Contact), (b:Contact) WHERE {test} RETURN a.id, b.id" for test in tests)
    sql = " UNION ".join(f"SELECT a.id, b.id FROM Contact a, Contact b WHERE {test}" for test in tests)
    return Question(cypher, sql, cypher)


def _by_group(key: str, aggregate: str, sql: str) -> Question:
    """Return the question that computes an aggregate of the amounts for each account, or for each region."""
    groups = "PAYS GROUP BY source" if key == "id" else f"PAYS JOIN Account ON source = id GROUP BY {key}"
    result = "count(*), round(sum(x), 2)"
    cypher = f"MATCH (a:Account)-[p:PAYS]->() WITH a.{key} AS k, {aggregate} AS x RETURN {result}"
    ladybug = None if "stDev" in aggregate else cypher
    return Question(cypher, f"SELECT {result} FROM (SELECT {sql} AS x FROM {groups})", ladybug)


QUESTIONS: Final = {
    "interval join": _interval_join("Period"),
    "interval join, with an index": _interval_join("IndexedPeriod"),
    "as-of join": _as_of_join("Period"),
    "as-of join, with an index": _as_of_join("IndexedPeriod"),
    "join on `OR`": _duplicates("a.mail = b.mail OR a.phone = b.phone"),
    "join on `OR`, written as `UNION`": _duplicates("a.mail = b.mail", "a.phone = b.phone"),
    "deviation by account": _by_group("id", "stDev(p.amount)", "stddev_samp(amount)"),
    "median by account": _by_group("id", "percentileDisc(p.amount, 0.5)", "quantile_disc(amount, 0.5)"),
    "median by region": _by_group("region", "percentileCont(p.amount, 0.5)", "quantile_cont(amount, 0.5)"),
    "outliers by account": Question(
        "MATCH (a:Account)-[p:PAYS]->() WITH a, avg(p.amount) + 3 * stDev(p.amount) AS high "
        "MATCH (a)-[p:PAYS]->() WHERE p.amount > high RETURN count(*)",
        "SELECT count(*) FROM PAYS JOIN (SELECT source, avg(amount) + 3 * stddev_samp(amount) AS high "
        "FROM PAYS GROUP BY source) USING (source) WHERE amount > high",
        None,
    ),
}

_ONE: Final = " {id: 7}"
OPPOSITES: Final = {
    "interval join, one row against an index": f"{_in_period('IndexedPeriod', _ONE)} RETURN r.id",
    "as-of join, one row against an index": f"{_latest_period('IndexedPeriod', _ONE)} RETURN r.id",
    "a range that matches every pair": (
        "MATCH (e:Event), (r:Period) WHERE e.id < 500 AND r.id < e.t RETURN count(*), sum(e.id * r.id)"
    ),
    "`LIMIT 1` above the join": f"{_in_period('Period')} WITH e LIMIT 1 RETURN count(*)",
    "`LIMIT 1` above the join, with an index": f"{_in_period('IndexedPeriod')} WITH e LIMIT 1 RETURN count(*)",
    "deviation and median of few rows": (
        f"MATCH (:Account{_ONE})-[p:PAYS]->(b) "
        "RETURN b.id % 2, round(stDev(p.amount), 2), percentileDisc(p.amount, 0.5)"
    ),
}
"""The statements on which sorting a side or working on columns gains nothing, and must not lose."""


def write_files(folder: Path, scale: float) -> None:
    """Write a Parquet file for each label, and one for ``PAYS``. Periods adjoin, and are not stored in order."""
    rng = np.random.default_rng(0)
    events, periods, contacts, accounts, payments = (
        round(count * scale) for count in (EVENTS, PERIODS, CONTACTS, ACCOUNTS, PAYMENTS)
    )
    bounds = _FIRST_SECOND + rng.integers(1, 86_400, periods + 1).cumsum()
    order = rng.permutation(periods)
    period_columns = {"id": np.arange(periods), "lo": bounds[order], "hi": bounds[order + 1]}
    tables: dict[str, dict[str, Any]] = {
        "Event": {"id": np.arange(events), "t": rng.integers(bounds[0], bounds[-1], events)},
        "Period": period_columns,
        "IndexedPeriod": period_columns,
        "Contact": {
            "id": np.arange(contacts),
            "mail": [f"person{number}@example.org" for number in rng.integers(10 * contacts, size=contacts)],
            "phone": [f"555 {number}" for number in rng.integers(10 * contacts, size=contacts)],
        },
        "Account": {"id": np.arange(accounts), "region": rng.integers(20, size=accounts)},
        "PAYS": {
            "source": rng.integers(accounts, size=payments),
            "target": rng.integers(accounts, size=payments),
            "amount": rng.lognormal(4, 1, payments).round(2),
        },
    }
    for name, columns in tables.items():
        pyarrow.parquet.write_table(pa.table(columns), folder / f"{name}.parquet")


def import_files(db: memoradb.Database, folder: Path) -> None:
    """Import what ``write_files`` wrote."""
    for label in LABELS:
        db.import_parquet(folder / f"{label}.parquet", label=label, key="id")
    db.import_parquet(
        folder / "PAYS.parquet", type="PAYS", source=("Account", "id", "source"), target=("Account", "id", "target")
    )
    db.execute("CREATE INDEX FOR (r:IndexedPeriod) ON (r.lo)")
    db.execute("CALL db.awaitIndexes()")
