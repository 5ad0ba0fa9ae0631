"""What a plan implies for grouping keys: which of them the others decide, and how many values they can have."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from math import inf, prod

from ..exec.rows.aggregate import Aggregation
from ..exec.rows.distinct import Distinct
from ..exec.rows.hash_join import HashJoin
from ..exec.rows.limit import Limit
from ..exec.rows.project import Project
from ..exec.rows.sort import Sort, Top
from ..exec.runtime.operator import Operator
from ..exec.scans.index_scan import NodeById, NodeIndexSeek
from ..exec.scans.node_scan import NodeScan
from ..plan import nodes
from ..plan.expr import Expr, Variable, free_variables
from ..plan.memo import remembered
from ..plan.properties import bound_elements, is_volatile
from ..plan.transform import children

_Dependencies = Mapping[str, frozenset[str]]
"""Functional dependencies: for a column, other columns that decide its value. They form no cycle."""


def combinations_max(operator: Operator, names: frozenset[str], values: Callable[[str], float | None]) -> float:
    """Estimate an upper bound for the distinct combinations of the columns ``names`` in the output of ``operator``.

    Columns have no more combinations than the fewest rows that they have passed through. ``values`` estimates how many
    values a variable can have at all, if that is known.
    """
    least, factor = inf, 1.0
    while names:
        if operator.estimate is not None:
            least = min(least, factor * max(operator.estimate.rows, 1.0))
        if isinstance(operator, Project):
            items = dict(operator.items)
        elif isinstance(operator, Aggregation) and names <= dict(operator.keys).keys():
            items = dict(operator.keys)
        elif isinstance(operator, (Distinct, Sort, Top, Limit)):
            items = {}
        elif isinstance(operator, (NodeScan, NodeIndexSeek, NodeById)):
            if operator.variable is not None and operator.variable in names:
                factor *= values(operator.variable) or inf
            names, items = names - {operator.variable}, {}
        elif isinstance(operator, HashJoin) and not operator.correlated:
            factor *= combinations_max(operator.right, names.intersection(operator.shown), values)
            names, items = names.difference(operator.shown), {}
        elif (use := operator.column_use) is not None:
            factor *= prod(values(name) or inf for name in sorted(names & use.binds))
            names, items = names - use.binds, {}
        else:
            return least
        sources = [items.get(name, Variable(name)) for name in names]
        if any(map(is_volatile, sources)):
            return least
        names, operator = frozenset().union(*map(free_variables, sources)), operator.children[0]
    return min(least, factor)


def decided_keys(node: nodes.Aggregation) -> frozenset[str]:
    """Return the keys that are the same in all rows that agree in the remaining keys. The input must not write."""
    return frozenset(_renamed(_dependencies(node.input), node.keys))


@remembered
def _dependencies(node: nodes.LogicalNode) -> _Dependencies:
    match node:
        case nodes.Aggregation(input, keys, aggregates) if keys:
            decided = _renamed(_dependencies(input), keys)
            deciding = frozenset(name for name, _ in keys).difference(decided)
            return {**decided, **{item.variable: deciding for item in aggregates}}
        case nodes.Projection():
            return _projected(node)
        case nodes.Distinct(input, columns):
            return _renamed(_dependencies(input), _unchanged(columns))
        case nodes.Unwind(input, _, variable):
            return _without(_dependencies(input), {variable})
        case nodes.Apply(outer, _, _, variables):
            return _without(_dependencies(outer), set(variables))
        case nodes.Match() | nodes.Selection() | nodes.Sort() | nodes.Top() | nodes.Skip() | nodes.Limit():
            return _dependencies(children(node)[0])
        case _:
            return {}


def _projected(node: nodes.Projection) -> _Dependencies:
    below, elements = _dependencies(node.input), bound_elements(node.input)
    items = list(node.items)
    if node.keep:
        known = set(elements).union(below, *below.values())
        items += _unchanged(sorted(known - dict(node.items).keys()))
    found, names = _renamed(below, items), _new_names(items)
    for name, expr in node.items:
        # Only elements decide an expression: other values can be equivalent and still differ, as 1 and 1.0 do.
        read = free_variables(expr)
        if read and not isinstance(expr, Variable) and read <= elements.keys() & names.keys() and not is_volatile(expr):
            found[name] = frozenset(names[variable] for variable in read)
    return found


def _renamed(dependencies: _Dependencies, items: Sequence[tuple[str, Expr]]) -> dict[str, frozenset[str]]:
    """Return the dependencies whose columns ``items`` all pass on, under their new names."""
    names = _new_names(items)
    found: dict[str, frozenset[str]] = {}
    for column, deciding in dependencies.items():
        if column in names and deciding <= names.keys():
            found[names[column]] = frozenset(names[name] for name in deciding)
    return found


def _new_names(items: Sequence[tuple[str, Expr]]) -> dict[str, str]:
    return {expr.name: name for name, expr in items if isinstance(expr, Variable)}


def _unchanged(names: Iterable[str]) -> list[tuple[str, Expr]]:
    return [(name, Variable(name)) for name in names]


def _without(dependencies: _Dependencies, names: set[str]) -> _Dependencies:
    return {column: deciding for column, deciding in dependencies.items() if names.isdisjoint((column, *deciding))}
