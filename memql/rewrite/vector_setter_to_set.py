"""Turn a call of a procedure that stores a vector into SET.

    ProcedureCall(db.create.setNodeVectorProperty(n, key, v))   =>   Update(n[key] = rounded v)
      input                                                            input

Holds when the element is a variable, and the key is not volatile, since it is evaluated twice. The item's value makes
the procedure's checks and rounds as it does. Helps because a procedure may read or write anything, so that it runs row
by row, whereas SET takes whole batches.
"""

from __future__ import annotations

from ..functions.registry import OPERAND_FOR
from ..functions.stored_vectors import SETTERS
from ..plan.expr import Call, Literal, Parameter, Variable
from ..plan.nodes import LogicalNode, ProcedureCall, Projection, SetPropertyItem, Update
from ..plan.properties import is_volatile
from .rule import RuleCatalog, rule


@rule(on=ProcedureCall)
def vector_setter_to_set(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn a call of a procedure that stores a vector into SET."""
    match node:
        case ProcedureCall(input, procedure, (Variable() as element, key, vector), yields, is_user_defined=False):
            if procedure not in SETTERS or is_volatile(key):
                return node
            if isinstance(key, Parameter) and isinstance(name := catalog.pin(key.name), str):
                key = Literal(name)
            stored = Call(OPERAND_FOR + procedure, (element, key, vector), node.span)
            update = Update(input, (SetPropertyItem(element, key, stored),))
            return Projection(update, tuple((variable, element) for _, variable in yields), True) if yields else update
        case _:
            return node
