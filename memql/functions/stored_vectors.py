"""The checks and the rounding of the procedures that store a vector, as operators that a SET item can use."""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from memoradb.core.errors import ArgumentError
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX
from memoradb.core.scalars.vectors import Vector, as_floats
from memoradb.core.values import NodeRef, RelationshipRef, Value

from ..types import Type
from .registry import OPERAND_FOR, declare_operator, wrong_argument

SETTERS: Final = {
    "db.create.setNodeVectorProperty": ("node", NodeRef),
    "db.create.setRelationshipVectorProperty": ("relationship", RelationshipRef),
    "db.create.setVectorProperty": ("node", NodeRef),
}
"""For each procedure, the name and the class of its first argument."""


def stored_vector(procedure: str, element: Value, key: Value, vector: Value) -> Value:
    """Check the arguments of ``procedure``, and return the vector as a list of floats that are rounded to 32 bits."""
    name, kind = SETTERS[procedure]
    if type(element) is not kind:
        raise wrong_argument(procedure, name, name.upper(), element)
    if type(key) is not str:
        raise wrong_argument(procedure, "key", "STRING", key)
    if not isinstance(vector, (list, Vector)):
        raise wrong_argument(procedure, "vector", "VECTOR", vector)
    if not 1 <= len(vector) <= VECTOR_DIMENSIONS_MAX:
        raise ArgumentError(f"A vector has 1 to {VECTOR_DIMENSIONS_MAX:,} numbers, not {len(vector):,}.")
    with np.errstate(over="ignore"):
        numbers = np.array(as_floats(vector, "A vector property"), np.float32)
    if not np.isfinite(numbers).all():
        raise ArgumentError("The numbers of a vector must be finite as 32-bit floats.")
    return numbers.tolist()


for _procedure in SETTERS:
    declare_operator(OPERAND_FOR + _procedure, partial(stored_vector, _procedure), (Type.ANY,) * 3, Type.LIST)
