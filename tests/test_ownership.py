"""No mutable value is shared with a user's code.

A program makes every public call on two equal databases. On one, it then edits all that it has passed and received. The
answers and the states must stay equal.
"""

import inspect
import re
from collections.abc import Iterator
from contextlib import nullcontext
from copy import deepcopy

import networkx
import numpy as np
import pandas
import pyarrow
import pytest
from msgspec import Struct, structs

import memoradb
from memoradb.core.scalars.spatial import Point
from memoradb.core.values import Path
from memoradb.database import Database, Transaction
from memoradb.memory.embed import hashed
from memoradb.memory.embed.questions import Questions
from memoradb.memory.embed.scale import cosines_of
from memoradb.memory.memory import OPERATIONS, Memory
from memoradb.result import Result
from memoradb.storage.history import memory_records
from tests.docs.doc_runner import steady_database
from tests.memory_calls import ask_from_a_phone, memory_calls

__all__ = ["memory_calls"]  # a fixture

pytestmark = pytest.mark.gate

GRAPH = """
UNWIND range(1, 20) AS i
CREATE (:User {id: i, roles: ['read'], embedding: [x IN range(1, 8) | x / 2.0]})-[:IN {since: [i]}]->(:Team {tags: []})
"""

STATEMENTS = [
    "MATCH (u:User {id: 1})-[r]->(t) RETURN u, r, t, u.roles, u.embedding, properties(r), labels(u), keys(u), u {.*}",
    "MATCH (u:User)-[r]->() RETURN u, r, u.roles, u.embedding",
    "MATCH p = (:User {id: 1})-->() RETURN p, nodes(p), {all: relationships(p)}",
    "MATCH p = (:User)-[*1..2]->() RETURN p",
    "MATCH (u:User) RETURN collect(u), collect(u.roles)",
    "RETURN [[1], []], {a: [true]}, range(1, 2), $list, $map",
    "CREATE (n:New {constant: [true], list: $list, array: $array, point: $point}) SET n += $map RETURN n, $list",
    "MATCH (u:User {id: 2})-[r]->() SET u.roles = $list, r = $map RETURN u, r",
    "UNWIND $rows AS row MERGE (n:Row {list: row.list}) RETURN n, row",
    "WITH apoc.create.vNode(['V'], $map) AS v CREATE (:New {list: v.inner}) RETURN v",
    "MATCH (u:User {id: 1}) WITH u, apoc.create.vRelationship(u, 'V', $map, u) AS v SET u.list = v.inner RETURN v",
    "MATCH p = (u:User {id: 3})-->() CALL test.keep([u, p, u.roles, $map]) YIELD kept SET u.kept = kept RETURN kept",
    "MATCH (u:Usr) RETURN u",
    "EXPLAIN MATCH (u:User) RETURN u",
    "SHOW INDEXES YIELD labelsOrTypes, properties, options",
    "CALL db.schema.visualization()",
]

WITHOUT_VALUES = {
    *(
        "begin",
        "transaction",
        "commit",
        "rollback",
        "is_open",
        "origin",
        "bookmark",
        "path",
        "checkpoint",
        "close",
        "interrupt",
    ),
    "outside_transaction",
    # These exchange values with files.
    *("backup", "sync", "import_csv", "import_jsonl", "import_graphml", "import_documents", "import_plan"),
    *("export_csv", "export_parquet", "export_arrow", "export_jsonl", "export_graphml", "export_tables"),
    # These give parts of the engine itself.
    *("snapshot", "storage", "query_engine", "question_log"),
}
"""Every other public name of a database or transaction needs a method of ``Program``."""


def public_names(kind):
    return [name for name in dir(kind) if not name.startswith("_")]


def readings(result):
    """Return what each public member of a result gives."""
    found = [list(result), [result.column(name) for name in result.columns]]
    for name in public_names(Result):
        member = getattr(result, name)
        if not callable(member):
            found.append(member)
        elif not inspect.signature(member).parameters and (len(result) == 1 or name not in ("single", "value")):
            found.append(member())
    return found


def parts_of(value):
    match value:
        case list() | tuple():
            return list(value)
        case dict():
            return list(value.values())
        case Path():
            return [value.nodes, value.relationships]
        case Struct():
            return structs.astuple(value)
        case Result():
            return readings(value)
        case pandas.DataFrame():
            return value.to_numpy().tolist()
        case networkx.Graph():
            return [*value.nodes(data=True), *value.edges(data=True)]
    return ()


def edit(value):
    """Change every list, map, array and mutable struct that can be reached from a value."""
    reached, waiting = {}, [value]
    while waiting:
        part = waiting.pop()
        if id(part) not in reached:
            reached[id(part)] = part
            waiting += parts_of(part)
    for part in reached.values():
        if isinstance(part, list):
            part[:] = ["edited"]
        elif isinstance(part, dict):
            part["edited"] = True
        elif isinstance(part, np.ndarray):
            part[...] = 0  # fails if the database has made it read-only
        elif isinstance(part, Struct) and not part.__struct_config__.frozen:
            for field in part.__struct_fields__:
                setattr(part, field, 7)


def arrays():
    return {"id": np.arange(1, 21), "flag": np.ones(20, bool), "weight": np.ones(20)}


def columns():
    return arrays() | {"vector": np.ones((20, 8), np.float32), "list": [["a"] for _ in range(20)]}


class Program:
    """Each public method makes the call of its name, and yields the arguments and the answer."""

    def __init__(self, db, mode):
        self._db, self._mode, self._kept = db, mode, []
        db.query_engine.compiler.hot_runs = 0 if "compiled" in mode else 10**9

    def _target(self):
        return self._db.transaction() if "transaction" in self._mode else nullcontext(self._db)

    def memory(self):
        with self._target() as target:
            given = {"about": ["tea"], "metadata": {"cups": [1]}}
            yield given, target.memory.store("Ada drinks tea", **given)
            yield (), target.execute("CALL memory.recent() YIELD about CREATE (:Copy {about: about}) RETURN about")
            for _ in range(2):
                yield (), target.memory.recall("tea")

    def register_procedure(self):
        def keep(argument):
            rows = [{"kept": ["a"]}]
            self._kept.append((argument, rows))
            return rows

        signature = [["value", "ANY"]], [["kept", "LIST"]]
        yield signature, self._db.register_procedure("test.keep", *signature, keep, mode="READ")

    def execute(self):
        yield (), self._db.execute("CREATE INDEX FOR (u:User) ON (u.id)")
        yield (), self._db.execute(GRAPH)
        with self._target() as target:
            for statement in STATEMENTS * 2:
                given = {"list": ["a"], "map": {"inner": [1]}, "rows": [{"list": [1]}], "array": np.ones(8)}
                given["point"] = Point(7203, [1.0, 2.0])
                result = target.execute(statement, given)
                yield (given, *self._kept), result

    def restricted(self):
        spaces = [""]
        reader = self._db.restricted("ada", spaces)
        for _ in range(2):
            yield spaces, reader.execute(STATEMENTS[1])

    def import_nodes(self):
        given = ["Item"], columns()
        yield given, self._db.import_nodes(*given, key="id")

    def import_relationships(self):
        ids = self._db.execute("MATCH (u:User) RETURN id(u) AS id").column("id")
        given = np.array(ids), np.array(ids), columns()
        yield given, self._db.import_relationships("SAME", *given)

    def import_arrow(self):
        given = arrays()
        yield given, self._db.import_arrow(pyarrow.table(given), label="Arrow")

    def import_parquet(self):
        given = arrays()
        yield given, self._db.import_parquet(pandas.DataFrame(given, copy=False), label="Frame")

    def import_tables(self):
        given = arrays()
        yield given, self._db.import_tables(nodes={"Table": pyarrow.table(given)}).nodes

    def changes(self):
        for reader in (self._db, self._db.restricted(""), self._db):
            yield (), list(reader.changes())


CALLS = [name for name in vars(Program) if not name.startswith("_")]


def transcript(mode, after_call) -> Iterator[object]:
    """Run the program, and yield each answer and the state after each kind of call."""
    with steady_database() as db:
        program = Program(db, mode)
        for name in CALLS:
            for given, answer in getattr(program, name)():
                shown = (answer.rows, answer.summary) if isinstance(answer, Result) else answer
                yield name, re.sub(r"\b([nr]):[\w-]+:", r"\1:", repr(shown))  # element ids name the database
                after_call((given, answer))
            yield name, db.storage.store.state_hash()


def test_the_program_makes_every_public_call():
    assert {*public_names(Database), *public_names(Transaction)} - WITHOUT_VALUES == set(CALLS)


@pytest.mark.filterwarnings("ignore::memoradb.core.errors.QueryWarning")
@pytest.mark.parametrize("mode", ["cold", "compiled", "transaction", "compiled transaction"])
def test_editing_arguments_and_answers_changes_neither_the_state_nor_a_later_answer(mode, monkeypatch):
    monkeypatch.setattr(memory_records, "ENCODED_ELEMENTS_MAX", 0)  # the history keeps the columns of a large write
    untouched = list(transcript(mode, lambda _: None))
    for found, expected in zip(transcript(mode, edit), untouched, strict=True):
        assert found == expected


def with_types(value):
    """Return a value with the class of each part, since ``1 == 1.0``."""
    match value:
        case Struct():
            return type(value), with_types(structs.asdict(value))
        case dict():
            return {name: with_types(item) for name, item in value.items()}
        case list():
            return list(map(with_types, value))
    return type(value), value


def test_no_memory_operation_shares_its_inputs_or_its_answer(memory_calls):
    """A read is a direct call, so it is also compared with its statement."""
    assert {operation.name for operation, _ in memory_calls} == set(OPERATIONS)
    with steady_database() as db:
        ask_from_a_phone(db)
        for operation, inputs in memory_calls:
            method, given = getattr(db.memory, operation.method), deepcopy(inputs)
            answer = method(**given)
            expected, state = deepcopy(answer), db.storage.store.state_hash()
            edit((given, answer))
            assert db.storage.store.state_hash() == state, operation.name
            if not operation.writes:
                direct = db._execute_operation(operation.statement, operation.statement_parameters(inputs))
                assert direct._statement.typed == expected, operation.name
                assert with_types(Memory(db.execute).run(operation, inputs)) == with_types(expected), operation.name


def test_appending_to_a_returned_list_changes_no_node():
    with memoradb.open() as db:
        db.execute(GRAPH)
        first, second, *_ = db.execute("MATCH (u:User) RETURN u").column("u")
        first["roles"].append("admin")
        assert second["roles"] == db.execute("MATCH (u:User) RETURN DISTINCT u.roles").value() == ["read"]


def test_a_procedure_may_yield_the_same_row_again():
    def prefixes():
        row = {"prefix": []}
        for number in range(3):
            row["prefix"].append(number)
            yield row

    with memoradb.open() as db:
        db.register_procedure("test.prefixes", [], [("prefix", "LIST")], prefixes)
        assert db.execute("CALL test.prefixes()").column("prefix") == [[0], [0, 1], [0, 1, 2]]


class Recycling:
    """An embedder that empties the list that it gets, and answers in the same array each time."""

    name, dimensions = "recycling", hashed.embed_many(["text"]).shape[1]

    def __init__(self):
        self._buffer = np.zeros((256, self.dimensions), np.float32)

    def embed_many(self, texts):
        vectors = self._buffer[: len(texts)]
        vectors[:] = hashed.embed_many(texts)
        texts.clear()
        return vectors


def test_an_embedder_may_modify_its_list_and_use_its_array_again():
    expected = hashed.embed_many(["tea", "rowing"]).tolist()
    questions = Questions(Recycling())
    assert np.array([questions.vector("tea", 30), questions.vector("rowing", 30)]).tolist() == expected
    answers, embed = {"green tea": "black tea", "a boat": "the boat"}, Recycling().embed_many
    assert cosines_of(answers, embed, embed) == cosines_of(answers, hashed.embed_many, hashed.embed_many)
    with memoradb.open(embedder=Recycling()) as db:
        assert db.execute("RETURN [ai.embedding('tea'), ai.embedding('rowing')]").value() == expected
