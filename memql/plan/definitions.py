"""Where each column of a statement comes from. Columns have unique names, so one table serves all clauses."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from memoradb.storage.view import Element

from . import nodes
from .expr import Call, Expr, Parameter, Property, Variable, subqueries_in
from .nodes import LogicalNode
from .pattern import hop_ends, hop_of
from .properties import expressions_of, writes
from .transform import children


class Definitions:
    """The origins of the columns of a plan and its subqueries. Any column may also be null."""

    def __init__(self, root: LogicalNode) -> None:
        self.expressions: dict[str, list[Expr]] = {}
        """The expression of each computed column. A column of a UNION has one for each branch."""
        self.elements: dict[str, Element] = {}
        """The columns that a pattern or a search fills with stored elements."""
        self.collected: dict[str, Expr] = {}
        """The argument of each ``collect``."""
        self.unwound: dict[str, Expr] = {}
        """The list of each UNWIND that does not just undo a ``collect``."""
        self._iterated: dict[str, Expr] = {}
        """The list of each FOREACH."""
        self._add(root)
        if writes(root):
            self.elements.clear()  # reading a deleted element fails

    def element(self, name: str) -> Element | None:
        """Return the kind of stored element that a column holds, if it is known to hold any."""
        match self.expressions.get(name):
            case [Variable(other)]:
                return self.element(other)
            case _:
                return self.elements.get(name)

    def parameter_columns(self) -> frozenset[str]:
        """Return the columns whose values are parameters, or items and entries of them."""
        lists = self.unwound | self._iterated

        @cache
        def is_column(name: str) -> bool:
            sources = [lists[name]] if name in lists else self.expressions.get(name, [])
            return bool(sources) and all(map(is_part, sources))

        def is_part(expr: Expr) -> bool:
            match expr:
                case Variable(name):
                    return is_column(name)
                case Property(whole) | Call("index", (whole, _)):
                    return is_part(whole)
                case _:
                    return isinstance(expr, Parameter)

        return frozenset(filter(is_column, (*lists, *self.expressions)))

    def _add(self, node: LogicalNode) -> None:
        for child in children(node):
            self._add(child)
        for subquery in subqueries_in(tuple(expressions_of(node))):
            self._add(subquery.plan)  # pyright: ignore[reportArgumentType]
        match node:
            case nodes.Match(_, graph):
                found = {pattern.variable: Element.NODE for pattern in graph.nodes}
                found |= {hop.variable: Element.RELATIONSHIP for hop in graph.relationships if hop.length is None}
                self.elements.update(item for item in found.items() if item[0] not in graph.arguments)
                self._define_hops(hop.hop_variable for hop in graph.relationships if hop.hop_variable is not None)
            case nodes.PathSearch(_, path):
                self._define_hops(hop_of(hop.variable) for step in path.steps for hop in step.hops)
            case nodes.Search(_, variable, ranking):
                self.elements[variable] = ranking.element
            case nodes.Projection(_, items):
                self._define(items)
            case nodes.Aggregation(_, keys, aggregates):
                self._define(keys)
                self.collected.update((a.variable, a.arguments[0]) for a in aggregates if a.function == "collect")
            case nodes.Unwind(_, Variable(source), variable) if source in self.collected:
                self._define(((variable, self.collected[source]),))
            case nodes.Unwind(_, source, variable):
                self.unwound[variable] = source
            case nodes.Foreach(_, variable, source):
                self._iterated[variable] = source
            case _:
                pass

    def _define_hops(self, variables: Iterable[str]) -> None:
        for variable in variables:
            self.elements[variable] = Element.RELATIONSHIP
            self.elements.update(dict.fromkeys(hop_ends(variable), Element.NODE))

    def _define(self, items: tuple[tuple[str, Expr], ...]) -> None:
        for name, expression in items:
            if expression != Variable(name):
                self.expressions.setdefault(name, []).append(expression)
