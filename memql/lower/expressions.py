"""Lower bound expressions to terms. Calls on constants are evaluated by MemoraDB's own functions."""

from __future__ import annotations

from collections.abc import Mapping
from functools import reduce
from typing import Final

from msgspec import UNSET, Struct
from msgspec.structs import replace

from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value

from ..functions.registry import lookup
from ..plan import expr as e
from ..syntax.ast_expr import QuantifierKind
from . import durations, time_functions  # noqa: F401  # they register their functions
from . import sql as s
from .comparison import all_true, compared, equal, member, size, truth
from .functions import applied
from .sql import NotLowered, Sql, refusal
from .terms import (
    ELEMENTS,
    NULL,
    Term,
    boolean,
    chosen,
    common,
    constant,
    converted,
    described,
    distributed,
    each,
    kept,
    layout,
    list_of,
    map_of,
    only,
    packed,
    unpacked,
    when,
)

Columns = Mapping[str, Term]

_TEXT_TESTS: Final = ("starts with", "ends with", "contains")


def subquery_column(subquery: e.Subquery) -> str:
    """Return the name of the column into which a subquery is computed before its expression."""
    return f" subquery {id(subquery)}"


def trail_column(variable: str) -> str:
    """Return the name of the column with the nodes along a variable-length relationship, both ends included."""
    return f" nodes {variable}"


class Expressions(Struct):
    """Lowers the expressions of one statement. It is also the context of the functions that it evaluates."""

    parameters: Mapping[str, Value]
    now_ns: int
    uuid: str

    def notify(self, kind: object, description: str) -> None:
        """Ignore a function's notification, since a result from another engine has none."""

    def term(self, expr: e.Expr, columns: Columns) -> Term:
        """Return the term of an expression over ``columns``."""
        with s.placed(getattr(expr, "span", None)):
            return self._term(expr, columns)

    def test(self, expr: e.Expr, columns: Columns) -> Sql:
        """Return the SQL of a condition."""
        return truth(self.term(expr, columns))

    def _term(self, expr: e.Expr, columns: Columns) -> Term:
        def terms(*exprs: e.Expr) -> list[Term]:
            return [self.term(x, columns) for x in exprs]

        match expr:
            case e.Literal(value):
                return constant(value)
            case e.Parameter(name):
                return constant(self.parameters[name])
            case e.Variable(name):
                return columns[name]
            case e.Property(subject, key):
                return self._call("property", [*terms(subject), constant(key)])
            case e.AllProperties(subject):
                return self._call("properties", terms(subject))
            case e.Call("as list", (operand,)):
                return self.term(operand, columns)  # its quantifier refuses anything but lists
            case e.Call(name, arguments):
                return self._call(name.lower(), terms(*arguments))
            case e.And(operands) | e.Or(operands):
                return boolean(s.in_turn(map(truth, terms(*operands)), isinstance(expr, e.Or)))
            case e.IsNull(operand, negated):
                present = self.term(operand, columns).present()
                return boolean(present if negated else s.negated(present))
            case e.Coalesce(operands):
                values = terms(*operands)
                if len(list(common(values).leaves())) == 1:
                    return chosen(values, s.coalesce)
                return _first([value.present() for value in values], values)
            case e.Case(branches, otherwise):
                tests = [self.test(test, columns) for test, _ in branches]
                return _first([*tests, True], terms(*(value for _, value in branches), otherwise))
            case e.HasLabels(operand, test):
                return distributed(lambda one: _has_labels(one, test), *terms(operand))
            case e.ListOf(items):
                values = terms(*items)
                known = [value.value for value in values]
                return replace(list_of(values), value=UNSET if any(x is UNSET for x in known) else known)
            case e.MapOf(entries):
                made = {key: self.term(x, columns) for key, x in entries}
                known = {key: value.value for key, value in made.items()}
                return replace(map_of(made), value=UNSET if any(x is UNSET for x in known.values()) else known)
            case e.MergedMap(parts):
                # The first part is null for a null subject, so `.*` needs no test of its own.
                rest = (part.otherwise if isinstance(part, e.Case) else part for part in parts[1:])
                return distributed(_merged, *terms(parts[0], *rest))
            case e.ListComprehension(variable, source, predicate, projection):
                items = only(self.term(source, columns), "LIST")
                if predicate is not None:
                    items = kept(items, lambda item: self.test(predicate, {**columns, variable: item}))
                return each(items, lambda x: self.term(projection, {**columns, variable: x})) if projection else items
            case e.Quantifier(kind, variable, source, predicate):
                items = only(self.term(source, columns), "LIST")
                tests = each(items, lambda item: boolean(self.test(predicate, {**columns, variable: item})))
                return when(items.present(), boolean(_quantified(kind, tests)))
            case e.Lenient():
                raise refusal("A condition that ignores its errors")
            case e.Reduce():
                return self._reduced(expr, columns)
            case e.PathOf(elements):
                return _path(elements, columns)
            case e.Subquery():
                if subquery_column(expr) not in columns:
                    raise refusal("A subquery that runs for each item of a list or each step of a path")
                return columns[subquery_column(expr)]

    def _call(self, name: str, operands: list[Term]) -> Term:
        definition, values = lookup(name), [operand.value for operand in operands]
        if definition is None or definition.volatile:
            raise refusal(f"`{name}`")
        if name == "range" or any(value is UNSET for value in values):  # a range is shorter as a call
            return self._computed(name, operands)
        if definition.null_propagates and any(value is None for value in values):
            return NULL
        try:
            return constant(definition.evaluate(*[self][: definition.needs_context], *values))
        except MemoraDBError as error:
            try:  # it is an error only if a row gets this far
                return self._computed(name, operands)
            except NotLowered:
                raise refusal(f"An expression that fails ({error.message})") from None

    def _computed(self, name: str, operands: list[Term]) -> Term:
        match name, *operands:
            case "=", a, b:
                return equal(a, b)
            case "<>", a, b:
                return boolean(s.negated(truth(equal(a, b))))
            case (("<" | "<=" | ">" | ">="), a, b):
                return compared(name, a, b)
            case "in", a, b:
                return member(a, b)
            case "not", a:
                return boolean(s.negated(truth(a)))
            case "xor", *tests:
                return boolean(reduce(lambda a, b: s.op(a, "<>", b), map(truth, tests)))
            case "exists", a:
                return boolean(a.present())
            case "nullif", a, b:
                return when(s.negated(s.coalesce(truth(equal(a, b)), False)), a)
            case "elementid", a:
                return distributed(self._element_id, a)
            case _, a, b if name in _TEXT_TESTS:
                texts = {"STRING", "ENCODED"}
                return distributed(lambda x, y: applied(name, x, y) if {x.kind, y.kind} <= texts else NULL, a, b)
            case _:
                if name in ("valuetype", "has labels", "label names"):  # these are not null for null
                    raise refusal(f"`{name}`")
                return applied(name, *operands)

    def _element_id(self, element: Term) -> Term:
        prefix = constant(f"{element.kind[0].lower()}:{self.uuid}:")
        return applied("+", prefix, applied("id", element))

    def _reduced(self, expr: e.Reduce, columns: Columns) -> Term:
        items, first = only(self.term(expr.source, columns), "LIST"), self.term(expr.initial, columns)

        def step(total: Term, item: Term, outer: Columns = columns) -> Term:
            return self.term(expr.step, {**outer, expr.accumulator: total, expr.variable: item})

        def tried(total: Term) -> Term:
            return common([total, step(unpacked(s.node(None), total), unpacked(s.node(None), items.items))])

        total = tried(tried(common([first])))
        if layout(total) != layout(tried(total)):
            raise refusal("`reduce` whose value changes its type with each step")
        # DuckDB wants the items and the total to have one type, so both are pairs of a total and an item.
        # It also fails on columns within the step, so each item carries those that the step reads.
        free = e.free_variables(expr.step) - {expr.accumulator, expr.variable}
        names = {*free, *map(subquery_column, e.subqueries_in(expr.step))}
        names.update(trail_column(name) + end for name in free for end in ("", " length"))
        read = {name: term for name, term in columns.items() if name in names}
        shape = map_of({"total": total, "item": items.items, "read": map_of(read)})

        def pair(total: Term, item: Term, read: Term = NULL) -> Term:
            return converted(map_of({"total": total, "item": item, "read": read}), shape)

        def body(before: Sql, this: Sql) -> Sql:
            item, carried = (unpacked(this, shape).part(key) for key in (".item", ".read"))
            outer = {name: replace(carried.part(f".{name}"), value=term.value) for name, term in read.items()}
            return packed(pair(step(unpacked(before, shape).part(".total"), item, outer), NULL))

        pairs = each(items, lambda item: pair(NULL, item, map_of(read)))
        return unpacked(s.call("fold", pairs.sql, packed(pair(first, NULL)), s.function(body, 2)), shape).part(".total")


def _first(tests: list[Sql], values: list[Term]) -> Term:
    return chosen(values, lambda *leaves: s.case(*zip(tests, leaves, strict=True)))


def _merged(*maps: Term) -> Term:
    kind = "MAP" if all(one.kind == "MAP" for one in maps) else "PROPERTIES"
    parts: dict[str, Term] = {}
    for one in maps:
        for key, part in one.parts.items():
            if one.kind == "MAP":
                parts |= {key: part} if kind == "MAP" else {key: part, f"!{key[1:]}": boolean(True)}
            else:
                before = parts.get(key, NULL)
                parts[key] = _first([part.present(), True], [part, before]) if key in parts else part
    return when(s.all_of(one.present() for one in maps), Term(kind, s.node(True), parts, whole=True))


def _quantified(kind: QuantifierKind, tests: Term) -> Sql:
    if kind is QuantifierKind.ALL:
        return all_true(tests)
    if kind is QuantifierKind.SINGLE:
        true, unknown = size(kept(tests, truth)), size(kept(tests, lambda test: s.is_null(test.sql)))
        return s.case((s.op(true, ">", 1), False), (s.op(unknown, "=", 0), s.op(true, "=", 1)))
    none = all_true(each(tests, lambda test: boolean(s.negated(test.sql))))
    return none if kind is QuantifierKind.NONE else s.negated(none)


def _has_labels(element: Term, test: e.LabelTest) -> Term:
    if element.kind not in ELEMENTS:
        raise s.mistyped(f"A label test of {described(element)}")

    def holds(test: e.LabelTest) -> Sql:
        is_node = element.kind == "NODE"
        match test.operator:
            case e.LabelOperator.AND:
                return s.all_of(map(holds, test.operands))
            case e.LabelOperator.OR:
                return s.any_of(map(holds, test.operands))
            case e.LabelOperator.NOT:
                return s.negated(holds(test.operands[0]))
            case e.LabelOperator.ANY:
                return s.op(size(element.part("labels")), ">", 0) if is_node else True
            case _ if is_node:
                name = constant(test.name)
                return test.name in element.labels or s.call("list_contains", element.part("labels").sql, name.sql)
            case _:
                return truth(equal(element.part("type"), constant(test.name)))

    return when(element.present(), boolean(holds(test)))


def _path(elements: tuple[str, ...], columns: Columns) -> Term:
    nodes, relationships, lengths = [list_of([only(columns[elements[0]], "NODE")])], [], []
    for step, end in zip(elements[1::2], elements[2::2], strict=True):
        if trail_column(step) in columns:
            nodes.append(applied("tail", columns[trail_column(step)]))
            relationships.append(columns[step])
            lengths.append(columns[trail_column(step) + " length"].sql)
        else:
            nodes.append(list_of([only(columns[end], "NODE")]))
            relationships.append(list_of([only(columns[step], "RELATIONSHIP")]))
            lengths.append(1)

    def joined(lists: list[Term]) -> Term:
        return chosen(lists or [list_of([])], lambda *all: reduce(lambda a, b: s.call("list_concat", a, b), all))

    length = s.cast(reduce(lambda a, b: s.op(a, "+", b), lengths or [0]), "BIGINT")
    return Term("PATH", length, {"nodes": joined(nodes), "relationships": joined(relationships)})
