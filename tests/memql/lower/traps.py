"""Values and statements on which SQL and MemQL differ, for any engine: ``check`` each of ``TRAPS`` on ``graph()``.

Each line of ``traps.txt`` starts with what must happen:

- ``equal``: the same rows; ``ordered``: in the same order; ``lists``: but for the order within lists;
  ``search``: in the same order, with scores that agree to float32's precision;
- ``fails``: the same class of error; ``stops``: an error at run time that says that tables cannot do this;
- ``refused``: no SQL.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.memql.lower.schema import Schema
from memoradb.memql.lower.statement import NotLowered
from tests.memql.lower.judge import TOLERANCE, Engine, is_close, plain

SPELLINGS = [
    "a'b",
    'a"b',
    "a`b",
    "a\\",
    "\\n",
    "a\0b",
    "a\nb",
    "odd",
    "ODD",
    "${env:HOME}",
    "%s?",
    "{0}",
    ":x",
    "c1",
    "--",
]
GRAPH = [
    """CREATE (a:V {i: 9007199254740993, f: 9007199254740992.0, n: 0.0/0.0, z: -0.0, s: '1', m: 1, u: 'ß', l: [1, 2],
                    b: true, d: date('2020-01-31')}),
        (b:V {i: 1, f: 1.0, n: 1.0, z: 0.0, s: 'a', m: 'x', u: 'SS', l: [1, 3], b: false, d: date('2020-02-01')}),
        (c:V:W {i: 9223372036854775807, f: 0.5, s: 'B', u: 'é', l: []}), (:W), (),
        (a)-[:R {w: 1}]->(b), (b)-[:R {w: 2}]->(a), (a)-[:R]->(a), (a)-[:S]->(c),
        (:T {at: localdatetime('2020-03-08T02:30:00.000001'), utc: datetime('2020-01-01T00:00Z'), span: duration('P1D'),
             far: date('0001-01-01'), l: [1, 0.5]}), (:T {l: ['a']}), (:T {l: [true]})""",
    """CREATE (a:Doc {k: 1, e: [1.0, 0.1]}), (b:Doc {k: 2, e: vector([0.5, 0.5])}), (c:Doc {k: 3, e: [-1, 2]}),
        (:Doc {k: 4, e: [0.0, 0.0]}), (:Doc {k: 5, e: [1.0, 0.0, 0.0]}), (:Doc {k: 6, e: 'text'}),
        (a)-[:NEAR {e: [1.0, 2.0]}]->(b), (b)-[:NEAR {e: [0.0, 0.0]}]->(c)""",
    "CREATE VECTOR INDEX docs FOR (n:Doc) ON (n.e) OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
    """CREATE VECTOR INDEX near FOR ()-[r:NEAR]-() ON (r.e)
        OPTIONS {indexConfig: {`vector.dimensions`: 2, `vector.similarity_function`: 'euclidean'}}""",
]


@dataclass(frozen=True)
class Trap:
    expected: str
    text: str
    parameters: dict[str, Any] = field(default_factory=dict)


def _name(spelling: str) -> str:
    return "`" + spelling.replace("\\", "\\u005c").replace("`", "``") + "`"


def _spelled(spelling: str) -> Trap:
    name = _name(spelling)
    text = f"MATCH (n:{name} {{{name}: $value}})-[r:{name}]->(m) WHERE m:{name} "
    return Trap("equal", f"{text}RETURN n, r, {{{name}: $value + type(r)}} AS {name}", {"value": spelling})


_LINES = Path(__file__).with_name("traps.txt").read_text("utf-8").splitlines()
TRAPS = [
    *(Trap(*line.split(maxsplit=1)) for line in _LINES),
    *map(_spelled, SPELLINGS),
    Trap("equal", "MATCH (x:V) WHERE x.i IN $ids RETURN x.s, $raw", {"ids": list(range(2000)), "raw": b"\0'\xff"}),
    Trap("ordered", "UNWIND $rows AS r MATCH (x:V {s: r.s}) RETURN r, x.i", {"rows": [{"s": "a", "n": 1}, {"s": "1"}]}),
]


def graph() -> memoradb.Database:
    database = memoradb.open(None)
    for statement in GRAPH:
        database.execute(statement)
    for spelling in SPELLINGS:
        name = _name(spelling)
        database.execute(f"CREATE (n:{name} {{{name}: $value}})-[:{name} {{{name}: 1}}]->(n)", {"value": spelling})
    return database


def check(trap: Trap, database: memoradb.Database, schema: Schema, engine: Engine) -> None:
    """Assert that an engine does what a trap expects. ``schema`` describes an export of ``database``."""
    if trap.expected in ("fails", "stops", "refused"):
        with pytest.raises(MemQLError) as raised:
            engine.execute(schema, trap.text, trap.parameters)
        if trap.expected == "fails":
            with pytest.raises(type(raised.value)):
                database.execute(trap.text, trap.parameters)
        else:
            assert type(raised.value) is NotLowered
            assert (raised.value.phase == "runtime") == (trap.expected == "stops")
            assert raised.value.position is not None
        return

    def arranged(result: Any) -> list[Any]:
        rows = [plain(list(row)) for row in result.rows]
        if trap.expected == "lists":
            rows = [[sorted(cell, key=repr) if type(cell) is list else cell for cell in row] for row in rows]
        return [list(result.columns), *(rows if trap.expected in ("ordered", "search") else sorted(rows, key=repr))]

    expected = arranged(database.execute(trap.text, trap.parameters))
    found = arranged(engine.execute(schema, trap.text, trap.parameters))
    assert is_close(found, expected, 1e-6 if trap.expected == "search" else TOLERANCE), f"{found}\nnot {expected}"
