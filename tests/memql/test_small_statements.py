"""A short statement does about the same work in the hard case of each condition of ``bench/small`` as in the easy one.

Calls show the loops in Python. The peak of allocated bytes shows arrays and lists as long as the graph or its names.
"""

import math
import time
from functools import partial

import pytest

import memoradb
from bench.small.table import CONDITIONS, RATIO_MAX, STATEMENTS, Databases
from memoradb.memql.compiled import runner
from memoradb.memql.exec.runtime import sparse_array
from tests.memql.work import calls, peak_bytes

PEOPLE = 4_000
BYTES_IGNORED = 16_000
"""Less than half of a mask of the large graph. The shortest statements allocate so little that a ratio says nothing."""
AT_A_HUB = ("degree of a tag", "five neighbours of a tag")
"""The compiled functions that use up their budget of rows at a hub. That adds a constant to their cost."""
CALLS_AT_A_HUB = 400
"""About one run in batches, to which a function gives way."""
BYTES_AT_A_HUB = 24_000
"""The lists of a function's 300 rows. An array of the hub's neighbours has over six times as much."""
RUNS_MAX = 100
WAKING_NS = 20_000
"""The processor time from which other threads count as having run. Two readings of their time differ by less."""


def other_threads_ns():
    return time.process_time_ns() - time.thread_time_ns()


def least(measure, databases, statement, case):
    """Return the least of three runs, which leaves out planning and what only a rare run does, such as pruning.

    The peak includes what other threads allocate, so a run does not count while they work, as on a checkpoint.
    """
    found, counted = [], 0
    while counted < 3 and len(found) < RUNS_MAX:
        with databases.prepared(statement, case) as run:
            before_ns = other_threads_ns()
            found.append(measure(run))
            is_disturbed = other_threads_ns() - before_ns > WAKING_NS
        if measure is calls or not is_disturbed:
            counted += 1
    return min(found)


def excesses(databases, name, measure, ignored):
    """Describe each condition whose hard case costs a statement too much."""
    cases = dict.fromkeys(case for pair in CONDITIONS.values() for case in pair)
    work = {case: least(measure, databases, STATEMENTS[name], case) for case in cases}
    return [
        f"{name}, {condition}: {measure.__name__} {work[easy]:,} -> {work[hard]:,}"
        for condition, (easy, hard) in CONDITIONS.items()
        if work[hard] > max(RATIO_MAX * work[easy], work[easy] + ignored)
    ]


@pytest.mark.gate
@pytest.mark.parametrize("hot_runs", [math.inf, 0], ids=["batches", "compiled"])
def test_a_short_statement_costs_only_what_it_touches(hot_runs, tmp_path, monkeypatch):
    # Both graphs are so small that a search would zero an array for all nodes. test_search_work.py has larger ones.
    monkeypatch.setattr(sparse_array, "FREE_BYTES", 0)
    monkeypatch.setattr(sparse_array, "BYTES_PER_KEY", 0)
    # Disturbed runs are repeated, so with the usual limit one case could become hot while the other stays in batches.
    monkeypatch.setattr(runner, "HOT_RUNS", hot_runs)
    with Databases(tmp_path, PEOPLE) as databases:
        found, suspects = [], []
        for name in STATEMENTS:
            uses_budget = hot_runs == 0 and name in AT_A_HUB
            found += excesses(databases, name, calls, CALLS_AT_A_HUB if uses_budget else 0)
            ignored = BYTES_AT_A_HUB if uses_budget else BYTES_IGNORED
            if excesses(databases, name, peak_bytes, ignored):
                suspects.append((name, ignored))
        # Background work can outlast RUNS_MAX runs, so an excess counts if it comes again later.
        for name, ignored in suspects:
            found += excesses(databases, name, peak_bytes, ignored)
    assert not found, "\n".join(found)


@pytest.mark.parametrize("result", ["count(r)", "collect(r.weight)"])
def test_an_untyped_expansion_does_not_visit_each_type_that_its_transaction_has_used(result):
    def work(types):
        with memoradb.open() as db, db.begin() as transaction:
            for i in range(200):
                transaction.execute("CREATE (:A)-[:$($type)]->(:A)", {"type": f"T{i % types}"})
            expand = partial(transaction.execute, f"MATCH (:A)-[r]-() RETURN {result}")
            expand()
            return calls(expand)

    assert work(200) <= RATIO_MAX * work(1)
