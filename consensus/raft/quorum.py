"""Quorum arithmetic for simple and joint configurations (paper, section 6)."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Final

EVERYTHING: Final = 1 << 64
"""The index agreed by an empty set of voters: effectively infinite, so the other half of a joint quorum decides."""


class Vote(Enum):
    """The status of an election."""

    PENDING = "pending"
    WON = "won"
    LOST = "lost"


def agreed(voters: tuple[int, ...], indexes: Mapping[int, int]) -> int:
    """Return the highest index that a majority has reached; voters missing from ``indexes`` count as 0.

    >>> agreed((1, 2, 3), {1: 12, 2: 5, 3: 6})
    6
    """
    if not voters:
        return EVERYTHING
    reached = sorted([indexes.get(voter, 0) for voter in voters])
    return reached[(len(voters) - 1) // 2]


def jointly_agreed(voters: tuple[int, ...], outgoing: tuple[int, ...], indexes: Mapping[int, int]) -> int:
    """Return the highest index reached by majorities of both the new and the old voters."""
    index = agreed(voters, indexes)
    return min(index, agreed(outgoing, indexes)) if outgoing else index


def outcome(voters: tuple[int, ...], votes: Mapping[int, bool]) -> Vote:
    """Tally votes: WON with a majority, LOST if a majority is no longer possible, otherwise PENDING.

    >>> outcome((1, 2, 3), {1: True, 2: False})
    <Vote.PENDING: 'pending'>
    """
    needed = len(voters) // 2 + 1 if voters else 0
    granted = sum([votes.get(voter, False) for voter in voters])
    if granted >= needed:
        return Vote.WON
    missing = sum([voter not in votes for voter in voters])
    return Vote.PENDING if granted + missing >= needed else Vote.LOST


def joint_outcome(voters: tuple[int, ...], outgoing: tuple[int, ...], votes: Mapping[int, bool]) -> Vote:
    """Tally votes in a joint configuration, where winning needs both majorities."""
    first, second = outcome(voters, votes), outcome(outgoing, votes)
    if Vote.LOST in (first, second):
        return Vote.LOST
    return Vote.PENDING if Vote.PENDING in (first, second) else Vote.WON
