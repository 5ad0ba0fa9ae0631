"""Translate a whole plan. Its root collects the rows into columns, and turns those into values for the client."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..exec.rows.project import Project
from ..exec.rows.results import ProduceResults
from ..exec.runtime.operator import Operator
from ..plan.expr import Expr, Property, Variable
from . import clauses, hops, scans, subqueries, writes  # noqa: F401 - they register their pieces
from .expressions import evaluated
from .pipeline import Local, Row, Scope, produce
from .source import Function, Source, Unsupported

if TYPE_CHECKING:
    from ..functions.registry import FunctionRegistry
    from ..procedures.registry import ProcedureRegistry


def compile_plan(root: Operator, functions: FunctionRegistry, procedures: ProcedureRegistry) -> Function:
    """Translate a physical plan into one function.

    Raises:
        Unsupported: the plan has something without a translation.
    """
    if not isinstance(root, ProduceResults):
        raise Unsupported(f"its plan has the operator {root.name}")
    source = Source(functions, procedures)
    if root.columns:
        _results(source, root)
    else:
        with source.block():
            produce(source, root.input, Scope({}))
            source.line("pass")
        source.line("return [], 0")
    return source.finished()


def _results(source: Source, root: ProduceResults) -> None:
    """Properties that are only returned are read last, and a column at a time: the quickest way for many rows."""
    last = root.input if isinstance(root.input, Project) and not root.input.keep else None
    items = dict(last.items) if last else {name: Variable(name) for _, name in root.columns}
    lists: dict[str, str] = {}
    shown: list[str] = []
    with source.block():
        row = produce(source, last.input if last else root.input, Scope({}))
        late = {name: found for _, name in root.columns if (found := _stored_property(items[name], row))}
        columns = evaluated(source, ((name, expr) for name, expr in items.items() if name not in late), row)
        for _, name in root.columns:
            column, key = late.get(name) or (columns[name], None)
            if column.element is None or column.code not in lists.values():  # properties share their element's slots
                lists[source.at_start("column", "[]")] = column.code
            values = next(values for values, code in reversed(lists.items()) if code == column.code)
            shown.append(_shown(source, values, column, key))
        source.collect(lists)
    source.line(f"return [{', '.join(shown)}], len({next(iter(lists))})")


def _stored_property(expr: Expr, row: Row) -> tuple[Local, str] | None:
    match expr:
        case Property(Variable(name), key) if row[name].element is not None:
            return row[name], key
        case _:
            return None


def _shown(source: Source, values: str, column: Local, key: str | None) -> str:
    if column.element is None:
        return f"run.values({values})"
    element = source.constant("element", column.element)
    if key is None:
        return f"run.elements({element}, {values})"
    return f"run.properties({element}, {values}, {source.constant('key', key)})"
