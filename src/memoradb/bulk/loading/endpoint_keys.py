"""Find out which label and property a table's ``source`` or ``target`` column refers to.

The graph is read with statements, so that this also works through a server and within a caller's spaces.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

from memoradb.core.columnar.columns import Column
from memoradb.core.errors import ArgumentError
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import Value
from memoradb.memql.syntax.print_expressions import print_name

from ..values.columns import named

Execute: TypeAlias = Callable[[str, Mapping[str, Any]], Iterable[Any]]
"""Runs a statement with parameters, and returns its rows."""

SAMPLE_ROWS: Final = 1_000
"""Rows whose values are looked up to choose among labels and properties."""

_UNIQUE_KEYS: Final = """
    SHOW CONSTRAINTS YIELD type, entityType, labelsOrTypes, properties
    WHERE entityType = 'NODE' AND size(properties) = 1 AND (type CONTAINS 'UNIQUE' OR type CONTAINS 'KEY')
    RETURN labelsOrTypes[0], properties[0]
"""


class NodeKey(NamedTuple):
    """A property that identifies the nodes with a label."""

    label: str
    key: str

    def __str__(self) -> str:
        return f"(:{self.label} {{{self.key}}})"

    def find(self, execute: Execute, values: Sequence[Value]) -> Iterable[Any]:
        """Return (key, id) for the nodes whose key is among some values."""
        label, key = map(print_name, self)
        return execute(f"MATCH (n:{label}) WHERE n.{key} IN $values RETURN n.{key}, id(n)", {"values": values})


class Endpoint(NamedTuple):
    """The argument ``source`` or ``target``. What the caller has left out is empty."""

    argument: str
    label: str
    key: str
    column: str


def parse_endpoint(argument: str, given: object, columns: Sequence[str], where: str) -> Endpoint:
    """Read ``COLUMN``, ``COLUMN:LABEL`` or (label, key, column). ``where`` names the table with these columns."""
    match given:
        case str() if ":" in given and given not in columns:
            column, _, label = given.rpartition(":")
            endpoint = Endpoint(argument, label, "", column)
        case str():
            endpoint = Endpoint(argument, "", "", given)
        case (str(label), str(key), str(column)):
            endpoint = Endpoint(argument, label, key, column)
        case _:
            raise ArgumentError(f'`{argument}` is "COLUMN", "COLUMN:LABEL" or (label, key, column), not {given!r:.80}.')
    if endpoint.column not in columns:
        raise ArgumentError(
            f"{where} has no column `{endpoint.column}`; it has {named(columns)}.",
            hint=f'Name the column that holds the keys of the nodes: {argument}="COLUMN".',
        )
    return endpoint


def node_key_of(endpoint: Endpoint, values: Column, execute: Execute) -> NodeKey:
    """Return the key that a column's values refer to. Raise ``ArgumentError`` rather than guess among several."""
    if endpoint.key:
        return NodeKey(endpoint.label, endpoint.key)
    candidates = _candidates(endpoint, execute)
    sample = values.slice(0, min(len(values), SAMPLE_ROWS)).values()
    matching = candidates if len(candidates) == 1 else _matching(candidates, sample, execute)
    matching = [key for key in matching if _is_named_after(endpoint.column, key)] or matching
    if len(matching) == 1:
        return matching[0]
    if matching:
        problem = f" could refer to {' or '.join(map(str, matching[:5]))}"
    else:
        problem = f", such as {sample[0]!r:.80}, are the keys of no node"
        if endpoint.label:
            problem += f" with the label `{endpoint.label}`"
    example = (endpoint.label or "LABEL", "PROPERTY", endpoint.column)
    raise ArgumentError(
        f"The values of `{endpoint.column}`{problem}.",
        hint=f"Nothing was loaded. Check the spelling, or say which nodes are meant: {endpoint.argument}={example!r}.",
    )


def _candidates(endpoint: Endpoint, execute: Execute) -> list[NodeKey]:
    """Return the unique properties, followed by the likely keys of the labels that have none."""
    labels = [endpoint.label] if endpoint.label else [label for (label,) in execute("CALL db.labels()", {})]
    candidates = [NodeKey(label, key) for label, key in execute(_UNIQUE_KEYS, {}) if label in labels]
    constrained = {candidate.label for candidate in candidates}
    likely = [key for (key,) in execute("CALL db.propertyKeys()", {}) if key in (endpoint.column, "id", "name")]
    for label in labels:
        if label not in constrained:
            candidates += (NodeKey(label, key) for key in likely)
    return candidates


def _matching(candidates: list[NodeKey], sample: list[Value], execute: Execute) -> list[NodeKey]:
    """Return the keys that have any of the values. Asking for all would let one wrong value choose another label."""
    found = {key: {(equivalence_key(value), id) for value, id in key.find(execute, sample)} for key in candidates}
    matching: list[NodeKey] = []
    for key in sorted(found, key=lambda key: -len(found[key])):
        is_second_label = any(found[key] <= found[other] for other in matching)
        if found[key] and not is_second_label:
            matching.append(key)
    return matching


def _is_named_after(column: str, key: NodeKey) -> bool:
    """Return whether a column has a name such as ``person`` or ``person_id`` for the label ``Person``."""
    names = (key.label, key.label + key.key, key.label + "id")
    return column.replace("_", "").lower() in (name.replace("_", "").lower() for name in names)
