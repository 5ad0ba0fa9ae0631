"""Matches patterns by exhaustive backtracking.

A MATCH binds its patterns element by element and uses no relationship twice. Property maps and inline WHERE predicates
are tested only on complete matches, since they may refer to any variable of the pattern. A selector lists all paths of
its pattern, groups them by their ends and sorts each group by length. The shortest-path functions choose among
complete matches, after WHERE.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.semantics import equals, type_name
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax import ast_pattern as p

from .expressions import labels_hold
from .run import Row, Run, read


class _State(Struct, frozen=True):
    """A partial match: the bindings, the relationships used, and the elements with deferred predicates."""

    row: Row
    used: frozenset[int] = frozenset()
    waiting: tuple[tuple[p.PathElement, Value, Row], ...] = ()
    """Each element with its value and the variables of its repetition, if it is in a quantified path."""
    repeatable: bool = False
    mode: p.PathMode | None = None
    trails: tuple[_Trail, ...] = ()
    """The paths of the finished patterns, which identify the match, except for ``candidates``."""
    candidates: tuple[_Trail, ...] = ()
    """The paths of shortestPath() and allShortestPaths(), which have yet to be compared with the others."""

    def bound(self, name: str, value: Value) -> _State:
        return replace(self, row={**self.row, name: value})


class _Trail(Struct, frozen=True):
    """The ids of the nodes and relationships matched so far by one path pattern."""

    nodes: tuple[int, ...]
    relationships: tuple[int, ...] = ()

    def longer(self, relationship: int, node: int) -> _Trail:
        return _Trail((*self.nodes, node), (*self.relationships, relationship))

    def suits(self, mode: p.PathMode | None) -> bool:
        match mode:
            case p.PathMode.TRAIL:
                parts = [self.relationships]
            case p.PathMode.ACYCLIC:
                parts = [self.nodes]
            case p.PathMode.SIMPLE:
                parts = [self.nodes[1:], self.nodes[:-1]]
            case _:
                parts = []
        return all(len(set(part)) == len(part) for part in parts)


FUNCTIONS = (p.SelectorKind.SHORTEST_PATH, p.SelectorKind.ALL_SHORTEST_PATHS)


def _selects(pattern: p.PathPattern) -> bool:
    return pattern.selector is not None and pattern.selector.kind not in (p.SelectorKind.ALL, *FUNCTIONS)


def variables_of(patterns: tuple[p.PathPattern, ...]) -> list[str]:
    """Return the names of all path, node and relationship variables in the patterns."""
    found: dict[str, None] = {}
    for pattern in patterns:
        for element in pattern.elements:
            if isinstance(element, p.QuantifiedPath):
                found.update(dict.fromkeys(variables_of((p.PathPattern(element.elements),))))
            elif element.variable is not None:
                found[element.variable.name] = None
        if pattern.variable is not None:
            found[pattern.variable.name] = None
    return list(found)


class Matcher:
    """Matches the patterns of one statement."""

    def __init__(self, run: Run) -> None:
        self._run = run

    def match(
        self,
        patterns: tuple[p.PathPattern, ...],
        row: Row,
        where: e.Expression | None = None,
        mode: p.MatchMode | None = None,
    ) -> Iterator[Row]:
        """Yield ``row`` extended by the patterns' variables, once per match that satisfies ``where``."""
        states = iter((_State(row, repeatable=mode is p.MatchMode.REPEATABLE_ELEMENTS),))
        for pattern in sorted(patterns, key=_selects):
            states = self._all(states, pattern)
        states = (s for s in states if self._holds(s) and self._run.expressions.passes(where, s.row))
        functions = [x.selector.kind for x in patterns if x.selector is not None and x.selector.kind in FUNCTIONS]
        for i, kind in enumerate(functions):
            states = self._shortest(states, i, kind is p.SelectorKind.ALL_SHORTEST_PATHS)
        return (state.row for state in states)

    def _shortest(self, states: Iterator[_State], i: int, every: bool) -> Iterator[_State]:
        """Of the matches that differ only in their shortest path number ``i``, keep one or all of the shortest."""
        rivals: dict[object, list[_State]] = {}
        for state in states:
            own, others = state.candidates[i], (*state.candidates[:i], *state.candidates[i + 1 :])
            rivals.setdefault((state.trails, others, own.nodes[0], own.nodes[-1]), []).append(state)
        for found in rivals.values():
            least = min(len(state.candidates[i].nodes) for state in found)
            kept = [state for state in found if len(state.candidates[i].nodes) == least]
            yield from kept if every else self._run.in_some_order(kept)[:1]

    def _holds(self, state: _State) -> bool:
        return all(self._satisfies(element, value, {**state.row, **own}) for element, value, own in state.waiting)

    def _all(self, states: Iterator[_State], pattern: p.PathPattern) -> Iterator[_State]:
        for state in states:
            if _selects(pattern):
                yield from self._selected(pattern, state)
            elif pattern.selector is None or pattern.selector.kind not in FUNCTIONS:
                yield from (replace(s, trails=(*s.trails, trail)) for trail, s in self._path(pattern, state))
            else:
                yield from self._candidates(pattern, state)

    def _candidates(self, pattern: p.PathPattern, state: _State) -> Iterator[_State]:
        """Yield all paths for a shortest-path function. They may share relationships with the other patterns."""
        first, step, last = pattern.elements
        assert isinstance(step, p.RelationshipPattern)
        length = step.length or step.quantifier or p.Range(1, 1)
        plain = replace(pattern, elements=(first, replace(step, length=length), last))
        for trail, ended in self._path(plain, replace(state, used=frozenset(), repeatable=False)):
            if trail.nodes[0] != trail.nodes[-1] or length.low == 0:
                yield replace(state, row=ended.row, waiting=ended.waiting, candidates=(*state.candidates, trail))

    def _selected(self, pattern: p.PathPattern, state: _State) -> Iterator[_State]:
        """Select paths regardless of the other patterns, then drop those that share a relationship with them."""
        assert pattern.selector is not None
        count = pattern.selector.count or 1
        if isinstance(count, e.Parameter):
            count = self._run.expressions.evaluate(count, state.row)
        if type(count) is not int or count < 1:
            raise ArgumentError("The count of a path selector is an integer of 1 or more.")
        by_ends: dict[tuple[int, int], list[tuple[int, _State]]] = {}
        for trail, ended in self._path(pattern, _State(state.row, repeatable=state.repeatable)):
            if self._holds(ended):
                by_ends.setdefault((trail.nodes[0], trail.nodes[-1]), []).append(
                    (len(trail.relationships), replace(ended, trails=(trail,)))
                )
        for found in by_ends.values():
            if pattern.selector.kind in (p.SelectorKind.ALL_SHORTEST, p.SelectorKind.SHORTEST_GROUPS):
                lengths = sorted({length for length, _ in found})[:count]
                kept = [way for way in found if way[0] in lengths]
            else:
                kept = sorted(self._run.in_some_order(found), key=lambda way: way[0])[:count]
            for _, ended in kept:
                if state.repeatable or not state.used & ended.used:
                    yield replace(
                        state, row=ended.row, used=state.used | ended.used, trails=state.trails + ended.trails
                    )

    def _satisfies(self, element: p.PathElement, value: Value, row: Row) -> bool:
        """Test an element's property map and WHERE. A variable-length relationship is tested once per hop."""
        if isinstance(element, p.QuantifiedPath):
            return self._run.expressions.passes(element.where, row)
        if isinstance(element, p.RelationshipPattern) and element.variable is not None:
            row = {**row, element.variable.name: value}
        return self._has_properties(element, value, row) and self._run.expressions.passes(element.where, row)

    def _has_properties(self, element: p.NodePattern | p.RelationshipPattern, value: Value, row: Row) -> bool:
        if element.properties is None:
            return True
        assert isinstance(element.properties, e.MapLiteral), "the checks refuse parameters here"
        expressions = self._run.expressions
        return all(
            equals(expressions.property(value, key), expressions.evaluate(wanted, row)) is True
            for key, wanted in element.properties.entries
        )

    # --- nodes

    def _path(self, pattern: p.PathPattern, state: _State) -> Iterator[tuple[_Trail, _State]]:
        first, rest = pattern.elements[0], pattern.elements[1:]
        if not isinstance(first, p.NodePattern):
            first, rest = p.NodePattern(), pattern.elements
        for node, begun in self._nodes(first, None, replace(state, mode=pattern.mode)):
            for trail, ended in self._steps(rest, _Trail((node,)), begun):
                if pattern.variable is None:
                    yield trail, ended
                else:
                    yield trail, ended.bound(pattern.variable.name, PathRef(trail.nodes, trail.relationships))

    def _nodes(self, pattern: p.NodePattern, at: int | None, state: _State) -> Iterator[tuple[int, _State]]:
        """Yield the nodes that match a node pattern, restricted to ``at`` and to an existing binding if present."""
        graph = self._run.graph
        name = None if pattern.variable is None else pattern.variable.name
        if name is not None and name in state.row:
            held = read(state.row, name)
            if held is None:
                return
            if not isinstance(held, NodeRef):
                raise TypeMismatch(f"Expected a node, not {type_name(held)}.")
            candidates = [held.slot] if at is None or at == held.slot else []
        elif at is not None:
            candidates = [at]
        else:
            candidates = self._run.in_some_order(list(graph.nodes))
        for node in candidates:
            self._run.step()
            ref = NodeRef(node)
            if pattern.labels is not None and not labels_hold(
                pattern.labels, graph.node(ref).labels, self._run, state.row
            ):
                continue
            found = state if name is None else state.bound(name, ref)
            if pattern.properties is not None or pattern.where is not None:
                found = replace(found, waiting=(*found.waiting, (pattern, ref, {})))
            yield node, found

    # --- relationships

    def _steps(
        self, elements: tuple[p.PathElement, ...], trail: _Trail, state: _State
    ) -> Iterator[tuple[_Trail, _State]]:
        """Match ``elements`` from the end of ``trail``."""
        if not elements:
            yield trail, state
            return
        match first := elements[0]:
            case p.NodePattern():
                found = ((trail, after) for _, after in self._nodes(first, trail.nodes[-1], state))
            case p.RelationshipPattern():
                found = self._step(first, trail, state)
            case p.QuantifiedPath(inner, _, None):
                found = self._steps(inner, trail, replace(state, waiting=(*state.waiting, (first, None, {}))))
            case p.QuantifiedPath():
                found = self._repeated(first, trail, state)
        for longer, after in found:
            yield from self._steps(elements[1:], longer, after)

    def _repeated(self, part: p.QuantifiedPath, trail: _Trail, state: _State) -> Iterator[tuple[_Trail, _State]]:
        """Match a quantified path, and bind each of its variables to the list of its values."""
        assert part.quantifier is not None
        names = variables_of((p.PathPattern(part.elements),))
        stack: list[tuple[list[Row], _Trail, _State]] = [([], trail, state)]
        while stack:
            rounds, at, before = stack.pop()
            if len(rounds) >= (part.quantifier.low or 0):
                yield (
                    at,
                    replace(before, row={**state.row, **{name: [read(r, name) for r in rounds] for name in names}}),
                )
            if len(rounds) == part.quantifier.high:
                continue
            for longer, after in self._steps(part.elements, at, replace(before, row=state.row, waiting=())):
                own = {name: after.row[name] for name in names}
                waiting = (*before.waiting, *((x, value, own) for x, value, _ in after.waiting), (part, None, own))
                stack.append(([*rounds, own], longer, replace(after, waiting=waiting)))

    def _step(self, step: p.RelationshipPattern, trail: _Trail, state: _State) -> Iterator[tuple[_Trail, _State]]:
        if step.length or step.quantifier:
            yield from self._variable_step(step, trail, state)
            return
        name = None if step.variable is None else step.variable.name
        for relationship, node in self._hops(step, trail, state):
            ref = RelationshipRef(relationship)
            row = state.row
            if name is not None:
                if name in row:
                    held = read(row, name)
                    if held is not None and not isinstance(held, RelationshipRef):
                        raise TypeMismatch(f"Expected a relationship, not {type_name(held)}.")
                    if held != ref:
                        continue
                else:
                    row = {**row, name: ref}
            waiting = state.waiting
            if step.properties is not None or step.where is not None:
                waiting = (*waiting, (step, ref, {}))
            yield (
                trail.longer(relationship, node),
                replace(state, row=row, used=state.used | {relationship}, waiting=waiting),
            )

    def _hops(self, step: p.RelationshipPattern, trail: _Trail, state: _State) -> Iterator[tuple[int, int]]:
        """Yield (relationship, neighbour) for each relationship that matches ``step`` and may extend ``trail``."""
        graph, node = self._run.graph, trail.nodes[-1]
        for relationship in self._run.in_some_order(graph.incident(node)):
            self._run.step()
            record = graph.relationships[relationship]
            other = record.end if record.start == node else record.start
            if state.mode is not None and not trail.longer(relationship, other).suits(state.mode):
                continue
            if (relationship in state.used and not state.repeatable) or (
                step.types is not None and not labels_hold(step.types, {record.type}, self._run, state.row)
            ):
                continue
            if record.start == node and step.arrow is not p.Arrow.LEFT:
                yield relationship, record.end
            elif record.end == node and step.arrow is not p.Arrow.RIGHT:
                yield relationship, record.start

    def _variable_step(
        self, step: p.RelationshipPattern, trail: _Trail, state: _State
    ) -> Iterator[tuple[_Trail, _State]]:
        length = step.length or step.quantifier
        assert length is not None
        name = None if step.variable is None else step.variable.name
        low = 1 if length.low is None else length.low
        if name is not None and name in state.row and read(state.row, name) is None:
            return
        for added, longer in self._trails(step, trail, state, length.high):
            if len(added) < low:
                continue
            refs = [RelationshipRef(r) for r in added]
            used = replace(
                state, used=state.used | set(added), waiting=(*state.waiting, *((step, r, {}) for r in refs))
            )
            if name is None:
                yield longer, used
            elif name not in state.row:
                yield longer, used.bound(name, refs)
            elif read(state.row, name) == refs:
                yield longer, used

    def _trails(
        self, step: p.RelationshipPattern, trail: _Trail, state: _State, high: int | None
    ) -> Iterator[tuple[tuple[int, ...], _Trail]]:
        """Yield (added relationships, trail) for each extension of up to ``high`` hops, the empty one first."""
        stack: list[tuple[tuple[int, ...], _Trail, _State]] = [((), trail, state)]
        while stack:
            added, at, within = stack.pop()
            yield added, at
            if high is not None and len(added) >= high:
                continue
            for relationship, node in self._hops(step, at, within):
                used = replace(within, used=within.used | {relationship})
                stack.append(((*added, relationship), at.longer(relationship, node), used))
