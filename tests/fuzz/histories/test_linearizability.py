import random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from memoradb.core.errors import ArgumentError
from memoradb.fuzz.histories import Operation, Register, check_linearizable
from memoradb.fuzz.histories.text import parse_text
from tests.fuzz.histories.brute_force import is_linearizable
from tests.fuzz.histories.known import cases
from tests.fuzz.histories.right_objects import OBJECTS, Load, damaged, run

FILES = {"registers": "register", "counters": "counter", "sets": "set", "logs": "log"}

randoms = st.randoms(use_true_random=False)


@pytest.mark.parametrize(("file", "text", "expected"), cases(*FILES))
def test_known_histories(file: str, text: str, expected: str) -> None:
    verdict = check_linearizable(parse_text(text, Operation), OBJECTS[FILES[file]].model)
    assert verdict.answer == expected, str(verdict)


def small(choice: random.Random) -> Load:
    """Return a workload of at most seven highly concurrent operations."""
    operations, clients = choice.randint(3, 7), choice.randint(1, 4)
    return Load(operations, clients, unknown=choice.choice((0, 0.3, 0.7)), longest=choice.choice((2, 5)))


def agree(choice: random.Random, name: str) -> bool:
    """Assert that both checkers agree on a small corrupted history, and return whether it is linearizable."""
    thing = OBJECTS[name]
    history = run(choice, thing, small(choice))
    assert check_linearizable(history, thing.model).answer == "valid"
    for _ in range(choice.randint(1, 3)):
        history = damaged(choice, history)
    right = is_linearizable(history, thing.law, thing.start)
    assert check_linearizable(history, thing.model).answer == ("valid" if right else "invalid"), history
    return right


@pytest.mark.parametrize("name", OBJECTS)
def test_agrees_with_trying_every_order(name: str) -> None:
    verdicts = [agree(random.Random(f"{name} {seed}"), name) for seed in range(1000)]
    assert 150 < sum(verdicts) < 850


@given(randoms, st.sampled_from([*OBJECTS]))
def test_agrees_with_trying_every_order_of_any_history(choice: random.Random, name: str) -> None:
    agree(choice, name)


@pytest.mark.parametrize("name", OBJECTS)
@pytest.mark.parametrize("unknown", [0, 0.1, 0.5])
def test_what_right_objects_answer_is_valid(name: str, unknown: float) -> None:
    if name == "counter of all amounts" and unknown:
        unknown = 0.02  # many unknown amounts make this a hard subset-sum problem
    thing = OBJECTS[name]
    history = run(random.Random(1), thing, Load(1000, 10, 5, unknown))
    assert check_linearizable(history, thing.model).answer == "valid"


@given(randoms, st.sampled_from([*OBJECTS]))
def test_the_evidence_has_no_order_and_all_before_its_last_return_has_one(choice: random.Random, name: str) -> None:
    thing = OBJECTS[name]
    history = damaged(choice, run(choice, thing, Load(12, 4, 2, unknown=0.1)))
    verdict = check_linearizable(history, thing.model)
    if verdict.answer == "valid":
        return
    evidence = verdict.anomalies[0].evidence
    assert len({op.key for op in evidence}) == 1
    assert check_linearizable(evidence, thing.model).answer == "invalid"
    last = max((op for op in evidence if op.outcome == "ok"), key=lambda op: (op.returned, op.invoked))
    under_way = [replace(op, outcome="unknown", result=None) if op is last else op for op in evidence]
    assert check_linearizable(under_way, thing.model).answer == "valid"


def test_an_explanation_says_what_has_no_place_and_what_came_before() -> None:
    history = parse_text(
        """
p1  0..1  ok  write "x" 1
p2  2..9  ok  write "x" 2
p1  2..3  ok  read "x" -> 2
p1  4..5  ok  read "x" -> 1
p1  6..7  ok  read "x" -> 1
""",
        Operation,
    )
    assert str(check_linearizable(history, Register())) == (
        """invalid

not linearizable: no order of what was done to "x" has a place for
  p1  4..5  ok       read "x" -> 1
The 2 answers before it have one, which ends so; what was still under way is `unknown`:
  p1  0..1  ok       write "x" 1
  p2  2..9  unknown  write "x" 2
  p1  2..3  ok       read "x" -> 2"""
    )


def test_without_enough_steps_nothing_is_decided() -> None:
    thing = OBJECTS["register of few values"]
    history = run(random.Random(1), thing, Load(200, 10, unknown=0.2))
    assert check_linearizable(history, thing.model, steps=20).answer == "undecided"
    assert check_linearizable(history, thing.model).answer == "valid"


def test_thousands_of_unknown_writes_take_few_steps() -> None:
    thing = OBJECTS["register"]
    writes = [Operation(n, "write", 0, n, None, n, n + 1, "unknown") for n in range(5000)]
    reads = [Operation(0, "read", 0, None, n, 9000 + n, 9000 + n) for n in range(0, 5000, 50)]
    assert check_linearizable([*writes, *reads], thing.model, steps=2000).answer == "valid"
    again = Operation(0, "read", 0, None, 0, 20_000, 20_001)
    assert check_linearizable([*writes, *reads, again], thing.model, steps=2000).answer == "invalid"


def test_an_operation_that_a_model_does_not_have_is_refused() -> None:
    with pytest.raises(ArgumentError, match="A Register has no `append`"):
        check_linearizable([Operation(1, "append", "x", 1)], Register())
