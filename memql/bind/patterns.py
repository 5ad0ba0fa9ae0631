"""Bind the patterns in MATCH clauses and expressions to pattern graphs."""

from __future__ import annotations

from collections.abc import Callable

from msgspec import Struct, field, structs
from msgspec.structs import replace

from memoradb.core.errors import QueryTooComplex, SemanticError, VariableAlreadyBound
from memoradb.core.limits import MATCH_RELATIONSHIPS_MAX, STATEMENT_RELATIONSHIPS_MAX
from memoradb.storage.view import Direction

from ..plan import expr as b
from ..plan import nodes
from ..plan.failure import cannot_fail, without_errors
from ..plan.nodes import LogicalNode, SearchedPath
from ..plan.pattern import Length, PatternGraph, PatternNode, PatternRelationship
from ..plan.properties import (
    argument_variables,
    asserts,
    before_assertion,
    expressions_of,
    graph_variables,
    output_columns,
)
from ..plan.transform import filtered, map_children
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..syntax.ast_expr import QuantifierKind, SubqueryKind
from ..types import Type
from .expressions import Bound, ExpressionBinder
from .labels import plain_labels, plain_types
from .scope import BoundVariable, Names, Scope, type_conflict
from .search_order import SearchOrder, disjoint
from .searched_paths import SearchBinder, is_selective, leaves, length_of, needs_search, parameter_as_map
from .shortest import ShortestSearch, with_searches


def _check_size(patterns: tuple[p.PathPattern, ...], before: int) -> int:
    """Count relationships and lone nodes and enforce their limits; ``before`` is the statement's count so far."""
    count = 0
    for pattern in patterns:
        for element in leaves(pattern.elements):
            if isinstance(element, p.RelationshipPattern) or len(pattern.elements) == 1:
                count += 1
                if count > MATCH_RELATIONSHIPS_MAX:
                    raise QueryTooComplex(
                        f"One MATCH has at most {MATCH_RELATIONSHIPS_MAX} relationships and lone nodes.",
                        limit="MATCH_RELATIONSHIPS_MAX",
                        value=MATCH_RELATIONSHIPS_MAX,
                        span=element.span,
                        hint="Variable length, -[:T*1..500]->, follows long chains; WITH divides a statement.",
                    )
                if before + count > STATEMENT_RELATIONSHIPS_MAX:
                    raise QueryTooComplex(
                        f"All MATCH clauses of a statement have at most {STATEMENT_RELATIONSHIPS_MAX} relationships.",
                        limit="STATEMENT_RELATIONSHIPS_MAX",
                        value=STATEMENT_RELATIONSHIPS_MAX,
                        span=element.span,
                        hint="Variable length, -[:T*1..500]->, follows long chains; or ask with several statements.",
                    )
    return count


_NO_NEW_NAMES = "A pattern as a condition brings no new names: leave the name out, or write EXISTS { ... }."


class GraphBuilder(Struct):
    """Accumulates a pattern graph. ``declared`` holds the variables that this MATCH introduces."""

    nodes: dict[str, PatternNode] = field(default_factory=dict)
    relationships: list[PatternRelationship] = field(default_factory=list)
    predicates: list[b.Expr] = field(default_factory=list)
    paths: list[tuple[str, b.PathOf]] = field(default_factory=list)
    arguments: set[str] = field(default_factory=set)
    declared: dict[str, BoundVariable] = field(default_factory=dict)
    written: set[str] = field(default_factory=set)
    """Relationship variables used in this MATCH; each may appear only once."""
    searches: list[SearchedPath] = field(default_factory=list)
    """The patterns that are not part of the graph."""
    repeatable: bool = False
    shortest: list[ShortestSearch] = field(default_factory=list)
    """The search that each shortest path of the graph needs if it has conditions."""

    def planned(self, where: b.Expr | None, match: Callable[[GraphBuilder, b.Expr | None], LogicalNode]) -> LogicalNode:
        """Plan the MATCH with ``match``. Assertions and the shortest paths that have conditions follow it."""
        inline = [term for term in self.predicates if asserts(term)]
        before, after = before_assertion((*inline, *b.conjuncts(where)))
        if after and not self.shortest:  # a condition after the assertion would decide which path is the shortest
            rest = replace(self, predicates=[term for term in self.predicates if not asserts(term)])
            return nodes.Selection(match(rest, b.conjunction(before) if before else None), b.conjunction(after))
        terms = (*self.predicates, *b.conjuncts(where))
        searches = [search for search in self.shortest if search.is_needed(terms)]
        if not searches:
            return match(self, where)
        late = frozenset[str]().union(*(search.variables for search in searches))
        rest = replace(
            self,
            relationships=[r for r in self.relationships if r.variable not in late],
            predicates=[without_errors(term) for term in self.predicates if not b.free_variables(term) & late],
            paths=[(name, path) for name, path in self.paths if name not in late],
        )
        early = tuple(without_errors(term) for term in b.conjuncts(where) if not b.free_variables(term) & late)
        inside = [r.hop_predicate for r in self.relationships if r.hop_predicate is not None]
        inside += [condition for path in self.searches for condition in expressions_of(path)]
        plan = match(rest, b.conjunction(early) if early else None)
        plan = with_searches(plan, searches, [term for term in terms if b.free_variables(term) & late], inside)
        return filtered(plan, [term for term in terms if not b.free_variables(term) & late and not cannot_fail(term)])

    def searched(self, plan: LogicalNode, where: b.Expr | None) -> LogicalNode:
        """Extend ``plan`` by a MATCH that has ``searches``."""
        graph = self.graph()
        made = graph_variables(graph).union((name for name, _ in self.paths), *(s.variables for s in self.searches))
        order = SearchOrder(plan, set(made - self.arguments), (*self.predicates, *b.conjuncts(where)))
        return order.planned(graph, self.paths, self.searches)

    def graph(self) -> PatternGraph:
        """Build the graph. All relationships except those of shortest paths form one uniqueness group."""
        group = frozenset(r.variable for r in self.relationships if r.shortest is None)
        return PatternGraph(
            tuple(self.nodes.values()),
            tuple(self.relationships),
            tuple(self.predicates),
            frozenset(self.arguments),
            (group,) if len(group) > 1 and not self.repeatable else (),
        )


class PatternBinder:
    """Binds the patterns of one statement."""

    def __init__(self, expressions: ExpressionBinder, names: Names) -> None:
        self._expressions = expressions
        self._names = names
        self._relationships = 0

    def bind_all(
        self, patterns: tuple[p.PathPattern, ...], scope: Scope, fixed: bool = False, mode: p.MatchMode | None = None
    ) -> GraphBuilder:
        """Bind the patterns of one MATCH and add their variables to ``scope``; ``fixed`` forbids new variables."""
        self._relationships += _check_size(patterns, self._relationships)
        builder = GraphBuilder(repeatable=mode is p.MatchMode.REPEATABLE_ELEMENTS)
        searched: list[p.PathPattern] = []
        later: list[tuple[e.Expression | e.MapLiteral, str, bool]] = []
        for pattern in patterns:
            if needs_search(pattern, builder.repeatable, builder.written):
                searched.append(pattern)
            else:
                self._path(pattern, scope, builder, later, fixed)
        if searched:
            self._searches(searched, scope, builder, fixed)
        for pattern in patterns:
            self._expressions.uses.note_patterns(pattern.elements, builder.declared)
        # Bound last, because inline maps and WHERE may refer to any variable of the MATCH.
        for source, column, is_map in later:
            if is_map:
                assert isinstance(source, e.MapLiteral)
                for key, value in source.entries:
                    bound, _ = self._expressions.bind(value, scope)
                    builder.predicates.append(b.Call("=", (b.Property(b.Variable(column), key), bound), source.span))
            else:
                builder.predicates.extend(b.conjuncts(self._expressions.predicate(source, scope)))
        return builder

    def _searches(self, patterns: list[p.PathPattern], scope: Scope, builder: GraphBuilder, fixed: bool) -> None:
        outer = set(scope.columns()) - {variable.column for variable in builder.declared.values()}
        for pattern in sorted(patterns, key=is_selective):
            for element in leaves(pattern.elements) if fixed else ():
                if element.variable is not None:
                    scope.need(element.variable.name, element.variable.span, _NO_NEW_NAMES)
            path = SearchBinder(self._expressions, self._names, scope, builder.declared).bind(
                pattern, builder.repeatable
            )
            builder.searches.append(path)
            builder.arguments |= outer & set(path.ends).union(*map(b.free_variables, expressions_of(path)))
        if not builder.repeatable:
            builder.predicates += disjoint(builder.graph(), builder.searches, self._names.fresh("r"))

    # --- elements

    def _path(
        self,
        pattern: p.PathPattern,
        scope: Scope,
        builder: GraphBuilder,
        later: list[tuple[e.Expression | e.MapLiteral, str, bool]],
        fixed: bool,
    ) -> None:
        shortest = None
        if pattern.selector is not None:
            kinds = {p.SelectorKind.SHORTEST_PATH: "one", p.SelectorKind.ALL_SHORTEST_PATHS: "all"}
            shortest = kinds.get(pattern.selector.kind)
        if pattern.variable is not None and scope.get(pattern.variable.name) is not None:
            raise VariableAlreadyBound(
                f"`{pattern.variable.name}` is bound already: a path needs a name of its own.",
                span=pattern.variable.span,
            )
        columns: list[str] = []
        previous: str | None = None
        waiting: p.RelationshipPattern | None = None
        for element in pattern.elements:
            match element:
                case p.NodePattern():
                    column = self.node(element, scope, builder, later, fixed)
                    if waiting is not None:
                        assert previous is not None
                        relationship = self._relationship(
                            waiting, previous, column, scope, builder, later, fixed, shortest
                        )
                        columns.append(relationship)
                        waiting = None
                    columns.append(column)
                    previous = column
                case p.RelationshipPattern():
                    waiting = element
                case p.QuantifiedPath():
                    raise SemanticError(
                        "shortestPath() takes a pattern of one relationship.",
                        span=element.span,
                        hint="ANY SHORTEST takes any pattern.",
                    )
        if shortest is not None and len(columns) != 3:
            raise SemanticError("shortestPath() takes a pattern of one relationship.", span=pattern.span)
        if pattern.variable is not None:
            if scope.get(pattern.variable.name) is not None:
                raise VariableAlreadyBound(
                    f"`{pattern.variable.name}` names the path and a part of it.", span=pattern.variable.span
                )
            column = self._names.user(pattern.variable.name)
            variable = BoundVariable(column, Type.PATH)
            scope.add(pattern.variable.name, variable)
            builder.declared[pattern.variable.name] = variable
            builder.paths.append((column, b.PathOf(tuple(columns))))
        if shortest is not None and columns[1] not in builder.arguments:
            path = self._names.fresh("path") if pattern.variable is None else builder.paths[-1][0]
            builder.shortest.append(ShortestSearch(builder.relationships[-1], path, self._names.fresh))
            if (length := builder.relationships[-1].length) and length.low:  # unlike a selector, it finds no cycle
                builder.predicates.append(b.Call("<>", (b.Variable(columns[0]), b.Variable(columns[2]))))

    def node(
        self,
        pattern: p.NodePattern,
        scope: Scope,
        builder: GraphBuilder,
        later: list[tuple[e.Expression | e.MapLiteral, str, bool]],
        fixed: bool = False,
    ) -> str:
        """Add a node pattern to ``builder`` and return its column."""
        column = self._node_column(pattern.variable, scope, builder, fixed)
        labels, test = plain_labels(pattern.labels)
        known = builder.nodes.get(column)
        together = tuple(dict.fromkeys((known.labels if known else ()) + labels))
        builder.nodes[column] = PatternNode(column, together)
        if test is not None:
            builder.predicates.append(self._expressions.has_labels(column, test, scope))
        self._properties(pattern.properties, column, later)
        if pattern.where is not None:
            later.append((pattern.where, column, False))
        return column

    def _node_column(self, name: e.Variable | None, scope: Scope, builder: GraphBuilder, fixed: bool) -> str:
        if name is None:
            return self._names.fresh("n")
        known = scope.get(name.name)
        if known is not None:
            if not known.type & Type.NODE and known.type != Type.NULL:
                raise type_conflict(name.name, name.span, known.type, "a node")
            if name.name not in builder.declared:
                builder.arguments.add(known.column)
            return known.column
        if fixed:
            scope.need(name.name, name.span, _NO_NEW_NAMES)
        variable = BoundVariable(self._names.user(name.name), Type.NODE)
        scope.add(name.name, variable)
        builder.declared[name.name] = variable
        return variable.column

    def _properties(
        self,
        properties: e.MapLiteral | e.Parameter | None,
        column: str,
        later: list[tuple[e.Expression | e.MapLiteral, str, bool]],
    ) -> None:
        if properties is None:
            return
        if isinstance(properties, e.Parameter):
            raise parameter_as_map(properties)
        later.append((properties, column, True))

    def _relationship(
        self,
        pattern: p.RelationshipPattern,
        left: str,
        right: str,
        scope: Scope,
        builder: GraphBuilder,
        later: list[tuple[e.Expression | e.MapLiteral, str, bool]],
        fixed: bool,
        shortest: str | None,
    ) -> str:
        length = length_of(pattern)
        if length is None and shortest is not None:
            length = Length(1, 1)
        is_list = length is not None
        column = self._relationship_column(pattern.variable, is_list, scope, builder, fixed)
        types, test = plain_types(pattern.types)
        source, target = (right, left) if pattern.arrow is p.Arrow.LEFT else (left, right)
        direction = Direction.BOTH if pattern.arrow is p.Arrow.BOTH else Direction.OUT
        hop_variable, hop_predicate = None, None
        if length is not None:
            hop_variable = self._names.fresh("hop")
            hop_predicate = self._hop_predicate(pattern, test, hop_variable, scope)
            if column in builder.arguments and length.low == 0:
                # An empty list has no ends to start from. Search instead, along the relationships of the list.
                given, column = b.Variable(column), self._names.fresh("r")
                builder.predicates.append(b.Call("=", (b.Variable(column), given)))
                hop_predicate = b.conjunction(
                    (b.Call("IN", (b.Variable(hop_variable), given)), *b.conjuncts(hop_predicate))
                )
            elif column in builder.arguments and hop_predicate is not None:
                builder.predicates.append(
                    b.Quantifier(QuantifierKind.ALL, hop_variable, b.Variable(column), hop_predicate)
                )
                hop_predicate = None
        else:
            if test is not None:
                builder.predicates.append(self._expressions.has_labels(column, test, scope))
            self._properties(pattern.properties, column, later)
            if pattern.where is not None:
                later.append((pattern.where, column, False))
        builder.relationships.append(
            PatternRelationship(
                column,
                source,
                target,
                types,
                direction,
                length,
                hop_variable,
                hop_predicate,
                shortest,
                pattern.arrow is p.Arrow.LEFT,
            )
        )
        return column

    def _hop_predicate(
        self, pattern: p.RelationshipPattern, test: p.LabelExpression | None, hop: str, scope: Scope
    ) -> b.Expr | None:
        terms: list[b.Expr] = []
        if test is not None:
            terms.append(self._expressions.has_labels(hop, test, scope))
        if isinstance(pattern.properties, e.Parameter):
            self._properties(pattern.properties, hop, [])
        elif pattern.properties is not None:
            for key, value in pattern.properties.entries:
                bound, _ = self._expressions.bind(value, scope)
                terms.append(b.Call("=", (b.Property(b.Variable(hop), key), bound)))
        if pattern.where is not None:
            inner = Scope(scope)
            if pattern.variable is not None:
                inner.add(pattern.variable.name, BoundVariable(hop, Type.RELATIONSHIP))
            terms.extend(b.conjuncts(self._expressions.predicate(pattern.where, inner)))
        return b.conjunction(tuple(terms)) if terms else None

    def _relationship_column(
        self, name: e.Variable | None, is_list: bool, scope: Scope, builder: GraphBuilder, fixed: bool
    ) -> str:
        if name is None:
            return self._names.fresh("r")
        if name.name in builder.written:
            raise SemanticError(
                f"`{name.name}` stands for two relationships of one MATCH, which are never the same.",
                span=name.span,
                detail="RelationshipUniquenessViolation",
            )
        builder.written.add(name.name)
        known = scope.get(name.name)
        if known is not None:
            wanted = Type.LIST if is_list else Type.RELATIONSHIP
            if not known.type & wanted:
                raise type_conflict(name.name, name.span, known.type, "relationships" if is_list else "a relationship")
            if name.name in builder.declared:
                raise VariableAlreadyBound(
                    f"`{name.name}` is bound already: a path, or a relationship of this MATCH.", span=name.span
                )
            builder.arguments.add(known.column)
            return known.column
        if fixed:
            scope.need(name.name, name.span, _NO_NEW_NAMES)
        kind = Type.LIST if is_list else Type.RELATIONSHIP
        variable = BoundVariable(self._names.user(name.name), kind, is_list)
        scope.add(name.name, variable)
        builder.declared[name.name] = variable
        return variable.column

    # --- patterns in expressions

    def matched(self, builder: GraphBuilder, outer: Scope, extra: b.Expr | None = None) -> nodes.LogicalNode:
        """Build a subplan that matches the pattern, projects its named paths and filters by ``extra``."""
        made = {v.column for v in builder.declared.values()} | set(builder.nodes)
        made |= {r.variable for r in builder.relationships}
        reads: set[str] = set(builder.arguments)
        for predicate in builder.predicates:
            reads |= b.free_variables(predicate)
        for relationship in builder.relationships:
            reads |= relationship.hop_reads
        if extra is not None:
            reads |= b.free_variables(extra)
        made = made.union(*(path.variables for path in builder.searches)) - builder.arguments
        needed = tuple(sorted(reads - made))

        def match(part: GraphBuilder, where: b.Expr | None) -> LogicalNode:
            if part.searches:
                return part.searched(nodes.Argument(needed), where)
            plan: LogicalNode = nodes.Match(nodes.Argument(needed), part.graph())
            if part.paths:
                plan = nodes.Projection(plan, tuple(part.paths), True)
            return plan if where is None else nodes.Selection(plan, where)

        return builder.planned(extra, match)

    def exists(self, pattern: p.PathPattern, scope: Scope) -> b.Expr:
        """Bind a pattern predicate as an EXISTS subquery; it may not introduce variables."""
        builder = self.bind_all((pattern,), Scope(scope), fixed=True)
        plan = self.matched(builder, scope)
        return b.Subquery(SubqueryKind.EXISTS, plan, argument_variables(plan))

    def comprehension(self, expr: e.PatternComprehension, scope: Scope) -> Bound:
        """Bind ``[(a)-->(b) WHERE p | x]`` as a COLLECT subquery."""
        inner = Scope(scope)
        builder = self.bind_all((expr.pattern,), inner)
        test = None if expr.predicate is None else self._expressions.predicate(expr.predicate, inner)
        projection, _ = self._expressions.bind(expr.projection, inner)
        result = self._names.fresh("result")
        matched = self.matched(builder, scope, test)
        missing = b.free_variables(projection) - output_columns(matched)
        if missing:
            matched = with_arguments(matched, missing)
        plan = nodes.Projection(matched, ((result, projection),))
        return b.Subquery(SubqueryKind.COLLECT, plan, argument_variables(plan), result), Type.LIST

    def shortest_expression(self, pattern: p.PathPattern, scope: Scope) -> Bound:
        """Bind ``shortestPath(...)`` (a path or null) or ``allShortestPaths(...)`` (a list) as an expression."""
        assert pattern.selector is not None
        named = structs.replace(pattern, variable=e.Variable(self._names.fresh("path"), span=pattern.span))
        builder = self.bind_all((named,), Scope(scope), fixed=True)
        (_, path), result = builder.paths.pop(), self._names.fresh("path")
        plan = nodes.Projection(self.matched(builder, scope), ((result, path),))
        found = b.Subquery(SubqueryKind.COLLECT, plan, argument_variables(plan), result)
        if pattern.selector.kind is p.SelectorKind.ALL_SHORTEST_PATHS:
            return found, Type.LIST
        return b.Call("head", (found,)), Type.PATH | Type.NULL


def with_arguments(plan: nodes.LogicalNode, columns: frozenset[str]) -> nodes.LogicalNode:
    """Return ``plan`` with ``columns`` added to its Argument."""
    if isinstance(plan, nodes.Argument):
        return nodes.Argument(tuple(dict.fromkeys((*plan.variables, *sorted(columns)))))
    if isinstance(plan, nodes.Apply):
        return replace(plan, outer=with_arguments(plan.outer, columns))
    return map_children(plan, lambda child: with_arguments(child, columns))
