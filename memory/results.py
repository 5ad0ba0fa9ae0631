"""The classes that memory operations return, for annotations: ``from memoradb.memory.results import Found``.

They follow from the operations' declarations. ``results.pyi``, which is generated, lists them for editors.
"""

from collections.abc import Iterator
from typing import Any, get_args

from msgspec import structs

from .memory import OPERATIONS
from .operation_result import OperationResult


def _classes_in(hint: Any) -> Iterator[Any]:
    """Yield the classes of results that a type has, at any depth."""
    parts = get_args(hint)
    if isinstance(hint, type) and OperationResult in hint.__mro__:
        yield hint
        parts = [field.type for field in structs.fields(hint)]
    for part in parts:
        yield from _classes_in(part)


globals().update({kind.__name__: kind for operation in OPERATIONS.values() for kind in _classes_in(operation.result)})
