"""The vector kernels give the bits and the errors of the scalar functions."""

import numpy as np
import pytest

from memoradb.core.columnar.columns import ConstantColumn, ListColumn, packed
from memoradb.core.errors import MemQLError
from memoradb.core.scalars import vectors
from memoradb.core.scalars.vectors import Vector
from memoradb.memql.functions.registry import lookup
from memoradb.memql.kernels import vector_matrices
from memoradb.memql.kernels import vectors as kernels

METRICS = ("EUCLIDEAN", "EUCLIDEAN_SQUARED", "MANHATTAN", "COSINE", "DOT", "HAMMING")
CALLS = [
    ("vector.similarity.cosine", 2, ()),
    ("vector.similarity.euclidean", 2, ()),
    *(("vector_distance", 2, (metric,)) for metric in METRICS),
    ("vector_norm", 1, ()),
    ("vector_norm", 1, ("MANHATTAN",)),
]


def some_values(rng, size):
    matrix = rng.normal(size=(12, size))
    match rng.integers(6):
        case 0:
            return [Vector(tuple(row)) for row in matrix]
        case 1:
            matrix = matrix.astype(np.float32)
        case 2:
            matrix = np.sign(matrix) * rng.choice([1, 2.0**-53, 2.0**53], matrix.shape)  # ties and cancellation
        case 3:
            matrix *= 10.0 ** rng.choice([-320, -160, -120, 0, 120, 154, 307], (rng.choice([1, 12]), 1))
    values = matrix.tolist()
    odd = [None, None, [1] * size, [0.0] * size, [np.nan] * size, [np.inf] * size, [1.0] * (size + 1), "a", [True]]
    if rng.random() < 0.5:
        values[rng.integers(12)] = odd[rng.integers(len(odd))]
    return values


def outcome(function, *arguments):
    try:
        return repr(function(*arguments).values())
    except MemQLError as error:
        return type(error), error.message


@pytest.mark.parametrize(("name", "arity", "metric"), CALLS)
def test_a_kernel_equals_its_scalar_function(name, arity, metric, monkeypatch):
    monkeypatch.setattr(vector_matrices, "GATHERED_NUMBERS", 700)
    monkeypatch.setattr(kernels, "CACHED_NUMBERS", 300)

    def scalar(*columns):
        rows = zip(*(column.values() for column in columns), strict=True)
        return ListColumn([None if None in row else lookup(name).evaluate(*row) for row in rows])

    rng = np.random.default_rng(1)
    for _ in range(100):
        size = int(rng.choice([1, 3, 8, 100]))
        columns = [packed(ListColumn(some_values(rng, size))) for _ in range(arity)]
        if arity == 2 and (side := rng.integers(3)) < 2:
            columns[side] = ConstantColumn(columns[side].item(0), 12)
        columns += [ConstantColumn(word, 12) for word in metric]
        assert outcome(kernels.KERNELS[name], *columns) == outcome(scalar, *columns)


@pytest.mark.parametrize(("name", "arity", "metric"), CALLS)
def test_ordinary_vectors_need_no_scalar_call(name, arity, metric, monkeypatch):
    query, *rows = np.random.default_rng(2).normal(size=(50, 384)).tolist()
    monkeypatch.delattr(vectors, "as_floats")
    constants = [ConstantColumn(value, 49) for value in (*[query][: arity - 1], *metric)]
    assert len(kernels.KERNELS[name](packed(ListColumn(rows)), *constants)) == 49


@pytest.mark.parametrize("more", [(), (8,), (9,), ("8",), (None,), (8, "FLOAT32"), (8, "FLOAT"), (8, "INTEGER")])
def test_the_kernel_of_vector_equals_the_function_and_leaves_errors_to_it(more):
    rng, answered = np.random.default_rng(3), 0
    for _ in range(60):
        column = packed(ListColumn(some_values(rng, 8))).take(rng.integers(12, size=12))
        found = kernels.KERNELS["vector"](column, *(ConstantColumn(value, 12) for value in more))
        if found is not None:
            assert found.values() == [value and lookup("vector").evaluate(value, *more) for value in column.values()]
            answered += 1
    assert bool(answered) == (more in ((), (8,), (8, "FLOAT32"), (8, "FLOAT")))
