"""Record which statistics the planner reads, for EXPLAIN VERBOSE."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from msgspec import Struct

from memoradb.storage.view import Statistics


class Asked(Struct, frozen=True):
    """One call of a ``storage.view.Statistics`` method, with its result."""

    method: str
    arguments: tuple[Any, ...]
    answer: object


class AskedStatistics:
    """A proxy for ``Statistics`` that records each distinct call."""

    def __init__(self, statistics: Statistics) -> None:
        self._statistics = statistics
        self._answers: dict[tuple[str, tuple[Any, ...]], object] = {}

    @property
    def statistics(self) -> Statistics:
        """This proxy, typed as ``Statistics``."""
        return cast(Statistics, cast(object, self))

    def answers(self) -> tuple[Asked, ...]:
        """Return the recorded calls in order of first occurrence."""
        return tuple(Asked(method, arguments, answer) for (method, arguments), answer in self._answers.items())

    def __getattr__(self, name: str) -> Callable[..., object]:
        method: Callable[..., object] = getattr(self._statistics, name)

        def asked(*arguments: Any, **named: Any) -> object:
            answer = method(*arguments, **named)
            key = tuple(tuple(a) if isinstance(a, list) else a for a in (*arguments, *named.values()))
            self._answers.setdefault((name, key), answer)
            return answer

        self.__dict__[name] = asked
        return asked
