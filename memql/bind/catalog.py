"""The binder's view of the database: functions, procedures, indexes, labels, types and property keys."""

from __future__ import annotations

import weakref
from collections.abc import Sequence
from typing import Final, Protocol

from memoradb.core.values import Value
from memoradb.storage.samples import sample, untracked
from memoradb.storage.view import Element, GraphView, IndexDefinition

from ..functions.registry import FunctionDefinition, FunctionRegistry
from ..procedures.registry import Procedure, ProcedureRegistry

EXAMPLES_MAX: Final = 32
"""The relationships among which examples of one type are sought. A much rarer type gets no remark."""


class Catalog(Protocol):
    """The lookups that the binder needs to resolve names."""

    def function(self, name: str) -> FunctionDefinition | None:
        """Look up a function by case-insensitive name."""
        ...

    def function_names(self) -> Sequence[str]:
        """Return all function names, for spelling suggestions."""
        ...

    def procedure(self, name: str) -> Procedure | None:
        """Look up a procedure by case-insensitive name."""
        ...

    def procedure_names(self) -> Sequence[str]:
        """Return all procedure names, for spelling suggestions."""
        ...

    def has_user_procedures(self) -> bool:
        """Return whether the program has registered a procedure."""
        ...

    def indexes(self) -> Sequence[IndexDefinition]:
        """Return all index and constraint definitions."""
        ...

    def labels(self) -> Sequence[str]:
        """Return the labels known to the graph."""
        ...

    def relationship_types(self) -> Sequence[str]:
        """Return the relationship types known to the graph."""
        ...

    def property_keys(self) -> Sequence[str]:
        """Return the property keys known to the graph."""
        ...

    def examples(self, element: Element, label: str, key: str) -> list[Value]:
        """Return a property's values in a few elements with the label or type, without scanning."""
        ...

    def nodes_with_label(self, label: str) -> int:
        """Return the number of nodes with ``label``."""
        ...

    def connects(self, source: str, type: str, target: str) -> bool:
        """Return whether a relationship of ``type`` leads from a node with one label to a node with the other."""
        ...


class GraphCatalog:
    """A ``Catalog`` backed by a graph view and a database's function and procedure registries."""

    def __init__(self, view: GraphView, functions: FunctionRegistry, procedures: ProcedureRegistry) -> None:
        # Binders form reference cycles; a strong reference would pin the view until garbage collection.
        self._held = weakref.ref(view)
        self._functions = functions
        self._procedures = procedures

    @property
    def _view(self) -> GraphView:
        view = self._held()
        assert view is not None, "the caller must keep the view alive while binding"
        return view

    def function(self, name: str) -> FunctionDefinition | None:
        return self._functions.lookup(name)

    def function_names(self) -> Sequence[str]:
        return [f.name for f in self._functions]

    def procedure(self, name: str) -> Procedure | None:
        return self._procedures.lookup(name)

    def procedure_names(self) -> Sequence[str]:
        return [p.name for p in self._procedures if not p.is_internal]

    def has_user_procedures(self) -> bool:
        return self._procedures.has_user_defined

    def indexes(self) -> Sequence[IndexDefinition]:
        return self._view.indexes()

    def labels(self) -> Sequence[str]:
        return self._view.labels()

    def relationship_types(self) -> Sequence[str]:
        return self._view.relationship_types()

    def property_keys(self) -> Sequence[str]:
        return self._view.property_keys()

    def nodes_with_label(self, label: str) -> int:
        return self._view.statistics.nodes_with_label(label)

    def connects(self, source: str, type: str, target: str) -> bool:
        return self._view.statistics.relationships_between(source, type, target) > 0

    def examples(self, element: Element, label: str, key: str) -> list[Value]:
        return sample(untracked(self._view), element, label, key, 2 if element is Element.NODE else EXAMPLES_MAX).values
