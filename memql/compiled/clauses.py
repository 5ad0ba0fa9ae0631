"""The pieces that filter, compute, group, sort and cut rows."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from memoradb.storage.view import Element

from ..exec.runtime.operator import Operator
from ..plan.expr import Expr
from . import prices
from .expressions import element_of, evaluated, keep_if, local, value, weighed
from .pipeline import (
    Buffer,
    Local,
    Row,
    Scope,
    buffered,
    loop,
    new_local,
    node_slot,
    piece,
    produce,
    replayed,
    tuple_of,
)
from .source import Source, Unsupported

if TYPE_CHECKING:
    from ..exec.rows.aggregate import Aggregation
    from ..exec.rows.distinct import Distinct
    from ..exec.rows.eager import Eager
    from ..exec.rows.filter import BoundNodes, Filter
    from ..exec.rows.limit import Limit, Skip
    from ..exec.rows.project import Project
    from ..exec.rows.sort import Sort, Top
    from ..exec.rows.union import Union
    from ..exec.rows.unwind import Unwind
    from ..exec.subqueries.uncorrelated import Once
    from ..plan.nodes import Aggregate

# --- one row at a time


@piece("Filter")
def _where(source: Source, filter: Filter, scope: Scope) -> Row:
    row = produce(source, filter.input, scope)
    if not filter.repeats:  # compiled code gives up at the first error, so every attempt here is conclusive
        keep_if(source, filter.predicate, row)
    return row


@piece("BoundNodes")
def _bound_nodes(source: Source, check: BoundNodes, scope: Scope) -> Row:
    row = produce(source, check.input, scope)
    return row | {name: Local(node_slot(source, row[name]), Element.NODE) for name in check.variables}


@piece("Project")
def _project(source: Source, projection: Project, scope: Scope) -> Row:
    row = produce(source, projection.input, scope)
    return (row if projection.keep else {}) | evaluated(source, projection.items, row)


@piece("Unwind")
def _unwind(source: Source, unwinding: Unwind, scope: Scope) -> Row:
    row, item = produce(source, unwinding.input, scope), new_local(source, None)
    loop(source, item.code, f"support.unwound({value(source, unwinding.source, row)})", scope)
    return row | {unwinding.variable: item}


@piece("ExpandWeights", "MergeRows", "Memoize", "SetChoice")
def _pass_on(source: Source, operator: Operator, scope: Scope) -> Row:
    """These only save the batch engine work. Here no row has a weight, and a subquery runs again, at its price."""
    return produce(source, operator.children[0], scope)


@piece("Once")
def _once(source: Source, operator: Once, scope: Scope) -> Row:
    level = source.invariant_level(())
    if level is None or scope.may_stop:
        return produce(source, operator.input, scope)
    buffers: list[Buffer] = []

    def all_rows() -> str:
        buffers.append(buffered(source, operator.input, replace(scope, argument={})))
        return buffers[0].name

    rows = source.let("rows", source.once(level, all_rows))
    source.spend(f"len({rows})")
    return replayed(source, buffers[0], scope.argument, rows)[0]


@piece("Eager")
def _eager(source: Source, barrier: Eager, scope: Scope) -> Row:
    if not scope.may_stop:  # each piece that writes is a barrier itself
        return produce(source, barrier.input, scope)
    return replayed(source, buffered(source, barrier.input, scope.whole(scope.needs_order)), scope.argument)[0]


@piece("Distinct")
def _distinct(source: Source, operator: Distinct, scope: Scope) -> Row:
    seen = source.let("seen", "set()")
    row = produce(source, operator.input, scope)
    return _unless_seen(source, seen, {name: row[name] for name in operator.columns})


def _unless_seen(source: Source, seen: str, row: Row) -> Row:
    key = source.let("key", _key_of(source, row))
    source.enter(f"if {key} not in {seen}")
    source.line(f"{seen}.add({key})")
    return row


def _key_of(source: Source, row: Row) -> str:
    keys = [_weighed_column(source, column).key for column in row.values()]
    return keys[0] if len(keys) == 1 else tuple_of(keys)


def _weighed_column(source: Source, column: Local) -> Local:
    """Return a column whose values are hashed or compared, and charge for that."""
    if column.element is not None:
        return column
    source.charge(prices.OPERATOR)
    return Local(source.let("value", source.weighed(column.code)))


@piece("Union")
def _union(source: Source, operator: Union, scope: Scope) -> Row:
    rows, seen = source.let("rows", "[]"), source.let("seen", "set()")
    for branch in operator.inputs:
        with source.block():
            row = produce(source, branch, scope.whole(scope.needs_order))
            source.line(f"{rows}.append({tuple_of(row[name].value for name in operator.columns)})")
    row, _ = replayed(source, Buffer(rows, dict.fromkeys(operator.columns)), {})
    return row if operator.all else _unless_seen(source, seen, row)


# --- SKIP, LIMIT and ORDER BY


def _count(source: Source, expr: Expr) -> str:
    return source.let("count", f"support.row_count({value(source, expr, {})})")


def _check_stable(input: Operator, scope: Scope) -> None:
    """Refuse to cut the rows of a subquery that the batch engine finds in rounds, for several outer rows at once."""
    steps = 0
    while input.children and input.name not in ("Sort", "Top", "Aggregation"):
        steps += input.makes_rows
        input = input.children[0]
    if scope.is_subquery and steps + bool(input.children) > 1:
        raise Unsupported("a subquery has SKIP or LIMIT after several steps, without ORDER BY")


@piece("Limit")
def _limit(source: Source, operator: Limit, scope: Scope) -> Row:
    _check_stable(operator.input, scope)
    count = _count(source, operator.count)
    if operator.exhaust:
        rows = buffered(source, operator.input, scope.whole(needs_order=True))
        return replayed(source, rows, scope.argument, f"{rows.name}[:{count}]")[0]
    rows = buffered(source, operator.input, replace(scope, needs_order=True, may_stop=True), stop_at=count)
    return replayed(source, rows, scope.argument)[0]


@piece("Skip")
def _skip(source: Source, operator: Skip, scope: Scope) -> Row:
    if scope.may_stop:
        _check_stable(operator.input, scope)
    source.line(f"{(left := source.name('to_skip'))} = {_count(source, operator.count)}")
    row = produce(source, operator.input, replace(scope, needs_order=True))
    source.enter(f"if ({left} := {left} - 1) < 0")
    return row


@piece("Sort")
def _sort(source: Source, operator: Sort, scope: Scope) -> Row:
    return _sorted(source, operator, "0", "None", scope)


@piece("Top")
def _top(source: Source, operator: Top, scope: Scope) -> Row:
    count, start = _count(source, operator.limit), "0" if operator.skip is None else _count(source, operator.skip)
    if not operator.exhaust:
        source.enter(f"if {count}")
    return _sorted(source, operator, start, f"{start} + {count}", scope)


def _sorted(source: Source, operator: Sort | Top, start: str, stop: str, scope: Scope) -> Row:
    """The order of the input only decides between equal keys. If it is not certain, a tie is a reason to give up."""

    def keys(row: Row) -> list[str]:
        source.charge(prices.OPERATOR * len(operator.keys))
        return [weighed(source, key.expression, row) for key in operator.keys]

    rows = buffered(source, operator.input, scope.whole(needs_order=False), keys)
    descending = source.constant("descending", [key.descending for key in operator.keys])
    source.line(f"support.sort({rows.name}, {descending})")
    if source.shuffled is not None:
        source.give_up_if(f"{source.shuffled} and support.has_tie({rows.name}, {rows.leading}, {stop})")
    return replayed(source, rows, scope.argument, f"{rows.name}[{start}:{stop}]")[0]


# --- aggregation


@piece("Aggregation")
def _aggregation(source: Source, operator: Aggregation, scope: Scope) -> Row:
    """Each group is a list: its keys, and then a count or a list of values for each aggregate."""
    aggregates = operator.aggregates
    if any(len(aggregate.arguments) > 1 for aggregate in aggregates):
        raise Unsupported("it has an aggregate with several arguments")
    empty = ["[]" if aggregate.arguments else "0" for aggregate in aggregates]
    groups, group = source.name("groups"), source.name("group")
    source.line(f"{groups} = {{}}" if operator.keys else f"{groups} = {{(): ({group} := [{', '.join(empty)}])}}")
    collects = any(aggregate.function == "collect" for aggregate in aggregates)
    with source.block():
        row = produce(source, operator.input, scope.whole(collects or (scope.needs_order and bool(operator.keys))))
        keys = evaluated(source, operator.keys, row)
        if keys:
            key, first = source.let("key", _key_of(source, keys)), ", ".join((*(k.code for k in keys.values()), *empty))
            source.line(f"if ({group} := {groups}.get({key})) is None: {group} = {groups}[{key}] = [{first}]")
        for place, aggregate in enumerate(aggregates, len(keys)):
            source.line(_added(source, aggregate, f"{group}[{place}]", row))
    columns = {name: key.element for name, key in keys.items()} | dict.fromkeys(a.variable for a in aggregates)
    row, _ = replayed(source, Buffer(f"{groups}.values()", columns), {})
    for aggregate in aggregates:
        if aggregate.arguments:
            state, name = row[aggregate.variable].code, source.constant("aggregate", aggregate.function)
            source.line(f"{state} = support.aggregated({name}, {state}, {bool(aggregate.distinct)})")
    return row


def _added(source: Source, aggregate: Aggregate, state: str, row: Row) -> str:
    if not aggregate.arguments:
        return f"{state} += 1"
    (expr,) = aggregate.arguments
    if aggregate.function in ("min", "max"):
        source.charge(prices.OPERATOR)
    is_compared = aggregate.distinct or aggregate.function in ("min", "max")
    if is_compared and not element_of(expr, row):
        return f"{state}.append({weighed(source, expr, row)})"
    argument = local(source, expr, row)
    return f"{state}.append({argument.code if aggregate.function == 'count' else argument.value})"
