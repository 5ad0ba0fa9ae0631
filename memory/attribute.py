"""The ``memory`` attribute of databases, transactions and clients."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Self, overload
from weakref import ref

from memoradb.core.lazy_modules import LazyModule

if TYPE_CHECKING:
    from . import memory as methods
    from .memory import Memory
else:
    methods = LazyModule(f"{__package__}.memory")  # most programs that open a database do not use the memory layer


class _MemoryAttribute:
    """The memory operations. Each call runs as one statement on this object."""

    @overload
    def __get__(self, instance: None, owner: type) -> Self: ...

    @overload
    def __get__(self, instance: HasMemory, owner: type) -> Memory: ...

    def __get__(self, instance: Any, owner: type) -> Any:
        if instance is None:
            return self
        # A ``Memory`` refers to its owner. A strong reference back would keep a dropped one open until a collection.
        memory = instance._memory and instance._memory()
        if memory is None:
            memory = methods.Memory(instance._execute_operation)
            instance._memory = ref(memory)
        return memory


class HasMemory:
    """Mixin that provides ``memory`` on top of ``execute``."""

    _memory: ref[Memory] | None = None
    memory = _MemoryAttribute()

    def execute(self, *args: Any, **kwargs: Any) -> Any:
        """Run one statement."""
        raise NotImplementedError

    def _execute_operation(self, query: str, parameters: Mapping[str, Any]) -> Any:
        """Run the statement of an operation. Its result may be typed already; see ``Options.is_direct``."""
        return self.execute(query, parameters)
