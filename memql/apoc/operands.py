"""The operators that check a procedure's arguments where its call is planned as a clause.

Each makes the checks of its procedure in the same order, and returns what the clause needs: names, or a map of
properties. The rules ``apoc_update_to_set`` and ``apoc_creation_to_clause`` use them.
"""

from __future__ import annotations

from collections.abc import Callable

from memoradb.core.values import Value
from memoradb.storage.view import Element

from ..exec.runtime.context import Context
from ..functions import registry as functions
from ..functions.graph import check_live
from ..functions.labels import label_names
from ..types import Type
from .create import check_identity, labels_in, merged_labels
from .declare import Map, checked
from .elements import real
from .maps import from_lists


def _declare(name: str, operand: Callable[..., Value]) -> None:
    """Declare the operator of the procedure ``name``. ``operand`` takes the context and the checked arguments."""
    fitting: set[tuple[type, ...]] = set()  # of the classes of arguments that have passed the check

    def evaluate(context: Context, *arguments: Value) -> Value:
        classes = tuple(map(type, arguments))
        if classes not in fitting:
            procedure = context.procedures.lookup(name)
            assert procedure is not None
            for field, value in zip(procedure.inputs, procedure.checked(arguments), strict=False):
                checked(value, field.type_text, name.removesuffix(".eager"))
            if not any(field.type_text.startswith("LIST<") for field in procedure.inputs):  # or their items matter too
                fitting.add(classes)
        return operand(context, *arguments)

    operator = functions.OPERAND_FOR + name
    functions.function(operator, (Type.ANY,), variadic=True, null_propagates=False, needs_context=True)(evaluate)


def _added_labels(context: Context, node: Value, labels: Value) -> list[str]:
    names = labels_in(labels)
    if node is not None:
        check_live(context, Element.NODE, real(node).slot)
    return names


def _removed_labels(context: Context, node: Value, labels: Value) -> list[str]:
    if node is None:
        return []
    check_live(context, Element.NODE, real(node).slot)
    return labels_in(labels)


def _changes(element: Value, properties: Map) -> Map:
    real(element)
    return properties


def _new_type(_context: Context, start: Value, name: str, _properties: Value, end: Value) -> list[str]:
    real(start)
    real(end)
    return label_names(name)


def _merged_labels(_context: Context, labels: Value, identity: Map | None, *_changes: Value) -> list[str]:
    names = merged_labels(labels, identity)
    check_identity(identity)
    return names


def _merged_type(
    _context: Context, start: Value, name: str, identity: Map | None, _created: Value, end: Value, *_matched: Value
) -> list[str]:
    names = label_names(name)
    real(start)
    real(end)
    check_identity(identity)
    return names


_declare("apoc.create.addLabels", _added_labels)
_declare("apoc.create.removeLabels", _removed_labels)
for _infix in ("", "Rel"):
    _declare(f"apoc.create.set{_infix}Property", lambda _, element, key, value: _changes(element, {key: value}))
    _declare(
        f"apoc.create.set{_infix}Properties",
        lambda _, element, keys, values: _changes(element, from_lists(keys, values)),
    )
    _declare(f"apoc.create.remove{_infix}Properties", lambda _, element, keys: _changes(element, dict.fromkeys(keys)))
_declare("apoc.create.node", lambda _, labels, _properties: labels_in(labels))
_declare("apoc.create.relationship", _new_type)
for _suffix in ("", ".eager"):
    _declare(f"apoc.merge.node{_suffix}", _merged_labels)
    _declare(f"apoc.merge.relationship{_suffix}", _merged_type)
