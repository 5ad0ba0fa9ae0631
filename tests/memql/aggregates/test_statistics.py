"""Deviations and percentiles on columns equal their scalar functions, and deviations an exact computation."""

import math
import random
import statistics as exact
from itertools import combinations_with_replacement

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ConstantColumn, ListColumn, lift
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN
from memoradb.fuzz.oracles.reference import aggregates as reference
from memoradb.memql.aggregates import statistics
from memoradb.memql.aggregates.factory import aggregator
from memoradb.memql.compiled.support import ROWS_MAX
from memoradb.memql.functions.aggregate import AGGREGATES, deviation
from memoradb.memql.session import Options

FINITE = {
    "small integers": lambda rng: rng.randrange(-50, 50),
    "prices": lambda rng: round(rng.lognormvariate(4, 1), 2),
    "equal floats": lambda _: 0.1,
    "close floats": lambda rng: 1e15 + rng.randrange(8) / 8,
    "close integers beyond 2**53": lambda rng: 2**62 + rng.randrange(5),
    "close integers and an outlier": lambda rng: INTEGER_MIN + rng.randrange(5) if rng.random() < 0.99 else 0,
    "both ends of the integers": lambda rng: rng.choice([INTEGER_MIN, INTEGER_MAX, INTEGER_MAX - 1]),
    "close integers and floats": lambda rng: rng.choice([2**53 + 1, 2**53 + 3, 2.0**53]),
    "huge floats": lambda rng: 1e308 * (1 + rng.randrange(5) * 2**-50),
    "tiny floats": lambda rng: 1e-200 * rng.random(),
}
VALUES = FINITE | {
    "floats that are not finite": lambda rng: rng.choice([math.nan, math.inf, -math.inf, *[0.5, 2.0] * 9]),
    "floats at infinite distances": lambda rng: rng.choice([math.inf, -math.inf, 1e308, -1e308]),
}
GROUPS = 12


@pytest.fixture(autouse=True)
def small_steps(monkeypatch):
    monkeypatch.setattr(statistics, "KERNEL_VALUES_MIN", 1)
    monkeypatch.setattr(statistics, "SORT_RUN_ROWS", 16)


def same(found, expected, tolerance=0.0):
    if type(found) is not type(expected):
        return False
    return repr(found) == repr(expected) or found == pytest.approx(expected, rel=tolerance, abs=0)


@pytest.mark.parametrize("values", VALUES)
@pytest.mark.parametrize("name", statistics.KERNELS)
def test_each_group_gets_the_result_of_the_scalar_function(name, values):
    rng = random.Random(0)
    for _ in range(12):
        is_distinct, is_weighted, is_grouped = (rng.random() < 0.5 for _ in range(3))
        state = aggregator(name, is_distinct)
        state.grow(GROUPS if is_grouped else 1)
        lists = [[] for _ in range(GROUPS)]
        shares = [None] * GROUPS
        for _ in range(3):
            rows = rng.randrange(30)
            codes = [int((GROUPS - 1) * rng.random() ** 3) if is_grouped else 0 for _ in range(rows)]
            items = [VALUES[values](rng) if rng.random() < 0.9 else None for _ in range(rows)]
            weights = [rng.randint(1, 3) if is_weighted else 1 for _ in range(rows)]
            varying = ListColumn([rng.choice([0, 1, 0.5, rng.random()]) for _ in range(rows)])
            arguments = rng.choice([varying, ConstantColumn(rng.random(), rows)])
            for code, item, weight, share in zip(codes, items, weights, arguments.values(), strict=True):
                shares[code] = share
                if item is not None and not (is_distinct and item in lists[code]):
                    lists[code] += [item] * (1 if is_distinct else weight)
            columns = [rng.choice([lift, ListColumn])(items), *([arguments] if "percentile" in name else [])]
            state.update(
                np.array(codes, np.int64) if is_grouped else None,
                columns,
                np.array(weights, np.int64) if is_weighted else None,
                rows,
            )
        kept = rng.sample(range(state.groups), (state.groups + 1) // 2)
        for groups, found in ((range(state.groups), state), (kept, state.part(np.array(kept)))):
            for group, result in zip(groups, found.result().values(), strict=True):
                expected = AGGREGATES[name](lists[group], shares[group])
                assert same(result, expected, 1e-13 if "stdev" in name else 0.0), (lists[group], shares[group])


@pytest.mark.parametrize("values", FINITE)
@pytest.mark.parametrize("count", [2, 7, 2_000])
def test_a_deviation_agrees_with_an_exact_computation(values, count):
    rng = random.Random(count)
    numbers = [FINITE[values](rng) for _ in range(count)]
    state = aggregator("stdev", False)
    state.grow(1)
    state.update(None, [lift(numbers)], None, count)
    assert same(state.result().item(0), exact.stdev(numbers), 1e-12)
    assert same(deviation(numbers, population=True), exact.pstdev(numbers), 1e-12)


@pytest.mark.parametrize("share", [0, 0.3, 0.5, 0.75, 1])
def test_an_interpolation_beside_infinite_or_huge_values_agrees_with_duckdb(share, monkeypatch):
    duckdb = pytest.importorskip("duckdb")
    extremes = [-math.inf, -1e308, 1.0, 2.0, 1e308, 1.7e308, math.inf, math.nan]
    groups = [list(group) for size in (1, 2, 3) for group in combinations_with_replacement(extremes, size)]
    with duckdb.connect() as judge:
        query = f"SELECT quantile_cont(x::DOUBLE, {share}::DOUBLE) FROM (VALUES {{}}) AS t(g, x) GROUP BY g ORDER BY g"
        rows = ", ".join(f"({number}, '{value}')" for number, group in enumerate(groups) for value in group)
        expected = pytest.approx([row[0] for row in judge.execute(query.format(rows)).fetchall()], 1e-14, nan_ok=True)

    assert [reference._percentile("percentilecont", group, share) for group in groups] == expected
    calls = [f"percentileCont(x, {share})", *(["apoc.agg.median(x)"] if share == 0.5 else [])]
    with memoradb.open(None) as db:
        for kernel_values_min in (1, math.inf):
            monkeypatch.setattr(statistics, "KERNEL_VALUES_MIN", kernel_values_min)
            for call in calls:
                text = f"UNWIND range(0, size($groups) - 1) AS g UNWIND $groups[g] AS x RETURN g, {call} ORDER BY g"
                assert [row[1] for row in db.execute(text, {"groups": groups}).rows] == expected


def test_rounding_errors_do_not_add_up_in_a_large_group():
    state = aggregator("stdevp", False)
    state.grow(2)
    state.update(np.arange(1_000_000) % 2, [lift([0.1, 0.1, 0.3, 0.3] * 250_000)], None, 1_000_000)
    assert all(same(found, exact.pstdev([0.1, 0.3]), 1e-14) for found in state.result().values())


@pytest.mark.parametrize("name", statistics.KERNELS)
def test_numbers_of_one_type_need_no_scalar_call_for_a_group(name):
    calls = []
    state = statistics.Statistic(lambda values, _: calls.extend(values), statistics.KERNELS[name])
    state.grow(100)
    state.update(np.arange(300) % 100, [lift(list(range(300))), ConstantColumn(0.5, 300)], None, 300)
    assert len(state.result()) == 100 and not calls


@pytest.mark.parametrize(
    ("share", "error"), [(1.5, ArgumentError), (math.nan, ArgumentError), (None, TypeMismatch), ([0.5], TypeMismatch)]
)
@pytest.mark.parametrize("name", ["percentilecont", "percentiledisc"])
def test_a_bad_share_fails_only_in_a_group_with_values(name, share, error):
    state = aggregator(name, False)
    state.grow(2)
    state.update(np.array([0, 1]), [lift([1, None]), ListColumn([0.5, share])], None, 2)
    assert state.result().values() == [1, None]
    state.update(np.array([1]), [lift([2]), ConstantColumn(share, 1)], None, 1)
    with pytest.raises(error):
        state.result()


def test_spilled_groups_give_the_same_results(monkeypatch):
    monkeypatch.undo()
    text = (
        "UNWIND range(1, 60000) AS i WITH i % 500 AS k, 4611686018427387904 + i * i % 97 AS x "
        "RETURN k, stDev(x), stDevP(DISTINCT x), percentileCont(x, 0.3), percentileDisc(x, k / 500.0)"
    )
    parts = []
    part = statistics.Statistic.part
    monkeypatch.setattr(statistics.Statistic, "part", lambda state, groups: parts.append(groups) or part(state, groups))
    with memoradb.open(None) as db:
        spilled = db.execute(text, options=Options(memory_bytes_max=4 << 20, batch_rows=1_000)).rows
        assert parts and spilled == db.execute(text).rows


def test_the_rows_of_a_compiled_statement_are_too_few_for_kernels(monkeypatch):
    monkeypatch.undo()
    assert ROWS_MAX < statistics.KERNEL_VALUES_MIN
