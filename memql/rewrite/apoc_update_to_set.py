"""Turn a call of an APOC procedure that changes labels or properties into SET or REMOVE.

    ProcedureCall(apoc.create.addLabels(n, names) YIELD node)   =>   Projection(+ n AS node)
      input                                                            Selection(n IS NOT NULL)
                                                                         Update(n:$(checked names))
                                                                           input

Holds when the first argument is a variable for one element. The procedures also take ids and lists, which SET does not.
They give no row for null, which SET passes on. An operator makes the procedure's checks, with its errors. Helps because
a procedure may read or write anything, so that it runs row by row, whereas SET takes whole batches.
"""

from __future__ import annotations

from typing import Final

from ..functions.registry import OPERAND_FOR
from ..plan.expr import Call, IsNull, Variable
from ..plan.nodes import (
    LogicalNode,
    ProcedureCall,
    Projection,
    Selection,
    SetLabelsItem,
    SetPropertiesItem,
    Update,
    UpdateItem,
)
from ..types import Type
from .rule import RuleCatalog, rule

_ADD_LABELS: Final = "apoc.create.addLabels"
_REMOVE_LABELS: Final = "apoc.create.removeLabels"
_TARGETS: Final = {
    _ADD_LABELS: Type.NODE,
    _REMOVE_LABELS: Type.NODE,
    "apoc.create.setProperty": Type.NODE,
    "apoc.create.setProperties": Type.NODE,
    "apoc.create.removeProperties": Type.NODE,
    "apoc.create.setRelProperty": Type.RELATIONSHIP,
    "apoc.create.setRelProperties": Type.RELATIONSHIP,
    "apoc.create.removeRelProperties": Type.RELATIONSHIP,
}
"""The kind of element that each procedure changes."""


@rule(on=ProcedureCall)
def apoc_update_to_set(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn a call of an APOC procedure that changes labels or properties into SET or REMOVE."""
    if not isinstance(node, ProcedureCall) or node.is_user_defined or node.procedure not in _TARGETS:
        return node
    target = node.arguments[0]
    if not isinstance(target, Variable) or node.argument_types[0] & ~Type.NULL != _TARGETS[node.procedure]:
        return node
    operand = Call(OPERAND_FOR + node.procedure, node.arguments, node.span)
    item: UpdateItem
    if node.procedure in (_ADD_LABELS, _REMOVE_LABELS):
        item = SetLabelsItem(target, labels=(), remove=node.procedure == _REMOVE_LABELS, dynamic=operand)
    else:
        item = SetPropertiesItem(target, operand, merge=True)
    updated = Selection(Update(node.input, (item,)), IsNull(target, negated=True))
    return Projection(updated, tuple((variable, target) for _, variable in node.yields), keep=True)
