"""Checks linearizability: each operation must appear to take effect at one instant between invocation and return.

The checker searches for an order that respects real time and explains every result (Wing and Gong 1993). Keys are
checked separately, since linearizability is compositional (Herlihy and Wing 1990). The search advances from one
*event*, the return of an operation, to the next. An operation is linearized just in time for its return, possibly after
other pending ones. Dead ends are memoised by event, linearized pending operations and state (Lowe 2017).

A *look* is an operation that only observes the state; a *move* changes it. These rules prune the search without losing
a solution:

- A look is linearized as soon as the state allows. Moving it there changes neither its result nor any other.
- Among equal moves, the first to return goes first. Swapping two into that order keeps both within their intervals.
  Operations of unknown outcome never return, so they go last, oldest first.
- A search state that used a subset of another's unknown operations dominates it, because they need not take effect.
- ``models`` rejects moves that contradict later results, and drops unknown operations that no result depends on.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Any, Final

from msgspec.structs import replace

from memoradb.core.errors import ArgumentError

from .models import BLOCKED, Model
from .operations import Operation, Scalar
from .text import brief_line_of, json_of
from .verdict import Anomaly, Verdict

STEPS: Final = 500_000
"""Default search budget per history, in moves. It amounts to seconds of work and a few hundred bytes per move."""

SHOWN: Final = 8
"""Number of operations shown from the end of a linearization in an explanation."""


def check_linearizable(history: Sequence[Operation], model: Model, steps: int = STEPS) -> Verdict[Operation]:
    """Check that the operations on each key have a linearization.

    An operation precedes another if it returned before the other was invoked; within one process, equal times count
    too. Keys are checked from the shortest history to the longest, and the first failure is reported.

    Args:
        history: operations on any keys, in any order.
        model: the sequential specification, such as ``Register()``.
        steps: the search budget. If it runs out, the verdict is ``undecided``.

    Raises:
        ArgumentError: an operation is not supported by the model.
    """
    keys: dict[Scalar, list[Operation]] = {}
    for op in history:
        if op.kind not in model.kinds:
            what = f"A {type(model).__name__} has no `{op.kind}`."
            raise ArgumentError(what, hint=f"It has {', '.join(model.kinds)}.")
        keys.setdefault(op.key, []).append(op)
    undecided = False
    # Split the budget evenly; steps that short histories leave over go to the longer ones.
    for number, operations in enumerate(sorted(keys.values(), key=len)):
        share = steps // (len(keys) - number)
        order, left = _search(_Timeline(operations, model), share)
        if order is None and left >= 0:
            return Verdict("invalid", (_anomaly(operations, model, steps),))
        steps -= share - max(left, 0)
        undecided |= order is None
    return Verdict("undecided" if undecided else "valid")


# --- one key -----------------------------------------------------------------


class _Timeline:
    """The completed and unknown operations on one key, indexed for the search.

    Completed operations are numbered by return time, so event 3 is the return of operation 3. Unknown operations follow
    in order of invocation.

    Attributes:
        automaton: the model's automaton, or None if the model already ruled out every order.
        events: the number of completed operations.
        ends: the return time of each operation; unknown ones get distinct times after all others.
        under_way: for each event, the completed operations that are pending just before it.
        unknown: the relevant unknown operations, and for each event how many of them were invoked before it.
        bits: for each operation, a bit that no concurrently pending operation shares.
        known: the mask of all bits of completed operations.
        waits: for each operation, those of the same process that returned exactly when it was invoked.
    """

    def __init__(self, history: Sequence[Operation], model: Model) -> None:
        known = sorted((op for op in history if op.outcome == "ok"), key=lambda op: (op.returned, op.invoked))
        unknown = [op for op in history if op.outcome == "unknown" and op.kind != "read"]
        self.operations = known + sorted(unknown, key=lambda op: op.invoked)
        self.events = len(known)
        times = [op.returned for op in known]
        self.ends = times + [times[-1] + number for number in range(1, len(unknown) + 1) if times]
        opened = [bisect_left(times, op.invoked) for op in self.operations]
        self.automaton = model.automaton(self.operations, opened)
        moves = self.automaton.moves if self.automaton else ()
        needed = [number for number in range(self.events, len(moves)) if moves[number] is not None]
        begun = [opened[number] for number in needed]
        self.unknown = needed, [bisect_right(begun, event) for event in range(self.events)]
        self.bits = [0] * self.events
        self.under_way, width = self._overlap(opened)
        self.known = (1 << width) - 1
        self.bits += [1 << width + number for number in range(len(unknown))]
        ended: dict[tuple[int, int], list[int]] = {}
        for number, op in enumerate(known):
            ended.setdefault((op.process, op.returned), []).append(number)
        self.waits = [
            [before for before in ended.get((op.process, op.invoked), ()) if known[before].invoked < op.returned]
            for op in self.operations
        ]

    def _overlap(self, opened: Sequence[int]) -> tuple[list[list[int]], int]:
        """Assign bits to completed operations. Return ``under_way`` and the number of bits used."""
        began: list[list[int]] = [[] for _ in range(self.events)]
        for number in range(self.events):
            began[opened[number]].append(number)
        under_way: list[list[int]] = []
        free: list[int] = []
        width = 0
        for event, new in enumerate(began):
            for number in new:
                if not free:
                    free.append(1 << width)
                    width += 1
                self.bits[number] = free.pop()
            under_way.append(sorted((under_way[-1][1:] if under_way else []) + new))
            free.append(self.bits[event])
        return under_way, width

    def is_ready(self, number: int, event: int, taken: int) -> bool:
        """Return whether all predecessors in ``waits`` have been linearized."""
        return all(before < event or taken & self.bits[before] for before in self.waits[number])

    def choices(self, event: int, taken: int, state: Any) -> Iterator[tuple[int, Any]]:
        """Yield each operation that can be linearized just before ``event``, with the resulting state."""
        assert self.automaton is not None
        moves, step = self.automaton.moves, self.automaton.step
        first: dict[Any, int] = {}
        """The earliest return time among equal moves."""
        unknown, begun = self.unknown
        for number in chain(self.under_way[event], unknown[: begun[event]]):
            move = moves[number]
            if move is None or taken & self.bits[number] or not self.is_ready(number, event, taken):
                continue
            if first.setdefault(move, self.ends[number]) == self.ends[number]:
                after = step(state, move, event)
                if after is not BLOCKED:
                    yield number, after


def _search(line: _Timeline, steps: int) -> tuple[list[Operation] | None, int]:
    """Return a linearization or None, and the remaining budget (-1 if it ran out).

    One step pays for one choice, or for examining 64 candidates.
    """
    if line.automaton is None:
        return None, steps
    looks, bits, waits = line.automaton.looks, line.bits, line.waits
    event, taken, state = 0, 0, line.automaton.start
    order: list[int] = []
    tried: dict[tuple[int, int, Any], list[int]] = {}
    """For each visited search state, the sets of unknown operations it was reached with."""
    points: list[tuple[int, int, int, Iterator[tuple[int, Any]]]] = []
    """The backtracking stack: event, linearized operations, length of the order, remaining choices."""
    while True:
        while event < line.events:
            for number in line.under_way[event]:
                look = looks[number]
                if look is not None and (look[0] == state) is look[1] and not taken & bits[number]:
                    if not waits[number] or line.is_ready(number, event, taken):
                        taken |= bits[number]
                        order.append(number)
            if not taken & bits[event]:
                break
            taken ^= bits[event]
            event += 1
        else:
            return [line.operations[number] for number in order], steps
        used = taken & ~line.known
        others = tried.setdefault((event, taken & line.known, state), [])
        steps -= (line.unknown[1][event] + len(others)) // 64
        if all(other & used != other for other in others):
            others.append(used)
            points.append((event, taken, len(order), line.choices(event, taken, state)))
        while points:
            event, taken, length, choices = points[-1]
            choice = next(choices, None)
            if choice is not None:
                break
            points.pop()
        else:
            return None, max(steps, 0)
        steps -= 1
        if steps < 0:
            return None, -1
        number, state = choice
        taken |= bits[number]
        order[length:] = [number]


# --- explaining --------------------------------------------------------------


def _anomaly(history: Sequence[Operation], model: Model, steps: int) -> Anomaly[Operation]:
    """Report the shortest prefix of a key's history that is not linearizable.

    Every longer prefix fails too, so binary search finds it. If the budget runs out, the best result so far is used.
    """
    returned = sorted((op for op in history if op.outcome == "ok"), key=lambda op: (op.returned, op.invoked))
    ordered, unordered = 0, len(returned)
    longest: list[Operation] = []
    while unordered - ordered > 1 and steps >= 0:
        middle = (ordered + unordered) // 2
        order, steps = _search(_Timeline(_beginning(history, returned, middle), model), steps)
        if order is not None:
            ordered, longest = middle, order
        elif steps >= 0:
            unordered = middle
    last = returned[unordered - 1]
    lines = [f"no order of what was done to {json_of(last.key)} has a place for", f"  {brief_line_of(last)}"]
    if longest:
        lines.append(f"The {ordered} answers before it have one, which ends so; what was still under way is `unknown`:")
        lines += [f"  {brief_line_of(op)}" for op in longest[-SHOWN:]]
    return Anomaly("not linearizable", "\n".join(lines), tuple(_beginning(history, returned, unordered)))


def _beginning(history: Sequence[Operation], returned: Sequence[Operation], count: int) -> list[Operation]:
    """Cut a history after ``count`` returns, marking the operations still pending as unknown."""
    now = returned[count - 1].returned
    others = [op for op in history if op.outcome == "unknown"] + list(returned[count:])
    return [*returned[:count], *(replace(op, outcome="unknown", result=None) for op in others if op.invoked <= now)]
