"""Sequential specifications for the linearizability checker: register, counter, grow-only set and log.

A model compiles the operations on one key into an `Automaton` of *looks*, which observe the state, and *moves*, which
change it. Because the automaton knows the whole history, it can reject a move that makes a later result impossible.
This never changes the verdict and avoids most backtracking. All four models rely on two facts:

- A state that cannot recur must last until every operation that observes it has been invoked.
- An unknown operation that no result depends on can be dropped from any valid order.

Each model documents which states recur and which operations results depend on.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import Any, ClassVar, Final, Protocol

from .operations import Operation, Scalar

BLOCKED: Final = object()
"""Returned by ``Automaton.step`` for a move that is not allowed."""

ANY: Final = object()
"""The precondition of a move that is allowed in every state."""

UNSEEN: Final = ("unseen",)
"""Represents all values that no result depends on, since they are indistinguishable."""

Looks = list[tuple[Any, bool] | None]


@dataclass(frozen=True)
class Automaton:
    """The operations on one key, classified as looks (observers) or moves (mutators).

    Attributes:
        start: the initial state.
        looks: for each look, a state and whether the current state must equal it (True) or differ (False).
        moves: the effect of each move; equal ones are interchangeable. An operation that is neither is dropped.
        step: ``step(state, move, event)`` returns the state after a move just before ``event``, or ``BLOCKED``.
    """

    start: Any
    looks: Looks
    moves: Sequence[Any]
    step: Callable[[Any, Any, int], Any]


class Model(Protocol):
    """The sequential specification of a data type. ``kinds`` lists its operations."""

    kinds: ClassVar[tuple[str, ...]]

    def automaton(self, operations: Sequence[Operation], opened: Sequence[int]) -> Automaton | None:
        """Compile the operations on one key, or return None if no order can explain them.

        Args:
            operations: the completed operations by return time (operation 3 returns at event 3), then unknown ones.
            opened: for each operation, the first event before which it can take effect.
        """
        ...


@dataclass(frozen=True)
class Register:
    """A register with ``read``, ``write`` and ``cas`` (compare-and-set).

    A value recurs only if it is written twice. It is *wanted* if a read or a successful ``cas`` observed it, or if an
    unknown ``cas`` could have turned it into a wanted value. An unknown write of any other value matters only if it
    explains the failure of a pending ``cas`` that expects the current value.
    """

    kinds: ClassVar[tuple[str, ...]] = "read", "write", "cas"
    initial: Scalar = None

    def automaton(self, operations: Sequence[Operation], opened: Sequence[int]) -> Automaton | None:
        looks: Looks = []
        refused: dict[Any, list[tuple[int, int]]] = {}
        """For each expected value, the event intervals of the ``cas`` operations that failed."""
        until: dict[Any, int] = {}
        """For each value, the first event after its last observer was invoked."""
        for number, op in enumerate(operations):
            looks.append(None)
            if op.kind == "write" or op.outcome == "unknown":
                continue
            found = op.result if op.kind == "read" else _exchange(op)[0]
            if op.kind == "cas" and not op.result:
                looks[number] = found, False
                refused.setdefault(found, []).append((opened[number], number))
                continue
            until[found] = max(opened[number], until.get(found, 0))
            if op.kind == "read":
                looks[number] = found, True
        wanted = _wanted(until, operations)
        moves: list[Any] = []
        writers: dict[Any, int] = {self.initial: 1}
        for op, look in zip(operations, looks, strict=True):
            moves.append(None)
            if look is None:
                needed, value = (ANY, op.argument) if op.kind == "write" else _exchange(op)
                writers[value] = writers.get(value, 0) + 1
                idle = op.outcome == "unknown" and value not in wanted
                if refused or not idle:
                    moves[-1] = needed, value if value in wanted or value in refused else UNSEEN, idle
        if any(value not in writers for value in until):
            return None
        until = {value: event for value, event in until.items() if writers[value] == 1}

        def step(state: Any, move: tuple[Any, Any, bool], event: int) -> Any:
            needed, after, idle = move
            if needed is not ANY and needed != state:
                return BLOCKED
            if idle and not any(first <= event <= last for first, last in refused.get(state, ())):
                return BLOCKED
            return BLOCKED if after != state and until.get(state, 0) > event else after

        return Automaton(self.initial, looks, moves, step)


def _exchange(op: Operation) -> tuple[Any, Any]:
    """Return the expected and the new value of a ``cas``."""
    assert isinstance(op.argument, tuple)
    return op.argument[0], op.argument[1]


def _wanted(found: dict[Any, int], operations: Sequence[Operation]) -> set[Any]:
    """Return the observed values, plus those that a chain of unknown ``cas`` operations could turn into one."""
    sources: dict[Any, list[Any]] = {}
    for op in operations:
        if op.kind == "cas" and op.outcome == "unknown":
            expected, value = _exchange(op)
            sources.setdefault(value, []).append(expected)
    wanted, waiting = set(found), [*found]
    while waiting:
        for value in sources.pop(waiting.pop(), ()):
            if value not in wanted:
                wanted.add(value)
                waiting.append(value)
    return wanted


@dataclass(frozen=True)
class Counter:
    """A counter with ``add`` and ``read``.

    Without negative amounts the sum never decreases, so no move may pass a sum that a later read must observe. Every
    read depends on all earlier additions. Unknown additions of equal amounts are cheap to check; with arbitrary amounts
    this is a subset-sum problem, and the verdict may be ``undecided``.
    """

    kinds: ClassVar[tuple[str, ...]] = "add", "read"
    initial: int = 0

    def automaton(self, operations: Sequence[Operation], opened: Sequence[int]) -> Automaton | None:
        looks: Looks = [(op.result, True) if op.kind == "read" else None for op in operations]
        moves: list[Any] = [None if op.kind == "read" else op.argument for op in operations]
        found: list[tuple[Any, int]] = []
        if all(move is None or move >= 0 for move in moves):
            found = sorted((look[0], event) for look, event in zip(looks, opened, strict=True) if look is not None)
        sums = [value for value, _ in found]
        latest = list(accumulate((event for _, event in found), max))

        def step(state: int, move: int, event: int) -> Any:
            after = state + move
            smaller = bisect_left(sums, after)
            return BLOCKED if smaller and latest[smaller - 1] > event else after

        return Automaton(self.initial, looks, moves, step)


@dataclass(frozen=True)
class GrowingSet:
    """A grow-only set with ``add``, and ``read`` of the whole set.

    Reads must form a chain of subsets, and no state recurs. A state has one bit per element, in the order in which
    reads first contain them. Elements that are never read share the last bit, and unknown additions of them are
    dropped.
    """

    kinds: ClassVar[tuple[str, ...]] = "add", "read"

    def automaton(self, operations: Sequence[Operation], opened: Sequence[int]) -> Automaton | None:
        reads: list[Any] = [op.result for op in operations if op.kind == "read"]
        added: dict[Any, tuple[int, int]] = {}
        for read in sorted(reads, key=len):
            before = (1 << len(added)) - 1
            for element in read:
                if element not in added:
                    added[element] = 1 << len(added), before
            if not len(read) == len(added) == len(set(read)):
                return None
        everything = (1 << len(added)) - 1
        looks, moves = _whole(operations, lambda read: (1 << len(read)) - 1, added, (everything + 1, everything))
        until = _latest(looks, opened)

        def step(state: int, move: tuple[int, int], event: int) -> Any:
            bit, before = move
            if state & bit:
                return state
            return BLOCKED if state & before != before or until.get(state, 0) > event else state | bit

        return Automaton(0, looks, moves, step)


@dataclass(frozen=True)
class Log:
    """An append-only list with ``append``, and ``read`` of the whole list.

    Every read must be a prefix of the longest one, and no state recurs. A state is a prefix length; one past the
    longest read means that unread elements follow. Unknown appends of unread elements are dropped.
    """

    kinds: ClassVar[tuple[str, ...]] = "append", "read"

    def automaton(self, operations: Sequence[Operation], opened: Sequence[int]) -> Automaton | None:
        reads: list[Any] = [op.result for op in operations if op.kind == "read"]
        longest: Any = max(reads, key=len, default=())
        if any(longest[: len(read)] != read for read in reads):
            return None
        looks, moves = _whole(operations, len, {value: value for value in longest}, UNSEEN)
        until = _latest(looks, opened)
        known = len(longest)

        def step(state: int, move: Any, event: int) -> Any:
            if (state < known and longest[state] != move) or until.get(state, 0) > event:
                return BLOCKED
            return min(state, known) + 1

        return Automaton(0, looks, moves, step)


def _whole(
    operations: Sequence[Operation], state_of: Callable[[Any], int], moves: dict[Any, Any], unseen: Any
) -> tuple[Looks, list[Any]]:
    """Build looks and moves for a model whose reads return the whole collection.

    ``moves`` maps elements to moves; ``unseen`` is the move for elements that are never read.
    """
    looks: Looks = [(state_of(op.result), True) if op.kind == "read" else None for op in operations]
    return looks, [
        None
        if op.kind == "read" or (op.outcome == "unknown" and op.argument not in moves)
        else moves.get(op.argument, unseen)
        for op in operations
    ]


def _latest(looks: Looks, opened: Sequence[int]) -> dict[Any, int]:
    """Map each observed state to the first event after its last observer was invoked."""
    latest: dict[Any, int] = {}
    for look, event in zip(looks, opened, strict=True):
        if look is not None:
            latest[look[0]] = max(event, latest.get(look[0], 0))
    return latest
