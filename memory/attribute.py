"""The ``memory`` attribute of databases, transactions and clients."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .memory import Memory


class HasMemory:
    """Mixin that provides ``memory`` on top of ``execute``."""

    def execute(self, *args: Any, **kwargs: Any) -> Any:
        """Run one statement."""
        raise NotImplementedError

    @cached_property
    def memory(self) -> Memory:
        """The memory operations. Each call runs as one statement on this object."""
        # Imported lazily: most programs that open a database do not use the memory layer.
        from .memory import Memory

        return Memory(self.execute)
