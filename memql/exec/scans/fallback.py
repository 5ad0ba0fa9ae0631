"""What a lookup does with a row whose key fails, although that row may be part of no match."""

from __future__ import annotations

from msgspec import Struct

from memoradb.core.columnar.columns import IntArray

from ..runtime.attempt import Attempt
from ..runtime.context import Context
from .index_lookup import Scan


class Fallback(Struct, frozen=True):
    """The row gets all elements of ``scan``. The filter that repeats ``attempt`` raises if any of them reaches it."""

    scan: Scan
    attempt: Attempt

    def slots(self, context: Context) -> IntArray:
        """Record the failure, and return the candidates."""
        self.attempt.fail(context)
        return self.scan.slots((), context.view)
