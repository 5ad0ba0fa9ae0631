"""What a public call returns passes through FastAPI correctly, or fails loudly. Pydantic's types are parameters."""

import datetime
import decimal
import inspect
import ipaddress
import pathlib
import pickle
import re
import typing
from dataclasses import fields, is_dataclass
from typing import Any

import pydantic
import pytest
from fastapi import FastAPI
from fastapi.testclient import TestClient
from msgspec import Struct

import memoradb
from memoradb.core.scalars.serializable import Serializable, SerializableStruct, for_json
from memoradb.memory.memory import OPERATIONS
from memoradb.remote.tables import Tables
from memoradb.sync.api import Sync
from tests.docs.doc_runner import steady_database
from tests.kinds_of_values import EVERY_KIND, EXPRESSIONS, GRAPH
from tests.memory_calls import ask_from_a_phone, memory_calls

__all__ = ["memory_calls"]  # a fixture

PUBLIC = {name: getattr(memoradb, name) for name in dir(memoradb) if name[0].isupper()}
HANDLES = (memoradb.Database, memoradb.Transaction, memoradb.Backup, memoradb.Memory, Sync, Tables)
OF_THE_ENGINE = {"Engine", "GraphView", "QueryEngine", "QuestionLog", "Target"}
"""The results of ``storage``, ``snapshot`` and the like, whose members are not public."""


def answer(value, model=None):
    """Return the JSON of an endpoint that returns a value, or None if it fails."""
    app = FastAPI()
    app.get("/", response_model=model)(lambda: value)
    response = TestClient(app, raise_server_exceptions=False).get("/")
    return response.json() if response.status_code == 200 else None


def with_defaults(names):
    """Return a model that accepts any object, so that a field which it cannot read shows."""
    declared = {f"field{i}": (Any, pydantic.Field("missing", alias=name)) for i, name in enumerate(names)}
    return pydantic.create_model("Shown", **declared)


def field_names(value):
    return [field.name for field in fields(value)] if is_dataclass(value) else value.__struct_fields__


def has_fields(value):
    return isinstance(value, SerializableStruct) or is_dataclass(value)


def as_json(value):
    if has_fields(value):
        return {name: as_json(getattr(value, name)) for name in field_names(value)}
    if isinstance(value, Serializable):
        return as_json(for_json(value))
    if isinstance(value, dict):
        return {key: as_json(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return list(map(as_json, value))
    return value


def member_types(kind):
    """Return the types of a struct's fields, or what the public calls of a handle or result are declared to return."""
    if kind not in (*HANDLES, memoradb.Result):
        return list(typing.get_type_hints(kind).values()) if issubclass(kind, SerializableStruct) else []
    found = []
    for name in dir(kind):
        member = inspect.getattr_static(kind, name)
        function = inspect.unwrap(getattr(member, "fget", member))
        if name[0] != "_" and inspect.isfunction(function):
            known = vars(typing) | PUBLIC | {"Sync": Sync} | function.__globals__
            # Some of these names are imported only for the type checker, so the annotation cannot be evaluated.
            names = re.findall(r"(?<![.\w])[A-Z]\w+", function.__annotations__.get("return", ""))
            found += [known[name] for name in set(names) - OF_THE_ENGINE - {"None"}]
    return found


def returned_classes():
    """Return the package's classes that public calls return, and those inside them."""
    found = set()
    waiting = [*HANDLES, *(operation.result for operation in OPERATIONS.values())]
    waiting += [kind for kind in PUBLIC.values() if issubclass(kind, Serializable)]  # ``Value`` does not name them
    while waiting:
        kind = waiting.pop()
        waiting += typing.get_args(kind)
        if isinstance(kind, type) and kind.__module__.startswith("memoradb.") and kind not in found:
            found.add(kind)
            waiting += member_types(kind)
    return {kind for kind in found if not issubclass(kind, (str, dict))}


@pytest.fixture(scope="module")
def samples(memory_calls, tmp_path_factory):
    """A value of each class, from real calls."""
    folder = tmp_path_factory.mktemp("samples")
    found = {}

    def collect(value):
        found.setdefault(
            next((kind for kind in (*HANDLES, memoradb.Record) if isinstance(value, kind)), type(value)), value
        )
        if isinstance(value, (list, tuple, memoradb.Result)):
            parts = value
        elif has_fields(value) or isinstance(value, Struct):
            parts = [getattr(value, name) for name in field_names(value)]
        else:
            parts = value.values() if isinstance(value, dict) else ()
        for part in parts:
            collect(part)

    with steady_database() as db:
        ask_from_a_phone(db)
        collect([getattr(db.memory, operation.method)(**inputs) for operation, inputs in memory_calls])
    with memoradb.open(folder / "store") as db, db.begin(origin=memoradb.Origin("Ada")) as tx, db.outside_transaction():
        db.execute(GRAPH)
        collect([db.execute(EVERY_KIND, {"rows": 2}), db.execute("MATCH (t:Tsak) RETURN t").summary, *db.changes()])
        backup = memoradb.Backup(folder / "backup")
        collect([db.backup(folder / "backup"), backup.list(), backup.verify(), backup.restore(folder / "restored")])
        collect([db.export_jsonl(folder / "graph.jsonl"), db.import_jsonl(folder / "graph.jsonl")])
        collect([db.sync.init(folder / "sync"), db.sync.status()])
        db.export_tables(folder / "tables")
        with memoradb.tables(folder / "tables") as tables:
            collect([db, tx, tx.origin, db.memory, db.sync, backup, tables])
            yield found


def test_every_class_that_a_call_returns_is_written_whole_or_refused(samples):
    kinds = returned_classes()
    assert len(kinds) > 60
    for kind in sorted(kinds - {memoradb.Record, *HANDLES}, key=str):
        if kind in samples:
            value = samples[kind]
        else:  # the manual's examples leave a few lists of memory operations empty
            assert kind.__module__.startswith("memoradb.memory."), kind
            value = kind(**{name: number for number, name in enumerate(kind.__struct_fields__)})
        expected = as_json(value)
        assert answer(value) == answer(value, Any) == answer(value, kind) == expected, kind
        if has_fields(value):
            assert answer(value, with_defaults(expected)) == expected, kind
    for kind in HANDLES:
        assert (answer(samples[kind]), answer(samples[kind], Any)) == (None, None), kind


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute(GRAPH)
        yield database


@pytest.mark.parametrize("values", ["memoradb", "python"])
@pytest.mark.parametrize(
    "names", [["who"], ["who", "title"], [n for n in dir(memoradb.Record.of((), ())) if n[:2] != "__"]]
)
def test_a_result_keeps_every_row_and_column(names, values):
    rows = [dict.fromkeys(names, value) for value in ("Ada", "Ada", None, True, [1])]
    columns = ", ".join(f"row.{name} AS {name}" for name in names)
    with memoradb.open(values=values) as db:
        result = db.execute(f"UNWIND $rows AS row RETURN {columns}", {"rows": rows})
    model = with_defaults(names)
    assert answer(result) == answer(result, list[model]) == answer(result.rows, list[model]) == rows
    assert answer(result[0], model) == rows[0] and answer(result[0]) == list(rows[0].values())
    assert model.model_validate(result[3], from_attributes=True).model_dump(by_alias=True) == rows[3]


def test_a_whole_result_is_not_taken_for_one_row(db):
    result = db.execute("RETURN 'Ada' AS who")
    assert answer(result, with_defaults(["who"])) is None
    assert not hasattr(result, "who")


def test_a_result_holds_every_kind_of_value(db):
    assert answer(db.execute(EVERY_KIND, {"rows": 1})) == [{text: shown for text, (_, shown) in EXPRESSIONS.items()}]


def test_a_column_is_an_attribute_unless_a_member_has_its_name():
    names = ("who", "count", "keys", "data", "names", "_fields", "__len__", "who")
    record = pickle.loads(pickle.dumps(memoradb.Record.of(names, range(8))))
    assert (record.who, record["count"], record.count(1), len(record)) == (0, 1, 1, 8)
    assert record.keys() == record.names == record._fields == names and record.data()["data"] == 3
    assert not hasattr(record, "other")


def test_a_model_gets_the_properties_of_an_element_or_fails(db):
    task, relationship = db.execute("MATCH (t:Task)-[r]->() RETURN t, r").single()
    assert answer(task, with_defaults(["tags", "labels"])) == {"tags": ["a"], "labels": ["Task"]}
    assert answer(relationship, with_defaults(["since"])) == {"since": 1} and not hasattr(relationship, "since")
    assert answer(memoradb.Node(1, (), {"id": 7, "title": "a"}), with_defaults(["id", "title"])) is None


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (pydantic.HttpUrl, "https://example.com/a"),
        (pydantic.AnyUrl, "ftp://example.com/a"),
        (pydantic.PostgresDsn, "postgres://a.example.com:1,b.example.com:2/c"),
        (pydantic.IPvAnyAddress, "::1"),
        (ipaddress.IPv4Network, "192.0.2.0/24"),
        (pathlib.PurePosixPath, "a/b"),
        (re.Pattern, "a+"),
    ],
)
def test_a_field_that_memql_has_no_type_for_is_passed_as_json(db, kind, text):
    inner = pydantic.create_model("Inner", one=kind, day=datetime.date)
    outer = pydantic.create_model("Outer", one=kind, unique=set[kind], inner=list[inner], raw=bytes)
    given = {"one": text, "unique": [text], "inner": [{"one": text, "day": datetime.date(2025, 3, 1)}], "raw": b"\xff"}
    assert db.execute("RETURN $model", {"model": outer(**given)}).value() == given
    assert db.execute("RETURN $model", {"model": pydantic.RootModel[kind](text)}).value() == text


@pytest.mark.parametrize(
    ("value", "said"),
    [
        (pydantic.SecretStr("a"), "get_secret_value"),
        ([pydantic.SecretBytes(b"a")], "get_secret_value"),
        (decimal.Decimal("0.12345678901234567890"), "keep its digits"),
        (object(), "unknown type"),
    ],
)
def test_a_field_that_json_would_spoil_is_refused(db, value, said):
    model = pydantic.create_model("Model", url=pydantic.HttpUrl, value=Any)
    with pytest.raises(memoradb.TypeMismatch) as raised:
        db.execute("RETURN $model", {"model": model(url="https://example.com", value=value)})
    assert said in f"{raised.value.message} {raised.value.hint}" and "model.url" not in raised.value.message
