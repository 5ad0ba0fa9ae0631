"""Packing changes no value, and no bytes that are hashed."""

import numpy as np
import pytest

from memoradb.core.columnar.columns import ListColumn, concat, packed, take_or_null
from memoradb.core.columnar.vector_columns import float_lists, matrix_of
from memoradb.core.encoding.packed_vectors import pack
from memoradb.core.encoding.serde import decode, decode_column, encode_column, encode_packed_column
from memoradb.core.errors import CorruptionError
from memoradb.core.scalars.vectors import Vector

LISTS = [[0.5] * 8, [0.1] * 8, [-0.0] * 8, [1e300] * 8, [5e-324] * 8, [np.nan] * 8, [np.inf] * 8]
VALUES = [*LISTS, Vector((1.0,) * 8), Vector((0.1,)), [0.5] * 200, [0.5] * 7 + [1], [0.5], [], None, "a", b"\x17", 0]


def test_a_packed_column_behaves_like_its_values():
    rng = np.random.default_rng(1)
    for _ in range(300):
        items = [VALUES[i] for i in rng.choice(rng.integers(len(VALUES), size=rng.integers(1, 5)), 6)]
        plain, column = ListColumn(items), packed(ListColumn(items))
        positions = rng.integers(-1, 12, 9)
        found, expected = (take_or_null(concat([c.slice(2, 6), plain, c]), positions) for c in (column, plain))
        assert repr((found.values(), found.nulls())) == repr((expected.values(), expected.nulls()))
        assert encode_column(found) == encode_column(expected)
        assert encode_column(column) == encode_column(plain)
        assert encode_packed_column(found) == encode_packed_column(expected)
        assert repr(decode_column(encode_packed_column(column)).values()) == repr(items)
        assert all(map(np.array_equal, matrix_of(found, 8), matrix_of(expected, 8)))


def test_a_matrix_is_packed_like_its_rows():
    expected = packed(ListColumn(LISTS)).packed_values()
    assert repr(float_lists(np.asfortranarray(LISTS)).packed_values()) == repr(expected)


@pytest.mark.parametrize("data", [b"\x18", b"\x18\0", pack(LISTS[1])[:-1], b"\x18\1\xff\xff\xff\xff", b"\x19\xff\x7f"])
@pytest.mark.parametrize("keep_packed", [False, True])
def test_a_malformed_packed_list_is_corruption(data, keep_packed):
    with pytest.raises(CorruptionError):
        decode(data, keep_packed=keep_packed)
