"""Translate each kind of expression into a Python expression. Functions and operators are those of the registry.

Loops, as in a subquery or a list comprehension, become inner functions. They are defined before the current line, and
run only if the expression comes to call them.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import singledispatch
from typing import Final

from memoradb.storage.view import Element

from ..exec.runtime.operator import Operator
from ..functions.registry import FunctionDefinition, lookup
from ..kernels.compile import is_constant
from ..plan import expr as e
from ..syntax.ast_expr import SubqueryKind
from . import support
from .pipeline import Local, Row, Scope, has_label, loop, new_local, produce, tuple_of
from .source import Source, Unsupported

_PREDICATES: Final = frozenset(("=", "<>", "<", "<=", ">", ">=", "NOT", "XOR", "IN", "STARTS WITH", "ENDS WITH"))
_BRIEF: Final = _PREDICATES | {"+", "-", "*", "/", "%", "^", "unary -", "unary +", "range", "as list", "index", "size"}
_BRIEF_READS: Final = frozenset(("id", "elementid", "type", "labels", "startnode", "endnode"))
"""With ``_BRIEF``, the functions that build no large value and take no longer than reading their arguments."""
_BOUNDED: Final = {"IN": support.in_short_list, "range": support.short_range, "+": support.short_sum}
"""Replacements that give up where the batch engine has a quicker way for long values, or must account for them."""


def local(source: Source, expr: e.Expr, row: Row) -> Local:
    """Return the code for an expression, which is a slot if it names an element that cannot be null."""
    return row[expr.name] if type(expr) is e.Variable else Local(_code(expr, source, row))


def value(source: Source, expr: e.Expr, row: Row) -> str:
    """Return the code for the value of an expression."""
    return local(source, expr, row).value


def truth(source: Source, expr: e.Expr, row: Row) -> str:
    """Return code that gives True, False or None, and fails for any other value."""
    is_boolean = isinstance(expr, e.And | e.Or | e.IsNull | e.HasLabels | e.Quantifier)
    if is_boolean or (type(expr) is e.Call and expr.function in _PREDICATES):
        return value(source, expr, row)
    return f"truth({value(source, expr, row)})"


def keep_if(source: Source, predicate: e.Expr | None, row: Row) -> None:
    """Go on only with the rows for which each term of a predicate is true."""
    if terms := [truth(source, term, row) for term in e.conjuncts(predicate)]:
        source.enter(f"if {' and '.join(terms)}")


def evaluated(source: Source, items: Iterable[tuple[str, e.Expr]], row: Row) -> Row:
    """Evaluate named expressions here, and return them as columns."""
    columns: Row = {}
    for name, expr in items:
        found = local(source, expr, row)
        columns[name] = Local(source.let("value", found.code), found.element)
    return columns


def _element(expr: e.Expr, row: Row) -> Local | None:
    """Return the column that an expression names, if it holds a slot."""
    return row[expr.name] if type(expr) is e.Variable and row[expr.name].element is not None else None


@singledispatch
def _code(expr: e.Expr, source: Source, row: Row) -> str:
    raise Unsupported(f"it has an expression of the kind {type(expr).__name__}")


# --- constants, properties and labels


@_code.register
def _given(expr: e.Literal | e.Parameter, source: Source, row: Row) -> str:
    """Most literals have become parameters, which equal ones share. The source shows neither."""
    name, literal = (expr.name, None) if isinstance(expr, e.Parameter) else (None, expr.value)
    return source.at_start(
        "given", f"parameters.get({source.constant('name', name)}, {source.constant('literal', literal)})"
    )


@_code.register
def _property(expr: e.Property, source: Source, row: Row) -> str:
    match expr.subject:
        case e.AllProperties(subject) | e.Call("properties", (subject,)) if _element(subject, row):
            owner = _element(subject, row)  # the element stands for its map, which is not built
        case subject:
            owner = _element(subject, row)
    if owner is None:
        return f"support.property_of(view, {value(source, expr.subject, row)}, {source.constant('key', expr.key)})"
    read = source.hoisted("read", "view.property_reader({element}, {key})", element=owner.element, key=expr.key)
    return f"{read}({owner.code})"


@_code.register
def _all_properties(expr: e.AllProperties, source: Source, row: Row) -> str:
    return _call(e.Call("properties", (expr.subject,)), source, row)


@_code.register
def _has_labels(expr: e.HasLabels, source: Source, row: Row) -> str:
    node = _element(expr.operand, row)
    if node is not None and node.element is Element.NODE and expr.test.operator is e.LabelOperator.NAME:
        return has_label(source, node.code, expr.test.name)
    return f"labels_hold({source.constant('test', expr.test)}, {value(source, expr.operand, row)}, run.context())"


@_code.register
def _path(expr: e.PathOf, source: Source, row: Row) -> str:
    return f"path_of_row({tuple_of(row[name].value for name in expr.elements)}, run.context())"


# --- functions and operators


@_code.register
def _call(expr: e.Call, source: Source, row: Row) -> str:
    match expr.function, [_element(argument, row) for argument in expr.arguments]:
        case (("=" | "<>") as operator, [Local() as a, Local() as b]) if a.element is b.element:
            return f"({a.code} {'==' if operator == '=' else '!='} {b.code})"
        case ("labels", [Local(slot, Element.NODE)]):
            return f"support.labels_of(view, {slot})"
        case ("id", [Local() as element]):
            return f"view.id_of({source.constant('element', element.element)}, {element.code})"
        case _:
            code = _applied(source, expr.function, [value(source, argument, row) for argument in expr.arguments])
    if not is_constant(expr) or e.free_variables(expr):
        return code
    known, key = source.hoisted("known", "dict()"), repr(source.name("call"))  # evaluated once, and only if needed
    return f"({known}[{key}] if {key} in {known} else {known}.setdefault({key}, {code}))"


def _applied(source: Source, name: str, arguments: list[str]) -> str:
    """Return the code that calls a function. All arguments are evaluated, even after a null."""
    definition = _definition(source, name)
    nulls: list[str] = []
    for position, argument in enumerate(arguments if definition.null_propagates else ()):
        arguments[position] = source.name("argument")
        nulls.append(f"(({arguments[position]} := {argument}) is None)")
    if definition.needs_context:
        arguments = [source.hoisted("context", "run.context()"), *arguments]
    code = f"{source.constant('function', _BOUNDED.get(name, definition.evaluate))}({', '.join(arguments)})"
    if name not in _BRIEF and name not in _BRIEF_READS:
        source.needs_ledger = True
        code = f"(check_cancelled() or {code})"
    return f"(None if {' | '.join(nulls)} else {code})" if nulls else code


def _definition(source: Source, name: str) -> FunctionDefinition:
    definition = lookup(name)
    if definition is None:
        definition = source.functions.lookup(name)
        if definition is None or definition.volatile:
            raise Unsupported("it calls a registered function that may not run twice")
    return definition


# --- logic. Later operands are evaluated only while the result is open.


@_code.register
def _and(expr: e.And, source: Source, row: Row) -> str:
    return _connective(source, expr.operands, row, deciding=False)


@_code.register
def _or(expr: e.Or, source: Source, row: Row) -> str:
    return _connective(source, expr.operands, row, deciding=True)


def _connective(source: Source, operands: tuple[e.Expr, ...], row: Row, deciding: bool) -> str:
    terms = {source.name("term"): truth(source, operand, row) for operand in operands}
    is_decided = " or ".join(f"({name} := {code}) is {deciding}" for name, code in terms.items())
    return f"({deciding} if {is_decided} else None if None in {tuple_of(terms)} else {not deciding})"


@_code.register
def _is_null(expr: e.IsNull, source: Source, row: Row) -> str:
    return f"({value(source, expr.operand, row)} {'is not' if expr.negated else 'is'} None)"


@_code.register
def _coalesce(expr: e.Coalesce, source: Source, row: Row) -> str:
    found = source.name("first")
    choices = (f"{found} if ({found} := {value(source, operand, row)}) is not None else " for operand in expr.operands)
    return f"({''.join(choices)}None)"


@_code.register
def _case(expr: e.Case, source: Source, row: Row) -> str:
    branches = (f"{value(source, then, row)} if {truth(source, test, row)} else " for test, then in expr.branches)
    return f"({''.join(branches)}{value(source, expr.otherwise, row)})"


# --- lists and maps


@_code.register
def _list(expr: e.ListOf, source: Source, row: Row) -> str:
    return f"[{', '.join(value(source, item, row) for item in expr.items)}]"


@_code.register
def _map(expr: e.MapOf, source: Source, row: Row) -> str:
    entries = (f"{source.constant('key', key)}: {value(source, item, row)}" for key, item in expr.entries)
    return f"{{{', '.join(entries)}}}"


@_code.register
def _map_projection(expr: e.MergedMap, source: Source, row: Row) -> str:
    return f"support.merged({', '.join(value(source, part, row) for part in expr.parts)})"


def _each_item(source: Source, variable: str, items: e.Expr, row: Row) -> Row:
    """In an inner function, return null for a null list, and otherwise loop over its items."""
    found, item = source.let("items", value(source, items, row)), new_local(source, None)
    source.line(f"if {found} is None: return None")
    source.give_up_if(f"type({found}) is not list")
    loop(source, item.code, found, Scope(row))
    return row | {variable: item}


@_code.register
def _comprehension(expr: e.ListComprehension, source: Source, row: Row) -> str:
    with source.function("comprehension") as function:
        results = source.let("results", "[]")
        with source.block():
            inner = _each_item(source, expr.variable, expr.source, row)
            keep_if(source, expr.predicate, inner)
            source.line(f"{results}.append({value(source, expr.projection or e.Variable(expr.variable), inner)})")
        source.line(f"return {results}")
    return f"{function}()"


@_code.register
def _quantifier(expr: e.Quantifier, source: Source, row: Row) -> str:
    with source.function("quantifier") as function:
        verdicts = source.let("verdicts", "[]")
        with source.block():
            inner = _each_item(source, expr.variable, expr.source, row)
            source.line(f"{verdicts}.append({truth(source, expr.predicate, inner)})")
        source.line(f"return support.quantified({source.constant('kind', expr.kind)}, {verdicts})")
    return f"{function}()"


@_code.register
def _reduce(expr: e.Reduce, source: Source, row: Row) -> str:
    source.needs_ledger = True  # each step can double the accumulator
    with source.function("reduction") as function:
        total = new_local(source, None)
        source.line(f"{total.code} = {value(source, expr.initial, row)}")
        with source.block():
            inner = _each_item(source, expr.variable, expr.source, row) | {expr.accumulator: total}
            source.line(f"{total.code} = {value(source, expr.step, inner)}")
        source.line(f"return {total.code}")
    return f"{function}()"


# --- subqueries


def exists(source: Source, plan: Operator, argument: Row) -> str:
    """Return code that tells whether a plan has a row."""
    with source.function("exists") as function:
        with source.block():
            produce(source, plan, Scope(argument, needs_order=False, may_stop=True, is_subquery=True))
            source.line("return True")
        source.line("return False")
    return f"{function}()"


@_code.register
def _subquery(expr: e.Subquery, source: Source, row: Row) -> str:
    plan, argument = expr.plan, {name: row[name] for name in expr.arguments}
    assert isinstance(plan, Operator), "the planner makes subqueries physical"
    if expr.kind is SubqueryKind.EXISTS:
        return exists(source, plan, argument)
    collects = expr.kind is SubqueryKind.COLLECT
    with source.function("collect" if collects else "count") as function:
        total = source.let("total", "[]" if collects else "0")
        with source.block():
            inner = produce(source, plan, Scope(argument, needs_order=collects, is_subquery=True))
            source.line(f"{total}.append({inner[expr.result or ''].value})" if collects else f"{total} += 1")
        source.line(f"return {total}")
    return f"{function}()"
