"""Upper bounds on the work of matching a parsed pattern."""

from __future__ import annotations

from typing import Any, Final

from ..concurrency.pieces import paced

_ENDLESS: Final = 1 << 40
"""Bounds saturate at this value."""


def backtracking(tree: Any, length: int) -> tuple[int, int]:
    """Bound the ways in which ``tree`` can match within ``length`` characters, and the steps to try them all."""
    all_ways = all_steps = 1
    for opcode, argument in paced(tree.data):
        inner = [backtracking(child, length) for child in _children(opcode.name, argument)]
        ways, steps = map(sum, zip(*inner, strict=True)) if inner else (1, 1)
        if opcode.name.endswith("_REPEAT"):
            low, high, _ = argument
            rounds = min(high, low + length + 1)
            choices = min(ways ** min(rounds, 40), _ENDLESS)
            ways, steps = choices * (rounds - low + 1), choices * rounds * steps
        elif opcode.name == "GROUPREF":
            steps = length
        elif opcode.name == "IN":
            # ``re`` has a table for the first 65,536 code points, and tests the others one by one.
            ends = (value[1] if kind.name == "RANGE" else value or 0 for kind, value in argument)
            steps = 1 + sum(end > 0xFFFF for end in ends)
        elif opcode.name == "SUBPATTERN":
            steps += tree.state.groups // 16  # backtracking saves and restores the groups
        all_ways, all_steps = min(all_ways * ways, _ENDLESS), min(all_steps + all_ways * steps, _ENDLESS)
    return all_ways, all_steps


def states(tree: Any) -> int:
    """Count the nodes of ``tree`` with its repetitions unrolled. An automaton visits at most these per character."""
    total = 0
    for opcode, argument in paced(tree.data):
        inner = sum(map(states, _children(opcode.name, argument))) or 1
        if opcode.name.endswith("_REPEAT"):
            low, high, _ = argument
            inner *= high if high <= 1_000 else low + 1  # no engine unrolls a larger maximum
        total += inner
    return total


def _children(name: str, argument: Any) -> list[Any]:
    match name:
        case "BRANCH":
            return argument[1]
        case "ATOMIC_GROUP":
            return [argument]
        case "GROUPREF_EXISTS":
            return [child for child in argument[1:] if child is not None]
        case "SUBPATTERN" | "ASSERT" | "ASSERT_NOT" | "MAX_REPEAT" | "MIN_REPEAT" | "POSSESSIVE_REPEAT":
            return [argument[-1]]
        case _:
            return []
