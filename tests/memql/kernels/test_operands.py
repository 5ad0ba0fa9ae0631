"""An expression makes no Python call for each row of a large batch, wherever its operands came from."""

import sys

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ConstantColumn, ListColumn, RepeatedColumn, concat, lift, take_or_null
from memoradb.core.errors import MemQLError
from memoradb.core.rng import SeededRandom
from memoradb.core.temporal.datetimes import Date
from memoradb.memql.kernels.numeric import random_floats
from memoradb.memql.kernels.operands import typed
from memoradb.memql.session import Options

NOTES = 2_000
SCALAR = Options(kernels="never")
ORIGINS = (
    "MATCH (t:Topic) WITH t, t.k AS k WITH t, {} AS d MATCH (t)<--(n) WITH n, d",
    "UNWIND [k IN [0, 1] | {{k: k, a: {{d: {}}}}}] AS x MATCH (:Topic {{k: x.k}})<--(n) WITH n, x.a.d AS d",
    "MATCH (t:Topic) WITH max(t.k) AS k WITH {} AS d MATCH (n:Note) WITH n, d",
)


@pytest.fixture(scope="module")
def database():
    with memoradb.open() as opened:
        opened.execute(
            "UNWIND [0, 1] AS k CREATE (t:Topic {k: k}) WITH t UNWIND range(1, $notes) AS i "
            "CREATE (t)<-[:ON]-(:Note {i: i, s: ['s0', 's1'][i % 3], at: datetime({epochSeconds: i * 500})})",
            {"notes": NOTES},
        )
        yield opened


@pytest.mark.parametrize("origin", ORIGINS)
@pytest.mark.parametrize(
    ("value", "condition"),
    [
        ("k + 5", "n.i > d"),
        ("nullIf(k, 0) * 1.5", "n.i > exp(d)"),
        ("'s' + k", "n.s = d"),
        ("date({year: 1970, month: 1, day: k + 2})", "date.truncate('week', n.at) < d"),
        ("duration({days: k})", "duration.between(n.at, n.at + d).days = 1"),
        ("k + 3", "last(tail(range(n.i % 3, d))) > 3 + rand() * 0"),
    ],
)
def test_repeated_values_stay_on_kernels(database, origin, value, condition):
    text = f"{origin.format(value)} RETURN {condition} AS holds, count(*) ORDER BY holds"
    assert database.execute(text).rows == database.execute(text, options=SCALAR).rows
    calls = 0

    def count(frame, event, _):
        nonlocal calls
        calls += event == "call" and frame.f_globals["__name__"].startswith(("memoradb.core", "memoradb.memql.func"))

    before = sys.getprofile()
    sys.setprofile(count)
    try:
        database.execute(text)
    finally:
        sys.setprofile(before)
    assert calls < NOTES


@pytest.mark.parametrize(
    "values", [[1, 2.5], [1, "a"], [0, 1], [None, True], [{"a": 1}, 2], [[1], "a"], [2**63 - 1, 1]]
)
@pytest.mark.parametrize("use", ["n.i + d", "n.i > d", "10 / d", "d.a", "CASE WHEN d <> 0 THEN 10 / d END", "head(d)"])
def test_mixed_values_give_the_rows_and_errors_of_scalar_evaluation(database, values, use):
    def outcome(options):
        text = f"UNWIND $values AS d UNWIND range(1, 100) AS i WITH d, {{i: i}} AS n RETURN {use}"
        try:
            return repr(database.execute(text, {"values": values}, options=options).rows)
        except MemQLError as error:
            return str(error)

    assert outcome(Options()) == outcome(SCALAR)


@pytest.mark.parametrize("entries", [[1, None, 3], ["a", None, ""], [1, 1.0, True], [None, None], ["a"], [{}, [1]]])
def test_a_repeated_column_reads_like_a_list(entries):
    codes = np.random.default_rng(0).integers(0, len(entries), 200)
    column, expected = ListColumn(entries).take(codes), [entries[code] for code in codes]
    assert isinstance(column, RepeatedColumn)
    for form in (column, typed(column)):
        assert repr(form.values()) == repr([form.item(row) for row in range(200)]) == repr(expected)
        assert form.slice(5, 150).values() == expected[5:150]
        assert take_or_null(form, np.arange(-1, 199)).values() == [None, *expected[:-1]]
        nulls = form.nulls()
        assert ([False] * 200 if nulls is None else nulls.tolist()) == [value is None for value in expected]


@pytest.mark.parametrize("value", [True, 1, 1.0, Date(3)])
def test_constants_and_nulls_are_concatenated_into_a_typed_column(value):
    parts = [ConstantColumn(None, 90), ConstantColumn(value, 200), lift([value, None]), ConstantColumn(None, 0)]
    assert not isinstance(concat(parts), ListColumn)
    for columns in (parts, parts[::-1], [*parts, ConstantColumn(2, 99)], [*parts, ConstantColumn("a", 99)]):
        assert repr(concat(columns).values()) == repr([item for column in columns for item in column.values()])


def test_a_list_that_all_rows_share_stays_one_constant():
    shared, positions = [1], np.arange(100) % 2
    assert ListColumn([shared, shared]).take(positions).value is shared
    assert repr(ListColumn([shared, [1.0]]).take(positions).values()) == repr([[1], [1.0]] * 50)


def test_a_seed_gives_the_same_random_numbers_in_batches_of_any_size():
    batched, single = SeededRandom(7), SeededRandom(7)
    for count in (1, 0, 100, 1_000):
        assert random_floats(batched, count).values() == [single.random() for _ in range(count)]
