"""A ``cached_property`` that takes no lock on any version of Python.

Python 3.11 holds one lock for all instances of a class while it computes a value. A server may pause a statement at any
cancellation check, and would then block each other statement that needs the same property of its own object.
"""

from __future__ import annotations

import functools
import sys
from typing import TYPE_CHECKING, Any

__all__ = ["cached_property"]

if TYPE_CHECKING or sys.version_info >= (3, 12):
    from functools import cached_property  # noqa: TID251
else:

    class cached_property(functools.cached_property):  # noqa: TID251
        """Threads that compute the value of one instance together all get the first result."""

        def __get__(self, instance: Any, owner: type | None = None) -> Any:
            if instance is None:
                return self
            return instance.__dict__.setdefault(self.attrname, self.func(instance))
