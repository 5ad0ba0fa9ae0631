"""Brute-force checkers that try every order against independent specifications, to test the real checkers."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from memoradb.fuzz.histories import Append, Operation, Transaction

Law = Callable[[Any, Operation], tuple[Any, Any]]
"""Maps a state and an operation to the next state and the operation's result."""


def register(state: Any, op: Operation) -> tuple[Any, Any]:
    if op.kind == "write":
        return op.argument, None
    if op.kind == "cas":
        assert isinstance(op.argument, tuple)
        expected, new = op.argument
        return (new, True) if state == expected else (state, False)
    return state, state


def counter(state: Any, op: Operation) -> tuple[Any, Any]:
    return (state + op.argument, None) if op.kind == "add" else (state, state)


def growing_set(state: Any, op: Operation) -> tuple[Any, Any]:
    if op.kind == "add":
        return tuple(sorted({*state, op.argument}, key=str)), None
    in_any_order = isinstance(op.result, tuple) and sorted(op.result, key=str) == [*state]
    return state, op.result if in_any_order else state


def log(state: Any, op: Operation) -> tuple[Any, Any]:
    return ((*state, op.argument), None) if op.kind == "append" else (state, state)


def comes_first(a: Operation | Transaction, b: Operation | Transaction) -> bool:
    """Return whether ``a`` ended before ``b`` began. Equal times count only within one process."""
    if a.outcome == "unknown":
        return False
    same = a.process == b.process and a.returned == b.invoked and a.invoked < b.returned
    return a.returned < b.invoked or same


def is_linearizable(history: Sequence[Operation], law: Law, start: Any) -> bool:
    """Check the history of a single key."""

    def explains(state: Any, left: frozenset[int]) -> bool:
        if all(history[i].outcome == "unknown" for i in left):
            return True
        for i in sorted(left):
            op = history[i]
            if any(comes_first(history[j], op) for j in left if j != i):
                continue
            after, answer = law(state, op)
            if op.outcome == "ok" and answer != op.result:
                continue
            if explains(after, left - {i}):
                return True
        return False

    return explains(start, frozenset(i for i, op in enumerate(history) if op.outcome != "failed"))


def is_serializable(history: Sequence[Transaction], order: str = "realtime") -> bool:
    """Return whether some serial order that respects ``order`` explains all reads."""

    def first(a: Transaction, b: Transaction) -> bool:
        if order == "none" or (order == "process" and a.process != b.process):
            return False
        return comes_first(a, b)

    def explains(lists: dict[Any, tuple[Any, ...]], left: frozenset[int]) -> bool:
        if all(history[i].outcome == "unknown" for i in left):
            return True
        for i in sorted(left):
            if any(first(history[j], history[i]) for j in left if j != i):
                continue
            after = dict(lists)
            for step in history[i].steps:
                if isinstance(step, Append):
                    after[step.key] = (*after.get(step.key, ()), step.value)
                elif step.values is not None and step.values != after.get(step.key, ()):
                    break
            else:
                if explains(after, left - {i}):
                    return True
        return False

    return explains({}, frozenset(i for i, t in enumerate(history) if t.outcome != "failed"))
