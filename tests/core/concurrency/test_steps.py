"""Steps are cut only if they take too long, and only as far as that helps."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.concurrency.cancellation import Cancellation, StepTimer
from memoradb.core.concurrency.steps import INTERVAL_NS_MAX, ITEMS_MIN, StepSize

BATCH = 16_384


class Contended(Cancellation):
    step_timer = None

    def __init__(self):
        super().__init__(None)
        self.step_timer = StepTimer()


def steps(cost_ns, batches=40, size=None, token=None):
    """Return the items and the time of each step, where ``cost_ns`` takes a step's position and size."""
    size, token, found = size or StepSize(), token or Contended(), []
    for part in size.ranges(batches * BATCH, BATCH, token):
        items = part.stop - part.start
        found.append((items, cost_ns(part.start, items)))
        if token.step_timer is not None:
            token.step_timer.add(found[-1][1])
    assert sum(items for items, _ in found) == batches * BATCH
    return found


def test_quick_steps_stay_whole():
    assert {items for items, _ in steps(lambda _, items: INTERVAL_NS_MAX * items // BATCH)} == {BATCH}


def test_slow_steps_stay_whole_while_nobody_waits():
    assert {items for items, _ in steps(lambda *_: 10**9, token=Cancellation(None))} == {BATCH}


@pytest.mark.parametrize("item_ns", [300, 2_000, 20_000])
def test_slow_steps_are_cut_just_enough_also_in_the_next_run(item_ns):
    size = StepSize()
    steps(lambda _, items: items * item_ns, 2, size)
    times = [ns for _, ns in steps(lambda _, items: items * item_ns, 2, size)[:-2]]
    assert INTERVAL_NS_MAX / 3 <= min(times) <= max(times) <= INTERVAL_NS_MAX


def test_steps_follow_data_that_turns_dear_and_then_cheap_again():
    def cost_ns(start, items):
        return items * (10_000 if 10 * BATCH <= start < 20 * BATCH else 10)

    found = steps(cost_ns)
    assert sum(ns > INTERVAL_NS_MAX for _, ns in found) <= 8
    assert found[0][0] == found[-2][0] == BATCH


@given(st.integers(0, 50_000_000), st.integers(0, 3_000))
def test_cutting_at_most_doubles_the_cost_of_a_statement(fixed_ns, item_ns):
    found = steps(lambda _, items: fixed_ns + items * item_ns)
    assert sum(ns for _, ns in found) <= 2 * 40 * (fixed_ns + BATCH * item_ns)


def test_steps_do_not_shrink_without_end():
    assert min(items for items, _ in steps(lambda _, items: items * 10**9, 2)[:-1]) > ITEMS_MIN // 2


def test_a_slow_interval_cuts_only_the_innermost_step():
    token, outer, inner, sizes = Contended(), StepSize(), StepSize(), set()
    for part in outer.ranges(10 * BATCH, BATCH, token):
        sizes.add(part.stop - part.start)
        for piece in inner.ranges(BATCH, BATCH, token):
            token.step_timer.add(1_000 * (piece.stop - piece.start))
    assert sizes == {BATCH}
    assert piece.stop - piece.start < BATCH // 4
