"""Validation and conversion of client parameters."""

from __future__ import annotations

import datetime
import sys
from collections import OrderedDict
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.errors import ArithmeticOverflow, LimitError, TypeMismatch
from memoradb.core.limits import VALUE_DEPTH_MAX
from memoradb.memql import parameters
from memoradb.memql.parameters import normalise, normalise_parameters

SCALARS = st.none() | st.booleans() | st.integers(-(2**65), 2**65) | st.floats(allow_nan=False) | st.text()
ROWS = st.lists(st.dictionaries(st.text(max_size=3), SCALARS | st.lists(SCALARS, max_size=2), max_size=3), max_size=4)


def one_by_one(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [{key: normalise(value) for key, value in row.items()} for row in rows]


def outcome(work: Any) -> object:
    try:
        return work()
    except (ArithmeticOverflow, TypeMismatch) as error:
        return type(error)


@given(ROWS)
def test_rows_taken_as_one_are_what_each_value_alone_is(rows: list[dict[str, Any]]) -> None:
    assert outcome(lambda: normalise(rows)) == outcome(lambda: one_by_one(rows))


def test_rows_are_copies() -> None:
    row = {"id": 1}
    [taken] = normalise([row])
    row["id"] = 2
    assert taken == {"id": 1}


@pytest.mark.parametrize("bad", [2**63, -(2**63) - 1])
def test_an_integer_beyond_64_bits_in_one_row_of_many_is_named(bad: int) -> None:
    rows: list[dict[str, Any]] = [{"id": i} for i in range(100)]
    rows[57]["id"] = bad
    with pytest.raises(ArithmeticOverflow, match=r"\$rows\[57\]\.id does not fit"):
        normalise_parameters({"rows": rows})


def test_half_a_surrogate_pair_in_a_row_is_named() -> None:
    with pytest.raises(TypeMismatch, match=r"\$rows\[1\]\.name holds U\+D800"):
        normalise_parameters({"rows": [{"name": "a"}, {"name": "\ud800"}]})


def test_rows_at_the_greatest_depth_are_counted() -> None:
    value: Any = [{"a": 1}]
    for _ in range(VALUE_DEPTH_MAX - 1):
        value = [value]
    assert normalise(value) == value
    with pytest.raises(LimitError):
        normalise([[value]])


def test_rows_that_are_lists_are_copied_and_checked() -> None:
    rows = [["a", 1], ["b", None]]
    taken = normalise(rows)
    assert taken == rows and taken[0] is not rows[0]
    with pytest.raises(ArithmeticOverflow, match=r"\[2\]\[1\]"):
        normalise([*rows, ["c", 2**63]])


LEAVES = SCALARS | st.dates() | st.datetimes() | st.sampled_from(["José", "\ud83d", "\ude00", b"a", 1j])


def containers(inner: st.SearchStrategy[Any]) -> st.SearchStrategy[Any]:
    maps = st.dictionaries(st.sampled_from("abcdefghijé"), inner)
    return st.lists(inner) | st.lists(inner).map(tuple) | maps | maps.map(OrderedDict)


def leaf_by_leaf(value: Any, where: str) -> Any:
    if isinstance(value, dict):
        return {key: leaf_by_leaf(item, f"{where}.{key}") for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [leaf_by_leaf(item, f"{where}[{i}]") for i, item in enumerate(value)]
    return normalise(value, where)


def empty_all(value: Any) -> None:
    if isinstance(value, list | dict):
        for item in value.values() if isinstance(value, dict) else value:
            empty_all(item)
        value.clear()


@given(st.lists(st.recursive(LEAVES, containers, max_leaves=12), max_size=4), st.sampled_from([2, 5, 4_096]))
def test_levels_give_copies_with_the_values_and_the_first_error_of_a_walk(rows: list[Any], step: int) -> None:
    before, outcomes = repr(rows), []
    for convert in (normalise, leaf_by_leaf):
        try:
            with patch.multiple(parameters, STEP_VALUES=step, JOINED_ITEMS_MAX=2 * step, _TABLE_ROWS_MIN=2):
                taken = convert(rows * 2, "$rows")
            outcomes.append(repr(taken))
            empty_all(taken)
        except (ArithmeticOverflow, TypeMismatch) as error:
            outcomes.append(error.message)
    assert outcomes[0] == outcomes[1] and repr(rows) == before


@pytest.mark.parametrize("key", [1, "\ud800"])
def test_an_invalid_key_in_a_nested_map_is_named(key: Any) -> None:
    with pytest.raises(TypeMismatch, match=r"\$rows\[1\]\.props"):
        normalise_parameters({"rows": [{"props": {"a": 1}}, {"props": {key: 1}}]})


@pytest.mark.parametrize("width", [1, 2, 10, 5_000])
def test_values_that_hold_themselves_are_too_deep(width: int) -> None:
    items: list[Any] = []
    items += [items] * width
    entries: dict[str, Any] = {}
    entries.update(dict.fromkeys(map(str, range(width)), entries))
    for value in (items, entries):
        with pytest.raises(LimitError):
            normalise(value)


def test_nested_rows_take_no_python_call_each() -> None:
    day = normalise(datetime.date(2020, 1, 1))
    rows = [{"id": i, "props": {"name": "José", "tags": ("a", "b"), "day": day}} for i in range(2_000)]
    events: list[str] = []
    before = sys.getprofile()
    sys.setprofile(lambda frame, event, argument: events.append(event))
    try:
        taken = normalise(rows)
    finally:
        sys.setprofile(before)
    assert events.count("call") < 200
    assert taken == leaf_by_leaf(rows, "") and rows[0]["props"]["tags"] == ("a", "b")
