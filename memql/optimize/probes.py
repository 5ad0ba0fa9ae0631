"""Repeat, for other parameter values, the estimates that a plan depends on.

A *probe* estimates the selectivity of one condition from the value summary that the planner used. It keeps that
summary, so it reads no graph and measures nothing. Conditions whose values cannot change the plan get no probe.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from functools import partial
from itertools import filterfalse
from typing import Final, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.values import Value
from memoradb.storage.view import RangeBound, ValueSummary

from ..cost.constants import RARE_SHARE
from ..cost.selectivity import LIST_SAMPLE, RANGE_OPERATORS, Condition, Unknown, evaluator, share_between, tried_shares
from ..plan.expr import MIRRORED, Call, Expr, Parameter, Property, Variable, free_variables
from .catalog import PlanningCatalog

CHEAP_NS: Final = 500_000
"""The estimated cost below which a better plan cannot repay planning, which takes a millisecond or more."""

UNIFORM_RATIO: Final = 3
"""Equality needs no probe if no value is this many times as frequent as an absent one, which counts as half a row."""

EMPTY_SHARE: Final = 1e-12
"""Stands for a selectivity of zero, which has no logarithm."""

SAMPLED_MAX: Final = 256
"""The number of results that a probe keeps if it has to evaluate its condition on a sample."""

Parameters: TypeAlias = Mapping[str, Value]
_Estimator: TypeAlias = Callable[[Parameters], float]


class Probe(Struct, frozen=True):
    """Estimates a number to which the rows of ``subject`` are proportional. Results below ``least`` count as that."""

    subject: Hashable
    estimate: _Estimator
    least: float


def probes_of(catalog: PlanningCatalog, parameters: Collection[str], cost_ns: float) -> tuple[Probe, ...]:
    """Return the probes for the plan that was made with ``catalog``; none if one plan suits all values."""
    conditions = _without_single_bounds(list(catalog.conditions.values()))
    has_key = any(_is_key_lookup(condition, catalog) for condition in conditions)
    has_relationships = any(graph.relationships for graph in catalog.patterns)
    nodes = {node.variable: node.labels for graph in catalog.patterns for node in graph.nodes}
    if len(nodes) <= 1 and not has_relationships:
        labels = set[str]().union(*nodes.values())
        if has_key or all(labels.isdisjoint(index.labels) for index in catalog.indexes()):
            return ()
    # Trying a condition on a sample would take longer than a cheap statement that starts at one node.
    may_sample = not has_key or cost_ns > CHEAP_NS
    planned = {name: catalog.parameters.get(name) for name in parameters}
    probes: list[Probe] = []
    unread = set(parameters)
    for condition in conditions:
        if _is_uniform(condition):
            unread -= condition.parameters
        elif estimate := _estimator(condition, planned, may_sample):
            unread -= condition.parameters
            least = RARE_SHARE if condition.is_weighted else EMPTY_SHARE
            probes.append(Probe((condition.subject, condition.parameters), estimate, least))
    if has_relationships:
        for name in sorted(unread):  # lists for UNWIND, or of ids
            if isinstance(catalog.parameters.get(name, []), list):
                probes.append(Probe(name, partial(_length, name), EMPTY_SHARE))
    return tuple(probes)


def digest(names: Collection[str], parameters: Parameters) -> int:
    """Hash the values of ``names``. Maps and nested lists count by their length: a collision costs only speed."""
    found = 0
    for name in names:
        value = parameters.get(name)
        try:
            found ^= hash((name, tuple(value) if type(value) is list else value))
        except TypeError:
            found ^= hash((name, _length(name, parameters)))
    return found


def _without_single_bounds(conditions: Sequence[Condition]) -> list[Condition]:
    """Drop the bounds that are also estimated together: a narrow range stays narrow wherever it lies."""
    joined = {id(term) for condition in conditions if len(condition.terms) > 1 for term in condition.terms}
    return [condition for condition in conditions if id(condition.terms[0]) not in joined or len(condition.terms) > 1]


def _comparison(term: Expr) -> tuple[str, Expr]:
    """Return the operator and the constant that ``term`` compares a property with; no operator for other terms."""
    match term:
        case Call(operator, (Property(Variable()), operand)) if not free_variables(operand):
            return operator, operand
        case Call(operator, (operand, Property(Variable()))) if not free_variables(operand):
            return operator if operator == "<>" else MIRRORED.get(operator, ""), operand
        case _:
            return "", term


def _is_uniform(condition: Condition) -> bool:
    """Return whether ``condition`` is an equality or inequality that gets about the same estimate for every value."""
    summary = condition.summary
    if _comparison(condition.terms[0])[0] not in ("=", "<>"):
        return False
    shares = [share for _, share in summary.frequent]
    shares.append(summary.rest_share / max(1, summary.distinct - len(summary.frequent)))
    least = max(summary.equal_share(None), RARE_SHARE if condition.is_weighted else 0.0)
    return max(shares) < UNIFORM_RATIO * least


def _is_key_lookup(condition: Condition, catalog: PlanningCatalog) -> bool:
    """Return whether ``condition`` finds at most about one element, by an indexed key."""
    if condition.is_weighted or _comparison(condition.terms[0])[0] != "=" or not _is_uniform(condition):
        return False
    return any(index.keys == (condition.subject.key,) for index in catalog.indexes())


def _estimator(condition: Condition, planned: Parameters, may_sample: bool) -> _Estimator | None:
    """Return the quickest function that estimates ``condition``, or None if the planner only guesses.

    ``planned`` has the values that the plan was made for, with null for those that were not given.
    """
    match condition.terms:
        case (Call("NOT", (negated,)),):
            inner = _estimator(replace(condition, terms=(negated,)), planned, may_sample)
            return None if inner is None else lambda parameters: 1.0 - inner(parameters)
    try:
        for term in condition.terms:
            evaluator(term, condition.subject, planned)
    except Unknown:
        return None
    summary = condition.summary
    comparisons = [_comparison(term) for term in condition.terms]
    operator, operand = comparisons[0]
    if operator == "=":
        return lambda parameters: summary.equal_share(_value(operand, parameters))
    if operator == "<>":
        return lambda parameters: 1.0 - summary.null_share - summary.equal_share(_value(operand, parameters))
    if operator == "IN":
        frequent = {value: share for value, share in summary.frequent if isinstance(value, str | int | float)}
        return partial(_listed_share, summary, frequent, operand)
    if operator == "STARTS WITH":
        return partial(_prefix_share, summary, operand)
    if operator in RANGE_OPERATORS:
        return partial(_range_share, summary, comparisons)
    if not may_sample:
        return None
    known = {digest(condition.parameters, planned): share for share in tried_shares(condition.terms[0], summary)}
    return partial(_sampled_share, condition, known)


def _value(operand: Expr, parameters: Parameters) -> Value:
    return parameters[operand.name] if type(operand) is Parameter else evaluator(operand, None, parameters)(None)


def _length(name: str, parameters: Parameters) -> float:
    value = parameters[name]
    return len(value) if isinstance(value, list | dict) else 1


def _listed_share(
    summary: ValueSummary, frequent: Mapping[Value, float], operand: Expr, parameters: Parameters
) -> float:
    """Estimate IN without a call per item: the first item that is not frequent stands for all such items."""
    items = _value(operand, parameters)
    if not isinstance(items, list):
        return 0.0
    stride = len(items) // LIST_SAMPLE + 1
    try:
        sample = dict.fromkeys(items[::stride])
    except TypeError:  # a list of lists or maps
        return len(items) / max(1, summary.distinct)
    share = sum(filter(None, map(frequent.get, sample)))
    if others := list(filterfalse(frequent.__contains__, sample)):
        share += len(others) * summary.equal_share(others[0])
    return stride * share


def _prefix_share(summary: ValueSummary, operand: Expr, parameters: Parameters) -> float:
    prefix = _value(operand, parameters)
    if not isinstance(prefix, str):
        return 0.0
    return summary.range_share(RangeBound(prefix, True), RangeBound(prefix + "\U0010ffff", True))


def _range_share(summary: ValueSummary, comparisons: Sequence[tuple[str, Expr]], parameters: Parameters) -> float:
    return share_between(summary, [(operator, _value(operand, parameters)) for operator, operand in comparisons])


def _sampled_share(condition: Condition, known: dict[int, float], parameters: Parameters) -> float:
    key = digest(condition.parameters, parameters)
    share = known.get(key)
    if share is None:
        if len(known) >= SAMPLED_MAX:
            known.clear()
        evaluate = evaluator(condition.terms[0], condition.subject, parameters)
        share = known[key] = condition.summary.matching_share(lambda value: evaluate(value) is True)
    return share
