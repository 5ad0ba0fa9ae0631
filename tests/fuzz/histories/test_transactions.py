import random

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.errors import ArgumentError
from memoradb.fuzz.histories import Append, Read, Transaction, check_linearizable, check_transactions
from memoradb.fuzz.histories.cycles import ORDERS
from memoradb.fuzz.histories.text import parse_text
from memoradb.fuzz.histories.transactions import dependencies_of
from memoradb.fuzz.histories.versions import Versions
from tests.fuzz.histories.brute_force import is_serializable
from tests.fuzz.histories.known import cases
from tests.fuzz.histories.right_objects import OBJECTS, Load, damaged, run, run_transactions


@pytest.mark.parametrize(("file", "text", "expected"), cases("transactions"))
def test_known_histories(file: str, text: str, expected: str) -> None:
    verdict = check_transactions(parse_text(text, Transaction))
    assert ", ".join(verdict.names) == ("" if expected == "valid" else expected), str(verdict)
    assert verdict.answer == ("valid" if expected == "valid" else "invalid")


def small(choice: random.Random) -> list[Transaction]:
    """Generate at most six highly concurrent transactions, some with stale reads and perhaps one corrupted."""
    operations, clients, keys = choice.randint(2, 6), choice.randint(1, 3), choice.randint(1, 3)
    load = Load(operations, clients, keys, unknown=choice.choice((0, 0.3)), longest=choice.choice((2, 8)))
    history = run_transactions(choice, load, stale=choice.choice((0, 0.5)))
    if choice.random() < 0.2:
        values = [step.value for transaction in history for step in transaction.steps if isinstance(step, Append)]
        steps = Read(0, tuple(choice.sample(values, min(len(values), choice.randint(0, 3)))))
        history.append(Transaction(9, (steps,), 0, 99))
    return history


def agree(choice: random.Random) -> bool:
    """Assert that both checkers agree under every order, and return whether the history is strictly serializable."""
    history = small(choice)
    right = [is_serializable(history, order) for order in ORDERS]
    answers = [check_transactions(history, order).answer for order in ORDERS]
    assert answers == ["valid" if each else "invalid" for each in right], history
    return right[-1]


def test_agrees_with_trying_every_order() -> None:
    verdicts = [agree(random.Random(seed)) for seed in range(1500)]
    assert 300 < sum(verdicts) < 1200


@given(st.randoms(use_true_random=False))
def test_agrees_with_trying_every_order_of_any_history(choice: random.Random) -> None:
    agree(choice)


@pytest.mark.parametrize("unknown", [0, 0.1, 0.5])
def test_transactions_that_run_one_by_one_are_valid(unknown: float) -> None:
    history = run_transactions(random.Random(1), Load(2000, 10, 5, unknown))
    assert check_transactions(history).answer == "valid"


@given(st.randoms(use_true_random=False))
def test_a_log_is_linearizable_if_its_operations_are_serializable_as_transactions(choice: random.Random) -> None:
    history = damaged(choice, run(choice, OBJECTS["log"], Load(choice.randint(1, 15), 5, unknown=0.2)))
    transactions: list[Transaction] = []
    for op in history:
        step = ["append", 0, op.argument] if op.kind == "append" else ["read", 0, op.result]
        fields = {"process": op.process, "invoked": op.invoked, "returned": op.returned, "outcome": op.outcome}
        transactions.append(msgspec.convert({**fields, "steps": [step]}, Transaction))
    assert check_transactions(transactions).answer == check_linearizable(history, OBJECTS["log"].model).answer


def test_an_explanation_is_a_short_cycle_with_a_reason_for_each_step() -> None:
    """The cycle of three is found although there is one of four as well."""
    history = parse_text(
        """
p1  0..9  ok  {read "a" -> []; append "b" 1}
p2  0..9  ok  {read "b" -> []; append "c" 2}
p3  0..9  ok  {read "c" -> []; append "d" 3; append "a" 5}
p4  0..9  ok  {read "d" -> []; append "a" 4}
""",
        Transaction,
    )
    assert str(check_transactions(history)) == (
        """invalid

G2-item: These have no order.
  T1 before T0 (rw): it read "b" without 1, which the other appended
  T0 before T2 (rw): it read "a" without 5, which the other appended
  T2 before T1 (rw): it read "c" without 2, which the other appended
  T0  p1  0..9  ok       {read "a" -> []; append "b" 1}
  T1  p2  0..9  ok       {read "b" -> []; append "c" 2}
  T2  p3  0..9  ok       {read "c" -> []; append "d" 3; append "a" 5}"""
    )


def test_many_appends_that_nobody_read_take_few_edges() -> None:
    """Each of a thousand readers comes before each of a thousand writers."""
    readers = [Transaction(n, (Read(0, ()),), 0, 9) for n in range(1000)]
    writers = [Transaction(n, (Append(0, n), Append(1, n)), 0, 9) for n in range(1000, 2000)]
    dependencies = dependencies_of(Versions([*readers, *writers]))
    assert len(dependencies.rw) + len(dependencies.ww) < 10_000
    late = Transaction(1, (Read(1, (1500,)), Read(0, ())), 0, 9)
    assert check_transactions([*readers, *writers, late]).names == ["G-single"]


def test_a_value_that_is_appended_twice_is_refused() -> None:
    with pytest.raises(ArgumentError, match="1 is appended to 0 twice"):
        check_transactions([Transaction(1, (Append(0, 1),)), Transaction(2, (Append(0, 1),))])
