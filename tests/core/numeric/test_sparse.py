"""SciPy's private routines are used while they work, and NumPy takes their place when they do not."""

from types import SimpleNamespace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

import memoradb
from memoradb.core.numeric import sparse
from memoradb.memql.exec.paths import common_neighbours

NAMES = ("csr_row_index", "csr_matvec")
WIDTH = 5
matrices = st.lists(st.lists(st.tuples(st.integers(0, WIDTH - 1), st.integers(-9, 9)), max_size=4), min_size=1)
dtypes = st.sampled_from([np.int32, np.int64, np.float64])


def compressed(matrix, dtype):
    entries = np.array([entry for row in matrix for entry in row]).reshape(-1, 2)
    offsets = np.cumsum([0, *map(len, matrix)], dtype=np.int32)
    return offsets, entries[:, 0].astype(np.int32), entries[:, 1].astype(dtype)


@given(matrices, dtypes, st.data())
def test_both_versions_concatenate_rows(matrix, dtype, data):
    rows = data.draw(st.lists(st.integers(0, len(matrix) - 1)))
    expected = [entry for row in rows for entry in matrix[row]]
    for routine in (sparse.sparse_routine("csr_row_index"), sparse._row_index):
        columns, values = np.zeros(len(expected), np.int32), np.zeros(len(expected), dtype)
        routine(len(rows), np.array(rows, np.int32), *compressed(matrix, dtype), columns, values)
        assert list(zip(columns, values, strict=True)) == expected


@given(matrices, dtypes)
def test_both_versions_multiply_exactly(matrix, dtype):
    first = 2**55 if dtype is np.int64 else 1  # counts of paths exceed the precision of floats
    vector = range(first, first + WIDTH)
    expected = [sum(value * vector[column] for column, value in row) for row in matrix]
    for routine in (sparse.sparse_routine("csr_matvec"), sparse._matvec):
        sums = np.zeros(len(matrix), dtype)
        routine(len(matrix), WIDTH, *compressed(matrix, dtype), np.array(vector, dtype), sums)
        assert sums.tolist() == expected


@pytest.mark.parametrize("name", NAMES)
def test_the_installed_scipy_passes_the_check(name):
    assert sparse.sparse_routine(name) is getattr(sparse._module(), name)


def no_module():
    raise ModuleNotFoundError("scipy.sparse._sparsetools")


def with_routine(routine):
    return lambda: SimpleNamespace(**dict.fromkeys(NAMES, routine))


CHANGED_MODULES = {
    "no module": no_module,
    "no routines": SimpleNamespace,
    "other arguments": with_routine(lambda matrix: None),
    "other results": with_routine(lambda *arguments: arguments[-1].fill(1)),
}


@pytest.fixture(params=CHANGED_MODULES)
def changed_scipy(request, monkeypatch):
    monkeypatch.setattr(sparse, "_module", CHANGED_MODULES[request.param])
    sparse.sparse_routine.cache_clear()
    yield
    sparse.sparse_routine.cache_clear()


def test_traversals_survive_a_change_of_scipy(changed_scipy, tmp_path, monkeypatch):
    monkeypatch.setattr(common_neighbours, "SCANNED_MIN", 0)
    with memoradb.open(tmp_path) as db:
        db.execute("UNWIND range(1, 40) AS i CREATE ({i: i})")
        db.execute("MATCH (a), (b) WHERE a <> b CREATE (a)-[:R]->(b)")
    with memoradb.open(tmp_path) as db:
        assert len(set(db.execute("MATCH (a)-->(b) WHERE a.i % 2 = 0 RETURN a.i, b.i").rows)) == 20 * 39
        assert db.execute("MATCH (a)-->()-->(c) WHERE c.i > 20 RETURN count(*)").value() == 39 * 39 * 20
        assert db.execute("MATCH (a)-->(b)-->(c)-->(a) RETURN count(*)").value() == 40 * 39 * 38
    assert sparse.sparse_routine.cache_info().currsize == len(NAMES), "the statements need both routines"
