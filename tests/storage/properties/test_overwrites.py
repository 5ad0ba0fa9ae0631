"""Reads at old log positions stay typed and match a model that keeps every state."""

import itertools
import random
import sys
from collections.abc import Callable
from types import FrameType

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import Column, StringColumn, TypedColumn, lift
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.temporal.datetimes import Date, at_instant
from memoradb.core.values import Value
from memoradb.storage.properties.blocks import BLOCK_ROWS_MIN, Block
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.undo import UndoLog
from tests.storage.work import calls_to

ROWS = 100
MAKERS: list[Callable[[int], Value]] = [
    lambda i: i,
    lambda i: i / 2,
    lambda i: i % 3 == 0,
    lambda i: f"s{i % 7}",
    Date,
    lambda i: at_instant(i * 10**12, ("Europe/Berlin", 3600)[i % 2]),
    lambda i: [i],
]
writes = st.lists(st.tuples(st.integers(0, ROWS - 1), st.one_of(st.none(), st.integers(0, 50))), max_size=60)


@pytest.mark.parametrize("make", MAKERS)
@given(writes, writes, st.integers(0, 3))
def test_a_scan_at_any_position_is_what_was_there(
    make: Callable[[int], Value], first: list[tuple[int, int | None]], more: list[tuple[int, int | None]], odd: int
) -> None:
    log = UndoLog()
    column, model = PropertyColumn(log), [make(i) for i in range(ROWS)]
    column.append(0, lift(list(model)))
    slots = np.arange(ROWS)
    states = [list(model)]
    for script in (first, more):
        for slot, number in script:
            value = None if number is None else "misfit" if number < odd else make(number)
            column.put(slot, value, len(states))
            model[slot] = value
            states.append(list(model))
        for position in {0, len(states) // 2, len(states) - 1}:
            assert column.gather(slots, position).values() == states[position]
            assert column.gather(slots[::-1][:70], position).values() == states[position][::-1][:70]
    oldest = len(states) // 2
    log.prune(oldest)
    for position in range(oldest, len(states)):
        assert column.gather(slots, position).values() == states[position]


@pytest.mark.parametrize(
    ("make", "kind"),
    [(MAKERS[0], TypedColumn), (MAKERS[3], StringColumn), (MAKERS[4], TemporalColumn), (MAKERS[5], TemporalColumn)],
)
def test_a_scan_of_the_past_stays_in_arrays(make: Callable[[int], Value], kind: type[Column]) -> None:
    column = PropertyColumn()
    column.append(0, lift([make(i) for i in range(1_000)]))
    for slot in range(0, 1_000, 3):
        column.put(slot, make(slot + 1), 5)
    found = column.gather(np.arange(1_000), 4)
    assert type(found) is kind and found.values() == [make(i) for i in range(1_000)]


def test_what_is_overwritten_while_a_scan_goes_on_is_seen_too() -> None:
    column = PropertyColumn()
    column.append(0, lift(list(range(2_000))))
    slots = np.arange(2_000)
    for position in range(1, 2_000):
        column.put(position, -1, position)
        if position % 100 == 77:
            assert column.gather(slots, 0).values() == list(range(2_000))
            assert column.gather(slots, 50).values()[:60] == [0, *[-1] * 50, *range(51, 60)]


def test_forgotten_overwrites_leave_no_trace_of_themselves() -> None:
    log = UndoLog()
    column = PropertyColumn(log)
    column.append(0, lift([0] * 100))
    for position in range(1, 5_000):
        column.put(position % 100, position, position)
    expected = column.gather(np.arange(100), 4_990).values()
    log.prune(4_990)
    assert column.gather(np.arange(100), 4_990).values() == expected
    assert len(column.overwrites.since(4_990)) == 9


@pytest.mark.parametrize("make", MAKERS)
def test_blocks_and_single_writes_in_any_order_give_each_position_its_values(make: Callable[[int], Value]) -> None:
    choice = random.Random(1)
    log = UndoLog()
    column = PropertyColumn(log)
    model = [make(i) for i in range(3 * BLOCK_ROWS_MIN)]
    column.append(0, lift(list(model)))
    states = [list(model)]
    oldest = 0
    for position in range(1, 40):
        for _ in range(choice.choice([1, 1, 3])):  # a commit may write a key several times
            slots = choice.sample(range(len(model)), choice.choice([1, 30, BLOCK_ROWS_MIN, len(model)]))
            values = [make(choice.randrange(50)) if choice.random() < 0.9 else None for _ in slots]
            values[0] = "misfit" if position % 10 == 0 else values[0]
            column.put_all(np.array(slots), lift(values), position)
            for slot, value in zip(slots, values, strict=True):
                model[slot] = value
        states.append(list(model))
        if position % 7 == 0:
            oldest += 3
            log.prune(oldest)
        for at in (oldest, choice.randint(oldest, position)):
            for slots in (range(len(model)), choice.sample(range(len(model)), choice.choice([5, 70]))):
                assert [column.item(slot, at) for slot in slots[:20]] == [states[at][slot] for slot in slots[:20]]
                assert column.gather(np.array(slots), at).values() == [states[at][slot] for slot in slots]
    log.prune(None)
    assert not column.overwrites and log.bytes == 0


def test_a_reader_does_not_search_each_of_many_blocks() -> None:
    column = PropertyColumn()
    column.append(0, lift(list(range(100 * BLOCK_ROWS_MIN))))
    slots = np.arange(100 * BLOCK_ROWS_MIN)
    for position in range(100):
        column.put_all(slots[position::100], lift([-1] * BLOCK_ROWS_MIN), position + 1)
    assert calls_to(Block.find, column.gather, slots, 0) == 1
    assert column.gather(slots, 0).values() == slots.tolist()


@pytest.mark.parametrize("counts", list(itertools.product([1, 20, BLOCK_ROWS_MIN], repeat=2)))
def test_what_a_reader_caches_at_any_moment_of_a_write_stays_right(counts: tuple[int, int]) -> None:
    slots = np.arange(2 * BLOCK_ROWS_MIN)

    def write_with_a_read_at(moment: int) -> bool:
        column = PropertyColumn()
        column.append(0, lift(slots.tolist()))
        column.put(int(slots[-1]), -1, 1)
        events = itertools.count()

        def read(frame: FrameType, event: str, argument: object) -> None:
            if frame.f_code.co_name in ("add", "add_all", "add_block", "put_all") and next(events) == moment:
                assert column.gather(slots, 0).values() == slots.tolist()

        before = sys.getprofile()
        sys.setprofile(read)
        try:
            for position, count in enumerate(counts, 2):
                column.put_all(slots[:count], lift([-position] * count), position)
        finally:
            sys.setprofile(before)
        assert column.gather(slots, 0).values() == slots.tolist()
        return next(events) > moment

    moment = 0
    while write_with_a_read_at(moment):
        moment += 1
