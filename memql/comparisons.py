"""The comparisons of a statement that may have a wrong string or type, and when they are worth a check.

``spelling`` and ``different_types`` do the checks, which read stored values. A program whose lookups often find nothing
must not pay for that each time, so the checks of a plan are limited to about the rate at which a person types.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from msgspec import Struct

from memoradb.core.values import Value
from memoradb.storage.view import Element, GraphView

if TYPE_CHECKING:
    from memoradb.core.clock import Clock

    from .disclosure import Disclosure
    from .result import StatementResult

CHECK_INTERVAL_NS: Final = 1_000_000_000
CHECKS_AT_ONCE: Final = 3
"""A plan is checked once in each interval, and may save up this many checks."""


class TextComparison(Struct, frozen=True):
    """A property that is compared with strings, or with parameters."""

    element: Element
    labels: tuple[str, ...]
    """The labels or types of which the element has one. Empty if they are unknown."""
    key: str
    operator: str
    """``=``, which also stands for ``<>``; ``<``, which stands for any order; ``IN``; or an operator on strings."""
    literals: tuple[str, ...]
    parameters: tuple[str, ...]


class TextComparisons(Struct):
    """Those of one plan. If it ``aggregates``, it has a row even when it finds nothing."""

    items: tuple[TextComparison, ...]
    aggregates: bool
    _next_check_ns: int | None = None

    def check(
        self,
        result: StatementResult,
        view: GraphView,
        parameters: Mapping[str, Value],
        is_model: bool,
        clock: Clock,
        disclosure: Disclosure,
    ) -> None:
        """Add notifications to a result. A model cannot tell that rows are missing, so all its results are checked."""
        if not is_model:
            if result.row_count and not self._is_empty_aggregate(result):
                return
            if not self._take_turn(clock.monotonic_ns()):
                return
        from . import different_types, spelling  # opening a database does not need them

        with_strings = [item for item in self.items if item.operator != "<"]
        found = spelling.SpellingCheck(view, disclosure, is_thorough=is_model).notifications(with_strings, parameters)
        for item in self.items:
            found += different_types.of_parameters(item, parameters, view)
        if found:
            result.summary.notifications = [*result.summary.notifications, *dict.fromkeys(found)]

    def _is_empty_aggregate(self, result: StatementResult) -> bool:
        """Return whether the only row has a zero, a null or an empty list."""
        return self.aggregates and result.row_count == 1 and not all(next(result.rows(), ()))

    def _take_turn(self, now_ns: int) -> bool:
        """Use up one check, if one is left. A race between threads only allows another."""
        due_ns = self._next_check_ns
        if due_ns is not None and now_ns < due_ns:
            return False
        earliest_ns = now_ns - (CHECKS_AT_ONCE - 1) * CHECK_INTERVAL_NS
        self._next_check_ns = (earliest_ns if due_ns is None else max(due_ns, earliest_ns)) + CHECK_INTERVAL_NS
        return True
