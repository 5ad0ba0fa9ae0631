"""Check configuration maps. An option means the same wherever it is accepted, so each has one rule."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any, Final, TypeAlias

from memoradb.core.errors import ArgumentError
from memoradb.core.spans import truncated
from memoradb.core.values import NodeRef, Value

Options: TypeAlias = dict[str, Any]
_Rule: TypeAlias = tuple[str, Callable[[Any], bool]]

REQUIRED: Final = object()
"""The default of an option that must be given."""

HINTS: Final = "concurrency readConcurrency writeConcurrency jobId logProgress sudo"
"""The options that are accepted everywhere and change nothing."""


def _is_number(value: Value) -> bool:
    return type(value) in (int, float) and math.isfinite(value)


def _whole(least: int) -> _Rule:
    return f"an integer of at least {least}", lambda v: type(v) is int and v >= least


def _one_of(words: str) -> _Rule:
    return f"one of {', '.join(words.split())}", lambda v: type(v) is str and v.upper() in words.split()


def _are(*kinds: type) -> Callable[[Any], bool]:
    return lambda value: all(type(one) in kinds for one in listed(value))


_RULES: Final[dict[str, _Rule]] = {
    name: rule
    for names, rule in {
        "maxIterations maxLevels topK bottomK k embeddingDimension degreeCutoff upperDegreeCutoff": _whole(1),
        "topN bottomN samplingSize minCommunitySize minComponentSize": _whole(0),
        "randomSeed samplingSeed": ("an integer", lambda v: type(v) is int),
        "threshold nodeSelfInfluence": ("a number", _is_number),
        "tolerance gamma": ("a number of at least 0", lambda v: _is_number(v) and v >= 0),
        "dampingFactor": ("a number from 0 to below 1", lambda v: _is_number(v) and 0 <= v < 1),
        "similarityCutoff propertyRatio": ("a number from 0 to 1", lambda v: _is_number(v) and 0 <= v <= 1),
        "normalizationStrength": ("a number from -1 to 1", lambda v: _is_number(v) and -1 <= v <= 1),
        "iterationWeights": ("a list of numbers", lambda v: type(v) is list and all(map(_is_number, v))),
        "consecutiveIds includeIntermediateCommunities useWassermanFaust writeNodeIds writeCosts listNodeLabels "
        "validateRelationships failIfMissing": ("true or false", lambda v: type(v) is bool),
        "relationshipWeightProperty writeProperty mutateProperty writeRelationshipType mutateRelationshipType "
        "seedProperty label type property relationshipType": ("a name", lambda v: type(v) is str and v != ""),
        "nodeLabels relationshipTypes undirectedRelationshipTypes featureProperties sourceNodeLabels "
        "targetNodeLabels": ("a name or a list of names", _are(str)),
        "sourceNode targetNode": ("a node or its id", lambda v: type(v) in (NodeRef, int)),
        "sourceNodes targetNodes": ("a list of nodes or their ids", _are(NodeRef, int)),
        "parameters sourceNodeProperties targetNodeProperties": ("a map", lambda v: type(v) is dict),
        "orientation": _one_of("NATURAL REVERSE UNDIRECTED"),
        "aggregation": _one_of("DEFAULT NONE SINGLE SUM MIN MAX COUNT"),
        "similarityMetric": _one_of("JACCARD OVERLAP COSINE"),
        "scaler": _one_of("NONE MINMAX MAX MEAN LOG STDSCORE L1NORM L2NORM"),
    }.items()
    for name in names.split()
}


def listed(value: Value) -> list[Any]:
    """Return a list as it is, and any other value as a list of one."""
    return value if type(value) is list else [value]


def checked(given: Value, defaults: Mapping[str, Any], hints: str = "") -> Options:
    """Return ``defaults`` updated by the map ``given``, in which case does not matter and null means absent.

    Raises:
        ArgumentError: an option is missing, invalid, or neither among the defaults nor among the ``hints``.
    """
    if given is not None and type(given) is not dict:
        raise ArgumentError(f"Options are given as a map, not as {_shown(given)}.")
    options, names = dict(defaults), {name.lower(): name for name in defaults}
    for key, value in (given or {}).items():
        name = names.get(key.lower())
        if value is None or (name is None and key.lower() in f"{HINTS} {hints}".lower().split()):
            continue
        if name is None:
            hint = f"The options here are {', '.join(defaults)}." if defaults else "Leave it out."
            raise ArgumentError(f"The option `{key}` is not supported here.", hint=hint)
        if name in _RULES and not _RULES[name][1](value):
            raise ArgumentError(f"`{name}` is {_RULES[name][0]}, not {_shown(value)}.")
        options[name] = value
    if missing := [name for name, value in options.items() if value is REQUIRED]:
        raise ArgumentError(f"The option `{missing[0]}` is missing.")
    return options


def named(given: Value, what: str) -> dict[str, Any]:
    """Read a name, a map from names to their details, or a list of both. A bare name has the details None.

    >>> named(["a", {"b": {"label": "B"}}], "labels")
    {'a': None, 'b': {'label': 'B'}}
    """
    found: dict[str, Any] = {}
    for one in [] if given is None else listed(given):
        if type(one) not in (str, dict):
            raise ArgumentError(f"The {what} are given as a name, a list or a map, not as {_shown(one)}.")
        found |= {one: None} if type(one) is str else one
    return found


def _shown(value: Value) -> str:
    return truncated(repr(value), 60)
