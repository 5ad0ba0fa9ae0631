"""Lists that are spans of one column of items give the results of Python lists, without a call for each row."""

import random
import sys

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    CodedLists,
    ConstantColumn,
    ListColumn,
    RaggedColumn,
    StringColumn,
    concat,
    lift,
)
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.columnar.list_columns import typed_lists
from memoradb.core.rng import SeededRandom
from memoradb.core.semantics import equivalence_key
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.kernels import wide_keys
from memoradb.memql.kernels.compile import compile_expression
from memoradb.memql.kernels.group_numbers import GroupNumbers
from memoradb.memql.kernels.ragged import true_counts
from memoradb.memql.plan import expr as e
from memoradb.memql.session import Options
from memoradb.memql.syntax.ast_expr import QuantifierKind

POOLS = [["a", "b", ""], ["a", None], [0, 1, -(2**63)], [1, None], [0.0, -0.0, 1.0, float("nan")]]
NODES = 4_000
A, B, X, ITEM = map(e.Variable, ("a", "b", "x", "item"))
EXPRESSIONS = [
    *(e.Call(name, (A,)) for name in ("size", "isempty")),
    *(e.Call(name, operands) for name in ("=", "<>") for operands in ((A, B), (B, A))),
    e.Call("IN", (X, A)),
    *(e.Quantifier(kind, "item", A, e.Call("<", (ITEM, X))) for kind in QuantifierKind),
    *(e.Quantifier(kind, "item", A, e.Call("=", (ITEM, ITEM))) for kind in QuantifierKind),
    e.ListComprehension("item", A, e.Call("<>", (ITEM, X)), None),
    e.Coalesce((A, B)),
    e.Case(((e.IsNull(X, False), B), (e.Call("isempty", (B,)), A)), e.Literal(None)),
]


def draw_lists(draw, pool, count, longest=3):
    return [None if draw.random() < 0.2 else draw.choices(pool, k=draw.randint(0, longest)) for _ in range(count)]


def items_column(items, pool, dictionary):
    return dictionary.encode(items) if type(pool[0]) is str else lift([pool[0], *items]).slice(1, len(items) + 1)


def encoded(draw, lists, pool, dictionary):
    """Return the lists as arrays. A null may hide items, other items may come first, and rows may share a list."""
    hidden = draw.choice([[], pool[:1]])
    filled = [hidden if items is None else items for items in lists]
    before = pool[: draw.randint(0, 1)]
    offsets = np.cumsum([len(before), *map(len, filled)])
    child = items_column(before + [item for items in filled for item in items], pool, dictionary)
    column = RaggedColumn(offsets, child, ListColumn(lists).nulls())
    if draw.random() < 0.3:
        return CodedLists(np.array([lists.index(items) for items in lists]), column)
    return column


def context_of(kernels):
    return Context(None, {}, None, 0, SeededRandom(0), None, None, batch_rows=40, kernels=kernels, unchanging=True)


@pytest.mark.parametrize("seed", range(4))
def test_kernels_give_the_scalar_results(seed):
    draw, evaluators = random.Random(seed), list(map(compile_expression, EXPRESSIONS))
    for _ in range(20):
        rows, pool, dictionary = draw.choice([2, 9, 50]), draw.choice(POOLS), DerivedDictionary()
        other_pool = draw.choice([pool, pool, draw.choice(POOLS)])
        others = draw_lists(draw, other_pool, rows, 2)
        coded = encoded(draw, others, other_pool, draw.choice([dictionary, DerivedDictionary()]))
        items = draw.choices([*other_pool, None], k=rows)
        columns = {
            "a": encoded(draw, draw_lists(draw, pool, rows), pool, dictionary),
            "b": draw.choice([coded, coded, ConstantColumn(others[0], rows), ListColumn(others)]),
            "x": draw.choice([items_column(items, other_pool, dictionary), ConstantColumn(items[0], rows)]),
        }
        plain = Batch({name: ListColumn(column.values()) for name, column in columns.items()}, rows)
        for expression, evaluate in zip(EXPRESSIONS, evaluators, strict=True):
            found = evaluate(Batch(columns, rows), context_of("always")).values()
            assert repr(found) == repr(evaluate(plain, context_of("never")).values()), (expression, columns)


@pytest.mark.parametrize("share", [0.01, 0.5, 1.0])
def test_true_items_are_counted_across_the_ends_of_words(share):
    draw = np.random.default_rng(0)
    for lengths in (draw.integers(0, 4, 300), draw.integers(0, 200, 20), np.array([64, 0, 64]), np.array([0])):
        offsets = np.append(0, lengths.cumsum())
        flags = draw.random(offsets[-1]) < share
        assert true_counts(flags, offsets).tolist() == [part.sum() for part in np.split(flags, offsets[1:-1])]


@pytest.mark.parametrize("collides", [False, True])
@pytest.mark.parametrize("pool", POOLS)
def test_groups_do_not_depend_on_the_form_of_each_batch(monkeypatch, pool, collides):
    draw, wide_tables = random.Random(0), 0
    if collides:  # so that only the comparison of their items tells lists of one length apart
        monkeypatch.setattr(wide_keys._Hasher, "hashed", lambda _, x: (x.offsets[1:] * 0, np.diff(x.offsets), x))
    for _ in range(12):
        table, expected, dictionary = GroupNumbers(rows_min=4), {}, DerivedDictionary(["a", "b", ""])
        for rows in (draw.choice([2, 9]), 9, *draw.choices([1, 3, 20], k=3)):
            lists = draw_lists(draw, pool, rows, draw.choice([0, 2, 2, 40]))
            column = ListColumn(lists) if rows < 4 else encoded(draw, lists, pool, dictionary)
            keys = list(map(equivalence_key, lists))
            assert table.find([column], None, rows).tolist() == [expected.get(key, -1) for key in keys]
            numbers = table.assign([column], None, rows)[0]
            assert numbers.tolist() == [expected.setdefault(key, len(expected)) for key in keys]
        assert list(map(equivalence_key, table.key_columns()[0].values())) == list(expected)
        wide_tables += table._wide is not None
    assert collides or None in pool or wide_tables == 12


def test_lists_that_outgrow_the_exact_hash_stay_apart_and_encoded():
    table, expected = GroupNumbers(rows_min=2), {}
    digits = [[first, second] for first in range(-2, 80) for second in range(3)]
    long = [[0] * length + [last] for length in range(10, 20) for last in (0, 1, 24)]
    for lists in ([[0, 1], [1, 0]], digits, long, digits + long):
        numbers = table.assign([typed_lists(ListColumn(lists))], None, len(lists))[0]
        assert numbers.tolist() == [expected.setdefault(tuple(items), len(expected)) for items in lists]
    assert table._wide is not None


def test_a_few_python_lists_take_the_form_of_many_encoded_ones():
    many = RaggedColumn(np.arange(101), DerivedDictionary().encode(["a", "b"] * 50))
    for few, form in (([["b", "a"], None, []], StringColumn), ([["c"]], None), ([[1]], None), (["a"], None)):
        joined = concat([many, ListColumn(few)])
        assert joined.values() == many.values() + few
        assert type(joined) is ListColumn if form is None else type(joined.child) is form


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute(
            "UNWIND range(1, $nodes) AS i WITH i, [j IN range(1, CASE i % 500 WHEN 0 THEN 50 ELSE i % 4 END) | "
            "(i + j) % 9] AS few CREATE (:T {no: i, ints: CASE WHEN i % 7 > 0 THEN few END, own_ints: few + i, "
            "strings: CASE WHEN i % 7 > 0 THEN [x IN few | 's' + x] END, own_strings: ['a' + i % 70, 'a' + i / 70]})",
            {"nodes": NODES + 3},
        )
        database.execute("MATCH (t:T) WHERE t.no % 3 = 0 CREATE (t)-[:SELF]->(t)")
        yield database


@pytest.mark.parametrize(("key", "item"), [("strings", "s3"), ("ints", 3)])
@pytest.mark.parametrize(
    "text",
    [
        "RETURN sum(size(t.#)), count(t.#[0])",
        "WHERE $item IN t.# RETURN count(*)",
        "WHERE t.# = [$item] OR t.# = t.own_# RETURN count(*)",
        "RETURN any(x IN t.# WHERE x > $item) AS a, single(x IN t.# WHERE x < $item) AS b, count(*)",
        "UNWIND coalesce(t.#, []) AS x RETURN x, count(*)",
        "RETURN count(DISTINCT t.#), count(DISTINCT t.own_#)",
        "WITH t.# AS list, count(*) AS n RETURN count(list), max(n)",
        "WITH t.own_# AS list, count(*) AS n RETURN count(list), max(n)",
        "OPTIONAL MATCH (t)-->(u) RETURN sum(size(u.#))",
    ],
)
def test_stored_lists_never_become_objects(db, monkeypatch, text, key, item):
    text = "MATCH (t:T) " + text.replace("#", key)
    expected = db.execute(text, {"item": item}, options=Options(kernels="never")).rows
    options = Options(batch_rows=NODES // 2)  # the last batch has three rows
    assert db.execute(text, {"item": item}, options=options).rows == expected
    monkeypatch.setattr(RaggedColumn, "values", None)
    calls = 0

    def count(frame, event, _):
        nonlocal calls
        calls += event == "call" and frame.f_globals["__name__"].startswith(("memoradb.core", "memoradb.memql.func"))

    before = sys.getprofile()
    sys.setprofile(count)
    try:
        db.execute(text, {"item": item}, options=options)
    finally:
        sys.setprofile(before)
    assert calls < NODES // 2
