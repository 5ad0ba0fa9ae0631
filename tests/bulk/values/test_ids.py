"""External ids are compared as text, regardless of their representation."""

import datetime
from decimal import Decimal

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.bulk.values.ids import TABLE_PLACES_MIN, IdMap, Keys
from memoradb.core.columnar.columns import Kind, ListColumn, TypedColumn
from memoradb.storage.arrow import column_of

texts = st.sampled_from(
    ["1", "01", "-1", "-0", "--5", "0", "+1", "1.0", "", "a", "\u0661", "9223372036854775808", "-9223372036854775808"]
)
batches = st.lists(st.lists(texts | st.integers(-5, 300_000).map(str) | st.none(), max_size=8), max_size=5)


@given(batches)
def test_a_map_of_ids_is_a_dictionary_by_text(batches: list[list[str | None]]) -> None:
    known: dict[str, int] = {}
    ids = IdMap()
    for batch in batches:
        keys = Keys.of_texts(batch)
        assert keys.texts() == batch
        assert ids.find(keys).tolist() == [-1 if t is None else known.get(t, -1) for t in batch]
        seen: set[str] = set()
        repeated = []
        for row, text in enumerate(batch):
            if text is not None:
                if text in known or text in seen:
                    repeated.append(row)
                seen.add(text)
        assert ids.repeated(keys).tolist() == repeated
        rows = np.array([i for i in range(len(batch)) if i not in repeated], np.int64)
        given_ids = np.arange(len(known), len(known) + len(rows))
        ids.add(keys.take(rows), given_ids)
        known |= {t: i for t, i in zip([batch[r] for r in rows], given_ids.tolist(), strict=True) if t is not None}
    assert ids.find(Keys.of_texts(list(known))).tolist() == list(known.values())


@given(st.lists(texts | st.none(), min_size=1))
def test_arrow_gives_the_same_keys(texts: list[str | None]) -> None:
    pyarrow = pytest.importorskip("pyarrow")
    assert Keys.of_arrow(pyarrow.array(texts, pyarrow.string())).listed() == Keys.of_texts(texts).listed()


def test_numbers_of_any_origin_are_the_ids_that_their_texts_are():
    pyarrow = pytest.importorskip("pyarrow")
    wanted = [1, 2, 3]
    assert Keys.of_column(TypedColumn(Kind.INTEGER, np.array(wanted))).listed() == wanted
    assert Keys.of_column(ListColumn(["1", 2, "3"])).listed() == wanted
    sliced = pyarrow.array([0, *wanted], pyarrow.int32()).slice(1)
    assert Keys.of_arrow(sliced).listed() == wanted
    assert Keys.of_arrow(pyarrow.array(["0", "1", "2", "3"]).slice(1)).listed() == wanted


IDS = [
    (["1", "x"], None, ["1", "x"]),
    ([1.0, 2.5, None], None, ["1", "2.5", None]),
    ([1.0, -2.0], None, ["1", "-2"]),
    ([1e300, float("nan")], None, ["1e+300", "NaN"]),
    ([2**64 - 1, 5], "uint64", ["18446744073709551615", "5"]),
    ([Decimal("10.00"), Decimal("1.50"), None], None, ["10", "1.5", None]),
    ([True, False], None, ["true", "false"]),
    ([datetime.date(2020, 1, 1)], None, ["2020-01-01"]),
    ([datetime.datetime(2020, 1, 1, 12)], None, ["2020-01-01T12:00"]),
    ([b"hi"], "binary", ["aGk="]),
]


@pytest.mark.parametrize(("values", "type", "texts"), IDS)
def test_an_id_of_any_type_is_its_text_in_csv_and_a_whole_number_has_no_point(values, type, texts):
    pyarrow = pytest.importorskip("pyarrow")
    array = pyarrow.array(values, type)
    assert Keys.of_arrow(array).texts() == texts
    assert Keys.of_arrow(array.dictionary_encode()).texts() == texts
    if type != "uint64" and not isinstance(values[0], Decimal):
        assert Keys.of_column(column_of(array, "x")).texts() == texts


def test_what_is_no_number_is_not_found_by_the_least_of_them():
    ids = IdMap()
    ids.add(Keys(np.array([-(2**63)])), np.array([7]))
    assert ids.find(Keys.of_texts(["x", None, "-9223372036854775808"])).tolist() == [-1, -1, 7]


def test_dense_keys_are_a_table_and_sparse_ones_a_map():
    ids = IdMap()
    for start in range(0, 10 * TABLE_PLACES_MIN, TABLE_PLACES_MIN):
        keys = Keys(np.arange(start, start + TABLE_PLACES_MIN))
        assert not len(ids.repeated(keys))
        ids.add(keys, np.arange(start, start + TABLE_PLACES_MIN) + 7)
    assert ids._table is not None and len(ids) == 10 * TABLE_PLACES_MIN
    far = Keys(np.array([5, 2**60]))
    assert ids.find(far).tolist() == [12, -1]
    assert ids.repeated(far).tolist() == [0]
    ids.add(far.take(np.array([1])), np.array([3]))
    assert ids._table is None and ids.find(far).tolist() == [12, 3]
