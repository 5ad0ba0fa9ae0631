"""The columns of an operation's procedure."""

import pytest
from msgspec import Struct

import memoradb
from memoradb.core.columnar.columns import FinishedColumn
from memoradb.core.ram.footprint import column_bytes
from memoradb.core.values import NodeRef
from memoradb.memory.fields import to_value
from memoradb.memory.result_columns import table_of

LONG = "x" * 10_000


class Row(Struct):
    value: object


def column_of(*values):
    return table_of([Row(value) for value in values]).column("value")


@pytest.mark.parametrize(
    "value", [LONG, [LONG], (LONG,), {"a": LONG}, {"a": [{"b": LONG}]}, Row([Row(LONG)])], ids=type
)
@pytest.mark.parametrize("others", [(), (None,), (1, [])])
def test_a_text_is_converted_and_counted_at_any_depth(value, others):
    column = column_of(*others, value)
    assert isinstance(column, FinishedColumn) and column.values() == [*others, to_value(value)]
    assert len(LONG) < column_bytes(column) < 2 * len(LONG)


@pytest.mark.parametrize("value", [NodeRef(0), [NodeRef(0)], {"a": [NodeRef(0)]}])
def test_a_reference_is_left_for_the_engine_to_resolve(value):
    assert not isinstance(column_of(value), FinishedColumn)


def test_changing_a_result_does_not_change_the_next_one():
    with memoradb.open() as db:
        db.memory.store("The ski trip is on 3 June 2031.", metadata={"team": "a"})
        for _ in range(3):
            (found,) = db.execute("CALL memory.recall('ski')").to_dicts()
            assert found["metadata"].pop("team") == "a" and found["refers_to"].pop() == "2031-06-03"
