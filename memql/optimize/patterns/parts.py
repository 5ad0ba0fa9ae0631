"""Name the estimates behind each step, so that run-time feedback can correct them (``cost.corrections``).

A predicate has the same name in every pattern. The name of an expand includes its pattern, because fan-out correlates
with the other conditions on the endpoints: a correction from one pattern would mislead another.
"""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import blake2s

from ...cost.corrections import part_of_predicate, part_of_relationships
from ...cost.selectivity import Selectivity
from ...plan.pattern import PatternGraph
from ...plan.printer import show_relationship, show_variable
from .steps import BindNode, BindRelationship, Follow, Step, Test


def name_of(graph: PatternGraph) -> str:
    """Return a short hash of a pattern that does not depend on parameter values."""
    labels = {node.variable: node.labels for node in graph.nodes}
    parts = [f"{node.variable}:{':'.join(node.labels)}" for node in graph.nodes]
    parts += [show_relationship(relationship) for relationship in graph.relationships]
    parts += [part_of_predicate(predicate, labels) for predicate in graph.predicates]
    return blake2s("\n".join(parts).encode("utf-8", "surrogatepass"), digest_size=4).hexdigest()


def parts_of(step: Step, labels: Mapping[str, tuple[str, ...]], selectivity: Selectivity, name: str) -> tuple[str, ...]:
    """Return the names of the estimates behind ``step`` in the pattern whose hash is ``name``."""
    match step:
        case Test(predicate, _):
            return (selectivity.part(predicate),)
        case BindNode(path) | BindRelationship(path, _):
            return tuple(map(selectivity.part, path.answers))
        case Follow():
            return (part_of_follow(step, labels, name),)
        case _:
            return ()


def part_of_follow(step: Follow, labels: Mapping[str, tuple[str, ...]], name: str) -> str:
    """Return the name of the estimate for an expand in the pattern whose hash is ``name``."""
    relationship = step.relationship
    source, target = labels.get(step.source, ()), () if step.bare else labels.get(step.target, ())
    if relationship.length is None:
        part = part_of_relationships(source, relationship.types, target, step.direction, step.into)
    else:  # a search grows from its source, whatever is known of its target
        part = part_of_relationships(source, relationship.types, (), step.direction, False)
        high = "" if relationship.length.high is None else relationship.length.high
        part += f" {relationship.length.low}..{high} from {show_variable(step.source)}"
    return f"{part} in pattern {name}"
