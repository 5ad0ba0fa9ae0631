"""Build a MERGE from the elements of its pattern, for the binder and for rewrite rules."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from memoradb.storage.view import Direction

from .expr import Call, Expr, Literal, MapOf, Property, Variable, free_variables
from .nodes import Argument, LogicalNode, Match, Merge, NewNode, NewRelationship, UpdateItem
from .pattern import PatternGraph, PatternNode, PatternRelationship


def merge_of(
    input: LogicalNode,
    nodes: Sequence[NewNode],
    relationships: Sequence[NewRelationship],
    directions: Mapping[str, Direction],
    on_create: tuple[UpdateItem, ...],
    on_match: tuple[UpdateItem, ...],
) -> Merge:
    """Return a Merge whose ``match`` finds the elements that it would create.

    ``directions`` has the direction in which each relationship is matched.
    """
    elements = (*nodes, *relationships)
    variables = tuple(element.variable for element in elements)
    ends = dict.fromkeys(end for new in relationships for end in (new.source, new.target))
    own = frozenset(variables)
    bound = tuple(end for end in ends if end not in own)

    predicates: list[Expr] = []
    non_null: list[tuple[Expr, str]] = []
    for element in elements:
        subject = Variable(element.variable)
        if isinstance(element.properties, MapOf):
            for key, value in element.properties.entries:
                predicates.append(Call("=", (Property(subject, key), value)))
                non_null.append((value, element.variable))
        if element.dynamic is not None:
            predicates.append(Call("has labels", (subject, element.dynamic, Literal(False))))

    hops = tuple(
        PatternRelationship(
            new.variable, new.source, new.target, () if new.dynamic else (new.type,), directions[new.variable]
        )
        for new in relationships
    )
    group = frozenset(hop.variable for hop in hops)
    graph = PatternGraph(
        (*(PatternNode(new.variable, new.labels) for new in nodes), *map(PatternNode, bound)),
        hops,
        tuple(predicates),
        frozenset(bound),
        (group,) if len(group) > 1 else (),
    )
    reads = frozenset(bound).union(*map(free_variables, predicates))
    arguments = tuple(sorted(reads - own))
    return Merge(
        input=input,
        match=Match(Argument(arguments), graph),
        nodes=tuple(nodes),
        relationships=tuple(relationships),
        on_create=on_create,
        on_match=on_match,
        arguments=arguments,
        variables=variables,
        non_null=tuple(non_null),
        undirected=Direction.BOTH in directions.values(),
    )
