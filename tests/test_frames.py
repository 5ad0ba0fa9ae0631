"""Results go to pandas, Arrow and Polars as arrays, with the types that their values would give."""

from __future__ import annotations

import shutil
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import memoradb
from memoradb.core.columnar.columns import Kind, TypedColumn, lift, take_or_null
from memoradb.core.columnar.detached_strings import DetachedStrings
from memoradb.core.columnar.encoded_strings import EncodedStrings
from memoradb.core.counters import Counters
from memoradb.core.temporal.calendar import DAY_MAX, DAY_NS
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.temporal.datetimes import Date, Duration, LocalDateTime, LocalTime, Time, at_instant
from memoradb.memql.result import StatementResult, Summary
from memoradb.result import Result
from memoradb.storage.properties import dictionary

pandas, pyarrow = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")

from tests import frames_by_value  # noqa: E402 - it imports pandas

EDGES = st.sampled_from([0, 2**63, -(2**63), 1000 * 2**63, -1000 * 2**63, 2_932_897 * DAY_NS, -719_162 * DAY_NS])
INSTANTS = st.builds(int.__add__, EDGES, st.sampled_from([0, -1, 1, -1000, 1000, 200 * DAY_NS]))
NEAR = st.integers(0, 400).map(DAY_NS.__mul__)
KINDS = {
    "integer": st.integers(-(2**63), 2**63 - 1),
    "float": st.floats(),
    "boolean": st.booleans(),
    "string": st.sampled_from(["", "a", "José", "\0", "힣", "😀"]),
    "date": st.sampled_from([0, -1, 2_932_896, 2_932_897, -719_162, 2**31 - 1, 2**31, DAY_MAX]).map(Date),
    "local time": st.integers(0, DAY_NS - 1).map(LocalTime),
    "time": st.builds(Time, st.integers(0, DAY_NS - 1), st.just(3600)),
    "local datetime": INSTANTS.map(lambda ns: LocalDateTime(*divmod(ns, DAY_NS))),
    "datetime": st.builds(at_instant, INSTANTS | NEAR, st.sampled_from([0, 3600, 61])),
    "named zone": st.builds(at_instant, NEAR, st.sampled_from(["Europe/Berlin", "Asia/Tokyo"])),
    "duration": st.builds(Duration.of, st.integers(0, 1), st.integers(0, 3), st.integers(0, 1000)),
}


@st.composite
def batches(draw, values):
    """Draw a batch in any of its forms. Its first value is in no row, but lies under the nulls."""
    entries = draw(st.lists(values, min_size=3, max_size=3))
    codes = np.array(draw(st.lists(st.sampled_from([1, 2, -1]), min_size=1, max_size=4)), np.int64)
    expected = [None if code < 0 else entries[code] for code in codes]
    if type(entries[0]) is str:
        forms = [DetachedStrings(codes.astype(np.int32), form) for form in (entries, EncodedStrings.of(entries))]
    else:
        forms = [take_or_null(lift(entries), codes)]
    return draw(st.sampled_from([*forms, expected])), expected


def result_of(parts):
    summary = Summary("", "r", Counters())
    return Result(StatementResult(("x",), [], sum(map(len, parts)), summary, [[part] for part in parts]))


def assert_converted(result, name, values):
    series, expected = result.to_df()[name], frames_by_value.series(values)
    assert series.dtype == expected.dtype and series.equals(expected)
    (array,), expected = result.to_arrow()[name].chunks, frames_by_value.arrow_array(pyarrow, values)
    array.validate(full=True)
    assert array.type == expected.type
    assert array.equals(expected) or repr(array.to_pylist()) == repr(expected.to_pylist())  # NaN differs from itself


@pytest.mark.parametrize("kind", [*KINDS, "mixed"])
@settings(max_examples=max(30, settings().max_examples // 4))
@given(data=st.data())
def test_batches_in_any_form_convert_as_their_values_do(kind, data):
    batch = batches(KINDS[kind]) if kind in KINDS else st.one_of(*map(batches, KINDS.values()))
    drawn = data.draw(st.lists(batch, max_size=3))
    result = result_of([part for part, _ in drawn])
    values = [value for _, expected in drawn for value in expected]
    assert_converted(result, "x", values)
    assert repr(result.column("x")) == repr(values)


def test_a_mask_without_nulls_gives_no_nullable_type():
    column = TypedColumn(Kind.INTEGER, np.array([1, 2], np.int64), np.zeros(2, np.bool_))
    assert_converted(result_of([column]), "x", [1, 2])


def test_a_lone_surrogate_does_not_get_into_arrow():
    with pytest.raises(UnicodeEncodeError):
        result_of([DetachedStrings(np.zeros(1, np.int32), EncodedStrings.of(["\ud800"]))]).to_arrow()


ROWS = 10_000
COLUMNS = {
    "i": list(range(ROWS)),
    "sparse": [i if i % 3 else None for i in range(ROWS)],
    "name": [f"José {i}" if i % 50 else None for i in range(ROWS)],
    "city": [f"city {i % 7}" for i in range(ROWS)],
    "at": [LocalDateTime(i, 1000 * i) for i in range(ROWS)],
    "time": [LocalTime(i) for i in range(ROWS)],
}
FETCH = "MATCH (n:N) RETURN " + ", ".join(f"n.{name} AS `{name}`" for name in COLUMNS)


@pytest.fixture
def stored(tmp_path, monkeypatch):
    """A database whose next checkpoint moves the names to files."""
    monkeypatch.setattr(dictionary, "PACKED_MIN", 1)
    with memoradb.open(tmp_path / "db") as db:
        db.import_nodes("N", COLUMNS)
        yield db


def test_results_outlive_changes_a_purge_and_the_files(stored, tmp_path):
    results = [stored.execute(FETCH)]
    stored.execute("CALL db.checkpoint()")
    results.append(stored.execute(FETCH))
    stored.execute("MATCH (n:N) SET n.name = 'other', n.at = localdatetime(), n.i = 0")
    stored.execute("MATCH (n:N {sparse: 1}) CALL db.erase(n, 'asked') YIELD nodes RETURN nodes")
    stored.execute("CALL db.awaitErasures(60)")
    stored.close()
    shutil.rmtree(tmp_path / "db")
    for result in results:
        for name, values in COLUMNS.items():
            assert_converted(result, name, values)
        assert result.rows == list(zip(*COLUMNS.values(), strict=True))


def test_editing_a_frame_or_table_changes_neither_the_result_nor_the_database(stored):
    stored.execute("CALL db.checkpoint()")
    result = stored.execute(FETCH)
    frame = result.to_df()
    for name in COLUMNS:
        frame[name].array[:] = frame[name].iloc[1]
    for column in result.to_arrow().columns:
        for buffer in column.chunk(0).buffers():
            if buffer is not None and buffer.is_mutable:
                np.frombuffer(buffer, np.uint8)[:] = 0
    assert result.rows == stored.execute(FETCH).rows == list(zip(*COLUMNS.values(), strict=True))


def test_a_table_is_made_without_python_values(stored):
    polars = pytest.importorskip("polars")
    stored.execute("CALL db.checkpoint()")
    with (
        patch.object(TypedColumn, "values", None),
        patch.object(TemporalColumn, "values", None),
        patch.object(DetachedStrings, "values", None),
        patch.object(EncodedStrings, "decoded", None),
    ):
        table = stored.execute(FETCH + " ORDER BY i DESC").to_arrow()
    assert polars.DataFrame(table).reverse().to_dict(as_series=False)["name"] == COLUMNS["name"]
