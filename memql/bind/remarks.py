"""Find notifications for a valid statement, using its syntax tree and the catalog.

They cover names unknown to the graph, reversed arrows, comparisons that never hold and SQL's numbers in ORDER BY
(probably mistakes); Cartesian products, unbounded paths and unindexed lookups (probably slow); and deprecated Cypher
syntax, with its replacement.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.spans import Span
from memoradb.storage.view import Element, IndexKind

from ..conditions import Condition, NoneHasType, NoneLeads
from ..different_types import KINDS, converter, never_comparable
from ..notifications import NotificationKind, Remark
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..syntax.print_expressions import print_map_key
from ..syntax.suggest import closest, is_typo
from ..syntax.unquoted import backticks_hint
from ..syntax.walk import walk
from ..types import Type, classes_of
from . import empty_reads
from .catalog import Catalog
from .constant_types import constant_type
from .uses import Choice, Uses, choices_of, conjuncts

INDEX_ROWS_MIN: Final = 1_000
"""Minimum number of nodes with a label for a missing index to be reported; smaller scans are fast anyway."""

_WRITES: Final = (a.Create, a.Merge, a.Set, a.Remove)
_OLD_PROCEDURES: Final = {
    "db.index.vector.querynodes": "MATCH (n) SEARCH n IN (VECTOR INDEX name FOR vector LIMIT k) SCORE AS score",
    "db.index.fulltext.querynodes": "MATCH (n) SEARCH n IN (FULLTEXT INDEX name FOR text SYNTAX) SCORE AS score",
}
_NAMING: Final = frozenset(
    {e.SubqueryExpression, p.NodePattern, p.RelationshipPattern, e.HasLabels, e.Property, e.FunctionCall}
    | {e.Comparison, a.SortItem, e.MapProjection}
)


def remarks(statement: a.Statement, text: str, catalog: Catalog, uses: Uses) -> tuple[Remark, ...]:
    """Return all remarks on a bound statement, in source order."""
    if not isinstance(statement.body, (a.SingleQuery, a.Union)):
        return ()
    reader = _Reader(statement.body, text, catalog, uses)
    reader.query(statement.body, set())
    return tuple(sorted((*reader.found.values(), *empty_reads.on_searches(uses)), key=lambda r: r.span.start))


def _variables(node: e.Syntax) -> set[str]:
    return {part.name for part in walk(node) if isinstance(part, e.Variable)}


class _Reader:
    """Walks one statement and collects its remarks."""

    def __init__(self, query: a.Query, text: str, catalog: Catalog, uses: Uses) -> None:
        self._text = text
        self._catalog = catalog
        self._uses = uses
        self._optional = empty_reads.optional_reads(query, uses) if uses.subjects else set()
        self.found: dict[tuple[NotificationKind, object], Remark] = {}
        self._relationships: set[str] = set()
        """Names of the statement's relationship variables."""
        self._nodes: set[str] = set()
        self._made: set[str] = set()
        """Labels, types and keys that the statement itself writes."""
        self._map_keys: set[str] = set()
        """Keys that the statement's map projections compute."""
        for node in walk(query):
            if type(node) is p.NodePattern and node.variable is not None:
                self._nodes.add(node.variable.name)
            elif type(node) is p.RelationshipPattern and node.variable is not None and node.length is None:
                self._relationships.add(node.variable.name)
            elif type(node) in _WRITES:
                self._made |= _written(node)
            elif type(node) is e.MapProjectionItem and node.kind is not e.ProjectionItemKind.PROPERTY:
                self._map_keys.add(node.key)

    # --- queries

    def query(self, query: a.Query, bound: set[str]) -> None:
        parts: list[a.SingleQuery] = []
        while isinstance(query, a.Union):
            parts.append(query.right)
            query = query.left
        for part in (query, *reversed(parts)):
            known = set(bound)
            for clause in part.clauses:
                self._clause(clause, known)

    def _clause(self, clause: a.Clause, bound: set[str]) -> None:
        if isinstance(clause, a.CallSubquery):
            self._subquery(clause, bound)
            return
        if isinstance(clause, a.When):
            for test, _ in clause.branches:
                self._names(a.Filter(test), bound)
            for query in clause.queries:
                self.query(query, bound)
            return
        if isinstance(clause, a.Match):
            self._match(clause, bound)
            bound |= {v for pattern in clause.patterns for v in _variables(pattern)}
        if isinstance(clause, a.Call):
            replacement = _OLD_PROCEDURES.get(clause.procedure.lower())
            if replacement is not None:
                self._deprecated(f"{clause.procedure} is the older form of {replacement}.", clause.span)
        if isinstance(clause, a.Foreach):
            for update in clause.updates:
                self._clause(update, bound)
        elif isinstance(clause, a.Set):
            self._assigned(clause.items, bound)
        elif isinstance(clause, a.Merge):
            self._assigned((*clause.on_create, *clause.on_match), bound)
        elif not isinstance(clause, _WRITES):
            self._names(clause, bound)
        if isinstance(clause, (a.With, a.Return)):
            self._project(clause.projection, bound)
        elif isinstance(clause, (a.Create, a.Merge, a.Unwind, a.LoadCsv)):
            bound |= _variables(clause)

    def _assigned(self, items: Sequence[a.SetItem], bound: set[str]) -> None:
        """Remark on the values of SET. A misspelt key gives null, which removes the property."""
        for item in items:
            if isinstance(item, a.SetProperty):
                self._names(a.Filter(item.value), bound)

    def _project(self, projection: a.Projection, bound: set[str]) -> None:
        names = {i.alias.name if i.alias is not None else i.text for i in projection.items}
        if not projection.star:
            bound.clear()
        bound |= names

    def _subquery(self, clause: a.CallSubquery, bound: set[str]) -> None:
        inner = clause.query
        while isinstance(inner, a.Union):
            inner = inner.left
        first = inner.clauses[0]
        imports = (
            isinstance(first, a.With)
            and first.where is None
            and bool(first.projection.items)
            and all(isinstance(i.expression, e.Variable) and i.alias is None for i in first.projection.items)
        )
        if clause.imports is None and not clause.import_star and imports and isinstance(first, a.With):
            names = ", ".join(i.text for i in first.projection.items)
            self._deprecated(f"CALL {{ WITH {names} ... }} is the older form of CALL ({names}) {{ ... }}.", first.span)
        self.query(clause.query, bound)

    def _deprecated(self, description: str, span: Span) -> None:
        self._add(Remark(NotificationKind.DEPRECATED, description, span), span)

    def _mistake(
        self,
        kind: NotificationKind,
        description: str,
        span: Span,
        condition: Condition | None = None,
        quoted: tuple[Span, ...] = (),
    ) -> None:
        self._add(Remark(kind, description, span, None, quoted, condition, is_likely_mistake=True), description)

    def _add(self, remark: Remark, key: object) -> None:
        self.found.setdefault((remark.kind, key), remark)

    # --- names unknown to the graph

    def _names(self, clause: a.Clause, bound: set[str]) -> None:
        for node in walk(clause, (e.SubqueryExpression,)):
            if type(node) not in _NAMING:
                continue
            match node:
                case e.SubqueryExpression(_, query, patterns, where):
                    if query is not None:
                        self.query(query, bound)
                    else:
                        self._clause(a.Match(patterns, where, span=node.span), set(bound))
                case p.NodePattern(_, labels, properties):
                    self._labels(labels, False)
                    self._keys(properties, Element.NODE, choices_of(node))
                case p.RelationshipPattern(_, _, types, _, properties):
                    self._labels(types, True)
                    self._keys(properties, Element.RELATIONSHIP, choices_of(node))
                case e.HasLabels(operand, labels):
                    of_relationship = isinstance(operand, e.Variable) and operand.name in self._relationships
                    self._labels(labels, of_relationship)
                case e.Property(subject, key):
                    self._read(subject, key, node.span)
                case e.MapProjection(subject, items):
                    for item in items:
                        if item.kind is e.ProjectionItemKind.PROPERTY:
                            self._read(subject, item.key, item.span)
                case e.FunctionCall(name, (e.Property(),)) if name.lower() == "exists":
                    self._deprecated("exists(n.key) is the older form of n.key IS NOT NULL.", node.span)
                case e.Comparison((_, e.Literal(None)), ("=" | "<>",)):
                    description = "A comparison with null is never true. Write IS NULL or IS NOT NULL."
                    self._mistake(NotificationKind.NEVER_MATCHES, description, node.span)
                case a.SortItem(e.Literal(int())):
                    description = "A number in ORDER BY is a constant, and sorts nothing. Write the column's name."
                    self._mistake(NotificationKind.CONSTANT_SORT_KEY, description, node.span)
                case _:
                    pass

    def _labels(self, labels: p.LabelExpression | None, of_relationship: bool) -> None:
        if labels is None:
            return
        known = self._catalog.relationship_types() if of_relationship else self._catalog.labels()
        for node in walk(labels):
            if not isinstance(node, p.LabelName) or node.name in known or node.name in self._made:
                continue
            if of_relationship:
                kind, what = NotificationKind.UNKNOWN_RELATIONSHIP_TYPE, "relationship has the type"
            else:
                kind, what = NotificationKind.UNKNOWN_LABEL, "node has the label"
            self._unknown(kind, what, node.name, known, node.span)

    def _read(self, written: e.Expression, key: str, span: Span) -> None:
        """Remark on ``written.key``, according to what the binder found ``written`` to be."""
        subject = self._uses.subjects.get(span)
        if subject is None:  # the expression repeats an item of its projection, which has the remark
            return
        if (remark := empty_reads.on_part(subject.type, key, span)) is not None:
            self._add(remark, remark.description)
        elif (keys := self._uses.map_keys.get(subject.column or "")) is not None:
            if key not in keys:
                check_cancelled()
                self._add(empty_reads.on_map_key(keys, key, span), (subject.column, key))
        elif subject.type & Type.ELEMENT and isinstance(written, e.Variable):
            choices = self._uses.choices.get(subject.column or "")
            is_element = choices is not None or not subject.type & Type.MAP
            # After collect() and UNWIND the type is unknown. A pattern's name then usually means the element again.
            is_named_so = written.name in self._nodes or written.name in self._relationships
            if is_element or (is_named_so and key not in self._map_keys):
                element = Element.NODE if subject.column in self._uses.nodes else Element.RELATIONSHIP
                is_expected = (subject.column, key) not in self._optional
                self._key(key, span, element, choices if choices and is_expected else ())

    def _keys(self, properties: e.MapLiteral | e.Parameter | None, element: Element, choices: Sequence[Choice]) -> None:
        if isinstance(properties, e.MapLiteral):
            for key, _ in properties.entries:
                self._key(key, properties.span, element, choices)

    def _key(self, key: str, span: Span, element: Element, choices: Sequence[Choice]) -> None:
        """Remark on a key that the graph lacks, or that the elements with the labels of one of ``choices`` lack."""
        check_cancelled()
        if key in self._made:
            return
        known = self._catalog.property_keys()
        if key not in known:
            kind = NotificationKind.UNKNOWN_PROPERTY_KEY
            self._unknown(kind, "node or relationship has the property", key, known, span)
        for labels in choices:
            if (NotificationKind.UNKNOWN_PROPERTY_KEY, (labels, key)) not in self.found:
                # Listing the keys is worth it only if the text goes on as a longer name would.
                may_go_on = self._text.startswith((".", ":", "-", "/"), span.end)
                hint = backticks_hint(self._text, span, known) if may_go_on else None
                self._add(empty_reads.on_property(element, labels, key, span, hint), (labels, key))

    def _unknown(self, kind: NotificationKind, what: str, name: str, known: Sequence[str], span: Span) -> None:
        if (kind, name) in self.found:
            return
        description, is_likely_mistake = f"No {what} `{name}`.", False
        longer = (other for other in known if other.lower().startswith(name.lower()))
        if hint := backticks_hint(self._text, span, longer):
            description, is_likely_mistake = f"{description} {hint}", True
        elif guess := closest(name, known) or _nested_key(name, known):
            shown = f"`{guess}`" if guess.isidentifier() else f"{print_map_key(guess)}, with the backticks"
            description, is_likely_mistake = f"{description} Did you mean {shown}?", is_typo(name, guess)
        self._add(Remark(kind, description, span, name, is_likely_mistake=is_likely_mistake), name)

    # --- patterns that are likely slow

    def _match(self, clause: a.Match, bound: set[str]) -> None:
        if len(clause.patterns) > 1:
            self._cartesian(clause, bound)
        for pattern in clause.patterns:
            self._arrows(pattern)
            shortest = pattern.selector is not None
            for element in pattern.elements:
                if isinstance(element, p.RelationshipPattern) and element.length is not None:
                    if element.length.high is None and not shortest:
                        description = (
                            "`{}` follows paths of any length, of which there may be very many. "
                            "An upper bound, such as [*..5], keeps it quick."
                        )
                        kind = NotificationKind.UNBOUNDED_PATTERN
                        self._add(Remark(kind, description, element.span, quoted=(pattern.span,)), element.span)
                elif isinstance(element, p.NodePattern):
                    self._index(element, clause.where)
                    self._compared(element, element.labels, clause.where)
                elif isinstance(element, p.RelationshipPattern):
                    self._compared(element, element.types, clause.where)

    def _arrows(self, pattern: p.PathPattern) -> None:
        """Remark on a relationship that connects two labels only the other way round."""
        for left, hop, right in zip(pattern.elements, pattern.elements[1:], pattern.elements[2:], strict=False):
            match left, hop, right:
                case (
                    p.NodePattern(labels=p.LabelName(source)),
                    p.RelationshipPattern(p.Arrow.RIGHT | p.Arrow.LEFT as arrow, types=p.LabelName(type), length=None),
                    p.NodePattern(labels=p.LabelName(target)),
                ) if source != target and type not in self._made:
                    if arrow is p.Arrow.LEFT:
                        source, target = target, source
                    connects = self._catalog.connects
                    if not connects(source, type, target) and connects(target, type, source):
                        description = f"`{type}` leads from `{target}` to `{source}`, and never back. Turn the arrow."
                        condition = NoneLeads(source, type, target)
                        self._mistake(NotificationKind.NEVER_MATCHES, description, hop.span, condition)
                case _:
                    pass

    def _compared(
        self, node: p.NodePattern | p.RelationshipPattern, label: p.LabelExpression | None, where: e.Expression | None
    ) -> None:
        """Remark on a constant that is compared with a property of another type, as in ``age > '30'``."""
        if not isinstance(label, p.LabelName):
            return
        element = Element.NODE if isinstance(node, p.NodePattern) else Element.RELATIONSHIP
        pairs = list(node.properties.entries) if isinstance(node.properties, e.MapLiteral) else []
        for term in conjuncts(where):
            for operands in pairwise(term.operands if isinstance(term, e.Comparison) else ()):
                for side, other in (operands, operands[::-1]):
                    if isinstance(side, e.Property) and side.subject == node.variable:
                        pairs.append((side.key, other))
        for key, given in pairs:
            check_cancelled()
            if (kind := _constant_kind(given)) is None:
                continue
            stored = self._catalog.examples(element, label.name, key)
            if stored and all(KINDS.get(type(value)) != kind for value in stored):
                description = never_comparable(element, (label.name,), key, stored[0], kind)
                quoted: tuple[Span, ...] = ()
                if function := converter(stored[0], kind):
                    escaped = description.replace("{", "{{").replace("}", "}}")
                    description, quoted = f"{escaped} Write {function}({{}}).", (given.span,)
                comparable = frozenset(type for type, other in KINDS.items() if other == kind)
                condition = NoneHasType(comparable, element=element, labels=(label.name,), key=key)
                self._mistake(NotificationKind.DIFFERENT_TYPES, description, node.span, condition, quoted)

    def _cartesian(self, clause: a.Match, bound: set[str]) -> None:
        groups: list[tuple[set[str], list[p.PathPattern]]] = []

        def join(names: set[str], patterns: list[p.PathPattern]) -> None:
            check_cancelled()
            names, patterns = set(names), list(patterns)
            for group in [g for g in groups if g[0] & names]:
                groups.remove(group)
                names |= group[0]
                patterns = group[1] + patterns
            groups.append((names, patterns))

        for pattern in clause.patterns:
            join(_variables(pattern), [pattern])
        if bound:
            join(set(bound), [])
        bounds: Counter[frozenset[str]] = Counter()
        for term in conjuncts(clause.where):
            if _equates(term):
                join(_variables(term), [])
            else:
                bounds[frozenset(_variables(term))] += _bounds_in(term)
        for names, count in bounds.items():
            if count > 1:  # a single inequality still keeps about half of all pairs
                join(set(names), [])
        open_groups = [patterns for _, patterns in groups if patterns and not _looks_up(patterns)]
        if len([g for g in groups if g[1]]) > 1 and len(open_groups) > 1:
            second = open_groups[1][0]
            description = (
                "Nothing joins `{}` to `{}`: each row of the one meets every row of the other. "
                "A relationship or an equality between them joins them."
            )
            kind, quoted = NotificationKind.CARTESIAN_PRODUCT, (second.span, open_groups[0][0].span)
            self._add(Remark(kind, description, second.span, quoted=quoted), clause.span)

    def _index(self, node: p.NodePattern, where: e.Expression | None) -> None:
        check_cancelled()
        if not isinstance(node.labels, p.LabelName):
            return
        label = node.labels.name
        keys = {key for key, _ in node.properties.entries} if isinstance(node.properties, e.MapLiteral) else set()
        if node.variable is not None:
            for term in conjuncts(where):
                if isinstance(term, e.Comparison) and term.operators == ("=",):
                    keys |= {
                        side.key
                        for side in term.operands
                        if isinstance(side, e.Property) and side.subject == node.variable
                    }
        if not keys or self._catalog.nodes_with_label(label) < INDEX_ROWS_MIN:
            return
        for index in self._catalog.indexes():
            if index.element is Element.NODE and label in index.labels and index.kind in _LOOK_UPS:
                if index.keys[0] in keys:
                    return
        key = min(keys)
        count = self._catalog.nodes_with_label(label)
        description = (
            f"No index finds nodes `{label}` by `{key}`, so all {count:,} are looked at. "
            f"CREATE INDEX FOR (n:{print_map_key(label)}) ON (n.{print_map_key(key)}) makes one."
        )
        self._add(Remark(NotificationKind.MISSING_INDEX, description, node.span), (label, key))


_LOOK_UPS: Final = (IndexKind.RANGE, IndexKind.UNIQUE, IndexKind.KEY)


def _nested_key(name: str, known: Sequence[str]) -> str | None:
    """Return a key such as ``home.city``, which an import makes of a nested map, that has ``name`` as a part."""
    return next((key for key in known if name in key.split(".")), None)


def _constant_kind(given: e.Expression) -> str | None:
    kinds = {KINDS.get(of) for of in classes_of(constant_type(given))}
    return kinds.pop() if len(kinds) == 1 else None


def _written(clause: e.Syntax) -> set[str]:
    """Return the labels, types and property keys that an updating clause may create."""
    names: set[str] = set()
    for node in walk(clause):
        match node:
            case p.LabelName(name):
                names.add(name)
            case e.MapLiteral(entries):
                names |= {key for key, _ in entries}
            case a.SetProperty(e.Property(_, key)):
                names.add(key)
            case _:
                pass
    return names


def _equates(term: e.Expression) -> bool:
    """Return whether a condition is an equality, or an OR of equalities between the same variables."""
    arms: list[e.Expression] = []
    while isinstance(term, e.Binary) and term.operator == "OR":
        arms.append(term.right)
        term = term.left
    arms.append(term)
    variables = _variables(arms[0])
    return all(
        isinstance(arm, e.Comparison) and arm.operators == ("=",) and _variables(arm) == variables for arm in arms
    )


def _bounds_in(term: e.Expression) -> int:
    """Count the inequalities of a condition. One with an open end counts too, and one on ``abs`` counts twice."""
    match term:
        case e.Binary("OR", e.IsNull(_, False), other) | e.Binary("OR", other, e.IsNull(_, False)):
            return _bounds_in(other)
        case e.Comparison((e.FunctionCall(name), _), ("<" | "<=",)) if name.lower() == "abs":
            return 2
        case e.Comparison(_, operators):
            return sum(operator in ("<", "<=", ">", ">=") for operator in operators)
        case _:
            return 0


def _looks_up(patterns: list[p.PathPattern]) -> bool:
    """Return whether any node has a property map. Such patterns match few rows, so their product is not reported."""
    return any(
        isinstance(element, p.NodePattern) and isinstance(element.properties, e.MapLiteral)
        for pattern in patterns
        for element in pattern.elements
    )
