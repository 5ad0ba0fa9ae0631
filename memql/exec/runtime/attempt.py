"""The link between an operator that lets failing rows pass and the filter that raises their errors later."""

from __future__ import annotations

from .context import Context


class Attempt:
    """Identifies a lenient filter or lookup in ``Context.memo``, which records whether it has let an error pass."""

    def begin(self, context: Context) -> None:
        """Record that the operator runs in this context. A join may instead keep its rows from an earlier one."""
        context.memo.setdefault(self, False)

    def fail(self, context: Context) -> None:
        """Record that a row has failed."""
        context.memo[self] = True

    def has_failed(self, context: Context) -> bool:
        """Return whether a row has failed so far."""
        return context.memo.get(self) is True

    def is_conclusive(self, context: Context) -> bool:
        """Return whether the operator has run without a failure, so that its predicate holds for all its rows."""
        return context.memo.get(self) is False
