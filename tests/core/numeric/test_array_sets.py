"""The set operations agree with numpy's, and the engine uses none of numpy's that hash."""

import ast
import re
from itertools import product
from pathlib import Path

import numpy as np
import pytest

from memoradb.core.numeric.array_sets import difference_of, intersection_of, is_in, union_of

ROOT = Path(__file__).parents[3]
SET_FUNCTION = re.compile(r"\b(np|numpy)\.(isin|in1d|unique|unique_values|union1d|intersect1d|setdiff1d|setxor1d)\b")


@pytest.mark.parametrize("dtype", [np.uint8, np.int32, np.uint32, np.int64])
@pytest.mark.parametrize("spread", [200, 1 << 20, (1 << 63) - 1])
def test_the_results_are_numpy_s_for_any_size_type_and_spread(dtype, spread):
    random = np.random.default_rng(0)
    for sizes in product([0, 2, 30, 1_000], repeat=2):
        pool = random.integers(-spread, spread, 1 + max(sizes))
        pair = random.choice(pool, sizes[0]).astype(dtype), random.choice(pool, sizes[1])
        for a, b in (pair, pair[::-1]):
            assert np.array_equal(is_in(a.reshape(-1, 2), b), np.isin(a.reshape(-1, 2), b))
            for other in (b, b.tolist()):
                assert union_of(a, other).tolist() == np.union1d(a, b).tolist()
                assert intersection_of(a, other).tolist() == np.intersect1d(a, b).tolist()
                assert difference_of(a, other).tolist() == np.setdiff1d(a, b).tolist()


def hashing_lines(source):
    """Return the lines that use a set function without an argument that makes it sort or use a table."""
    if not SET_FUNCTION.search(source):
        return []
    nodes = list(ast.walk(ast.parse(source)))
    uses = {node for node in nodes if isinstance(node, ast.Attribute) and SET_FUNCTION.fullmatch(ast.unparse(node))}
    for node in nodes:
        if isinstance(node, ast.Call) and node.func in uses:
            options = " ".join(map(ast.unparse, node.keywords))
            returns_places = node.func.attr == "unique" and len(node.args) > 1
            if returns_places or re.search(r"(return_\w+|assume_unique)=True|kind='table'", options):
                uses.remove(node.func)
    return sorted(node.lineno for node in uses)


def test_the_engine_uses_no_set_function_that_hashes():
    assert hashing_lines("np.isin(a, b)\nreduce(np.union1d, c)\nnp.unique(a, return_counts=True)") == [1, 2]
    found = []
    for folder in ("core", "storage", "memql", "memory", "server", "cluster", "src"):
        for path in (ROOT / folder).rglob("*.py"):
            found += [f"{path}:{line}" for line in hashing_lines(path.read_text("utf-8"))]
    assert not found, "Use core/numeric/array_sets.py, or distinct of core/numeric/arrays.py."
