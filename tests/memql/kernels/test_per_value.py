"""A pure function of coded arguments runs once for each distinct value, with the rows and errors of scalar code."""

import random
from functools import partial

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    CodedLists,
    ConstantColumn,
    ListColumn,
    RaggedColumn,
    RepeatedColumn,
    StringColumn,
)
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.errors import MemoraDBError, QueryMemoryExceeded
from memoradb.core.rng import SeededRandom
from memoradb.core.temporal.datetimes import Date, Duration
from memoradb.core.values import NodeRef, PathRef, RelationshipRef
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.functions.registry import OPERAND_FOR, FunctionRegistry
from memoradb.memql.kernels import compile as compiler
from memoradb.memql.kernels import per_value
from memoradb.memql.plan import expr as e
from memoradb.memql.session import Options
from memoradb.memql.types import Type

SCALAR = Options(kernels="never")
ROWS = 16
VALUES = {
    Type.STRING: ["1", "2.5", "", "a-b", "A é", "2020-01-31", "12:30", "P1D", "day", "[1]", "true", "k", "("],
    Type.INTEGER: [1, 0, 2, -1, 7],
    Type.FLOAT: [1.0, 0.0, -0.0, 2.5, float("nan")],
    Type.BOOLEAN: [True, False],
    Type.LIST: [[1, 2], [1.0, 2.0], [], ["a", "k"], ["a", None], [["k", 1]], [True]],
    Type.MAP: [{"k": 1}, {"k": 1.0}, {}, {"year": 2020}, {"x": 1, "y": 2}],
    Type.TEMPORAL: [Date(3), Date(400)],
    Type.DURATION: [Duration(1, 2, 3, 0), Duration(0, 1, 0, 0)],
    Type.NODE: [NodeRef(0), NodeRef(1)],
    Type.RELATIONSHIP: [RelationshipRef(0)],
    Type.PATH: [PathRef((0, 1), (0,)), PathRef((1,), ())],
}
PURE = [f for f in FunctionRegistry() if f.parameters and not (f.volatile or f.aggregate or f.external)]


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute("CREATE (:A {k: 1})-[:R {k: 2}]->(:B {k: 'a'})")
        database.execute(
            "UNWIND range(0, 2999) AS i CREATE (:Film {no: i, price: toString(i % 30 / 4.0), own: 'n-' + i, "
            "day: CASE WHEN i % 11 > 0 THEN toString(date('2000-01-01') + duration({days: i % 20 * 50})) END})"
        )
        yield database


def context_of(db, kernels):
    engine = db.query_engine
    return Context(
        db.snapshot(), {}, engine.clock, 0, SeededRandom(0), FunctionRegistry(), engine.procedures,
        kernels=kernels, unchanging=True,
    )  # fmt: skip


def draw_values(draw, declared, count):
    """Draw values of the declared type, and now and then a null or a value of any type."""
    fitting = [value for kind, values in VALUES.items() if kind & declared for value in values]
    anything = [None, *(value for values in VALUES.values() for value in values)]
    return [draw.choice(fitting if fitting and draw.random() < 0.9 else anything) for _ in range(count)]


def draw_parameters(draw, db, function):
    """Draw the number of arguments, and return their types."""
    if function.name.startswith(OPERAND_FOR):  # it takes those of its procedure
        inputs = db.query_engine.procedures.lookup(function.name.removeprefix(OPERAND_FOR)).inputs
        return [field.type for field in inputs]
    count = draw.randint(max(1, function.required), max(function.required, len(function.parameters)))
    return (function.parameters + function.parameters[-1:] * count)[:count]


def coder(draw, declared):
    """Return a function from codes to columns of one table. The last of its four values is in no row."""
    form = draw.choice(("strings", "lists", "repeated"))
    if form == "strings" and declared & Type.STRING:
        dictionary = DerivedDictionary(draw.sample(VALUES[Type.STRING], 4))
        return lambda codes: StringColumn((codes - 1).astype(np.int32), dictionary)
    if form == "lists" and declared & Type.LIST:
        lists = draw.choices(VALUES[Type.LIST], k=4)
        items = ListColumn([item for one in lists for item in one])
        return partial(CodedLists, entries=RaggedColumn(np.cumsum([0, *map(len, lists)]), items))
    return partial(RepeatedColumn, ListColumn(draw_values(draw, declared, 4)))


def outcome(evaluate, batch, context):
    try:
        return repr(evaluate(batch, context).values())
    except Exception as error:  # internal operators rely on the planner for their types, and may raise anything
        return type(error), str(error)


@pytest.mark.gate
def test_every_pure_function_gives_the_values_and_errors_of_its_scalar_form(db, monkeypatch):
    assert len(PURE) > 300 and any(function.name.startswith("apoc.") for function in PURE)
    took_rule, failed, scalar_context = set(), set(), context_of(db, "never")

    def noting(*arguments, **more):
        took_rule.add(function.name)  # also if it raises
        found = per_value.per_value(*arguments, **more)
        assert found is not None or len(coded) > 1
        return found

    monkeypatch.setattr(compiler, "per_value", noting)
    for function in PURE:
        draw = random.Random(function.name)
        for _ in range(3):
            types = {f"a{i}": declared for i, declared in enumerate(draw_parameters(draw, db, function))}
            call = e.Call(function.name, tuple(map(e.Variable, types)))
            evaluate, context = compiler.compile_expression(call), context_of(db, "always")
            coded = draw.sample(list(types), 1 if draw.random() < 0.7 else min(len(types), 2))
            coders = {name: coder(draw, types[name]) for name in coded}
            constants = {name: draw_values(draw, declared, 1)[0] for name, declared in types.items()}
            for codes_max in (2, 3, 3):  # the second batch has a new value, and the third has new constants
                columns = {name: ConstantColumn(value, ROWS) for name, value in constants.items()}
                for name, column_of in coders.items():
                    columns[name] = column_of(np.array(draw.choices(range(codes_max), k=ROWS)))
                rows = {name: ListColumn(column.values()) for name, column in columns.items()}
                expected = outcome(evaluate, Batch(rows, ROWS), scalar_context)
                assert outcome(evaluate, Batch(columns, ROWS), context) == expected, (function.name, columns)
                failed.add(type(expected) is tuple)
                if codes_max == 3:
                    constants = {name: draw_values(draw, declared, 1)[0] for name, declared in types.items()}
    assert len(took_rule) > 0.95 * len(PURE) and failed == {True, False}


@pytest.fixture
def calls(monkeypatch):
    """The number of rows of each row-by-row evaluation."""
    lengths, scalar = [], compiler.apply_scalar

    def counting(function, columns, length, context):
        lengths.append(length)
        return scalar(function, columns, length, context)

    monkeypatch.setattr(compiler, "apply_scalar", counting)
    return lengths


@pytest.mark.parametrize(
    ("returned", "calls_max"),
    [
        ("sum(toFloat(f.price))", 30),
        ("substring(f.day, 0, 4), count(*)", 21),
        ("max(toInteger(split(f.day, '-')[1]))", 63),
        ("toString(toInteger(f.price)) + 'x', count(*)", 90),
        ("apoc.text.capitalize(reverse(f.price)), count(*)", 60),
        ("count(DISTINCT left(f.day, 3) + left(f.price, 1))", 100),
    ],
)
def test_a_chain_runs_once_for_each_value_in_all_batches(db, calls, returned, calls_max):
    text = f"MATCH (f:Film) RETURN {returned}"
    found = db.execute(text, options=Options(batch_rows=300)).rows
    assert sum(calls) <= calls_max
    assert found == db.execute(text, options=SCALAR).rows


def test_values_that_only_later_batches_repeat_are_kept_and_others_are_not(db, calls, monkeypatch):
    evaluate = compiler.compile_expression(e.Call("split", (e.Variable("x"), e.Literal("-"))))
    dictionary, context = DerivedDictionary([f"{i}-a" for i in range(400)]), context_of(db, "auto")
    for start in range(0, 10_000, 100):
        column = StringColumn(np.arange(start, start + 100, dtype=np.int32) % 400, dictionary)
        assert evaluate(Batch({"x": column}, 100), context).values() == [text.split("-") for text in column.values()]
    assert sum(calls) <= 3 * 400
    monkeypatch.delattr(per_value._Site, "add")
    assert db.execute("MATCH (f:Film) RETURN count(reverse(f.own))").value() == 3_000


@pytest.mark.parametrize("size_max", [1 << 16, 0])
@pytest.mark.parametrize("seed", range(10))
def test_results_may_change_their_type_while_the_dictionary_grows(db, monkeypatch, seed, size_max):
    monkeypatch.setattr(per_value, "dense_room", lambda _: size_max)
    draw, dictionary, context = random.Random(seed), DerivedDictionary(), context_of(db, "always")
    results = {str(i): value for i, value in enumerate(draw.choices([None, None, 1, 1.0, "a", "b", [1]], k=8))}
    inner = e.Call("index", (e.Literal(results), e.Variable("x")))
    evaluate = compiler.compile_expression(e.Call("toStringOrNull", (inner,)))
    for known in range(1, 9):
        batch = Batch({"x": dictionary.encode(draw.choices([None, *list(results)[:known]], k=30))}, 30)
        assert outcome(evaluate, batch, context) == outcome(evaluate, batch, context_of(db, "never"))


def test_constants_that_are_equal_but_not_the_same_have_their_own_results(db):
    text = "UNWIND $values AS v CALL (v) { MATCH (f:Film) RETURN collect(DISTINCT [f.price] + v)[0] AS l } RETURN l[1]"
    values = ["1", 1, 1.0, True, 0.0, -0.0]
    assert repr([row[0] for row in db.execute(text, {"values": values}).rows]) == repr(values)
    evaluate = compiler.compile_expression(e.Call("+", (e.Variable("x"), e.Variable("v"))))
    context, lists = context_of(db, "always"), ListColumn([[], [2]]).take(np.arange(64) % 2)
    for value in values:
        assert repr(evaluate(Batch({"x": lists, "v": ConstantColumn(value, 64)}, 64), context).item(0)) == repr([value])


def test_a_value_that_no_row_has_raises_no_error(db):
    text = "MATCH (f:Film) WHERE f.no % 30 > $least RETURN sum(10 / toInteger(f.price)), max(date(left(f.day, 4)))"
    assert db.execute(text, {"least": 3}).rows == db.execute(text, {"least": 3}, options=SCALAR).rows
    with pytest.raises(MemoraDBError, match="zero"):
        db.execute(text, {"least": 2})


def test_rows_do_not_share_the_lists_and_maps_that_a_client_gets(db):
    rows = db.execute("MATCH (f:Film) RETURN split(f.price, '.'), apoc.map.fromValues([f.price, 1])").rows
    assert len({id(value) for row in rows for value in row}) == 2 * len(rows)


def test_a_function_that_reads_the_graph_sees_the_writes_between_batches(db):
    evaluate = compiler.compile_expression(e.Call("index", (e.Variable("n"), e.Literal("k"))))
    nodes = ListColumn([NodeRef(0), {"k": 0}]).take(np.arange(64) % 2)
    context = context_of(db, "always")
    context.unchanging = False

    class Counting:
        version = 0

        def property(self, element, slots, key):
            return ConstantColumn(self.version, len(slots))

    context.view = view = Counting()
    for view.version in (1, 2):
        assert evaluate(Batch({"n": nodes}, 64), context).values()[:2] == [view.version, 0]


def test_the_cache_counts_towards_the_memory_limit(db, monkeypatch):
    text = "MATCH (f:Film) RETURN sum(size(apoc.text.repeat(f.price, 200)))"  # each is too short to count by itself
    limited = Options(memory_bytes_max=20_000, batch_rows=100)
    assert db.execute(text, options=limited).rows == db.execute(text, options=SCALAR).rows
    monkeypatch.setattr(per_value, "memory_limit", lambda: 1 << 40)  # so that the cache is never given up
    with pytest.raises(QueryMemoryExceeded):
        db.execute(text, options=limited)


@pytest.mark.parametrize("large", ["apoc.text.repeat(s, 5000)", "split(apoc.text.repeat(s + ',', 300), ',')"])
def test_large_results_are_not_kept_beyond_the_limit(large):
    with memoradb.open() as database:
        database.execute("UNWIND range(0, 6399) AS i CREATE ({s: toString(1000 + i / 32)})")
        limited = Options(memory_bytes_max=1_500_000, batch_rows=64)
        text = f"MATCH (n) WITH n.s AS s RETURN count({large})"
        assert database.execute(text, options=limited).value() == 6_400
