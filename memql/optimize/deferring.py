"""Plan the SET items of a subquery to run after all its other clauses (``exec.writes.logged_updates``)."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ..exec.writes.deferred import DeferredUpdate, Guard, Shape
from ..exec.writes.logged_updates import Step
from ..exec.writes.update import compile_items, simultaneous_items
from ..kernels.compile import compile_expression
from ..plan import expr as e
from ..plan import nodes
from ..plan.nodes import SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from ..plan.properties import ANY, Effects, combined, expression_effects, navigates, update_expressions, update_writes
from .accesses import ANYWHERE, Places, update_accesses
from .conflicts import Conflicts, OrderDependent
from .eager import read_conflict, update_conflict


def items_of(clause: nodes.Update | nodes.Merge) -> tuple[UpdateItem, ...]:
    """Return all SET and REMOVE items of a clause."""
    return clause.items if isinstance(clause, nodes.Update) else clause.on_create + clause.on_match


class Deferral:
    """Reduces ``items`` to shapes. ``others`` has the accesses of everything else in their subquery."""

    def __init__(self, items: Sequence[UpdateItem], others: Conflicts) -> None:
        if not all(isinstance(item.target, e.Variable) for item in items):
            raise OrderDependent
        if any(map(navigates, update_expressions(items))):
            raise OrderDependent
        self._writes = update_writes(items)
        self._targets = frozenset[str]().union(*(e.free_variables(item.target) for item in items))
        self._others = others
        self._shapes: dict[Hashable, Shape] = {}

    def step(self, clause: nodes.Update | nodes.Merge, places: Places) -> Step:
        """Plan the items of one clause, after which the variables are at ``places``."""
        subjects: set[str] = set()
        if isinstance(clause, nodes.Update):
            return Step((), tuple(self._updates(clause.items, places, subjects)), tuple(sorted(subjects)))
        on_create = tuple(self._updates(clause.on_create, places, subjects))
        on_match = tuple(self._updates(clause.on_match, places, subjects))
        return Step(on_create, on_match, tuple(sorted(subjects)), clause.variables[-1])

    def groups(self) -> tuple[frozenset[Shape], ...]:
        """Partition the shapes of all steps, so that those which conflict are together."""
        groups: dict[frozenset[Shape], Effects] = {}
        for shape in self._shapes.values():
            check_cancelled()
            reads = [expression_effects(expr) for expr in update_expressions(shape.items)]
            own = combined(Effects(writes=update_writes(shape.items)), reads)
            met = [group for group, effects in groups.items() if own.conflicts_with(effects)]
            groups[frozenset((shape,)).union(*met)] = combined(own, [groups.pop(group) for group in met])
        return tuple(groups)

    def _updates(self, items: tuple[UpdateItem, ...], places: Places, subjects: set[str]) -> Iterator[DeferredUpdate]:
        """Yield the updates for ``items``, and add to ``subjects`` the variables that must hold no elements."""
        elements = self._targets | {name for name, place in places.items() if place.element is not None}
        for together in simultaneous_items(items):
            is_blind = elements.isdisjoint(read_conflict(update_expressions(together), self._writes).subjects)
            for part in [(item,) for item in together] if is_blind else [together]:
                operands = _Operands(elements, self._writes)
                shaped = tuple(operands.item(item, number > 0) for number, item in enumerate(part))
                subjects |= read_conflict(operands.found, self._writes).subjects
                (target,) = e.free_variables(part[0].target)
                shape = self._shapes.setdefault((shaped, places.get(target, ANYWHERE).element), self._shape(shaped))
                guards = dict.fromkeys(self._guards(part, places))
                yield DeferredUpdate(shape, tuple(map(compile_expression, operands.found)), tuple(guards))

    def _shape(self, items: tuple[UpdateItem, ...]) -> Shape:
        conflict = update_conflict(items) | read_conflict(update_expressions(items), self._writes)
        return Shape(items, compile_items(items), tuple(sorted(conflict.subjects)))

    def _guards(self, items: tuple[UpdateItem, ...], places: Places) -> Iterator[Guard]:
        for access in update_accesses(items, places):
            for other, _ in self._others.meeting(access.name):
                if not access.may_conflict_with(other) or self._others.reads_arguments(access, other):
                    continue
                if access.writes and other.writes and other.place.is_new:  # a node is created before it gets labels
                    continue
                kind, _, name = other.name.partition(":")
                if other.writes or name == ANY:
                    raise OrderDependent
                if kind == "key":
                    yield Guard(name, other.place.element, other.place.labels)
                elif access.name == f"label:{ANY}":
                    yield Guard(name, None, frozenset(), is_label=True)
                else:
                    raise OrderDependent


class _Operands:
    """Replaces by numbered variables the largest expressions that read none of ``writes`` from ``elements``."""

    def __init__(self, elements: frozenset[str], writes: frozenset[str]) -> None:
        self._elements = elements
        self._writes = writes
        self.found: list[e.Expr] = []

    def item(self, item: UpdateItem, simultaneous: bool) -> UpdateItem:
        target = self._expression(item.target)
        match item:
            case SetPropertyItem(_, e.Literal(str()) as key, value):
                return SetPropertyItem(target, key, self._expression(value), simultaneous)
            case SetPropertyItem(_, key, value):
                return SetPropertyItem(target, self._expression(key), self._expression(value), simultaneous)
            case SetPropertiesItem(_, value):
                return replace(item, target=target, value=self._expression(value))
            case SetLabelsItem():
                return replace(item, target=target, dynamic=item.dynamic and self._expression(item.dynamic))

    def _expression(self, expr: e.Expr) -> e.Expr:
        if isinstance(expr, e.Variable) and expr in self.found:
            return e.Variable(str(self.found.index(expr)))
        if self._elements.isdisjoint(read_conflict((expr,), self._writes).subjects):
            self.found.append(expr)
            return e.Variable(str(len(self.found) - 1))
        if isinstance(expr, (e.ListComprehension, e.Quantifier, e.Reduce)):  # their parts have no value for a row
            raise OrderDependent
        return e.map_children(expr, self._expression)
