"""Results as Python's own values, and MemoraDB's own classes in FastAPI and Pydantic."""

import datetime
import json
import pickle
import pkgutil
import typing
from importlib import import_module

import msgspec
import pandas
import polars
import pyarrow.parquet
import pydantic
import pydantic_core
import pytest
from fastapi import FastAPI
from fastapi.encoders import jsonable_encoder
from fastapi.testclient import TestClient
from hypothesis import given
from hypothesis import strategies as st

import memoradb
from memoradb.core import errors
from memoradb.core.columnar.python_columns import python_column
from memoradb.core.scalars.python_values import one_by_one
from memoradb.core.temporal.columns import KINDS, temporal_column
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, at_instant
from memoradb.exchange.advice import Advice, Step
from memoradb.memory import results
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.operation_result import OperationResult
from tests.backends import EACH_MODE, reaching
from tests.kinds_of_values import EVERY_KIND, EXPRESSIONS, GRAPH, TASK


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute(GRAPH)
        database.memory.store("Ada likes tea.")
        yield database


def assert_same(found, expected):
    assert repr(found) == repr(expected)  # MemoraDB's classes also equal Python's


@EACH_MODE
def test_every_way_to_read_a_result_gives_plain_values(mode, tmp_path):
    row = [plain for plain, _ in EXPRESSIONS.values()]
    with reaching(mode, tmp_path) as reach, reach(values="python") as db, reach() as usual:
        db.execute(GRAPH)
        for rows in (1, 300):  # compiled or as lists, and as arrays
            given = {"rows": rows}
            with db.transaction() as tx:
                in_transaction = tx.execute(EVERY_KIND, given)
            for result in (db.execute(EVERY_KIND, given), in_transaction):
                assert_same([list(record) for record in result], [row] * rows)
                assert_same([result.column(name)[-1] for name in result.columns], row)
                assert_same(result.to_dicts(), usual.execute(EVERY_KIND, given).to_dicts(values="python"))
                assert type(result.to_dicts(values="memoradb")[0]["t"]) is memoradb.Node and "<svg" in result.draw()
        assert type(db.restricted("").execute("RETURN date()").value()) is datetime.date
        db.memory.store("Ada likes tea.")
        assert type(db.memory.recall("tea")[0].at) is datetime.datetime
        assert type(usual.memory.recall("tea")[0].at) is memoradb.DateTime


def test_an_export_by_query_still_finds_its_nodes(tmp_path):
    with memoradb.open(values="python") as db:
        db.execute(GRAPH)
        assert db.export_jsonl(tmp_path / "tasks.jsonl", query="MATCH (t:Task) RETURN t").nodes == 1


def test_what_python_cannot_hold_keeps_its_class(db):
    row = db.execute("RETURN duration('P1M') AS months, date('+10000-01-01') AS far").to_dicts("python")[0]
    assert (type(row["months"]), type(row["far"])) == (memoradb.Duration, memoradb.Date)


DAYS = st.integers(-719_170, -719_150) | st.integers(-40_000, 40_000) | st.integers(2_932_890, 2_932_900)
NS = st.integers(0, 86_400 * 10**9 - 1)
ZONES = st.sampled_from([0, 19_800, -64_800, "Europe/Oslo", "America/Lima"])
CLOCK_CHANGE_NS = st.integers(-3, 3).map(lambda halves: (1_761_440_400 + halves * 1_800) * 10**9)
INSTANTS = st.builds(lambda days, ns: days * 86_400 * 10**9 + ns, DAYS, NS) | CLOCK_CHANGE_NS
MOMENTS = {
    Date: st.builds(Date, DAYS),
    LocalDateTime: st.builds(LocalDateTime, DAYS, NS),
    DateTime: st.builds(at_instant, INSTANTS, ZONES),
}


@pytest.mark.parametrize("kind", MOMENTS)
@given(data=st.data())
def test_a_column_is_converted_like_its_values(kind, data):
    values = data.draw(st.lists(st.none() | MOMENTS[kind], min_size=1, max_size=5))
    assert_same(python_column(temporal_column(KINDS[kind], values)), one_by_one(values))


@pytest.mark.parametrize("is_annotated", [True, False])
def test_fastapi_returns_every_kind_of_value_and_a_memory_result(db, is_annotated):
    def values():
        return db.execute(EVERY_KIND, {"rows": 1}).to_dicts()

    def memories():
        return db.memory.recall("tea")

    if is_annotated:  # FastAPI then leaves the result to Pydantic
        values.__annotations__["return"] = list[dict[str, typing.Any]]
        memories.__annotations__["return"] = list[results.Found]
    app = FastAPI()
    app.get("/values")(values)
    app.get("/memories")(memories)
    with TestClient(app) as client:
        assert client.get("/values").json() == [{text: shown for text, (_, shown) in EXPRESSIONS.items()}]
        (found,) = client.get("/memories").json()
        assert (found["content"], found["at"]) == ("Ada likes tea.", memories()[0].at.isoformat())
        assert client.get("/openapi.json").status_code == 200


def test_pydantic_writes_the_classes_as_fields_and_reads_plain_values(db):
    class Shown(pydantic.BaseModel):
        task: memoradb.Node
        due: memoradb.Date

    class Task(pydantic.BaseModel):
        due: datetime.date
        tags: list[str]

    result = db.execute("MATCH (task:Task) RETURN task, task.due AS due")
    written = {"task": {"due": "2025-03-01", "tags": ["a"]}, "due": "2025-03-01"}
    assert json.loads(Shown(**result.to_dicts()[0]).model_dump_json()) == written
    plain = result.to_dicts(values="python")[0]
    assert Task.model_validate(plain["task"]) == Task(**TASK) and json.loads(msgspec.json.encode(plain)) == written


def structs_in(annotation, found):
    """Collect the structs that a type can hold."""
    if isinstance(annotation, type) and issubclass(annotation, msgspec.Struct):
        parts = () if annotation in found else typing.get_type_hints(annotation).values()
        found.add(annotation)
    else:
        parts = typing.get_args(annotation)
    for part in parts:
        structs_in(part, found)
    return found


def test_the_result_of_every_memory_operation_converts_to_a_dictionary_and_has_a_public_name(db):
    kinds = structs_in(typing.Union[*(operation.result for operation in OPERATIONS.values())], set())
    for kind in kinds - {memoradb.Date, memoradb.DateTime, memoradb.Duration}:
        assert issubclass(kind, OperationResult) and getattr(results, kind.__name__) is kind, kind
    assert json.loads(pydantic_core.to_json(db.memory.recall("tea")))[0]["content"] == "Ada likes tea."
    assert jsonable_encoder(db.memory.browse())["memories"][0]["content"] == "Ada likes tea."


def test_elements_give_their_properties_like_a_dictionary(db):
    task, relationship, bare = db.execute("MATCH (t:Task)-[r]->(b) RETURN t, r, b").single()
    assert dict(task) == dict(task.items()) == TASK and {**relationship} == {"since": 1}
    assert "due" in task and "due" not in relationship and bare
    assert pandas.DataFrame([task, task]).shape == pandas.DataFrame(db.memory.recall("tea") * 2).shape == (2, 1)


def test_dates_have_pythons_weekday_timestamp_and_zone(db):
    for value in db.execute("RETURN datetime('2025-03-01T09:30[Europe/Oslo]'), localdatetime('2025-03-02')").single():
        plain = value.to_python()
        assert (value.weekday(), value.timestamp(), value.tzinfo) == (plain.weekday(), plain.timestamp(), plain.tzinfo)


def test_a_portable_table_suits_polars_and_parquet(db, tmp_path):
    text = "RETURN duration('P1DT1H') AS long, duration('P1M') AS months, datetime('2025-03-01T12:00+05:30') AS at"
    table = db.execute(text).to_arrow(portable=True)
    pyarrow.parquet.write_table(table, tmp_path / "table.parquet")
    expected = datetime.timedelta(hours=25), "P1M", datetime.datetime(2025, 3, 1, 6, 30, tzinfo=datetime.UTC)
    assert polars.DataFrame(table).row(0) == expected
    assert polars.DataFrame(db.execute(EVERY_KIND, {"rows": 2}).to_arrow(portable=True)).height == 2


@pytest.mark.parametrize("shape", ["x", "[x, null]", "{inner: x}", "[[], [{inner: [x], other: 'a'}, null]]"])
def test_a_portable_table_keeps_each_kind_of_value_at_any_depth(db, shape, tmp_path):
    def written(expression):
        text = f"MATCH p = (t:Task)-[r]->(bare) WITH {expression} AS x UNWIND [null, {shape}] AS value RETURN value"
        pyarrow.parquet.write_table(db.execute(text).to_arrow(portable=True), tmp_path / "table.parquet")
        assert polars.read_parquet(tmp_path / "table.parquet").height == 2
        return pyarrow.parquet.read_table(tmp_path / "table.parquet").column("value").to_pylist()

    for expression in (*EXPRESSIONS, "{}", "bare", "[]"):
        written(expression)
    for text in ("date('2025-03-01')", "localdatetime('2025-03-01T09:30')", "duration('-PT1H')"):
        expected = db.execute(f"WITH {text} AS x RETURN {shape} AS value").to_dicts(values="python")[0]["value"]
        assert written(text) == [None, expected]


def error_classes():
    """Return every error class of the package, from all modules that define one."""
    for module in pkgutil.walk_packages(memoradb.__path__, "memoradb."):
        if module.ispkg or ".integrations." in module.name or module.name.endswith("__main__"):
            continue
        source = module.module_finder.find_spec(module.name).loader.get_source(module.name)
        if "\nclass " in source and "memoradb.core.errors" in source:
            try:
                import_module(module.name)
            except ImportError, errors.MissingExtra:  # it needs an extra
                continue
    found, waiting = set(), [errors.MemoraDBError]
    while waiting:
        found.add(kind := waiting.pop())
        waiting += [child for child in kind.__subclasses__() if child.__module__.startswith("memoradb.")]
    return found


def test_every_error_survives_pickling():
    arguments = {"message": "It has failed.", "limit": "SOME_MAX", "value": 3, "horizon": 4, "reason": "BUSY"}
    arguments["advice"] = Advice(Step.NAME_SPACE)
    kinds = error_classes()
    assert len(kinds) > 60
    for kind in kinds:
        code = kind.__init__.__code__
        wanted = code.co_varnames[1 : code.co_argcount + code.co_kwonlyargcount]
        positional = [arguments.get(name, "x") for name in wanted[: code.co_argcount - 1]]
        error = kind(*positional, **{name: arguments[name] for name in wanted[len(positional) :] if name in arguments})
        copy = pickle.loads(pickle.dumps(error))
        assert (type(copy), copy.args, str(copy), vars(copy)) == (kind, error.args, str(error), vars(error))


def test_an_error_keeps_its_position_and_every_public_one_is_in_the_package(db):
    with pytest.raises(memoradb.UndefinedVariable) as raised:
        db.execute("RETURN x")
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value) and "^" in str(raised.value)
    with pytest.raises(memoradb.MemoraDBError):
        db.execute("MATCH (n:Nothing) RETURN n").value()
    assert {"WriteConflict", "QueryWarning", "Transaction", "Node"} < set(dir(memoradb))
    assert all(getattr(memoradb, name) is not None for name in dir(memoradb) if name[0] != "_")
