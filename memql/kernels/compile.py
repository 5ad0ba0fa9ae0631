"""Compiles bound expressions into closures that evaluate a batch at a time.

The tree is inspected only once, at compile time. Scalar evaluation defines the semantics; vectorised kernels replace it
for large batches of typed columns. AND, OR, CASE and coalesce evaluate later operands only on undecided rows, so ``x =
0 OR 1 / x > 2`` never divides by zero.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from functools import cache, partial
from itertools import repeat
from operator import is_, itemgetter
from typing import TYPE_CHECKING, Any, Final, TypeAlias, assert_never

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    ElementIds,
    IntArray,
    Kind,
    ListColumn,
    MapColumn,
    RaggedColumn,
    RepeatedColumn,
    StringColumn,
    TypedColumn,
    concat,
    take_or_null,
)
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import rows_per_check
from memoradb.core.errors import MemQLError, TypeMismatch
from memoradb.core.semantics import property_of, type_name
from memoradb.core.spans import NOWHERE, Span
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.temporal.components import component_column
from memoradb.core.temporal.duration_columns import DurationColumn
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.storage.view import Element

from ..functions.registry import FunctionDefinition, lookup
from ..notifications import NotificationKind
from ..plan import expr as e
from ..plan.membership import quantifier_as_in
from ..plan.memo import remembered
from ..plan.properties import is_volatile
from ..unknown_parts import TEMPORAL_TYPES, describe_unknown_part
from . import boolean, bounds, compare, elements, lists, numeric, paths, strings, vectors
from .arithmetic import ARITHMETIC, arithmetic_kernel
from .membership import is_repeated
from .operands import TYPING, UNTYPED, typed
from .per_value import PER_VALUE, coded_arguments, per_value, precedes_kernels
from .repeated import REPEATED, SHARED, key_of, repeated
from .score_bounds import SCORES, bounded

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

Evaluator: TypeAlias = Callable[[Batch, "Context"], Column]

_COMPUTED: Final = (e.Call, e.ListOf, e.MapOf, e.ListComprehension, e.Reduce, e.Coalesce, e.Case)
"""The expressions that are evaluated once per statement if they are constant."""


def compile_all(exprs: Sequence[e.Expr], bounded_exprs: Collection[e.Expr] = ()) -> list[Evaluator]:
    """Compile an operator's expressions so that common subexpressions are evaluated once per batch."""

    def compiled() -> list[Evaluator]:
        return [compile_bounded(expr) if expr in bounded_exprs else compile_expression(expr) for expr in exprs]

    parts = repeated(exprs)
    if not parts:
        return compiled()
    token = SHARED.set(parts)
    try:
        return compiled()
    finally:
        SHARED.reset(token)


def compile_expression(expr: e.Expr) -> Evaluator:
    """Return a function that evaluates ``expr`` on every row of a batch."""
    check_cancelled()
    shared = SHARED.get()
    if shared is not None and (key := key_of(expr)) in shared and key is not None:
        known = shared[key]
        if known is None:
            known = shared[key] = _remembered(_compiled(expr))
        return known  # pyright: ignore[reportReturnType]
    evaluate = _compiled(expr)
    return _once(evaluate) if isinstance(expr, _COMPUTED) and is_constant(expr) else evaluate


def has_bounds(expr: e.Expr, names: Collection[str] = ()) -> bool:
    """Return whether ``compile_bounded`` can give a bounded column for ``expr`` if the columns ``names`` are such."""
    match expr:
        case e.Variable(name):
            return name in names
        case e.Call(name) if name in SCORES:
            return not is_constant(expr)
        case e.Call(name, operands) if name in bounds.MONOTONE:
            pass
        case e.Coalesce(operands):
            pass
        case e.Case(branches, otherwise):
            operands = (*(value for _, value in branches), otherwise)
        case _:
            return False
    return any(map(has_bounds, operands, repeat(names)))


def compile_bounded(expr: e.Expr) -> Evaluator:
    """Compile ``expr`` for a reader that needs the exact values of few rows: it may get a ``BoundedColumn``."""
    if not has_bounds(expr):
        return compile_expression(expr)
    match expr:
        case e.Coalesce(operands):
            return boolean.coalesce(tuple(_operand(operand, compile_bounded) for operand in operands))
        case e.Case(branches, otherwise):
            compiled = tuple((_operand(test), _operand(value, compile_bounded)) for test, value in branches)
            return boolean.case(compiled, _operand(otherwise, compile_bounded))
        case _:
            assert isinstance(expr, e.Call)
            arguments = tuple(map(compile_bounded, expr.arguments))
            return _at(expr.span, _call(expr.function, arguments, is_bounded=expr.function in SCORES))


def _compiled(expr: e.Expr) -> Evaluator:
    match expr:
        case e.Literal(value):
            return lambda batch, context: ConstantColumn(value, batch.length)
        case e.Parameter(name):
            return lambda batch, context: ConstantColumn(context.parameters[name], batch.length)
        case e.Variable(name):
            return lambda batch, context: batch.columns[name]
        case e.Property(e.AllProperties(subject) | e.Call("properties", (subject,)), key):
            return _at(expr.span, _property(_property_owner(compile_expression(subject)), key))
        case e.Property(subject, key):
            return _at(expr.span, _property(compile_expression(subject), key))
        case e.Call("IN", (item, e.ListOf(items) as listed)) if len(items) <= lists.SHORT_LIST and e.free_variables(
            listed
        ):
            return _at(expr.span, _among(tuple(map(compile_expression, (item, *items)))))
        case e.Call("rand", ()):
            return _rand(_call("rand", ()))
        case e.Call(name, arguments) if name in bounds.COMPARISONS:
            return _at(expr.span, _call(name, tuple(map(compile_bounded, arguments))))
        case e.Call(name, arguments):
            return _at(expr.span, _call(name, tuple(map(compile_expression, arguments))))
        case e.And(operands):
            return boolean.conjunction(tuple(map(_operand, operands)))
        case e.Or(operands):
            return boolean.disjunction(tuple(map(_operand, operands)))
        case e.IsNull(operand, negated):
            return boolean.is_null(compile_bounded(operand), negated)
        case e.Lenient(predicate):
            return boolean.lenient(compile_predicate(predicate))
        case e.Coalesce(operands):
            return boolean.coalesce(tuple(map(_operand, operands)))
        case e.Case(branches, otherwise):
            return boolean.case(tuple((_operand(c), _operand(v)) for c, v in branches), _operand(otherwise))
        case e.HasLabels(operand, test):
            return _at(expr.span, _has_labels(compile_expression(operand), test))
        case e.ListOf(items):
            return lists.list_of(tuple(map(compile_expression, items)))
        case e.MapOf(entries):
            return lists.map_of(tuple((k, compile_expression(v)) for k, v in entries))
        case e.AllProperties(subject):
            return _call("properties", (compile_expression(subject),))
        case e.MergedMap(parts):
            return lists.merged(tuple(map(compile_expression, parts)))
        case e.ListComprehension(variable, source, predicate, projection):
            test = None if predicate is None else compile_predicate(predicate)
            body = None if projection is None else compile_expression(projection)
            loop = _loop(variable, source, predicate, projection)
            return _once_if_shared(expr, lists.comprehension(loop, test, body))
        case e.Quantifier(kind, variable, source, predicate):
            each = lists.quantifier(kind, _loop(variable, source, predicate), compile_expression(predicate))
            return _hashed(expr, each)
        case e.Reduce(accumulator, initial, variable, source, step):
            compiled_source = compile_expression(source)
            start, body = compile_expression(initial), compile_expression(step)
            return lists.reduction(accumulator, start, variable, compiled_source, body)
        case e.PathOf(names):
            return paths.path_of(names)
        case e.Subquery():
            from ..exec.subqueries.expressions import compile_subquery

            return compile_subquery(expr)
        case _:
            assert_never(expr)


def _loop(variable: str, source: e.Expr, *parts: e.Expr | None) -> lists.Loop:
    names = frozenset().union(*(e.free_variables(part) for part in parts if part is not None))
    return lists.Loop(variable, compile_expression(source), names - {variable})


def _remembered(evaluate: Evaluator) -> Evaluator:
    """Wrap ``evaluate`` to cache its result for the most recent batch."""

    def once(batch: Batch, context: Context) -> Column:
        if REPEATED in context.kernels_off:
            return evaluate(batch, context)
        found = context.memo.get(once)
        if found is None or found[0] is not batch:
            found = context.memo[once] = (batch, evaluate(batch, context))
        return found[1]

    return once


def _once_if_shared(expr: e.Expr, evaluate: Evaluator) -> Evaluator:
    """Wrap ``evaluate`` to run on one row if the columns that ``expr`` reads are the same in all rows of a batch."""
    if e.subqueries_in(expr) or is_volatile(expr):
        return evaluate
    names = e.free_variables(expr)

    def shared(batch: Batch, context: Context) -> Column:
        if batch.length <= 1 or not all(isinstance(batch.columns[name], ConstantColumn) for name in names):
            return evaluate(batch, context)
        values = [batch.columns[name].item(0) for name in names]
        last = context.memo.get(shared)
        if last is None or context.view.is_writable or not all(map(is_, values, last[0])):
            last = context.memo[shared] = (values, evaluate(batch.slice(0, 1), context).item(0))
        return ConstantColumn(last[1], batch.length)

    return shared


def _hashed(expr: e.Quantifier, each: Evaluator) -> Evaluator:
    """Use ``IN`` for ``any(v IN list WHERE v.key = x)`` if many rows share the list. Single rows short-circuit."""
    if not isinstance(expr.source, (e.Variable, e.Parameter)) or e.subqueries_in(expr):
        return each
    if (membership := quantifier_as_in(expr, projected=True)) is None:
        return each
    source, hashed = compile_expression(expr.source), compile_expression(membership)

    def evaluate(batch: Batch, context: Context) -> Column:
        if batch.length > context.grouping_rows_min and "IN" not in context.kernels_off:
            if isinstance(items := source(batch, context), ConstantColumn) and items.value:
                return hashed(batch, context)
        return each(batch, context)

    return evaluate


def _among(operands: tuple[Evaluator, ...]) -> Evaluator:
    """Evaluate ``x IN [a, b]`` as ``x = a OR x = b``, without a list per row. Each operand is evaluated once."""
    names = [f" operand {number}" for number in range(len(operands))]
    item, *items = map(e.Variable, names)
    any_equal = boolean.disjunction(tuple(_operand(e.Call("=", (item, other))) for other in items))

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = {name: operand(batch, context) for name, operand in zip(names, operands, strict=True)}
        return any_equal(Batch(columns, batch.length), context)

    return evaluate


def _operand(expr: e.Expr, compiler: Callable[[e.Expr], Evaluator] = compile_expression) -> boolean.Operand:
    return boolean.Operand(compiler(expr), tuple(e.free_variables(expr)))


_PURE: Final = ("index",)
"""The functions that take the context, but whose value for constant arguments holds for the whole statement."""


@remembered
def is_constant(expr: e.Expr, bound: tuple[str, ...] = ()) -> bool:
    """Return whether ``expr`` consists only of literals, parameters, ``bound`` variables and pure functions of them."""
    match expr:
        case e.Literal() | e.Parameter():
            return True
        case e.Variable(name):
            return name in bound
        case e.Property(subject):
            return is_constant(subject, bound)
        case e.Call(name, arguments):
            function = lookup(name)
            pure = function is not None and not function.volatile and (not function.needs_context or name in _PURE)
            return pure and all(map(is_constant, arguments, repeat(bound)))
        case e.ListComprehension(variable, source, predicate, projection):
            inner = (part for part in (predicate, projection) if part is not None)
            return is_constant(source, bound) and all(map(is_constant, inner, repeat((*bound, variable))))
        case e.Reduce(accumulator, initial, variable, source, step):
            outer = is_constant(initial, bound) and is_constant(source, bound)
            return outer and is_constant(step, (*bound, accumulator, variable))
        case e.ListOf() | e.MapOf() | e.Coalesce() | e.Case() | e.And() | e.Or() | e.IsNull():
            return all(map(is_constant, e.children(expr), repeat(bound)))
        case _:
            return False


def _once(evaluate: Evaluator) -> Evaluator:
    """Wrap a constant expression's evaluator to run on one row and cache the value for the statement."""

    def constant(batch: Batch, context: Context) -> Column:
        if not batch.length:
            return ConstantColumn(None, 0)
        found = context.memo.get(constant)
        if found is None or context.may_change_parameters:
            found = context.memo[constant] = (evaluate(batch.slice(0, 1), context).item(0),)
        return ConstantColumn(found[0], batch.length)

    return constant


def _at(span: Span, evaluate: Evaluator) -> Evaluator:
    """Wrap ``evaluate`` to attach ``span`` to errors that have no source position yet."""
    if span is NOWHERE:
        return evaluate

    def located(batch: Batch, context: Context) -> Column:
        try:
            return evaluate(batch, context)
        except MemQLError as error:
            if error.span is None:
                error.span = span
            raise

    return located


def compile_predicate(expr: e.Expr) -> Callable[[Batch, Context], IntArray]:
    """Return a function that finds the positions of the rows for which ``expr`` is true."""
    return _truth(expr, true_positions)


def compile_count(expr: e.Expr) -> Callable[[Batch, Context], int]:
    """Return a function that counts the rows for which ``expr`` is true."""
    return _truth(expr, true_count)


def _truth[T](expr: e.Expr, read: Callable[[Column], T]) -> Callable[[Batch, Context], T]:
    """Compile ``expr`` and apply ``read`` to its result. Errors from ``read`` point at the whole predicate."""
    evaluate = compile_expression(expr)
    span = getattr(expr, "span", NOWHERE)

    def truth(batch: Batch, context: Context) -> T:
        try:
            found = evaluate(batch, context)
        except MemQLError:
            if not isinstance(expr, e.And):
                raise
            found = _term_by_term(expr, batch, context)
        try:
            return read(found)
        except MemQLError as error:
            error.span = span if span is not NOWHERE else None
            raise

    return truth


def _term_by_term(expr: e.And, batch: Batch, context: Context) -> Column:
    """Test each term only where all earlier ones are true.

    AND goes on after a null. A filter must not: its terms may come from separate clauses, of which the first drops the
    row before the second can fail on it.
    """
    rows = np.arange(batch.length)
    for term in e.conjuncts(expr):
        if len(rows):
            rows = rows.take(compile_predicate(term)(batch.take(rows), context))
    holds = np.zeros(batch.length, np.bool_)
    holds[rows] = True
    return TypedColumn(Kind.BOOLEAN, holds)


def true_count(column: Column) -> int:
    """Count the true rows; raise TypeMismatch if a value is neither boolean nor null."""
    if isinstance(column, TypedColumn) and column.kind == Kind.BOOLEAN:
        return int(np.count_nonzero(column.data if column.mask is None else column.data & ~column.mask))
    return len(true_positions(column))


def true_positions(column: Column) -> IntArray:
    """Return the positions of the true rows; raise TypeMismatch if a value is neither boolean nor null."""
    if isinstance(column, TypedColumn) and column.kind == Kind.BOOLEAN:
        data = column.data if column.mask is None else column.data & ~column.mask
        return np.flatnonzero(data)
    if isinstance(column, ConstantColumn):
        boolean.check(column.value)
        return np.arange(column.length if column.value is True else 0)
    found = []
    for i, value in enumerate(column.values()):
        if value is True:
            found.append(i)
        elif value is not False and value is not None:
            boolean.check(value)
    return np.array(found, np.int64)


# --- properties and labels ---------------------------------------------------


def _property(subject: Evaluator, key: str) -> Evaluator:
    def evaluate(batch: Batch, context: Context) -> Column:
        return property_column(subject(batch, context), key, context)

    return evaluate


def _property_owner(subject: Evaluator) -> Evaluator:
    """Evaluate the ``properties(x)`` of ``properties(x).key``. Elements stand for their maps, which are not built."""
    properties = _call("properties", (compile_expression(e.Variable("x")),))

    def evaluate(batch: Batch, context: Context) -> Column:
        column = subject(batch, context)
        if isinstance(column, TypedColumn) and column.kind in (Kind.NODE, Kind.RELATIONSHIP):
            return column
        return properties(Batch({"x": column}, batch.length), context)

    return evaluate


def property_column(column: Column, key: str, context: Context) -> Column:
    """Evaluate ``value.key`` for a column. Node and relationship properties are fetched in one gather."""
    if isinstance(column, TypedColumn) and column.kind in (Kind.NODE, Kind.RELATIONSHIP):
        element = Element.NODE if column.kind == Kind.NODE else Element.RELATIONSHIP
        if column.mask is None:
            return context.plain(context.view.property(element, column.data, key))
        live = np.flatnonzero(~column.mask)
        found = context.view.property(element, column.data.take(live), key)
        return context.plain(_scatter(found, live, len(column)))
    if isinstance(column, ConstantColumn):
        return ConstantColumn(property_value(column.value, key, context), column.length)
    if isinstance(column, MapColumn):
        return column.entries[key] if key in column.entries else ConstantColumn(None, len(column))
    if isinstance(column, TemporalColumn):
        parts = component_column(column, key)
        if isinstance(parts, ConstantColumn) and parts.value is None:
            _explain_null_column(column, key, context)
        return parts
    if isinstance(column, DurationColumn) and (parts := column.component(key)) is not None:
        return parts
    if isinstance(column, RepeatedColumn) and context.kernels != "never" and PER_VALUE not in context.kernels_off:
        found = per_value(
            key, [column], lambda some, _: property_column(some[0], key, context), context, reads_graph=True
        )
        if found is not None:
            return found
    values = column.values()
    types = set(map(type, values))
    if types == {dict}:
        try:
            return ListColumn(list(map(itemgetter(key), values)))
        except KeyError:
            return ListColumn([v.get(key) for v in values])
    if (NodeRef in types or RelationshipRef in types) and isinstance(slots := context.lifted(values), TypedColumn):
        return property_column(slots, key, context)
    return ListColumn([property_value(v, key, context) for v in values])


def _explain_null_column(column: TemporalColumn, key: str, context: Context) -> None:
    """Notify the caller of a part that the column's type lacks, unless all rows are null anyway."""
    if len(column):
        _explain_null_part(context, column.item(0 if column.mask is None else int(column.mask.argmin())), key)


def _explain_null_part(context: Context, subject: Value, name: str) -> None:
    """Notify the caller that ``subject.name`` is null, once for each name in a statement."""
    kind = NotificationKind.UNKNOWN_TEMPORAL_PART
    if subject is None or (kind, name) in context.notifications:
        return
    if description := describe_unknown_part(TEMPORAL_TYPES[type(subject)], name):
        context.notify(kind, description, name, is_likely_mistake=True)


def _scatter(column: Column, positions: IntArray, length: int) -> Column:
    """Return a column of ``length`` rows with the values of ``column`` at ``positions`` and nulls elsewhere."""
    if isinstance(column, TypedColumn):
        data = np.zeros((length, *column.data.shape[1:]), column.data.dtype)
        data[positions] = column.data
        mask = np.ones(length, np.bool_)
        mask[positions] = False if column.mask is None else column.mask
        return TypedColumn(column.kind, data, mask)
    if isinstance(column, StringColumn):
        codes = np.full(length, -1, np.int32)
        codes[positions] = column.codes
        return StringColumn(codes, column.dictionary)
    if isinstance(column, (TemporalColumn, VectorColumn, RaggedColumn)):
        sources = np.full(length, -1, np.int64)
        sources[positions] = np.arange(len(column))
        return take_or_null(column, sources)
    items: list[Value] = [None] * length
    for position, value in zip(positions.tolist(), column.values(), strict=True):
        items[position] = value
    return ListColumn(items)


def property_value(value: Value, key: str, context: Context) -> Value:
    """Evaluate ``value.key`` for a single value."""
    if isinstance(value, NodeRef):
        return context.view.property(Element.NODE, np.array([value.slot], np.int64), key).item(0)
    if isinstance(value, RelationshipRef):
        return context.view.property(Element.RELATIONSHIP, np.array([value.slot], np.int64), key).item(0)
    found = property_of(value, key)
    if found is None and type(value) in TEMPORAL_TYPES:
        _explain_null_part(context, value, key)
    return found


def _has_labels(operand: Evaluator, test: e.LabelTest) -> Evaluator:
    def evaluate(batch: Batch, context: Context) -> Column:
        column = operand(batch, context)
        if isinstance(column, TypedColumn) and column.kind == Kind.NODE:
            if column.mask is None:
                return TypedColumn(Kind.BOOLEAN, label_mask(test, column.data, context))
            live = np.flatnonzero(~column.mask)
            inner = TypedColumn(Kind.BOOLEAN, label_mask(test, column.data.take(live), context))
            return _scatter(inner, live, len(column))
        if len(column) >= context.kernel_rows_min and "type" not in context.kernels_off:
            if isinstance(types := elements.KERNELS["type"](column, context), StringColumn):
                verdicts = np.array([type_satisfies(test, name) for name in types.dictionary.strings()])
                return TypedColumn(Kind.BOOLEAN, verdicts.take(types.codes), types.nulls())
        return ListColumn([labels_hold(test, v, context) for v in column.values()])

    return evaluate


def label_mask(test: e.LabelTest, slots: IntArray, context: Context) -> Any:
    """Return a mask of the nodes that satisfy a label expression."""
    match test.operator:
        case e.LabelOperator.NAME:
            return context.view.has_label(slots, test.name)
        case e.LabelOperator.AND:
            masks = [label_mask(t, slots, context) for t in test.operands]
            return np.logical_and.reduce(masks)
        case e.LabelOperator.OR:
            return np.logical_or.reduce([label_mask(t, slots, context) for t in test.operands])
        case e.LabelOperator.NOT:
            return ~label_mask(test.operands[0], slots, context)
        case e.LabelOperator.ANY:
            codes, sets = context.view.labels_of(slots)
            return np.array(list(map(bool, sets)), np.bool_).take(codes)


def labels_hold(test: e.LabelTest, value: Value, context: Context) -> bool | None:
    """Evaluate a label expression for a single value."""
    if value is None:
        return None
    if isinstance(value, NodeRef):
        return bool(label_mask(test, np.array([value.slot], np.int64), context)[0])
    if isinstance(value, RelationshipRef):
        return type_satisfies(test, context.view.relationship_type(np.array([value.slot], np.int64))[0])
    raise TypeMismatch(f"{type_name(value)} has no labels.")


def type_satisfies(test: e.LabelTest, type: str) -> bool:
    """Return whether a relationship type satisfies a label expression."""
    match test.operator:
        case e.LabelOperator.NAME:
            return test.name == type
        case e.LabelOperator.AND:
            return all(type_satisfies(t, type) for t in test.operands)
        case e.LabelOperator.OR:
            return any(type_satisfies(t, type) for t in test.operands)
        case e.LabelOperator.NOT:
            return not type_satisfies(test.operands[0], type)
        case e.LabelOperator.ANY:
            return True


# --- calls -------------------------------------------------------------------


def _kernel(name: str) -> Callable[..., Column | None] | None:
    """Return the vectorised kernel for an operator or function, or None if it has none."""
    if name == "IN":
        return lists.in_list
    for module in (compare, strings, lists, paths, elements, vectors, numeric):
        if name in module.KERNELS:
            return module.KERNELS[name]
    return arithmetic_kernel(name)


@cache
def _large_kernel(name: str) -> tuple[str, Callable[..., Column | None]] | None:
    from . import large  # short statements never need it

    return large.find(name)


def _rand(scalar: Evaluator) -> Evaluator:
    def evaluate(batch: Batch, context: Context) -> Column:
        if batch.length < context.grouping_rows_min or "rand" in context.kernels_off:
            return scalar(batch, context)
        return numeric.random_floats(context.random, batch.length)

    return evaluate


_REMEMBERING = compare.REMEMBERING | strings.KERNELS.keys() | {"size"}


def kernel_names() -> tuple[str, ...]:
    """Return the names that ``Context.kernels_off`` accepts, so that tests can disable each kernel in turn."""
    from . import large  # short statements never need it

    tables = (compare.KERNELS, strings.KERNELS, lists.KERNELS, paths.KERNELS, elements.KERNELS, ARITHMETIC)
    names = dict.fromkeys(name for table in tables for name in table)
    others = ("rand", numeric.NUMERIC, REPEATED, TYPING, PER_VALUE, lists.BY_ITEM, paths.DEEP_PATHS)
    return (*names, *large.GROUPS, *others)


def _call(name: str, arguments: tuple[Evaluator, ...], is_bounded: bool = False) -> Evaluator:
    definition = lookup(name)
    kernel = _kernel(name) if definition is not None else None
    remembers, prepares = name in _REMEMBERING, name == "IN"
    reads_graph, switch = name in elements.KERNELS, numeric.NUMERIC if name in numeric.KERNELS else name
    if definition is not None and definition.kernel is not None:
        kernel, reads_graph = definition.kernel, True
    is_pure = definition is not None and not definition.volatile
    needs_context = definition is not None and definition.needs_context
    reads_bounds = name in bounds.MONOTONE or name in bounds.COMPARISONS

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [a(batch, context) for a in arguments]
        if is_bounded and batch.length >= context.kernel_rows_min:
            if (found := bounded(name, columns, partial(apply, context=context))) is not None:
                return found
        if is_pure and batch.length >= max(1, context.grouping_rows_min) and PER_VALUE not in context.kernels_off:
            if coded := coded_arguments(columns):
                return apply_coded(columns, coded, batch.length, context)
        return apply(columns, batch.length, context)

    def apply_coded(columns: list[Column], coded: list[Column], length: int, context: Context) -> Column:
        is_first = precedes_kernels(coded, kernel is not None)
        if not is_first and (found := apply_kernels(columns, length, context)) is not None:
            return found
        found = per_value(evaluate, columns, partial(apply, context=context), context, reads_graph=needs_context)
        if found is not None:
            return found
        return apply(columns, length, context) if is_first else apply_function(columns, length, context)

    def apply(columns: list[Column], length: int, context: Context) -> Column:
        found = apply_kernels(columns, length, context)
        return apply_function(columns, length, context) if found is None else found

    def apply_kernels(columns: list[Column], length: int, context: Context) -> Column | None:
        if length >= context.kernel_rows_min and ElementIds in map(type, columns):
            columns = elements.as_integers(name, columns, context.memo)
        operands = columns
        is_large = length >= context.grouping_rows_min and length > 0 and is_pure
        if is_large and not UNTYPED.isdisjoint(map(type, columns)) and TYPING not in context.kernels_off:
            if kernel is not None or _large_kernel(name) is not None:
                operands = list(map(typed, columns))
        rows_min = context.grouping_rows_min if prepares else context.kernel_rows_min
        if prepares and length < rows_min and context.kernels == "auto":
            rows_min = 1 if is_repeated(columns[1], arguments, context.memo) else rows_min
        if kernel is not None and length >= rows_min and switch not in context.kernels_off:
            if reads_graph:
                found = kernel(*operands, context)
            elif reads_bounds and bounds.BoundedColumn in map(type, operands):
                found = bounds.applied(name, kernel, operands)
            else:
                found = kernel(*operands, memo=context.memo) if remembers else kernel(*operands)
            if found is not None:
                return found
        return _apply_large(name, operands, context) if is_large else None

    def apply_function(columns: list[Column], length: int, context: Context) -> Column:
        if length >= max(1, context.grouping_rows_min) and kernel is not None and CodedLists in map(type, columns):
            # Some kernels, such as those of vectors, take lists only as objects.
            return apply([c.as_repeated() if isinstance(c, CodedLists) else c for c in columns], length, context)
        function = definition if definition is not None else context.functions.lookup(name)
        assert function is not None, name
        if function.external:
            return function.evaluate(context, *columns)
        return apply_scalar(function, columns, length, context)

    return evaluate


def _apply_large(name: str, columns: list[Column], context: Context) -> Column | None:
    """Apply the function's kernel for large batches, if it has one. Constants take one scalar call instead."""
    if all(isinstance(column, ConstantColumn) for column in columns) or (found := _large_kernel(name)) is None:
        return None
    group, kernel = found
    return None if group in context.kernels_off else kernel(*columns)


CHECKED_ROWS: Final = 1_024
"""The maximum number of rows evaluated between cancellation checks; each takes microseconds or more."""


def apply_scalar(function: FunctionDefinition, columns: list[Column], length: int, context: Context) -> Column:
    """Evaluate ``function`` row by row. This is the reference behaviour that kernels must match."""
    call = function.evaluate
    if not function.volatile and all(isinstance(c, ConstantColumn) for c in columns):
        values = [c.item(0) if length else None for c in columns]
        if length == 0:
            return ConstantColumn(None, 0)
        check_cancelled()
        return ConstantColumn(_call_one(function, values, context), length)
    if length > 32 and VectorColumn in map(type, columns):  # unpack a few vectors at a time
        step = min(c.step_rows() for c in columns if isinstance(c, VectorColumn))
        if length > step:
            parts = ([c.slice(start, start + step) for c in columns] for start in range(0, length, step))
            return concat([apply_scalar(function, part, len(part[0]), context) for part in parts])
    if function.needs_context:
        inner = call

        def call(*values: Value) -> Value:
            return inner(context, *values)

    if not columns:
        return ListColumn([call() for _ in range(length)])
    values = [c.values() for c in columns]
    out: list[Value] = []
    step = 1 if length <= 4 else rows_per_check(values, CHECKED_ROWS)
    for start in range(0, length, step):
        check_cancelled()
        some = values if length <= step else [v[start : start + step] for v in values]
        if not function.null_propagates:
            out.extend(map(call, *some))
        elif len(some) == 1:
            out.extend([None if v is None else call(v) for v in some[0]])
        else:
            rows = zip(*some, strict=True)
            out.extend([None if None in row and any(v is None for v in row) else call(*row) for row in rows])
    return ListColumn(out)


def _call_one(function: FunctionDefinition, values: list[Value], context: Context) -> Value:
    if function.null_propagates and any(v is None for v in values):
        return None
    return function.evaluate(context, *values) if function.needs_context else function.evaluate(*values)
