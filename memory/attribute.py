"""The ``memory`` attribute of databases, transactions and clients."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Self, overload
from weakref import ref

if TYPE_CHECKING:
    from .memory import Memory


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
            from .memory import Memory  # most programs that open a database do not use the memory layer

            memory = Memory(instance.execute)
            instance._memory = ref(memory)
        return memory


class HasMemory:
    """Mixin that provides ``memory`` on top of ``execute``."""

    _memory: ref[Memory] | None = None
    memory = _MemoryAttribute()

    def execute(self, *args: Any, **kwargs: Any) -> Any:
        """Run one statement."""
        raise NotImplementedError
