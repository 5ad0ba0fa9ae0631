"""Prints bound expressions, patterns and logical nodes as text."""

from __future__ import annotations

from msgspec import Struct

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.values import Value
from memoradb.storage.view import Direction

from . import expr as e
from . import nodes
from .pattern import PatternGraph, PatternRelationship

# --- expressions as text -----------------------------------------------------

_INFIX = frozenset(
    (
        "=",
        "<>",
        "<",
        "<=",
        ">",
        ">=",
        "+",
        "-",
        "*",
        "/",
        "%",
        "^",
        "||",
        "IN",
        "=~",
        "XOR",
        "STARTS WITH",
        "ENDS WITH",
        "CONTAINS",
    )
)


def show_variable(name: str) -> str:
    """Format a variable for display; the leading space of a generated name becomes an underscore."""
    check_cancelled()
    return f"_{name[1:]}" if name.startswith(" ") else name


def show(expr: e.Expr) -> str:
    """Format an expression as short, readable text."""
    check_cancelled()
    match expr:
        case e.Literal(value):
            return _literal(value)
        case e.Parameter(name):
            return f"${name.strip()}"
        case e.Variable(name):
            return show_variable(name)
        case e.Property(subject, key):
            return f"{show(subject)}.{key}"
        case e.Call(name, (left, right)) if name in _INFIX:
            return f"{_operand(left)} {name} {_operand(right)}"
        case e.Call("NOT", (operand,)):
            return f"NOT {_operand(operand)}"
        case e.Call("unary -" | "unary +" as name, (operand,)):
            return f"{name[-1]}{_operand(operand)}"
        case e.Call("as list", (operand,)):
            return show(operand)
        case e.Call("is typed", (operand, e.Literal(name))):
            return f"{_operand(operand)} IS :: {name}"
        case e.Call("is normalized", (operand, e.Literal(form))):
            return f"{_operand(operand)} IS {form} NORMALIZED"
        case e.Call("index", (subject, index)):
            return f"{show(subject)}[{show(index)}]"
        case e.Call(name, arguments):
            return f"{name}({', '.join(map(show, arguments))})"
        case e.And(operands):
            return " AND ".join(map(_operand, operands))
        case e.Or(operands):
            return " OR ".join(map(_operand, operands))
        case e.IsNull(operand, negated):
            return f"{_operand(operand)} IS {'NOT ' if negated else ''}NULL"
        case e.Lenient(predicate):
            return f"({show(predicate)} or fails)"
        case e.Coalesce(operands):
            return f"coalesce({', '.join(map(show, operands))})"
        case e.Case(branches, otherwise):
            inner = " ".join(f"WHEN {show(c)} THEN {show(v)}" for c, v in branches)
            return f"CASE {inner} ELSE {show(otherwise)} END"
        case e.HasLabels(operand, test):
            return f"{show(operand)}:{_test(test)}"
        case e.ListOf(items):
            return f"[{', '.join(map(show, items))}]"
        case e.MapOf(entries):
            return "{" + ", ".join(f"{k}: {show(v)}" for k, v in entries) + "}"
        case e.AllProperties(subject):
            return f"properties({show(subject)})"
        case e.MergedMap(parts):
            return f"merged({', '.join(map(show, parts))})"
        case e.ListComprehension(variable, source, predicate, projection):
            where = "" if predicate is None else f" WHERE {show(predicate)}"
            result = "" if projection is None else f" | {show(projection)}"
            return f"[{show_variable(variable)} IN {show(source)}{where}{result}]"
        case e.Quantifier(kind, variable, source, predicate):
            return f"{kind.value}({show_variable(variable)} IN {show(source)} WHERE {show(predicate)})"
        case e.Reduce(accumulator, initial, variable, source, step):
            head = f"{show_variable(accumulator)} = {show(initial)}, {show_variable(variable)} IN {show(source)}"
            return f"reduce({head} | {show(step)})"
        case e.PathOf(elements):
            return f"path({', '.join(map(show_variable, elements))})"
        case e.Subquery(kind, _, arguments, _):
            return f"{kind.value} {{...}}({', '.join(map(show_variable, arguments))})"


def _operand(expr: e.Expr) -> str:
    text = show(expr)
    compound = isinstance(expr, (e.And, e.Or)) or (isinstance(expr, e.Call) and expr.function in _INFIX)
    return f"({text})" if compound else text


def _literal(value: Value) -> str:
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str):
        return "'" + value.replace("\\", "\\\\").replace("'", "\\'") + "'"
    return str(value)


def _test(test: e.LabelTest) -> str:
    check_cancelled()
    match test.operator:
        case e.LabelOperator.NAME:
            return test.name
        case e.LabelOperator.ANY:
            return "%"
        case e.LabelOperator.NOT:
            return f"!{_test(test.operands[0])}"
        case _:
            return "(" + test.operator.value.join(map(_test, test.operands)) + ")"


# --- patterns ----------------------------------------------------------------


def show_relationship(relationship: PatternRelationship) -> str:
    """Format a pattern relationship, as in ``(a)-[r:T*1..3]->(b)``."""
    left, right = ("-", "-") if relationship.direction is Direction.BOTH else ("-", "->")
    inner = show_variable(relationship.variable)
    if relationship.types:
        inner += ":" + "|".join(relationship.types)
    if relationship.length is not None:
        high = "" if relationship.length.high is None else relationship.length.high
        inner += f"*{relationship.length.low}..{high}"
    if relationship.length_only:
        inner += " as length"
    if relationship.hop_predicate is not None:
        inner += _where(relationship.hop_predicate)
    source, target = show_variable(relationship.source), show_variable(relationship.target)
    text = f"({source}){left}[{inner}]{right}({target})"
    return f"{relationship.shortest} shortest {text}" if relationship.shortest else text


def show_pattern(graph: PatternGraph) -> str:
    """Format the nodes, relationships and predicates of a pattern graph."""
    parts = [
        f"({show_variable(n.variable)}{''.join(f':{x}' for x in n.labels)})"
        for n in graph.nodes
        if n.labels or not any(n.variable in (r.source, r.target) for r in graph.relationships)
    ]
    parts.extend(map(show_relationship, graph.relationships))
    text = ", ".join(parts)
    if graph.predicates:
        text += " WHERE " + " AND ".join(map(_operand, graph.predicates))
    return text


def show_path(path: nodes.SearchedPath) -> str:
    """Format a searched path with its selector, its mode and the ends from which it is searched."""
    selector = "" if path.count is None else f"SHORTEST {show(path.count)} {'GROUPS ' if path.groups else ''}"
    mode = "TRAIL" if path.trail and path.mode.value == "WALK" else path.mode.value
    steps, bound = "".join(map(_step, path.steps)), " and ".join(map(show_variable, path.bound))
    return f"{selector}{mode} {steps}{_where(path.predicate)} from {bound}"


def _step(step: nodes.PathStep) -> str:
    where, names = _where(step.predicate), [show_variable(name) for name in step.nodes]
    if step.length is None:
        return _hop(step.hops[0], where) if step.hops else f"({names[0]}{where})"
    chain = "".join(f"{_hop(hop)}({name})" for hop, name in zip(step.hops, names[1:], strict=True))
    return f"(({names[0]}){chain}{where}){{{step.length.low},{'' if step.length.high is None else step.length.high}}}"


def _hop(hop: nodes.PathHop, where: str = "") -> str:
    inner = show_variable(hop.variable) + (":" + "|".join(hop.types) if hop.types else "") + where
    return f"{'<' if hop.direction is Direction.IN else ''}-[{inner}]-{'>' if hop.direction is Direction.OUT else ''}"


def _where(predicate: e.Expr) -> str:
    return f" WHERE {show(predicate)}" if e.conjuncts(predicate) else ""


# --- trees -------------------------------------------------------------------


def show_search(element: e.Expr, ranking: nodes.Ranking, predicate: e.Expr = e.TRUE) -> str:
    """Format a search for ``element``."""
    fusion = "" if ranking.fusion is None else f" FUSE BY {ranking.fusion}"
    limit = "" if ranking.limit is None else f" LIMIT {show(ranking.limit)}"
    return f"{show(element)} IN {', '.join(map(_arm, ranking.arms))}{fusion}{_where(predicate)}{limit}"


def _arm(arm: nodes.SearchArm) -> str:
    partition = "" if arm.partition is None else f" (partition {show(arm.partition)})"
    mode = "" if arm.mode == "plain" else f" {arm.mode.upper()}"
    effort = "" if arm.effort is None else f" EFFORT {show(arm.effort)}"
    weight = "" if arm.weight is None else f" WEIGHT {show(arm.weight)}"
    return f"{arm.index.name}{partition} FOR {show(arm.query)}{mode}{effort}{weight}"


def show_batching(batching: nodes.Batching) -> str:
    """Format the options of IN TRANSACTIONS."""
    return f"OF {show(batching.rows)} ROWS ON ERROR {batching.on_error}"


def show_node(node: nodes.LogicalNode) -> str:
    """Format the details of a logical node, without its name and inputs."""
    match node:
        case nodes.InTransactions():
            return show_batching(node.batching)
        case nodes.Match(_, graph):
            return show_pattern(graph)
        case nodes.Search(_, variable, ranking, predicate):
            return show_search(e.Variable(variable), ranking, predicate)
        case nodes.SearchAmong(_, element, ranking):
            return show_search(element, ranking)
        case nodes.PathSearch(_, path):
            return show_path(path)
        case nodes.Projection(_, items, keep):
            return ("+ " if keep else "") + ", ".join(_item(n, x) for n, x in items)
        case nodes.Aggregation(_, keys, aggregates):
            shown = [_item(n, x) for n, x in keys]
            shown += [f"{_aggregate(a)} AS {show_variable(a.variable)}" for a in aggregates]
            return ", ".join(shown)
        case nodes.ProduceResults(_, columns):
            return ", ".join(shown for shown, _ in columns)
        case _:
            parts = []
            for name in e.field_names(type(node)):
                text = "" if name in ("kind", "argument_types") else _plain(getattr(node, name))
                if text:
                    parts.append(text)
            return ", ".join(parts)


def _item(name: str, expr: e.Expr) -> str:
    text = show(expr)
    shown = show_variable(name)
    return text if text == shown else f"{text} AS {shown}"


def _aggregate(item: nodes.Aggregate) -> str:
    inner = ", ".join(map(show, item.arguments)) if item.arguments else "*"
    return f"{item.function}({'DISTINCT ' if item.distinct else ''}{inner})"


def _plain(value: object) -> str:
    """Format one field of a logical node. Inputs give an empty string, because they get their own lines."""
    check_cancelled()
    if isinstance(value, e.EXPRESSION_CLASSES):
        return show(value)  # pyright: ignore[reportArgumentType]
    if isinstance(value, nodes.SortKey):
        return show(value.expression) + (" DESC" if value.descending else "")
    if isinstance(value, str):
        return show_variable(value)
    if isinstance(value, tuple):
        return ", ".join(text for v in value if (text := _plain(v)))
    if isinstance(value, (nodes.NewNode, nodes.NewRelationship)):
        return _new(value)
    if isinstance(value, nodes.SetPropertyItem):
        return f"{show(value.target)}.{_key(value.key)} = {show(value.value)}"
    if isinstance(value, nodes.SetPropertiesItem):
        return f"{show(value.target)} {'+=' if value.merge else '='} {show(value.value)}"
    if isinstance(value, nodes.SetLabelsItem):
        return f"{'-' if value.remove else '+'} {show(value.target)}{show_labels(value)}"
    if isinstance(value, Struct) or value is None or isinstance(value, bool):
        return ""
    return str(value)


def show_labels(item: nodes.NewNode | nodes.NewRelationship | nodes.SetLabelsItem) -> str:
    """Format the labels or the type that an update writes."""
    names = (item.type,) if isinstance(item, nodes.NewRelationship) else item.labels
    return "".join(f":{name}" for name in names if name) + (f":$({show(item.dynamic)})" if item.dynamic else "")


def _key(key: e.Expr) -> str:
    return str(key.value) if isinstance(key, e.Literal) else f"[{show(key)}]"


def _new(item: nodes.NewNode | nodes.NewRelationship) -> str:
    properties = "" if item.properties is None else f" {show(item.properties)}"
    if isinstance(item, nodes.NewNode):
        return f"({show_variable(item.variable)}{show_labels(item)}{properties})"
    source, target = show_variable(item.source), show_variable(item.target)
    return f"({source})-[{show_variable(item.variable)}{show_labels(item)}{properties}]->({target})"
