"""A top-k by a vector score gives the rows and errors of the full sort, and computes few scores."""

import random
from contextlib import suppress

import numpy as np
import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.core.scalars.vectors import Vector
from memoradb.fuzz import thresholds
from memoradb.memql.aggregates import extremes
from memoradb.memql.kernels import compile as compiler
from memoradb.memql.kernels import vectors
from memoradb.memql.options import Options
from tests import campaigns

FULL_SORT = ("order_by_limit_to_top",)
COSINE = "vector.similarity.cosine(n.v, $q)"
SCORES = [
    COSINE,
    "vector.similarity.cosine($q, n.v)",
    "vector.similarity.euclidean(n.v, $q)",
    "vector_distance(n.v, $q)",
    "vector_distance(vector(n.v), vector($q), COSINE)",
    "vector_distance(vector(n.v, size(n.v), FLOAT32), $q, DOT)",
    *(f"vector_distance(n.v, $q, {metric})" for metric in ("EUCLIDEAN_SQUARED", "MANHATTAN", "DOT")),
    *(f"gds.similarity.{name}(n.v, $q)" for name in ("cosine", "pearson", "euclidean", "euclideanDistance")),
]
WRAPPERS = [
    "@",
    "1 - @",
    "-@",
    "2 * @ - 1",
    "1 / (@ - $t)",
    "abs(@ - $t)",
    "sqrt(@)",
    "round(@, 3)",
    "coalesce(@, -1.0)",
    "0.7 * @ + 0.01 * n.g",
    "@ * vector_distance(n.v, $q)",
    "CASE WHEN n.g > 0 THEN @ ELSE 0.5 END",
]
STATEMENTS = [
    "MATCH (n:D) WHERE n.v IS NOT NULL RETURN n.i, @ AS s ORDER BY s DESC LIMIT $k",
    "MATCH (n:D) RETURN n.i ORDER BY @ DESC SKIP 2 LIMIT $k",
    "MATCH (n:D) RETURN n.i, @ ORDER BY @ DESC, n.g LIMIT $k",
    "MATCH (n:D) RETURN n.i, @ AS s ORDER BY s DESC NULLS LAST LIMIT $k",
    "MATCH (n:D) RETURN n.i, @ AS s ORDER BY n.g, s DESC LIMIT $k",
    "MATCH (n:D) WITH n, @ AS s ORDER BY s DESC LIMIT $k RETURN n.i, s",
    "MATCH (n:D) WITH n, @ AS s RETURN n {.i, s} ORDER BY s DESC LIMIT $k",
    "MATCH (n:D) WITH n, @ AS s WHERE s <= $t AND n.g > 0 RETURN n.i, 1 - s ORDER BY s DESC LIMIT $k",
    "MATCH (n:D) WHERE $t < @ RETURN n.i, @ AS s ORDER BY s DESC LIMIT $k",
    "MATCH (n:D) WITH n, @ AS s UNWIND range(1, n.g) AS c RETURN n.i, c, s ORDER BY s DESC LIMIT $k",
    "MATCH (n:D) WITH n, @ AS s OPTIONAL MATCH (n)-->(m) RETURN n.i, m.i, s ORDER BY s DESC LIMIT $k",
    "UNWIND [1, 2] AS c MATCH (n:D) WITH DISTINCT n, @ AS s RETURN n.i, s ORDER BY s DESC LIMIT $k",
    "MATCH (n:D) WITH n.i % 17 AS g, max(@) AS s, count(*) AS c ORDER BY coalesce(s, -1.0) DESC LIMIT $k RETURN *",
    "MATCH (n:D) WITH n.i / 2 AS g, min(@) AS s WHERE s >= $t RETURN g, s ORDER BY s DESC LIMIT $k",
    "UNWIND $qs AS q CALL (q) { MATCH (n:D) RETURN n.i AS i, @ AS s ORDER BY s DESC LIMIT $k } RETURN i, s",
    "MATCH (m:D) WHERE m.i < 2 WITH m.v AS q MATCH (n:D) RETURN n.i, @ AS s ORDER BY s DESC LIMIT $k",
]


def spelled(statement, score):
    return statement.replace("@", score.replace("$q", "q") if " AS q " in statement else score)


def filled(values):
    db = memoradb.open()
    db.execute("UNWIND range(0, size($v) - 1) AS i CREATE (:D {i: i, g: i % 3, v: $v[i]})", {"v": values})
    return db


def hard_values(rng):
    """Vectors with ties, with differences that float32 loses, and sometimes with values that have no score."""
    matrix = rng.normal(size=(6, 8))[rng.integers(6, size=40)]
    matrix += rng.normal(size=matrix.shape) * rng.choice([0, 1e-12, 1e-7, 1], (40, 1))
    forms = [np.ndarray.tolist, lambda row: row.astype("f4").tolist(), lambda row: Vector(tuple(row))]
    values = [forms[form](row) for form, row in zip(rng.integers(rng.integers(3), 3, 40), matrix, strict=True)]
    odd = [None, None, [1] * 8, [np.nan] * 8, [np.inf] * 8, [3e38] * 8, [1e200] * 8, [1e-30] * 8]
    if rng.random() < 0.3:
        odd += [[0.0] * 8, [1.0] * 9, "text", [True] * 8, 7]
    for position in rng.integers(2, 40, rng.choice([0, 3, 8])):
        values[position] = odd[rng.integers(len(odd))]
    return values


def outcome(db, text, parameters, **options):
    try:
        rows = db.execute(text, parameters, options=Options(**options)).rows
    except MemQLError as error:
        return type(error), error.message, error.span
    if "min(" in text or "max(" in text:
        # Either zero may be the extreme of 0.0 and -0.0. ``Known.form`` allows that too, but it also rounds.
        rows = [tuple(value + 0.0 if isinstance(value, float) else value for value in row) for row in rows]
    return repr(rows)


@campaigns.seeds(quick=3, long=15, soak=600)
def test_rows_scores_ties_and_errors_are_those_of_the_full_sort(seeds, monkeypatch):
    for seed in seeds:
        # Under the low limit, a grouping computes its waiting scores after a few batches.
        monkeypatch.setattr(extremes, "memory_limit", lambda seed=seed: 1 << 30 if seed % 3 else 20_000)
        compare_with_full_sort(seed)


def compare_with_full_sort(seed):
    chance, values = random.Random(seed), hard_values(np.random.default_rng(seed))
    tiny = ["memql.kernels.score_bounds.NUMBERS_MIN"]
    if seed % 2:
        tiny += thresholds.under("memql.kernels.vector_matrices", "core.columnar.columns", "core.limits.SORT_RUN_ROWS")
    with thresholds.tiny(tiny), filled(values) as db:
        for statement in STATEMENTS:
            score = chance.choice(SCORES)
            parameters = {"q": chance.choice(values), "qs": chance.sample(values, 3), "k": chance.choice([1, 3, 9])}
            parameters["t"] = 0.5
            with suppress(MemQLError):  # a threshold that some score equals
                parameters["t"] = db.execute(f"MATCH (n:D {{i: 0}}) RETURN {score}", parameters).value()
            text = spelled(statement, chance.choice(["@", chance.choice(WRAPPERS)]).replace("@", score))
            text = text.replace(" DESC", chance.choice(["", " DESC"]))
            rows = chance.choice([None, 13, 19])
            expected = outcome(db, text, parameters, batch_rows=rows, kernels="never", disabled_rules=FULL_SORT)
            assert outcome(db, text, parameters, batch_rows=rows) == expected, (seed, text)


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


@pytest.mark.parametrize("function", ["min", "max"])
@pytest.mark.parametrize("key", ["", "x > 1, "])
@pytest.mark.parametrize("zeros", [[0.0, -0.0], [-0.0, 0.0]])
def test_either_zero_counts_as_the_extreme_of_both(db, function, key, zeros):
    text = f"UNWIND $values AS x RETURN {key}{function}(x)"
    expected = outcome(db, text, {"values": [0.0]})
    for values in (zeros, zeros * 100):
        for kernels in ("never", "auto", "always"):
            assert outcome(db, text, {"values": values}, kernels=kernels) == expected
    assert outcome(db, text, {"values": [5e-324]}) != expected


def test_the_sign_of_a_zero_counts_in_other_statements(db):
    assert outcome(db, "RETURN $x", {"x": 0.0}) != outcome(db, "RETURN $x", {"x": -0.0})


@pytest.fixture(scope="module")
def large():
    with filled(np.random.default_rng(0).normal(size=(1_200, 128)).astype("f4").tolist()) as db:
        yield db


@pytest.mark.parametrize(
    "text",
    [
        *(spelled(statement, COSINE) for statement in STATEMENTS),
        *(spelled(STATEMENTS[0], score) for score in SCORES[1:]),
        *(spelled(STATEMENTS[0], wrapper.replace("@", COSINE)) for wrapper in WRAPPERS[1:]),
    ],
)
def test_each_spelling_computes_few_scores(large, text, monkeypatch):
    computed = []
    matrices, apply_scalar = vectors.matrices, compiler.apply_scalar

    def counted_kernel(columns, dimensions):
        computed.append(len(columns[0]))
        return matrices(columns, dimensions)

    def counted_scalar(function, columns, length, context):
        if function.name.startswith(("vector", "gds")):
            computed.append(length)
        return apply_scalar(function, columns, length, context)

    monkeypatch.setattr(vectors, "matrices", counted_kernel)
    monkeypatch.setattr(compiler, "apply_scalar", counted_scalar)
    queries = np.random.default_rng(1).normal(size=(2, 128)).tolist()
    assert large.execute(text, {"q": queries[0], "qs": queries, "k": 5, "t": 0.5}).rows
    assert 0 < sum(computed) < 50


@pytest.mark.parametrize("returned", [f"n.i, {COSINE}", "n {.i}"])
def test_an_index_does_not_make_more_spellings_approximate(returned):
    with filled([[1.0, 2.0]]) as db:
        db.execute("CREATE VECTOR INDEX FOR (n:D) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
        text = f"EXPLAIN MATCH (n:D) WHERE n.v IS NOT NULL RETURN {returned} ORDER BY {COSINE} DESC LIMIT 1"
        assert "Search" not in str(db.execute(text, {"q": [1.0, 1.0]}))


def test_vectors_that_were_added_or_converted_since_an_earlier_ranking_are_ranked_exactly():
    values = np.random.default_rng(2).normal(size=(30, 8)).tolist()
    text, parameters = spelled(STATEMENTS[0], COSINE), {"q": values[0], "k": 3}
    with thresholds.tiny(["memql.kernels.score_bounds.NUMBERS_MIN"]), filled(values) as db:
        for change in ("n.v", "[x IN n.v | x * n.i + 1]", "vector(n.v)", "vector(vector(n.v))"):
            db.execute(f"MATCH (n:D) WHERE n.g > 0 SET n.v = {change}")
            assert outcome(db, text, parameters) == outcome(db, text, parameters, kernels="never")


@pytest.mark.parametrize("returned", [f"DISTINCT n, c, {COSINE}", f"n, c, max({COSINE})"])
def test_bounded_scores_can_be_spilled(large, returned):
    text = f"UNWIND range(1, 3) AS c MATCH (n:D) WITH {returned} AS s ORDER BY s LIMIT 20 RETURN n.i, c, s"
    parameters, options = {"q": [1.0] * 128}, Options(memory_bytes_max=300_000, batch_rows=400)
    assert "temporary files" in str(large.execute(f"PROFILE {text}", parameters, options=options))
    assert large.execute(text, parameters, options=options).rows == large.execute(text, parameters).rows
