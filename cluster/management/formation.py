"""Decide which of the machines that start with ``--expect`` founds the cluster. It has no clock, network or disk.

Only the machine at the lowest seed may found, and only if all seeds have the same list. So lists that share a machine
yield one founder. A majority would not do, because a wiped directory forgets what it has answered.

That machine may have lost its directory, so it must also know that no seed is a member. One round of answers cannot
show this: a seed may join after its answer, through one that is wiped before its own. Two equal rounds show that there
was a moment between them at which none was a member (the double collect of Afek et al. 1993).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from msgspec import Struct


class Candidate(Struct, frozen=True):
    """The answer of a machine that is no member, and is not joining at this moment."""

    run: str
    """Random, and new after each start and each attempt to join."""
    seeds: tuple[str, ...]
    """Sorted, without repeats."""
    expect: int


class Join(Struct, frozen=True):
    """A member answers at this address."""

    address: str


class Wait(Struct, frozen=True):
    """Ask again. The reason is for the operator, and may be empty."""

    reason: str = ""


class Found(Struct, frozen=True):
    """Found the cluster here."""


Answer: TypeAlias = Candidate | Join | Wait


class Formation:
    """One run of one machine."""

    def __init__(self, me: Candidate) -> None:
        self.me = me
        self._earlier: Mapping[str, Answer] = {}

    def decide(self, answers: Mapping[str, Answer]) -> Found | Join | Wait:
        """Take each seed's answer to a question that was sent after the previous call."""
        me, earlier, self._earlier = self.me, self._earlier, answers
        for answer in answers.values():
            if isinstance(answer, Join):
                return answer
        runs: list[str] = []
        for seed in me.seeds:
            if not isinstance(answer := answers[seed], Candidate):
                return answer
            if (answer.seeds, answer.expect) != (me.seeds, me.expect):
                given = f"--join {','.join(answer.seeds)} --expect {answer.expect}"
                return Wait(f"{seed} was started with {given}. All machines need the same.")
            runs.append(answer.run)
        if (machines := len(set(runs))) < me.expect:
            return Wait(f"The addresses in --join lead to only {machines} of the {me.expect} expected machines.")
        return Found() if runs[0] == me.run and answers == earlier else Wait()
