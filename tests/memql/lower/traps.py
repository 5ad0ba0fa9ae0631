"""Values and statements on which SQL and MemQL differ, for any engine: ``check`` each of ``TRAPS`` on ``graph()``.

Each line of ``traps.txt`` starts with what must happen:

- ``equal``: the same rows; ``ordered``: in the same order; ``lists``: but for the order within lists;
  ``search``: in the same order, with scores that agree to float32's precision;
- ``fails``: the same class of error; ``refused``: no SQL.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pyarrow
import pyarrow.parquet
import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.memql.lower.schema import Column, File, Id, NodeTable, RelationshipTable, Schema
from memoradb.memql.lower.statement import NotLowered
from tests.memql.lower.judge import TOLERANCE, Engine, exported, is_close, plain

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
             far: date('-0044-03-15'), l: [1, 0.5]}), (:T {l: ['a']}), (:T {l: [true]}), ()-[:S]->()""",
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


def traps_in(name: str) -> list[Trap]:
    lines = Path(__file__).with_name(name).read_text("utf-8").splitlines()
    return [Trap(*line.split(maxsplit=1)) for line in lines]


TRAPS = [
    *traps_in("traps.txt"),
    Trap("equal", "MATCH (x:V) WHERE x.i IN $ids RETURN x.s, $raw", {"ids": list(range(2000)), "raw": b"\0'\xff"}),
    Trap("ordered", "UNWIND $rows AS r MATCH (x:V {s: r.s}) RETURN r, x.i", {"rows": [{"s": "a", "n": 1}, {"s": "1"}]}),
]


def graph() -> memoradb.Database:
    database = memoradb.open(None)
    for statement in GRAPH:
        database.execute(statement)
    return database


def check(trap: Trap, database: memoradb.Database, schema: Schema, engine: Engine) -> None:
    """Assert that an engine does what a trap expects. ``schema`` describes an export of ``database``."""
    if trap.expected in ("fails", "refused"):
        with pytest.raises(MemQLError) as raised:
            engine.execute(schema, trap.text, trap.parameters)
        if trap.expected == "fails":
            with pytest.raises(type(raised.value)):
                database.execute(trap.text, trap.parameters)
        else:
            assert type(raised.value) is NotLowered
            assert raised.value.phase != "runtime"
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


def check_spellings(folder: Path, engine: Engine) -> None:
    """Assert that each of ``SPELLINGS`` stays a label, a type, a key, an alias and a value, in an odd folder."""
    names = ["`" + spelling.replace("\\", "\\u005c").replace("`", "``") + "`" for spelling in SPELLINGS]
    with memoradb.open(None) as database:
        for name, spelling in zip(names, SPELLINGS, strict=True):
            database.execute(f"CREATE (n:{name} {{{name}: $v}})-[:{name} {{{name}: 1}}]->(n)", {"v": spelling})
        schema = exported(database, folder / "a 'b' [c]*?{d,e}%20`$")
        for name, spelling in zip(names, SPELLINGS, strict=True):
            text = f"MATCH (n:{name} {{{name}: $v}})-[r:{name}]->(m) WHERE m:{name} "
            text += f"RETURN n, r, {{{name}: $v + type(r)}} AS {name}"
            check(Trap("equal", text, {"v": spelling}), database, schema, engine)


def check_foreign_files(folder: Path, name: str, engine: Engine) -> None:
    """Write files as another program would, each called ``name`` with a number, and assert the answers on them."""
    paths = (folder / "year=1" / name.format(number) for number in range(9))

    def file(fixed: dict[str, Any] | None = None, **columns: Any) -> File:
        path, table = next(paths), pyarrow.table(columns)
        path.parent.mkdir(parents=True, exist_ok=True)
        pyarrow.parquet.write_table(table, path)
        return File(str(path), len(table), fixed or {})

    person, city, alone = Id("c1", offset=100), Id("the `code`", salt="City"), {"labels": None, "home": None}
    keys = pyarrow.array([1, 2], pyarrow.int8())
    people = file({"year": 2020, "age": None}, c1=keys), file({"year": 2021}, c1=[3], age=[30])
    columns = Column("c1", "key", "STRING"), Column("year", "year", "INTEGER"), Column("age", "age", "INTEGER")
    knows = file(a=[1, 1], b=[2, 2]), file(a=[2, 3], b=[3, 3])
    schema = Schema(
        (
            NodeTable(name="Person", files=people, columns=columns, id=person, **alone),
            NodeTable(name="City", files=(file(**{city.column: ["1", "é"]}),), id=city, **alone),
        ),
        (
            RelationshipTable(name="KNOWS", files=knows, id=None, start=Id("a", 100), end=Id("b", 100)),
            RelationshipTable(
                name="IN",
                files=(file(a=[3], b=["é"]),),
                id=None,
                first_id=4,
                start=Id("a", 100),
                end=Id("b", 0, "City"),
            ),
        ),
    )

    def rows(text: str) -> list[Any]:
        return engine.execute(schema, text).rows

    assert rows("MATCH (p:Person) RETURN p.key, p.year, p.age ORDER BY p.key") == [
        ["1", 2020, None],
        ["2", 2020, None],
        ["3", 2021, 30],
    ]
    assert rows("MATCH ()-[r]->() RETURN id(r) ORDER BY id(r)") == [[0], [1], [2], [3], [4]]
    assert rows("MATCH (p:Person {key: '1'})-[:KNOWS]-()-[:KNOWS]-(p) RETURN count(*)") == [[2]]
    salted = int(hashlib.md5("Cityé".encode()).hexdigest()[:15], 16)
    assert rows("MATCH (p:Person)-[:IN]->(c:City) RETURN id(p), id(c)") == [[103, salted]]
