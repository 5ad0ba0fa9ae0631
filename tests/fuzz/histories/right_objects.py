"""Generates histories that are linearizable by construction.

Run as a program, it measures how long the checkers take on them.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal, TypeVar

from msgspec.structs import replace

from memoradb.fuzz.histories import (
    Append,
    Counter,
    GrowingSet,
    Log,
    Operation,
    Read,
    Register,
    Transaction,
    check_linearizable,
    check_transactions,
)
from memoradb.fuzz.histories.models import Model
from tests.fuzz.histories import brute_force

Record = TypeVar("Record", Operation, Transaction)
Kind = Literal["read", "write", "cas", "add", "append"]


@dataclass(frozen=True)
class Object:
    """A data type with its model, brute-force specification, initial state and operation generator.

    ``ask`` returns an operation's kind and argument, given a unique number and the state that it will see.
    """

    model: Model
    law: brute_force.Law
    start: Any
    ask: Callable[[random.Random, int, Any], tuple[Kind, Any]]


def _ask_register(choice: random.Random, number: int, state: Any) -> tuple[Kind, Any]:
    """Draw a register operation with a unique value. Half of the ``cas`` operations succeed."""
    kind: Kind = choice.choice(("read", "read", "write", "write", "cas"))
    expected = state if choice.random() < 0.5 else number - 1
    return kind, {"read": None, "write": number, "cas": (expected, number)}[kind]


def _ask_few(choice: random.Random, number: int, state: Any) -> tuple[Kind, Any]:
    """Draw a register operation over only three values."""
    kind, argument = _ask_register(choice, number % 3, state)
    return kind, argument


def _ask_to_add(kind: Kind, argument: Callable[[random.Random, int], int]) -> Callable[..., tuple[Kind, Any]]:
    def ask(choice: random.Random, number: int, state: Any) -> tuple[Kind, Any]:
        return ("read", None) if choice.random() < 0.5 else (kind, argument(choice, number))

    return ask


OBJECTS = {
    "register": Object(Register(), brute_force.register, None, _ask_register),
    "register of few values": Object(Register(), brute_force.register, None, _ask_few),
    "counter": Object(Counter(), brute_force.counter, 0, _ask_to_add("add", lambda choice, number: 1)),
    "counter of all amounts": Object(
        Counter(), brute_force.counter, 0, _ask_to_add("add", lambda choice, number: choice.randint(-1, 3))
    ),
    "set": Object(GrowingSet(), brute_force.growing_set, (), _ask_to_add("add", lambda choice, number: number)),
    "set of few elements": Object(
        GrowingSet(), brute_force.growing_set, (), _ask_to_add("add", lambda choice, number: number % 3)
    ),
    "log": Object(Log(), brute_force.log, (), _ask_to_add("append", lambda choice, number: number)),
    "log of few elements": Object(Log(), brute_force.log, (), _ask_to_add("append", lambda choice, number: number % 2)),
}


@dataclass(frozen=True)
class Load:
    """The parameters of a client workload.

    ``unknown`` is the fraction of operations that time out. A third of those take effect in time, a third later, and a
    third never. ``longest`` is the maximum duration of an operation.
    """

    operations: int
    clients: int = 5
    keys: int = 1
    unknown: float = 0.0
    longest: int = 10

    def plan(self, choice: random.Random) -> Iterator[tuple[bool, dict[str, Any]]]:
        """Yield whether each operation takes effect, and its process, times and outcome, in linearization order."""
        free = [choice.randrange(self.longest) for _ in range(self.clients)]
        planned: list[tuple[float, int, dict[str, Any]]] = []
        for number in range(self.operations):
            client = choice.randrange(self.clients)
            invoked = free[client]
            returned = invoked + choice.randint(1, self.longest)
            free[client] = returned + choice.choice((0, 0, 1, self.longest))
            outcome, effect = "ok", invoked + choice.random() * (returned - invoked)
            if choice.random() < self.unknown:
                outcome = choice.choice(("unknown", "unknown", "unknown", "failed"))
                late = choice.random() * self.longest * self.operations
                effect = choice.choice((effect, effect + late, _NEVER)) if outcome == "unknown" else _NEVER
            fields = {"process": client, "invoked": invoked, "returned": returned, "outcome": outcome}
            planned.append((effect, number, fields))
        for effect, _, fields in sorted(planned, key=lambda one: one[:2]):
            yield effect < _NEVER, fields


_NEVER = float("inf")


def run(choice: random.Random, thing: Object, load: Load) -> list[Operation]:
    """Generate a linearizable history."""
    states = [thing.start] * load.keys
    history: list[Operation] = []
    for number, (happens, fields) in enumerate(load.plan(choice)):
        key = choice.randrange(load.keys)
        kind, argument = thing.ask(choice, number, states[key])
        op = Operation(kind=kind, key=key, argument=argument, **fields)
        if happens:
            states[key], answer = thing.law(states[key], op)
            op = replace(op, result=answer) if op.outcome == "ok" else op
        history.append(op)
    return history


def run_transactions(choice: random.Random, load: Load, stale: float = 0.0) -> list[Transaction]:
    """Generate a list-append history. ``stale`` is the probability that a transaction reads an old snapshot.

    Keys are replaced after 50 transactions each, to bound the length of lists.
    """
    lists: dict[int, tuple[int, ...]] = {}
    before = [lists]
    first = 0
    history: list[Transaction] = []
    value = 0
    for number, (happens, fields) in enumerate(load.plan(choice)):
        if number % (50 * load.keys) == 0:
            first, lists = number, {}
            before = [lists]
        seen = choice.choice(before) if choice.random() < stale else lists
        steps: list[Append | Read] = []
        own: dict[int, tuple[int, ...]] = {}
        for _ in range(choice.randint(1, 4)):
            key = first + choice.randrange(load.keys)
            if choice.random() < 0.5:
                value += 1
                steps.append(Append(key, value))
                own[key] = (*own.get(key, ()), value)
            else:
                told = fields["outcome"] == "ok" or choice.random() < 0.5
                steps.append(Read(key, seen.get(key, ()) + own.get(key, ()) if told else None))
        history.append(Transaction(steps=tuple(steps), **fields))
        if happens:
            if stale:
                before = [*before[-2:], dict(lists)]
            lists.update({key: lists.get(key, ()) + values for key, values in own.items()})
    return history


def damaged(choice: random.Random, history: Sequence[Operation]) -> list[Operation]:
    """Corrupt one result, replacing it by that of a similar operation or by a nearby value."""
    changed = [*history]
    answers = [number for number, op in enumerate(history) if op.outcome == "ok" and op.result is not None]
    if answers:
        number = choice.choice(answers)
        op = history[number]
        others = [other.result for other in history if other.kind == op.kind and other.outcome == "ok"]
        result = choice.choice(others)
        if isinstance(op.result, bool):
            result = not op.result
        elif isinstance(op.result, tuple) and choice.random() < 0.5:
            result = op.result[:-1] if choice.random() < 0.5 else op.result[::-1]
        elif isinstance(op.result, int) and choice.random() < 0.5:
            result = op.result + choice.choice((-1, 1))
        changed[number] = replace(op, result=result)
    return changed


# --- as a program ------------------------------------------------------------


def _calibration() -> float:
    """Return the seconds that the calibration loop of ``bench/report.py`` takes."""
    started = time.process_time()
    for _ in range(20):
        total = 0
        table = {i: i * 3 for i in range(64)}
        for i in range(2_000):
            total += table[i & 63] ^ i
    return (time.process_time() - started) / 20


def _cost(work: Callable[[], object], rounds: int = 5) -> str:
    """Format the median cost of ``work`` in CPU seconds and in calibration loops."""
    costs = []
    for _ in range(rounds):
        loop = _calibration()
        started = time.process_time()
        work()
        spent = time.process_time() - started
        costs.append((spent / loop, spent))
    loops, seconds = sorted(costs)[rounds // 2]
    return f"{1000 * seconds:9,.1f} ms {loops:9,.1f} loops"


def main() -> None:
    for load in (Load(50), Load(10_000, 10, 100), Load(10_000, 10, 10, 0.1), Load(10_000, 10, 10, 0.4)):
        print(load)
        for name in ("register", "counter", "set", "log"):
            thing = OBJECTS[name]
            right = run(random.Random(1), thing, load)
            for history in (right, damaged(random.Random(2), right)):
                check = partial(check_linearizable, history, thing.model)
                print(f"  {name:10} {check().answer:10}", _cost(check))
    for load, stale in ((Load(50), 0), (Load(100_000, 10, 10, 0.02), 0), (Load(100_000, 10, 10, 0.02), 0.001)):
        check = partial(check_transactions, run_transactions(random.Random(1), load, stale))
        print(load)
        print(f"  {'lists':10} {check().answer:10}", _cost(check))


if __name__ == "__main__":
    main()
