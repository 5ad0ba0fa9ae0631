"""A short statement does about the same work in the hard case of each condition of ``bench/small`` as in the easy one.

Calls show the loops in Python. The peak of allocated bytes shows arrays and lists as long as the graph or its names.
"""

import sys
import tracemalloc

import pytest

from bench.small.table import CONDITIONS, RATIO_MAX, STATEMENTS, Databases

PEOPLE = 4_000
BYTES_IGNORED = 16_000
"""Less than half of a mask of the large graph. The shortest statements allocate so little that a ratio says nothing."""


def calls(run):
    total = 0

    def count(frame, event, result):
        nonlocal total
        total += event in ("call", "c_call")

    before = sys.getprofile()
    sys.setprofile(count)
    try:
        run()
    finally:
        sys.setprofile(before)
    return total


def peak_bytes(run):
    tracemalloc.start()
    try:
        run()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def least(measure, databases, statement, case):
    """Return the least of three runs, which leaves out planning and what only a rare run does, such as pruning."""
    found = []
    for _ in range(3):
        with databases.prepared(statement, case) as run:
            found.append(measure(run))
    return min(found)


@pytest.mark.slow
def test_a_short_statement_costs_only_what_it_touches(tmp_path):
    cases = dict.fromkeys(case for pair in CONDITIONS.values() for case in pair)
    excesses = []
    with Databases(tmp_path, PEOPLE) as databases:
        for name, statement in STATEMENTS.items():
            for measure, ignored in ((calls, 0), (peak_bytes, BYTES_IGNORED)):
                work = {case: least(measure, databases, statement, case) for case in cases}
                for condition, (easy, hard) in CONDITIONS.items():
                    if work[hard] > max(RATIO_MAX * work[easy], work[easy] + ignored):
                        excesses.append(f"{name}, {condition}: {measure.__name__} {work[easy]:,} -> {work[hard]:,}")
    assert not excesses, "\n".join(excesses)
