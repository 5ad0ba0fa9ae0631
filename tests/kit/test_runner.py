"""The kit's runner reports each kind of wrong answer, and survives hangs and crashes."""

import os
import threading
from functools import partial

import pytest

import memoradb
from tests.kit.gherkin import parse
from tests.kit.runner import failure, failures

ROWS = "the result should be, in order:\n| x |\n"
UNDEFINED = "a SyntaxError should be raised at compile time: UndefinedVariable"


def scenario(query, expectation):
    return next(parse(f'Scenario: {query}\nWhen executing query:\n"""\n{query}\n"""\nThen {expectation}', "file"))


@pytest.mark.parametrize(
    ("query", "right", "wrong"),
    [
        ("RETURN 1 AS x", ROWS + "| 1 |", ROWS + "| 1.0 |"),
        ("RETURN 1 AS x", ROWS + "| 1 |", ROWS.replace("x", "y") + "| 1 |"),
        ("RETURN 1 AS x", "no side effects", "the result should be empty"),
        ("RETURN 1 AS x", "no side effects", UNDEFINED),
        ("RETURN 1 AS x", "no side effects", "an unknown step"),
        ("RETURN [1, 2] AS x", ROWS + "| [1, 2] |", ROWS + "| [2, 1] |"),
        ("UNWIND [1, 2] AS x RETURN x", ROWS + "| 1 |\n| 2 |", ROWS + "| 2 |\n| 1 |"),
        ("CREATE x = ()-[:R]->() RETURN x", ROWS + "| <()-[:R]->()> |", ROWS + "| <()<-[:R]-()> |"),
        ("CREATE ()", "the side effects should be:\n| +nodes | 1 |", "no side effects"),
        ("RETURN x", UNDEFINED, "the result should be empty"),
        ("RETURN x", UNDEFINED, UNDEFINED.replace("compile time", "runtime")),
        ("RETURN x", UNDEFINED, UNDEFINED.replace("Syntax", "Type")),
        ("RETURN x", UNDEFINED, UNDEFINED.replace("Variable", "Other")),
    ],
)
def test_only_the_right_expectation_passes(query, right, wrong):
    assert failure(scenario(query, right), partial(memoradb.open, None)) is None
    assert failure(scenario(query, wrong), partial(memoradb.open, None)) is not None


class BrokenDatabase:
    def execute(self, query, parameters):
        if query == "die":
            os._exit(3)
        if query == "hang":
            threading.Event().wait()
        raise ValueError("reached")

    def close(self):
        pass


def test_scenarios_after_a_crash_and_a_hang_still_run():
    scenarios = [scenario(query, "no side effects") for query in ("die", "hang", "last")]
    assert failures(scenarios, BrokenDatabase, timeout_s=2) == [
        "file|die|0: the process died",
        "file|hang|0: timed out",
        "file|last|0: ValueError: reached",
    ]
