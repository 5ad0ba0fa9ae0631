"""Derived properties of logical plans: output columns, read and write sets, and volatility."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX

from ..functions.registry import family_of, lookup
from ..types import Type
from . import expr as e
from . import nodes
from .memo import remembered
from .nodes import LogicalNode
from .pattern import PatternGraph, PatternRelationship
from .transform import children, is_logical, rewrite_up

# --- output columns ----------------------------------------------------------


def graph_variables(graph: PatternGraph) -> frozenset[str]:
    """Return the node and relationship variables of a pattern graph."""
    return frozenset(n.variable for n in graph.nodes) | frozenset(r.variable for r in graph.relationships)


@remembered
def output_columns(node: LogicalNode) -> frozenset[str]:
    """Return the columns that ``node`` produces."""
    match node:
        case nodes.Argument(variables):
            return frozenset(variables)
        case nodes.Match(input, graph):
            return output_columns(input) | graph_variables(graph)
        case nodes.Projection(input, items, keep):
            made = frozenset(name for name, _ in items)
            return output_columns(input) | made if keep else made
        case nodes.Aggregation(_, keys, aggregates):
            return frozenset(n for n, _ in keys) | frozenset(a.variable for a in aggregates)
        case nodes.Distinct(_, columns):
            return frozenset(columns)
        case nodes.Unwind(input, _, variable):
            return output_columns(input) | {variable}
        case nodes.Apply(outer, _, _, variables):
            return output_columns(outer) | frozenset(variables)
        case nodes.PathSearch(input, path):
            return output_columns(input) | path.variables
        case nodes.Union(_, columns, _):
            return frozenset(columns)
        case nodes.ProcedureCall(input, _, _, yields):
            return output_columns(input) | frozenset(v for _, v in yields)
        case nodes.Search(input, variable, ranking):
            return output_columns(input) | ranking.outputs | {variable}
        case nodes.SearchAmong(input, _, ranking):
            return output_columns(input) | ranking.outputs
        case nodes.Create(input, new_nodes, new_relationships):
            made = {n.variable for n in new_nodes} | {r.variable for r in new_relationships}
            return output_columns(input) | made
        case nodes.Merge():
            return output_columns(node.input) | frozenset(node.variables)
        case nodes.ProduceResults(_, columns):
            return frozenset(v for _, v in columns)
        case nodes.ShowIndexes(columns, _):
            return frozenset(v for _, v in columns)
        case nodes.CreateIndex() | nodes.DropIndex() | nodes.ComputedSchemaChange():
            return frozenset()
        case nodes.LoadCsv():
            return output_columns(node.input).union(filter(None, (node.variable, node.place)))
        case nodes.InTransactions():
            return output_columns(node.input).union(node.variables, filter(None, (node.batching.status,)))
        case _:
            return output_columns(children(node)[0])


@remembered
def bound_elements(node: LogicalNode) -> dict[str, tuple[str, ...]]:
    """Return the columns that always hold a non-null element, each with its guaranteed labels."""
    match node:
        case nodes.Match(input, graph):
            found = dict(bound_elements(input))
            for pattern in graph.nodes:
                found[pattern.variable] = tuple(dict.fromkeys(found.get(pattern.variable, ()) + pattern.labels))
            found.update((r.variable, ()) for r in graph.relationships if r.length is None)
            return found
        case nodes.Projection(input, items, keep):
            below = bound_elements(input)
            made = {name: below[x.name] for name, x in items if isinstance(x, e.Variable) and x.name in below}
            shadowed = {name for name, _ in items}
            return ({n: v for n, v in below.items() if n not in shadowed} if keep else {}) | made
        case nodes.Aggregation(input, keys, _):
            below = bound_elements(input)
            return {name: below[x.name] for name, x in keys if isinstance(x, e.Variable) and x.name in below}
        case nodes.Distinct(input, columns):
            return {n: v for n, v in bound_elements(input).items() if n in columns}
        case nodes.Apply(outer, _, _, _):
            return bound_elements(outer)
        case nodes.Unwind(input, _, variable):
            return {n: v for n, v in bound_elements(input).items() if n != variable}
        case nodes.Selection() | nodes.Sort() | nodes.Top() | nodes.Skip() | nodes.Limit() | nodes.Eager():
            return bound_elements(node.input)
        case _:
            return {}


# --- effects -----------------------------------------------------------------

ANY = "*"


class Effects(Struct, frozen=True):
    """The read set and write set of a plan or expression.

    Entries are ``node`` (the set of all nodes), ``label:L``, ``type:T`` and ``key:k``; ``*`` is a wildcard. A deletion
    writes ``*``.
    """

    reads: frozenset[str] = frozenset()
    writes: frozenset[str] = frozenset()

    def __or__(self, other: Effects) -> Effects:
        return Effects(self.reads | other.reads, self.writes | other.writes)

    def conflicts_with(self, other: Effects) -> bool:
        """Return whether either side writes something that the other reads or writes."""
        return _meet(self.writes, other.reads | other.writes) or _meet(self.reads, other.writes)


def _meet(a: frozenset[str], b: frozenset[str]) -> bool:
    if not a or not b:
        return False
    if ANY in a or ANY in b or a & b:
        return True
    for x, y in ((a, b), (b, a)):
        for kind in ("label:", "type:", "key:"):
            if kind + ANY in x and any(name.startswith(kind) for name in y):
                return True
    return False


def expression_effects(expr: e.Expr) -> Effects:
    """Return the effects of evaluating ``expr``, including its subqueries."""
    match expr:
        case e.Property(_, key):
            own = Effects(frozenset((f"key:{key}",)))
        case e.AllProperties() | e.Call("properties" | "keys" | "index" | "property"):
            own = Effects(frozenset(("key:*",)))
        case e.HasLabels():
            own = Effects(frozenset(("label:*",)))
        case e.Call("labels" | "has labels"):
            own = Effects(frozenset(("label:*",)))
        case e.Call(name) if family_of(name) and (definition := lookup(name)) is not None:
            # A volatile one may read the graph, and an element can stand for a map.
            reads = ("key:*",) if any(Type.NODE in parameter for parameter in definition.parameters) else ()
            own = Effects(frozenset(("node", "label:*", "key:*", "type:*") if definition.volatile else reads))
        case e.Subquery(_, plan, _, _):
            own = effects(plan)  # pyright: ignore[reportArgumentType]
        case _:
            own = Effects()
    return combined(own, [expression_effects(child) for child in checked(e.children(expr))])


def combined(first: Effects, others: Sequence[Effects]) -> Effects:
    """Return the union of several effects, in linear time."""
    if not others:
        return first
    return Effects(first.reads.union(*[x.reads for x in others]), first.writes.union(*[x.writes for x in others]))


def _pattern_reads(graph: PatternGraph) -> Effects:
    reads: set[str] = set()
    for node in graph.nodes:
        reads.update(f"label:{x}" for x in node.labels)
        if not node.labels and node.variable not in graph.arguments:
            reads.add("node")
    for relationship in graph.relationships:
        reads.update((f"type:{t}" for t in relationship.types) if relationship.types else ("type:*",))
    return Effects(frozenset(reads))


def own_effects(node: LogicalNode) -> Effects:
    """Return the effects of ``node``, including its expressions and inner plan but not its input."""
    own = Effects()
    match node:
        case nodes.Match(_, graph):
            own = _pattern_reads(graph)
        case nodes.Create(_, new_nodes, new_relationships):
            own = _created(new_nodes, new_relationships)
        case nodes.Merge(_, match, new_nodes, new_relationships, on_create, on_match):
            own = _created(new_nodes, new_relationships) | effects(match)
            own = own | Effects(_whole_reads(on_create + on_match), update_writes(on_create + on_match))
        case nodes.Update(_, items):
            own = Effects(_whole_reads(items), update_writes(items))
        case nodes.InTransactions():
            own = effects(node.inner) | Effects(writes=frozenset(("commit",)))
        case nodes.Delete():
            own = Effects(frozenset(), frozenset((ANY,)))
        case nodes.Foreach(_, _, _, inner):
            own = effects(inner)
        case nodes.Apply(_, inner, _, _):
            own = effects(inner)
        case nodes.Search() | nodes.SearchAmong():
            own = Effects(frozenset(("node", "label:*", "key:*", "type:*")))
        case nodes.ProcedureCall():
            own = Effects(
                frozenset(("node", "label:*", "key:*", "type:*")), frozenset((ANY,)) if node.writes else frozenset()
            )
        case nodes.PathSearch(_, path):
            own = Effects(frozenset(f"type:{t}" for s in path.steps for hop in s.hops for t in hop.types or (ANY,)))
        case nodes.CreateIndex() | nodes.DropIndex() | nodes.ComputedSchemaChange():
            own = Effects(frozenset(), frozenset(("schema",)))
        case _:
            pass
    return combined(own, [expression_effects(expr) for expr in checked(expressions_of(node))])


def update_writes(items: Sequence[nodes.UpdateItem]) -> frozenset[str]:
    """Return the write set of SET or REMOVE items."""
    writes: set[str] = set()
    for item in items:
        match item:
            case nodes.SetPropertyItem(_, key, _):
                writes.add(f"key:{key.value}" if isinstance(key, e.Literal) else "key:*")
            case nodes.SetPropertiesItem():
                writes.add("key:*")
            case nodes.SetLabelsItem(_, labels, _):
                writes.update(f"label:{x}" for x in ((ANY,) if item.dynamic else labels))
    return frozenset(writes)


def update_expressions(items: Sequence[nodes.UpdateItem]) -> list[e.Expr]:
    """Return the expressions that SET items evaluate; copying from a possible element appears as AllProperties."""
    found: list[e.Expr] = []
    for item in items:
        match item:
            case nodes.SetPropertyItem(target, key, value):
                found += [target, key, value]
            case nodes.SetPropertiesItem(target, value, _):
                found += [target, e.AllProperties(value) if _may_be_element(value) else value]
            case nodes.SetLabelsItem(target, _, _):
                found += [target, item.dynamic] if item.dynamic else [target]
    return found


def _may_be_element(value: e.Expr) -> bool:
    """Return whether a property map might come from a graph element, as in ``SET n = m``."""
    return not isinstance(value, (e.MapOf, e.Literal, e.Parameter))


def _whole_reads(items: Sequence[nodes.UpdateItem]) -> frozenset[str]:
    copied = any(isinstance(i, nodes.SetPropertiesItem) and _may_be_element(i.value) for i in items)
    return frozenset(("key:*",)) if copied else frozenset()


def _created(new_nodes: tuple[nodes.NewNode, ...], new_relationships: tuple[nodes.NewRelationship, ...]) -> Effects:
    writes: set[str] = set()
    for node in new_nodes:
        writes.add("node")
        writes.update(f"label:{x}" for x in ((ANY,) if node.dynamic else node.labels))
    writes.update(f"type:{ANY if r.dynamic else r.type}" for r in new_relationships)
    maps = [x.properties for x in (*new_nodes, *new_relationships) if x.properties is not None]
    return Effects(frozenset(("key:*",)) if any(map(_may_be_element, maps)) else frozenset(), frozenset(writes))


_CARRIERS = frozenset(
    (
        PatternGraph,
        PatternRelationship,
        nodes.Aggregate,
        nodes.SortKey,
        nodes.Ranking,
        nodes.SearchArm,
        nodes.SearchedPath,
        nodes.PathStep,
        nodes.NewNode,
        nodes.NewRelationship,
        nodes.SetPropertyItem,
        nodes.SetPropertiesItem,
        nodes.SetLabelsItem,
    )
)
"""The classes within a logical node that can contain expressions."""


@remembered
def expressions_of(holder: object) -> list[e.Expr]:
    """Return the top-level expressions of a node, excluding those of its inputs."""
    found: list[e.Expr] = []

    def visit(value: object) -> None:
        kind = type(value)
        if kind is tuple:
            for item in value:  # pyright: ignore[reportGeneralTypeIssues, reportUnknownVariableType]
                if type(item) is not str:
                    visit(item)
        elif kind in _CARRIERS:
            for name in e.field_names(kind):
                visit(getattr(value, name))
        elif e.is_expression(value):
            found.append(value)  # pyright: ignore[reportArgumentType]

    for name in e.field_names(type(holder)):
        visit(getattr(holder, name))
    return found


COPIED_NODES_MAX: Final = 64
"""Maximum nodes of an expression that may be copied to each place that uses it."""


def is_small(expr: e.Expr) -> bool:
    """Return whether ``expr`` has at most ``COPIED_NODES_MAX`` nodes, including those of its subqueries."""
    found: list[Any] = [expr]
    for part in found:
        if isinstance(part, e.Subquery):
            found.append(part.plan)
        elif e.is_expression(part):
            if not (isinstance(part, e.ListOf) and _is_plain_list(part)):
                found += e.children(part)
        elif is_logical(part):
            found += (*children(part), *expressions_of(part))
        if len(found) > COPIED_NODES_MAX:
            return False
    return True


def _is_plain_list(items: e.ListOf) -> bool:
    """Return whether a list is one constant, such as a vector that is written out."""
    return len(items.items) <= VECTOR_DIMENSIONS_MAX and all(type(item) is e.Literal for item in items.items)


def is_volatile(expr: e.Expr) -> bool:
    """Return whether ``expr`` can vary for the same row, like ``rand()`` or any function that is not built in.

    A volatile expression must be evaluated once per row, so row weights must be expanded first.
    """
    while type(expr) is e.Property:
        expr = expr.subject
    check_cancelled()
    if type(expr) is e.Variable:
        return False
    if type(expr) is e.Subquery:
        return plan_is_volatile(expr.plan)  # pyright: ignore[reportArgumentType]
    if type(expr) is e.Call and ((definition := lookup(expr.function)) is None or definition.volatile):
        return True
    return any(map(is_volatile, e.children(expr)))


def navigates(expr: e.Expr) -> bool:
    """Return whether ``expr`` may reach elements other than those in its variables."""
    check_cancelled()
    match expr:
        case e.Subquery():
            return True
        case e.Call(name) if name.lower() in ("startnode", "endnode") or lookup(name) is None:
            return True
        case e.Call(name) if family_of(name) and is_volatile(expr):
            return True
        case _:
            return any(map(navigates, e.children(expr)))


@remembered
def plan_is_volatile(node: LogicalNode) -> bool:
    """Return whether a plan contains a volatile expression or a procedure call."""
    if isinstance(node, nodes.ProcedureCall) or any(map(is_volatile, expressions_of(node))):
        return True
    return any(map(plan_is_volatile, children(node)))


ASSERTIONS: Final = frozenset(("apoc.util.validatepredicate",))
"""The functions that exist only for their error."""


def asserts(expr: e.Expr) -> bool:
    """Return whether ``expr`` has an assertion, which must see every row that reaches its place in the statement."""
    if type(expr) is e.Subquery:
        return _plan_asserts(expr.plan)  # pyright: ignore[reportArgumentType]
    return (type(expr) is e.Call and expr.function in ASSERTIONS) or any(map(asserts, e.children(expr)))


@remembered
def _plan_asserts(node: LogicalNode) -> bool:
    return any(map(asserts, expressions_of(node))) or any(map(_plan_asserts, children(node)))


def before_assertion(terms: Sequence[e.Expr]) -> tuple[tuple[e.Expr, ...], tuple[e.Expr, ...]]:
    """Split conditions before the first that asserts. The planner may reorder only the first part."""
    first = next((number for number, term in enumerate(checked(terms)) if asserts(term)), len(terms))
    return tuple(terms[:first]), tuple(terms[first:])


@remembered
def effects(node: LogicalNode) -> Effects:
    """Return the read and write sets of a whole plan."""
    return combined(own_effects(node), [effects(child) for child in _inputs(node)])


def _inputs(node: LogicalNode) -> list[LogicalNode]:
    """Return the children of ``node`` without its inner plan."""
    below = children(node)
    return below[:-1] if isinstance(node, (nodes.Apply, nodes.Foreach, nodes.Merge, nodes.InTransactions)) else below


@remembered
def writes(node: LogicalNode) -> bool:
    """Return whether a plan writes. Subqueries in expressions never do."""
    match node:
        case nodes.Create() | nodes.Merge() | nodes.Update() | nodes.Delete():
            return True
        case nodes.CreateIndex() | nodes.DropIndex() | nodes.ComputedSchemaChange():
            return True
        case nodes.ProcedureCall() if node.writes:
            return True
        case _:
            return type(node) is nodes.InTransactions or any(map(writes, children(node)))


def parameters_of_writes(node: LogicalNode) -> frozenset[str]:
    """Return the parameters that the clauses which write have in their own expressions and inner plans."""
    if not writes(node):
        return frozenset()
    inputs = _inputs(node)
    found = frozenset[str]().union(*map(parameters_of_writes, inputs))
    if not own_effects(node).writes:
        return found
    return found | _parameters_in([*expressions_of(node), *children(node)[len(inputs) :]])


def _parameters_in(parts: list[Any]) -> frozenset[str]:
    """Return the parameters in some expressions and plans."""
    found: set[str] = set()
    while parts:
        check_cancelled()
        part = parts.pop()
        if isinstance(part, e.Parameter):
            found.add(part.name)
        elif isinstance(part, e.Subquery):
            parts.append(part.plan)
        elif is_logical(part):
            parts += (*children(part), *expressions_of(part))
        else:
            parts += e.children(part)
    return frozenset(found)


def as_writer(root: LogicalNode) -> LogicalNode:
    """Mark all calls of procedures without a declared mode as writes."""

    def marked(node: LogicalNode) -> LogicalNode:
        if isinstance(node, nodes.ProcedureCall) and node.writes is None:
            return replace(node, writes=True)
        return node

    return rewrite_up(root, marked)


def argument_variables(inner: LogicalNode) -> tuple[str, ...]:
    """Return the outer columns that an inner plan receives through its Argument leaves."""
    found: dict[str, None] = {}

    def visit(node: LogicalNode) -> None:
        if isinstance(node, nodes.Argument):
            found.update(dict.fromkeys(node.variables))
            return
        # Skip nested inner plans: their arguments come from their own outer side.
        for child in _inputs(node):
            visit(child)

    visit(inner)
    return tuple(found)


def pattern_arguments(plan: LogicalNode) -> frozenset[str]:
    """Return the columns at which the patterns of a plan, outside its expressions, start from bound elements."""
    own = frozenset[str]()
    if isinstance(plan, nodes.Match):
        own = plan.graph.arguments
    elif isinstance(plan, nodes.PathSearch):
        own = plan.path.variables
    return own.union(*map(pattern_arguments, children(plan)))
