"""Lower the logical operators to relations.

No SQL subquery is correlated. A MemQL subquery runs once for all distinct arguments of its outer rows, its *domain*,
and is joined back by them (Neumann and Kemper 2015). A single relationship between outer nodes needs no domain.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import Final

from msgspec import UNSET
from msgspec.structs import replace
from sqlglot import exp

from memoradb.core.errors import MemQLSyntaxError
from memoradb.core.limits import KNN_K_MAX
from memoradb.core.spans import Span
from memoradb.storage.view import Element

from ..plan import expr as e
from ..plan import nodes as n
from ..plan.pattern import PatternGraph, PatternNode, PatternRelationship
from ..plan.properties import argument_variables
from ..syntax.ast_expr import SubqueryKind
from . import sql as s
from .comparison import equivalence_keys, is_mixed_number, sort_keys
from .expressions import subquery_column
from .functions import applied, search_score
from .grouping import Aggregate, grouped
from .guards import guarded_subqueries
from .patterns import Matcher
from .relations import Builder, Relation
from .sql import Sql, refusal
from .terms import (
    NULL,
    Term,
    boolean,
    common,
    constant,
    distributed,
    integer,
    list_of,
    long_sources,
    only,
    read_from,
    sql_type,
    unpacked,
    when,
)

_ROWS_MAX: Final = 2**31 - 1
"""The largest sum of LIMIT and OFFSET that Spark takes."""


def _varying(term: Term) -> Term:
    """Return a term of the optional side of a join, which is no constant even if it was one."""
    return term.mapped(lambda leaf: leaf.sql)


def _same(outer: Iterable[Term], inner: Relation, operator: str = "same") -> list[Sql]:
    return [s.op(a.sql, operator, b.sql) for a, b in zip(outer, inner.domain, strict=True)]


def _join_keys(test: e.Expr) -> tuple[e.Expr, e.Expr] | None:
    """Return the operands of an equality between different variables."""
    match test:
        case e.Call("=", (left, right)):
            ours = e.free_variables(left)
            theirs = e.free_variables(right)
            if ours and theirs and ours.isdisjoint(theirs):
                return left, right
    return None


class Operators:
    """Lowers the plan of one statement. ``sort_places`` tells where it sorts by a variable, which a plan does not."""

    def __init__(self, builder: Builder, sort_places: Mapping[str, Span]) -> None:
        self._builder, self._expressions, self._sort_places = builder, builder.expressions, sort_places

    def relation(self, node: n.LogicalNode, argument: Relation) -> Relation:
        """Return the rows of a plan whose leaves give the rows ``argument``."""
        builder = self._builder
        match node:
            case n.Argument():
                return argument
            case n.Match(input, graph):
                rows = Matcher(builder, self.relation(input, argument), graph, {}).matched()
                return self._selected(rows, graph.predicates)
            case n.Selection(input, predicate):
                return self._selected(self.relation(input, argument), e.conjuncts(predicate))
            case n.Projection(input, items, keep):
                return self._projected(self.relation(input, argument), items, keep)
            case n.Distinct(input, columns):
                rows = self.relation(input, argument)
                rows = builder.closed(replace(rows, columns={name: rows.columns[name] for name in columns}))
                return grouped(builder, rows, columns, {})
            case n.Aggregation():
                return self._aggregated(node, argument)
            case n.Sort(input, keys):
                return self._sorted(self.relation(input, argument), keys)
            case n.Limit(n.Skip(input, skip), limit):
                return self._cut(self.relation(input, argument), self._count(skip), self._count(limit))
            case n.Limit(input, limit):
                return self._cut(self.relation(input, argument), 0, self._count(limit))
            case n.Skip(input, skip):
                return self._cut(self.relation(input, argument), self._count(skip), None)
            case n.Unwind():
                return self._unwound(node, argument)
            case n.Union():
                return self._united(node, argument)
            case n.Apply(outer, inner, n.ApplyKind.CROSS | n.ApplyKind.OPTIONAL as kind, variables):
                rows, found, keys, operator = self._subquery(self.relation(outer, argument), inner)
                found = builder.closed(replace(found, columns={name: found.columns[name] for name in variables}))
                is_optional = kind is n.ApplyKind.OPTIONAL
                rows = replace(rows, order=rows.order_before(found.order))
                rows = rows.joined(found, _same(keys, found, operator), "LEFT" if is_optional else "INNER")
                return rows.with_columns({k: _varying(v) if is_optional else v for k, v in found.columns.items()})
            case n.Search() | n.SearchAmong():
                return self._searched(node, argument)
            case n.PathSearch():
                raise refusal("A path with a selector, a mode or a repeated part")
            case _:
                raise refusal("A clause that does more than read the graph")

    def _projected(self, rows: Relation, items: Iterable[tuple[str, e.Expr]], keep: bool) -> Relation:
        items = list(items)
        before = rows.columns.keys()
        rows = self._with_subqueries(rows, [x for _, x in items])
        made = {name: self._expressions.term(x, rows.columns) for name, x in items}
        rows = replace(rows, columns={name: rows.columns[name] for name in before if keep})
        rows = self._with_terms(rows, made)
        is_computed = any(not isinstance(leaf.sql, exp.Column) for term in made.values() for leaf in term.leaves())
        return self._builder.closed(rows) if is_computed else rows

    def _with_terms(self, rows: Relation, terms: dict[str, Term]) -> Relation:
        """Add columns. A long struct is computed in a step of its own, and not again for each of its fields."""
        sources = long_sources(terms.values())
        leaves = {id(leaf.sql) for term in terms.values() if term.value is UNSET for leaf in term.leaves()}
        if len(sources) in (0, len(leaves)):
            return rows.with_columns(terms)
        computed = {f" source {i}": Term("INTEGER", source) for i, source in enumerate(sources)}
        constants = {name: term for name, term in terms.items() if term.value is not UNSET}
        closed = self._builder.closed(rows.with_columns(computed | constants))
        held = [closed.columns[name].sql for name in computed]
        columns = {name: term for name, term in closed.columns.items() if name not in computed}
        columns |= {name: read_from(term, sources, held) for name, term in terms.items() if name not in constants}
        return replace(closed, columns=columns)

    def _selected(self, rows: Relation, tests: Iterable[e.Expr]) -> Relation:
        """Filter by conditions. One that may fail sees only whole matches that have passed all earlier ones."""
        builder = self._builder
        waiting: list[e.Expr] = []
        equalities: list[tuple[Term, Term]] = []
        for test in chain.from_iterable(map(e.conjuncts, tests)):
            if e.subqueries_in(test):
                waiting.append(test)
                continue
            sql = self._expressions.test(test, rows.columns)
            # The engine may test these anywhere, which also keeps the domains of the subqueries small.
            if not builder.may_fail(sql) or self._stays_join_key(test, sql, bool(waiting) or rows.is_restricted):
                rows = rows.filtered(sql)
                continue
            waiting.append(test)
            keys = _join_keys(test)
            if keys and rows.has_product and builder.dialect == "duckdb":
                left, right = (self._expressions.term(key, rows.columns) for key in keys)
                equalities.append((left, right))
            else:
                rows = builder.prefiltered(rows, sql)
        if equalities:
            rows = builder.prejoined(rows, equalities)
        for test in waiting:
            rows = self._filtered(rows, test)
        return rows

    def _stays_join_key(self, test: e.Expr, sql: Sql, has_guard: bool) -> bool:
        """Return whether the engine may join by a test that may fail, as it is written."""
        if not self._builder.has_product or _join_keys(test) is None:
            return False
        if not s.can_raise(sql):  # it compares columns that an earlier step has computed
            return True
        # Spark has no TRY, and lists all pairs of rows without a key. An overflow is too rare to be worth that.
        return self._builder.dialect == "spark" and not (has_guard and s.can_fail(sql))

    def _filtered(self, rows: Relation, test: e.Expr) -> Relation:
        """Filter by one condition, after all that ``rows`` has."""
        builder = self._builder
        match test:
            case e.Subquery(SubqueryKind.EXISTS) as exists:
                kind = "SEMI"
            case e.Call("NOT", (e.Subquery(SubqueryKind.EXISTS) as exists,)):
                kind = "ANTI"
            case _:
                rows = self._with_subqueries(rows, [test])
                sql = self._expressions.test(test, rows.columns)
                return builder.filtered_last(rows, sql) if builder.may_fail(sql) else rows.filtered(sql)
        rows, found, keys, operator = self._subquery(rows, exists.plan)  # pyright: ignore[reportArgumentType]
        found = builder.closed(replace(found, columns={}, order=()))
        return rows.joined(found, _same(keys, found, operator), kind)

    def _sorted(self, rows: Relation, keys: tuple[n.SortKey, ...]) -> Relation:
        items = {f" key {i}": key.expression for i, key in enumerate(keys)}
        rows = self._projected(rows, items.items(), True)
        for name, key in items.items():
            place = self._sort_places.get(key.name.partition("@")[0]) if isinstance(key, e.Variable) else None
            with s.placed(getattr(key, "span", place)):
                sort_keys(rows.columns[name])  # refuses a key here, rather than where the order is applied
        order = tuple((rows.columns[name], key.descending) for name, key in zip(items, keys, strict=True))
        return replace(rows, order=order + rows.order)

    def _count(self, count: e.Expr) -> int:
        value = self._expressions.term(count, {}).value
        if value is UNSET:
            raise refusal("This expression as a number of rows")
        if type(value) is not int or value < 0:
            detail = "NegativeIntegerArgument" if type(value) is int else "InvalidArgumentType"
            raise MemQLSyntaxError("SKIP and LIMIT take a whole number, 0 or more.", phase="runtime", detail=detail)
        return value

    def _cut(self, rows: Relation, skip: int, limit: int | None) -> Relation:
        builder = self._builder
        builder.is_reduced = True
        rows = builder.closed(rows)
        if rows.domain or skip + (limit or 0) > _ROWS_MAX:
            rows = builder.ranked(rows, " row", ())
            place = s.op(rows.columns[" row"].sql, "-", skip)
            return rows.filtered(s.op(place, ">", 0), *([] if limit is None else [s.op(place, "<=", limit)]))
        keys = builder.ordering(rows)
        return builder.closed(
            rows,
            order=s.ordered(keys) if keys else None,
            limit=None if limit is None else exp.Limit(expression=s.node(limit)),
            offset=exp.Offset(expression=s.node(skip)) if skip else None,
        )

    def _aggregated(self, node: n.Aggregation, argument: Relation) -> Relation:
        builder = self._builder
        items = [*node.keys, *((a.variable, a.arguments[0] if a.arguments else e.TRUE) for a in node.aggregates)]
        rows = self._projected(self.relation(node.input, argument), items, False)
        counted = [a.variable for a in node.aggregates if a.function.lower() == "count" and not a.distinct]
        # Counting rows reads no ids.
        rows = builder.closed(
            rows.with_columns({name: boolean(True) for name in counted if rows.columns[name].matched})
        )
        if rows.domain and not node.keys:  # arguments without rows have a result too
            padded = argument.joined(rows, _same(argument.domain, rows), "LEFT")
            columns = {name: _varying(term) for name, term in rows.columns.items()}
            rows = builder.closed(replace(padded, columns=columns, order=rows.order))
        aggregates = {a.variable: Aggregate(a.function.lower(), a.distinct, a.span) for a in node.aggregates}
        return grouped(builder, rows, [name for name, _ in node.keys], aggregates)

    def _unwound(self, node: n.Unwind, argument: Relation) -> Relation:
        builder = self._builder
        rows = self._with_subqueries(self.relation(node.input, argument), [node.source])
        source = self._expressions.term(node.source, rows.columns)

        def listed(one: Term) -> Term:
            if one.kind in ("ENCODED", "VECTOR"):
                raise refusal("UNWIND of a value that has no column of lists")
            return one if one.kind == "LIST" else when(one.present(), list_of([one]))

        items = only(distributed(listed, source), "LIST")
        pairs = s.function(lambda item, i: s.struct((item, s.cast(i, "BIGINT"))), 2)
        pair = s.call("unnest", s.call("list_transform", items.sql, pairs))
        rows = builder.closed(rows.with_columns({node.variable: Term("INTEGER", pair)}))
        pair = rows.columns[node.variable].sql
        rows = rows.with_columns({node.variable: NULL})
        rows = replace(rows, order=rows.order_before(((integer(s.field(pair, 1)), False),)))
        return builder.closed(rows.with_columns({node.variable: unpacked(s.field(pair, 0), items.items)}))

    def _united(self, node: n.Union, argument: Relation) -> Relation:
        parts = [self.relation(part, argument) for part in node.inputs]
        is_ordered = any(part.order for part in parts) or not self._builder.reads_files
        if not node.all:  # of 1 and 1.0, the earlier part's stays
            is_ordered |= any(common([p.columns[name] for p in parts]).has(is_mixed_number) for name in node.columns)
        aligned = []
        for i, part in enumerate(parts):
            keys = [(key if other is part else NULL, down) for other in parts for key, down in other.order]
            order = ((constant(i), False), *keys) if is_ordered else ()
            aligned.append(replace(part, columns={name: part.columns[name] for name in node.columns}, order=order))
        rows = self._builder.united(aligned)
        return rows if node.all else grouped(self._builder, rows, node.columns, {})

    # --- subqueries

    def _subquery(
        self, rows: Relation, plan: n.LogicalNode, guards: Sequence[e.Expr] = ()
    ) -> tuple[Relation, Relation, tuple[Term, ...], str]:
        """Return the outer rows, the inner rows, and the outer keys and the operator by which the domain is joined.

        ``guards`` hold for the outer rows that need the result. A subquery that may fail runs for no others.
        """
        builder, names = self._builder, argument_variables(plan)
        failing_before = len(builder.failing_columns)
        found = self._single_step(rows, plan, names) if names else self.relation(plan, Relation())
        # Without a domain the subquery also runs where no outer row needs it, so it must not fail there.
        is_always_needed = not (names or guards or rows.conditions) and rows.source is None
        if found is not None and (is_always_needed or len(builder.failing_columns) == failing_before):
            return rows, found, tuple(rows.columns[name] for name in names), "="
        if builder.dialect == "spark" and any(rows.columns[name].has(lambda t: t.summed) for name in names):
            raise refusal("On Spark, a subquery that reads a sum or mean of floats")
        builder.require_repeatable()
        keys = [Term("INTEGER", key) for name in names for key in equivalence_keys(rows.columns[name], exact=True)]
        keys = keys or [integer(1)]  # without arguments, the domain has one row if there is any outer row
        outer = len(rows.domain)
        rows = builder.closed(replace(rows, domain=(*rows.domain, *keys)), materialized=builder.dialect == "duckdb")
        failing_before = len(builder.failing_columns)
        found = self.relation(plan, self._domain(rows, names, outer))
        if guards and len(builder.failing_columns) > failing_before:
            guarded = builder.closed(self._selected(rows, guards))
            found = self.relation(plan, self._domain(guarded, names, outer))
        return replace(rows, domain=rows.domain[:outer]), found, rows.domain[outer:], "same"

    def _domain(self, rows: Relation, names: tuple[str, ...], outer: int) -> Relation:
        """Return the distinct arguments of closed rows, whose keys follow the first ``outer`` terms of their domain."""
        builder, keys = self._builder, rows.domain[outer:]
        by = [leaf.sql for term in (*keys, *(rows.columns[name] for name in names)) for leaf in term.leaves()]
        domain = Relation({name: builder.grouping_key(rows.columns[name]) for name in names}, rows.source, domain=keys)
        return builder.closed(domain, group=s.grouping(by)) if by else Relation(domain.columns)

    def _single_step(self, rows: Relation, plan: n.LogicalNode, names: tuple[str, ...]) -> Relation | None:
        """Return all matches of a subquery that is one relationship from its arguments, or None for any other."""
        match plan:
            case n.Projection(input, items, keep):
                found = self._single_step(rows, input, names)
                return found and self._projected(found, items, keep)
            case n.Match(n.Argument(), PatternGraph(relationships=(r,)) as graph) if r.length is None:
                if set(names) <= {r.source, r.target} and all(rows.columns[name].kind == "NODE" for name in names):
                    assumed = {name: rows.columns[name].labels for name in names}
                    found = Matcher(self._builder, Relation(), replace(graph, arguments=frozenset()), assumed).matched()
                    found = replace(found, domain=tuple(Term("INTEGER", found.columns[name].sql) for name in names))
                    return self._selected(found, graph.predicates) if len(graph.nodes) <= 2 else None
        return None

    def _with_subqueries(self, rows: Relation, expressions: Iterable[e.Expr]) -> Relation:
        """Add a column for each subquery in ``expressions`` whose arguments are columns."""
        builder = self._builder
        for subquery, guards in chain.from_iterable(map(guarded_subqueries, expressions)):
            if not rows.columns.keys() >= set(subquery.arguments) or subquery_column(subquery) in rows.columns:
                continue
            guards = [guard for guard in guards if rows.columns.keys() >= e.free_variables(guard)]  # not a loop's
            rows, found, keys, operator = self._subquery(rows, subquery.plan, guards)  # pyright: ignore[reportArgumentType]
            collects = subquery.kind is SubqueryKind.COLLECT
            item = found.columns[subquery.result or ""] if collects else boolean(True)
            found = builder.closed(replace(found, columns={"value": item}, order=found.order if collects else ()))
            found = grouped(builder, found, (), {"value": Aggregate("gather" if collects else "count")})
            value = found.columns["value"]
            value = replace(value, sql=s.coalesce(value.sql, s.cast(s.array(()) if collects else 0, sql_type(value))))
            if subquery.kind is SubqueryKind.EXISTS:
                value = boolean(s.op(value.sql, ">", 0))
            rows = rows.joined(found, _same(keys, found, operator), "LEFT")
            rows = rows.with_columns({subquery_column(subquery): value})
        return rows

    # --- vector search

    def _searched(self, node: n.Search | n.SearchAmong, argument: Relation) -> Relation:
        builder, ranking = self._builder, node.ranking
        if ranking.fusion or ranking.parts or ranking.limit is None:
            raise refusal("A SEARCH with several indexes, a weight or PARTS")
        arm = ranking.arms[0]
        limit = NULL if e.free_variables(ranking.limit) else self._expressions.term(ranking.limit, {})
        if type(limit.value) is not int or not 0 <= limit.value <= KNN_K_MAX:
            raise refusal(f"A SEARCH whose LIMIT is not a constant from 0 to {KNN_K_MAX}")
        index, rows, reads = arm.index, self.relation(node.input, argument), e.free_variables(arm.query)
        is_single = rows.source is None
        if isinstance(node, n.Search):
            element, reads = e.Variable(node.variable), reads | e.free_variables(node.predicate) - {node.variable}
            if index.element is Element.NODE:
                graph = PatternGraph((PatternNode(node.variable, index.labels),), ())
            else:
                ends = tuple(PatternNode(f" {end} {node.variable}") for end in ("start", "end"))
                step = PatternRelationship(node.variable, ends[0].variable, ends[1].variable, index.labels)
                graph = PatternGraph(ends, (step,))
            rows = replace(rows, order=rows.order_before(((NULL, False),)))
            rows = self._selected(Matcher(builder, rows, graph, {}).matched(), [node.predicate])
        else:
            element, label = node.element, e.LabelTest(e.LabelOperator.NAME, index.labels[0])
            rows = replace(self._selected(rows, [e.HasLabels(element, label)]), order=())
        rows = self._with_subqueries(rows, [arm.query])
        hit, query = (self._expressions.term(x, rows.columns) for x in (element, arm.query))
        options = dict(index.options)
        stored = applied("property", hit, constant(index.keys[0]))
        score = search_score(options["similarity"], options["dimensions"], stored, query)
        name = ranking.score or " score"
        rows = builder.closed(rows.with_columns({name: score, " hit": applied("id", hit)}))
        best = ((rows.columns[name], True), (rows.columns[" hit"], False))
        rows = rows.filtered(rows.columns[name].present())
        if is_single and isinstance(node, n.Search):
            return self._cut(replace(rows, order=best), 0, limit.value)
        within = [key for read in sorted(reads) for key in equivalence_keys(rows.columns[read], exact=True)]
        rows = builder.ranked(replace(rows, order=rows.order + best), " row", within, best, "dense_rank")
        return rows.filtered(s.op(rows.columns[" row"].sql, "<=", limit.value))
