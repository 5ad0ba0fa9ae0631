"""Lower grouping, DISTINCT and the aggregate functions.

Where SQL's GROUP BY is not enough, a window numbers the rows of a group first: to collect in order, to keep the order
of the groups, to find the first of equivalent values such as 1 and 1.0, and for min and max across types.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace
from sqlglot import exp

from memoradb.core.spans import Span

from . import durations
from . import sql as s
from .comparison import as_float, equivalence_keys, is_mixed_number, is_plain_column, sort_keys
from .relations import Builder, Relation
from .schema import ENCODED
from .sql import Sql, refusal
from .terms import (
    NULL,
    NUMBERS,
    ORDERED,
    Term,
    boolean,
    chosen,
    described,
    distributed,
    integer,
    only,
    packed,
    sql_type,
    unpacked,
    when,
)


class Aggregate(Struct, frozen=True):
    """A function of the column of the same name. ``gather`` is ``collect`` that keeps nulls."""

    function: str
    distinct: bool = False
    span: Span | None = None


def grouped(builder: Builder, rows: Relation, keys: Sequence[str], aggregates: dict[str, Aggregate]) -> Relation:
    """Group closed rows by their domain and the columns ``keys``, and replace other columns by their aggregates."""
    builder.is_reduced = True
    rows = replace(rows, columns={name: rows.columns[name] for name in (*keys, *aggregates)})

    def within(*names: str) -> list[Sql]:
        return [key for name in (*keys, *names) for key in equivalence_keys(rows.columns[name])]

    within()  # refuses the keys that cannot be compared
    loose = [name for name in keys if rows.columns[name].has(is_mixed_number)]
    collects = any(a.function in ("collect", "gather") for a in aggregates.values())
    builder.has_choices |= collects
    if loose or (rows.order and keys) or (collects and (rows.order or builder.is_repeatable)):
        rows = builder.ranked(rows, " rank", within())
    for name, a in aggregates.items():
        term = rows.columns[name]
        with s.placed(a.span):
            if a.function in ("min", "max"):
                if term.kind not in (*ORDERED, "NULL"):
                    best = ((boolean(term.present()), True), (term, a.function == "max"))
                    rows = builder.ranked(rows, f" first {name}", within(), best)
            elif a.distinct and (a.function != "count" or len(equivalence_keys(term)) != 1):
                rows = builder.ranked(rows, f" first {name}", within(name))
            if a.function.startswith("stdev"):
                rows = _moved_to_zero(builder, rows, keys, name, a.function)
    columns = rows.columns

    def first(term: Term, rank: str = " rank") -> Term:
        return when(s.op(columns[rank].sql, "=", 1), term)

    made = {
        name: _only_value(first(columns[name])) if name in loose else builder.grouping_key(columns[name])
        for name in keys
    }
    by = [leaf.sql for term in (*rows.domain, *(columns[n] for n in keys if n not in loose)) for leaf in term.leaves()]
    by += (key for name in loose for key in equivalence_keys(columns[name]))
    for name, a in aggregates.items():
        is_ranked = f" first {name}" in columns
        term = first(columns[name], f" first {name}") if is_ranked else columns[name]
        with s.placed(a.span):
            made[name] = _aggregated(a.function, term, a.distinct and not is_ranked, columns.get(" rank"))
    clauses: dict[str, Sql]
    if keys and not by:  # the keys are null in all rows, but no rows must give no group
        clauses = {"having": exp.Having(this=s.op(s.call("count", exp.Star()), ">", 0))}
    else:
        clauses = {"group": s.grouping(by)} if by else {}
    if not by:
        made[" rows"] = integer(s.call("count", exp.Star()))
    order = tuple((_only_value(first(term)), down) for term, down in rows.order) if keys else ()
    found = builder.closed(replace(rows, columns=made, order=order), **clauses)
    return replace(found, columns={name: found.columns[name] for name in (*keys, *aggregates)})


def _moved_to_zero(builder: Builder, rows: Relation, keys: Sequence[str], name: str, function: str) -> Relation:
    """Subtract each group's least number, because the engines' deviations lose digits far from zero."""
    term = rows.columns[name]
    if term.kind == "INTEGER" and term.large:  # a double would round them, and a difference may not fit 64 bits
        numbers = term.mapped(lambda x: s.cast(x.sql, s.data_type("DECIMAL", s.node(20), s.node(0))))
    else:
        numbers = only(distributed(lambda one: Term("FLOAT", as_float(_number(function, one))), term), "FLOAT")
    rows = builder.closed(rows.with_columns({name: numbers}))
    rows, window = builder.window(rows, name, [key for by in keys for key in equivalence_keys(rows.columns[by])])
    number = rows.columns[name].sql
    moved = Term("FLOAT", s.cast(s.op(number, "-", window(this=s.call("min", number))), "DOUBLE"))
    return builder.closed(rows.with_columns({name: moved}))


def _only_value(term: Term) -> Term:
    """Aggregate a term that is null in all rows of a group but one."""
    return term.mapped(lambda leaf: s.call("max", leaf.sql))


def _aggregated(function: str, term: Term, distinct: bool, rank: Term | None) -> Term:
    if function == "count":
        if distinct:
            counted = exp.Distinct(expressions=equivalence_keys(term))
        else:
            counted = term.sql if len(term.alternatives()) == 1 else s.case((term.present(), True))
        return integer(s.call("count", counted))
    if function in ("min", "max"):
        return _extreme(function, term) if term.kind in ORDERED else _only_value(term)
    if function in ("collect", "gather"):
        # Spark's lists leave out nulls, so each item is in a struct.
        items = s.call("list", s.struct([rank.sql, packed(term)] if rank else [packed(term)]))
        if function == "collect":
            items = exp.Filter(this=items, expression=exp.Where(this=term.present()))
        items = s.transformed(s.call("list_sort", items) if rank else items, lambda x: s.field(x, int(bool(rank))))
        made = Term("LIST", item=term)
        return replace(made, sql=s.coalesce(items, s.cast(s.array(()), sql_type(made))))
    if function.startswith("stdev"):
        deviation = s.call("stddev_pop" if function == "stdevp" else "stddev_samp", term.sql)
        nan = s.op(s.call("max", term.sql), "*", 0.0)  # DuckDB gives 0 for a single number even if it is not finite
        return Term("FLOAT", s.coalesce(s.op(deviation, "+", nan), 0.0), summed=True)
    if function not in ("sum", "avg"):
        raise refusal(f"`{function}`")
    if term.kind == "DURATION":
        total = durations.summed(term, is_mean=function == "avg")
        return total if function == "avg" else chosen([total, when(s.is_null(total.sql), integer(0))], s.coalesce)
    return _summed(function, distributed(lambda one: _number(function, one), term))


def _extreme(function: str, term: Term) -> Term:
    """Return ``min`` or ``max`` of a term of one kind."""
    if is_plain_column(term):
        return term.mapped(lambda leaf: s.call(function, leaf.sql))
    keys = sort_keys(term)
    best = s.call(function, s.case((term.present(), s.struct([*keys, packed(term)]))))
    return unpacked(s.field(best, len(keys)), term)


def _number(function: str, term: Term) -> Term:
    if term.kind not in NUMBERS:
        may_be_summed = term.kind in (ENCODED, "DURATION")
        raise (refusal if may_be_summed else s.mistyped)(f"`{function}` of {described(term)}")
    return term


def _summed(function: str, term: Term) -> Term:
    numbers = {one.kind: one for one in term.alternatives()}
    whole, real = numbers.get("INTEGER"), numbers.get("FLOAT")
    total = s.node(0)
    if whole:  # only the final sum must fit 64 bits
        wide = s.cast(whole.sql, s.data_type("DECIMAL", s.node(28), s.node(0))) if whole.large else whole.sql
        total = s.coalesce(s.call("sum", wide), 0)
    floats = s.op(s.call("sum", real.sql), "+", s.cast(total, "DOUBLE")) if real else s.cast(None, "DOUBLE")
    if function == "avg":
        count = s.call("nullif", _aggregated("count", term, False, None).sql, 0)
        mean = s.op(s.coalesce(floats, s.cast(total, "DOUBLE")), "/", count)
        return Term("FLOAT", mean, nan=bool(real), summed=bool(real)) if numbers else NULL
    integers = Term("INTEGER", s.cast(total, "BIGINT"), large=bool(whole))
    if not real:
        return integers
    return chosen([Term("FLOAT", floats, summed=True), when(s.is_null(floats), integers)], s.coalesce)
