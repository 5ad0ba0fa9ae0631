"""The partial plans that join ordering compares."""

from __future__ import annotations

from msgspec import Struct

from .steps import (
    Costed,
    Step,
)


class State(Struct):
    """A plan for part of a pattern, with bitsets of its ``bound`` variables and ``solved`` relationships."""

    bound: int
    solved: int
    done: int
    """The bitset of the predicates that are applied."""
    keyed: int
    """The bitset of the predicates that are the conditions of a join by values. ``rows`` accounts for them."""
    rows: float
    cost: float
    last: Costed | None = None
    before: State | None = None

    def chain(self) -> list[State]:
        """Return the state after each step of this plan, in order."""
        found: list[State] = []
        state: State | None = self
        while state is not None:
            if state.last is not None:
                found.append(state)
            state = state.before
        found.reverse()
        return found

    def after(self, step: Step, rows: float, cost: float, bound: int = 0, solved: int = 0, done: int = 0) -> State:
        """Return the state after appending ``step``; ``cost`` is the cost of that step alone."""
        total = self.cost + cost
        return State(
            self.bound | bound,
            self.solved | solved,
            self.done | done,
            self.keyed,
            rows,
            total,
            Costed(step, rows, total),
            self,
        )
