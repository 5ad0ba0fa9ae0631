"""No form of ``bench/forms`` does more than ten times the work on ten times the data.

Work is counted: the calls of Python functions, the values that get a key for grouping, and the nodes and relationships
that expansions read.
"""

import sys

import pytest

from bench.forms import run, sharing
from memoradb.core import semantics
from memoradb.storage.store.elements import Elements
from tests import campaigns

ELEMENTS_PER_CALL = 50
"""About this many elements of an array take the time of one call."""


def work(pair, form, people):
    """Return the work of one run after its planning, in calls."""
    total = 0.0

    def count(frame, event, result):
        nonlocal total
        if event == "call":
            total += 1
            if frame.f_code is semantics.equivalence_key.__code__ and type(frame.f_locals["value"]) is list:
                total += len(frame.f_locals["value"])
        elif event == "return" and frame.f_code is Elements.expand.__code__ and result is not None:
            total += (len(frame.f_locals["sources"]) + len(result.node)) / ELEMENTS_PER_CALL

    database = run.built(pair.setup or (), pair.parameters) if pair.written else run.readable(pair, people)
    if not pair.written:
        run.run(database, pair, form)
    elif isinstance(form, str):
        database.execute(f"EXPLAIN {form}", pair.parameters)
    before = sys.getprofile()
    sys.setprofile(count)
    try:
        run.run(database, pair, form)
    finally:
        sys.setprofile(before)
        if pair.written:
            database.close()
    return total


@pytest.fixture(scope="module", autouse=True)
def _closed_afterwards():
    yield
    run.close()


def test_a_form_that_shares_work_stays_near_its_quickest_equivalent():
    small = [work(pair, pair.form, 1_000) for pair in sharing.pairs(1_000)]
    for pair, before in zip(sharing.pairs(10_000), small, strict=True):
        large = work(pair, pair.form, 10_000)
        assert large < 11 * before, pair.name
        assert large < 3 * work(pair, pair.fastest, 10_000), pair.name


@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.skipif(not campaigns.SOAK_SEED, reason="runs in `make soak`")
def test_no_form_grows_faster_than_its_data():
    small = {name: work(pair, pair.form, 2_000) for name, pair in run.named_pairs(2_000)}
    growth = {name: work(pair, pair.form, 20_000) / small[name] for name, pair in run.named_pairs(20_000)}
    # The triangles themselves grow faster than the people.
    assert not {name: ratio for name, ratio in growth.items() if ratio > 12 and not name.startswith("triangles")}
