"""Bind the path patterns that a pattern graph cannot express: those with a selector, a mode or parentheses."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from memoradb.core.errors import SemanticError, VariableAlreadyBound
from memoradb.storage.view import Direction

from ..plan import expr as b
from ..plan.nodes import PathHop, PathStep, SearchedPath
from ..plan.pattern import Length
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..types import Type
from .expressions import ExpressionBinder
from .labels import plain_types
from .scope import BoundVariable, Names, Scope, type_conflict

_FUNCTIONS = (p.SelectorKind.SHORTEST_PATH, p.SelectorKind.ALL_SHORTEST_PATHS)
_GROUPS = (p.SelectorKind.ALL_SHORTEST, p.SelectorKind.SHORTEST_GROUPS)
_DIRECTIONS = {p.Arrow.RIGHT: Direction.OUT, p.Arrow.LEFT: Direction.IN, p.Arrow.BOTH: Direction.BOTH}


def is_selective(pattern: p.PathPattern) -> bool:
    """Return whether the pattern has a GQL selector other than ALL."""
    return pattern.selector is not None and pattern.selector.kind not in (*_FUNCTIONS, p.SelectorKind.ALL)


def needs_search(pattern: p.PathPattern, repeatable: bool, written: set[str]) -> bool:
    """Return whether a pattern graph cannot express the pattern. ``written``: the graph's relationship variables."""
    if pattern.selector is not None and pattern.selector.kind is not p.SelectorKind.ALL:
        return is_selective(pattern)
    if p.QuantifiedPath in map(type, pattern.elements):
        return True
    if pattern.mode is not None and pattern.mode is not p.PathMode.WALK:
        return repeatable or pattern.mode is not p.PathMode.TRAIL
    if not repeatable:
        return False
    hops = [x for x in pattern.elements if isinstance(x, p.RelationshipPattern)]
    names = [hop.variable.name for hop in hops if hop.variable is not None]
    return any(map(length_of, hops)) or len(set(names) - written) < len(names)


def leaves(elements: tuple[p.PathElement, ...]) -> Iterator[p.NodePattern | p.RelationshipPattern]:
    """Yield the nodes and relationships, including those in parentheses."""
    for element in elements:
        if isinstance(element, p.QuantifiedPath):
            yield from leaves(element.elements)
        else:
            yield element


def length_of(pattern: p.RelationshipPattern) -> Length | None:
    """Return the bounds of a variable-length or quantified relationship."""
    if pattern.length is None:
        return None if pattern.quantifier is None else _repetitions(pattern.quantifier)
    if pattern.quantifier is not None:
        raise SemanticError("A relationship has a variable length or a quantifier, not both.", span=pattern.span)
    return Length(1 if pattern.length.low is None else pattern.length.low, pattern.length.high)


def _repetitions(quantifier: p.Range) -> Length:
    low = quantifier.low or 0
    if quantifier.high is not None and quantifier.high < low:
        raise SemanticError("A quantifier's lower bound must not exceed its upper bound.", span=quantifier.span)
    return Length(low, quantifier.high)


def parameter_as_map(properties: e.Parameter) -> SemanticError:
    """Build the error for ``MATCH (n $map)``."""
    return SemanticError(
        "A parameter cannot be the property map of a pattern in MATCH.",
        span=properties.span,
        hint=f"Name its keys: {{key: ${properties.name}.key}}.",
        detail="InvalidParameterUse",
    )


class SearchBinder:
    """Binds one path pattern, and adds its new variables to ``scope`` and ``declared``."""

    def __init__(
        self, expressions: ExpressionBinder, names: Names, scope: Scope, declared: dict[str, BoundVariable]
    ) -> None:
        self._expressions, self._names, self._scope, self._declared = expressions, names, scope, declared
        self._beside = frozenset(declared)
        """The variables of the other patterns in this MATCH."""
        self._parts: list[p.PathElement] = []
        self._wheres: list[e.Expression] = []

    def bind(self, pattern: p.PathPattern, repeatable: bool) -> SearchedPath:
        """Return the path, with all conditions outside of quantified steps in its ``predicate``."""
        self._flatten(pattern.elements)
        self._pad()
        steps: list[PathStep] = []
        scopes: list[Scope] = []
        for i, part in enumerate(self._parts):
            scopes.append(Scope(self._scope))
            if isinstance(part, p.QuantifiedPath):
                steps.append(self._quantified(part, scopes[-1]))
                continue
            column = self._single(part, i in (0, len(self._parts) - 1), is_selective(pattern), steps)
            is_node = isinstance(part, p.NodePattern)
            steps.append(PathStep((column,)) if is_node else PathStep((), (_hop(part, column),)))
        name = pattern.variable
        variable = self._names.fresh("path") if name is None else self._declare(name, Type.PATH)
        terms: list[b.Expr] = []
        for i, (part, step, scope) in enumerate(zip(self._parts, steps, scopes, strict=True)):
            if isinstance(part, p.QuantifiedPath):
                steps[i] = replace(step, predicate=b.conjunction(tuple(self._each_time(part, step, scope))))
            elif step.hops:
                terms += self._conditions(part, step.hops[0].variable, scope)
                ends = steps[i - 1].nodes + steps[i + 1].nodes
                steps[i] = replace(step, nodes=ends)
            else:
                terms += self._conditions(part, step.nodes[0], scope)
        for where in self._wheres:
            terms += b.conjuncts(self._expressions.predicate(where, self._scope))
        mode = pattern.mode or p.PathMode.WALK
        path = SearchedPath(
            variable,
            tuple(steps),
            b.conjunction(tuple(terms)),
            mode,
            not repeatable or mode is p.PathMode.TRAIL,
            self._count(pattern),
            pattern.selector is not None and pattern.selector.kind in _GROUPS,
        )
        _check(path, pattern)
        return path

    def _count(self, pattern: p.PathPattern) -> b.Expr | None:
        if pattern.selector is None or not is_selective(pattern):
            return None
        count = pattern.selector.count
        if isinstance(count, e.Parameter):
            return self._expressions.bind(count, self._scope)[0]
        if count == 0:
            raise SemanticError("The count of a path selector is an integer of 1 or more.", span=pattern.selector.span)
        return b.Literal(count or 1)

    def _flatten(self, elements: tuple[p.PathElement, ...]) -> None:
        """Remove plain parentheses, turn each repetition into a quantified path, and put nodes between the parts."""
        for element in elements:
            if isinstance(element, p.QuantifiedPath) and element.quantifier is None:
                self._flatten(element.elements)
                self._wheres += [] if element.where is None else [element.where]
                continue
            if isinstance(element, p.RelationshipPattern) and (length := length_of(element)):
                once = (p.NodePattern(), replace(element, length=None, quantifier=None), p.NodePattern())
                element = p.QuantifiedPath(once, None, p.Range(length.low, length.high), span=element.span)
            elif isinstance(element, p.QuantifiedPath) and element.quantifier is not None:
                _repetitions(element.quantifier)
            if not isinstance(element, p.NodePattern):
                self._pad()
            self._parts.append(element)

    def _pad(self) -> None:
        if not self._parts or not isinstance(self._parts[-1], p.NodePattern):
            self._parts.append(p.NodePattern())

    def _declare(self, name: e.Variable, kind: Type, of_relationships: bool = False) -> str:
        if self._scope.get(name.name) is not None:
            raise VariableAlreadyBound(
                f"`{name.name}` is bound already: a path or a quantified element needs a name of its own.",
                span=name.span,
            )
        variable = self._declared[name.name] = BoundVariable(self._names.user(name.name), kind, of_relationships)
        self._scope.add(name.name, variable)
        return variable.column

    def _single(
        self, element: p.NodePattern | p.RelationshipPattern, is_end: bool, selective: bool, before: list[PathStep]
    ) -> str:
        """Return the column of an unquantified element. Inside the path, a known variable gets a second column."""
        name = element.variable
        if name is None:
            return self._fresh(element)
        known = self._scope.get(name.name)
        if known is None:
            return self._declare(name, _type(element))
        if is_end and not any(known.column in step.variables for step in before[1:]):
            return known.column
        ends = [end.variable.name for end in leaves((self._parts[0], self._parts[-1])) if end.variable is not None]
        if selective and name.name in self._beside and name.name not in ends:
            raise SemanticError(
                f"A path with a selector shares only its endpoints with its MATCH's other patterns, not `{name.name}`.",
                span=name.span,
                hint="Put the patterns into separate MATCH clauses.",
            )
        return self._fresh(element)

    def _fresh(self, element: p.PathElement) -> str:
        return self._names.fresh("n" if isinstance(element, p.NodePattern) else "r")

    def _quantified(self, part: p.QuantifiedPath, inner: Scope) -> PathStep:
        """Declare the variables of a quantified path: as elements in ``inner``, and as lists outside."""
        assert part.quantifier is not None
        nodes: list[str] = []
        hops: list[PathHop] = []
        own: set[str] = set()
        for element in part.elements:
            is_hop = isinstance(element, p.RelationshipPattern)
            if isinstance(element, p.QuantifiedPath) or (is_hop and length_of(element)):
                raise SemanticError("A quantified path holds only nodes and single relationships.", span=element.span)
            name = element.variable
            if name is None or name.name in own:
                column = self._fresh(element)
            else:
                column = self._declare(name, Type.LIST, is_hop)
                inner.add(name.name, BoundVariable(column, _type(element)))
                own.add(name.name)
            if is_hop:
                hops.append(_hop(element, column))
            else:
                nodes.append(column)
        if not hops:
            raise SemanticError("A quantified path needs a relationship.", span=part.span)
        return PathStep(tuple(nodes), tuple(hops), Length(part.quantifier.low or 0, part.quantifier.high))

    def _each_time(self, part: p.QuantifiedPath, step: PathStep, scope: Scope) -> Iterator[b.Expr]:
        for i, element in enumerate(leaves(part.elements)):
            yield from self._conditions(element, step.hops[i // 2].variable if i % 2 else step.nodes[i // 2], scope)
        if part.where is not None:
            yield from b.conjuncts(self._expressions.predicate(part.where, scope))

    def _conditions(
        self, element: p.NodePattern | p.RelationshipPattern, column: str, scope: Scope
    ) -> Iterator[b.Expr]:
        subject, kind = b.Variable(column), _type(element)
        if (name := element.variable) is not None:
            known = scope.need(name.name, name.span)
            if not known.type & kind and known.type != Type.NULL:
                raise type_conflict(
                    name.name, name.span, known.type, "a node" if kind is Type.NODE else "a relationship"
                )
            if known.column != column:
                yield b.Call("=", (subject, b.Variable(known.column)))
        labels = element.labels if isinstance(element, p.NodePattern) else element.types
        if labels is not None and (isinstance(element, p.NodePattern) or not _hop(element, column).types):
            yield self._expressions.has_labels(column, labels, scope)
        if isinstance(element.properties, e.Parameter):
            raise parameter_as_map(element.properties)
        for key, value in element.properties.entries if element.properties else ():
            yield b.Call("=", (b.Property(subject, key), self._expressions.bind(value, scope)[0]), element.span)
        if element.where is not None:
            yield from b.conjuncts(self._expressions.predicate(element.where, scope))


def _type(element: p.PathElement) -> Type:
    return Type.NODE if isinstance(element, p.NodePattern) else Type.RELATIONSHIP


def _hop(element: p.RelationshipPattern, column: str) -> PathHop:
    types, test = plain_types(element.types)
    return PathHop(column, types if test is None else (), _DIRECTIONS[element.arrow])


def _check(path: SearchedPath, pattern: p.PathPattern) -> None:
    """Reject conditions that a repetition cannot evaluate, and searches that might never end."""
    inner = path.variables - set(path.ends)
    if any(b.free_variables(step.predicate) & inner - step.variables for step in path.steps):
        raise SemanticError(
            "A condition in a quantified part cannot read the other parts of its path, except for its endpoints.",
            span=pattern.span,
            hint="Put the whole path in parentheses, and test the lists there: ((a)-[r]->+(b) WHERE all(x IN r ...)).",
        )
    if (
        path.trail
        or path.mode is not p.PathMode.WALK
        or all(not s.length or s.length.high is not None for s in path.steps)
    ):
        return
    reads = (b.free_variables(term) & path.variables for term in b.conjuncts(path.predicate))
    if path.count is None or any(read & inner and path.step_with(read) is None for read in reads):
        raise SemanticError(
            "With REPEATABLE ELEMENTS, this pattern may have infinitely many paths to try.",
            span=pattern.span,
            hint="Give each quantifier an upper bound, {1,5}, or the path a mode: TRAIL, ACYCLIC or SIMPLE.",
        )
