"""``apoc.create.*`` and ``apoc.merge.*``: writes whose labels, types and keys are values."""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from itertools import pairwise
from uuid import UUID

from memoradb.core.columnar.columns import lift
from memoradb.core.errors import ArgumentError
from memoradb.core.rng import uuid4
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.storage.view import Direction, Element

from ..exec.runtime.context import Context
from ..exec.writes.merge_keys import missing_in
from ..functions.graph import check_live, element_of
from ..functions.labels import label_names
from ..syntax.print_expressions import print_name
from .declare import Map, function, option, procedure
from .elements import are_connected, real, resolved, slots
from .maps import from_lists
from .merge_batches import MergeBatches
from .statements import run, statistics

_NODE, _RELATIONSHIP = Element.NODE, Element.RELATIONSHIP


def set_properties(context: Context, target: Value, properties: Map | None) -> None:
    """Set properties of a node or relationship; null removes one."""
    element, slot = element_of(real(target), "apoc.create")
    for key, value in (properties or {}).items():
        context.writer.set_property(element, slots([slot]), key, lift([value]))


def labels_in(given: list[Value] | None) -> list[str]:
    """Return the distinct labels in a list, which may be or hold null."""
    return label_names([label for label in given or () if label is not None])


def new_node(context: Context, labels: Value, properties: Map | None) -> NodeRef:
    """Create a node."""
    columns = {key: lift([value]) for key, value in (properties or {}).items()}
    return NodeRef(int(context.writer.create_nodes(1, labels_in(labels), columns)[0]))


def new_relationship(context: Context, start: Value, type: str, properties: Map | None, end: Value) -> RelationshipRef:
    """Create a relationship."""
    columns = {key: lift([value]) for key, value in (properties or {}).items()}
    source, target = (slots([real(node).slot]) for node in (start, end))
    return RelationshipRef(int(context.writer.create_relationships(label_names(type)[0], source, target, columns)[0]))


def _set(context: Context, given: Value, element: Element, properties: Map) -> Iterator[Value]:
    for target in resolved(context, given, element):
        set_properties(context, target, properties)
        yield target


def _relabelled(context: Context, given: Value, added: Value, removed: Value) -> Iterator[NodeRef]:
    """Add and remove labels. If ``removed`` is None, all others are removed."""
    added = labels_in(added)
    for node in resolved(context, given):
        check_live(context, _NODE, node.slot)
        others = [label for label in context.view.node_labels(node.slot) if label not in added]
        context.writer.remove_labels(slots([node.slot]), others if removed is None else labels_in(removed))
        context.writer.add_labels(slots([node.slot]), added)
        yield node


def _writes(signature: str, description: str, body: Callable[..., Value]) -> None:
    procedure(f"create.{signature}", description, body, mode="WRITE")


_writes("node(labels LIST?, props MAP?) node NODE", "Create a node.", lambda context, *x: [new_node(context, *x)])
_writes(
    "nodes(labels LIST?, props LIST<MAP>) node NODE",
    "Create a node for each map.",
    lambda context, labels, maps: (new_node(context, labels, properties) for properties in maps),
)
_writes(
    "relationship(from NODE, relType STRING, props MAP?, to NODE) rel RELATIONSHIP",
    "Create a relationship.",
    lambda context, *arguments: [new_relationship(context, *arguments)],
)
for _name, _text, _body in (
    ("addLabels", "Add labels to", lambda context, nodes, labels: _relabelled(context, nodes, labels, [])),
    ("setLabels", "Replace the labels of", lambda context, nodes, labels: _relabelled(context, nodes, labels, None)),
    (
        "removeLabels",
        "Remove labels from",
        lambda context, nodes, labels: _relabelled(context, nodes, [], labels or []),
    ),
):
    _writes(f"{_name}(nodes ANY?, labels LIST?) node NODE", f"{_text} nodes.", _body)


def _declare_setters(element: Element, infix: str, field: str) -> None:
    output, what = f"{field} {element.value}", f"{element.value.lower()}s"
    _writes(
        f"set{infix}Property({field}s ANY?, key STRING, value ANY?) {output}",
        f"Set a property of {what}.",
        lambda context, given, key, value: _set(context, given, element, {key: value}),
    )
    _writes(
        f"set{infix}Properties({field}s ANY?, keys LIST<STRING>, values LIST) {output}",
        f"Set properties of {what}.",
        lambda context, given, keys, values: _set(context, given, element, from_lists(keys, values)),
    )
    _writes(
        f"remove{infix}Properties({field}s ANY?, keys LIST<STRING>) {output}",
        f"Remove properties from {what}.",
        lambda context, given, keys: _set(context, given, element, dict.fromkeys(keys)),
    )


_declare_setters(_NODE, "", "node")
_declare_setters(_RELATIONSHIP, "Rel", "rel")


def _short_uuid(text: str) -> str:
    try:
        return b64encode(UUID(text).bytes).decode().rstrip("=")
    except ValueError:
        raise ArgumentError(f"{text[:100]!r} is no UUID in hexadecimal digits.") from None


def _long_uuid(text: str) -> str:
    try:
        return str(UUID(bytes=b64decode(text + "==")))
    except ValueError:
        raise ArgumentError(f"{text[:100]!r} is no UUID in base64.") from None


function("create.uuid() STRING", "A random UUID.", lambda context: uuid4(context.random))
function("create.uuidBase64() STRING", "A random UUID in base64.", lambda context: _short_uuid(uuid4(context.random)))
function("create.uuidHexToBase64(STRING) STRING", "A UUID in base64.", _short_uuid)
function("create.uuidBase64ToHex(STRING) STRING", "A UUID from base64.", _long_uuid)
procedure(
    "create.uuids(count INTEGER) row INTEGER, uuid STRING",
    "Make random UUIDs.",
    lambda context, count: ((row, uuid4(context.random)) for row in range(count)),
)


@procedure("nodes.link(nodes LIST<NODE>, type STRING, config MAP?)", mode="WRITE")
def _link(context: Context, nodes: list[NodeRef], type: str, config: Map | None = None) -> None:
    """Join nodes in a chain; `avoidDuplicates` leaves out links that exist in either direction."""
    is_new = not option(config, "avoidDuplicates", "BOOLEAN")
    for start, end in pairwise(resolved(context, nodes)):
        if is_new or not are_connected(context, start, end, [([type], Direction.BOTH)]):
            new_relationship(context, start, type, None, end)


@procedure("nodes.delete(nodes ANY?, batchSize INTEGER) value INTEGER", mode="WRITE")
def _delete(context: Context, nodes: Value, _size: int) -> list[int]:
    """Delete nodes with their relationships, in the caller's transaction."""
    found = resolved(context, nodes)
    context.writer.delete_nodes(slots({node.slot for node in found}), True)
    return [len(found)]


# --- MERGE runs as a statement, to use its indexes. Names are quoted, and values are parameters.


def merged_labels(labels: Value, identity: Map | None) -> list[str]:
    """Return the labels of a node to merge, which needs an identifying property."""
    if not identity:
        raise ArgumentError("A node is merged on at least one identifying property.")
    return label_names(labels or [])


def check_identity(identity: Map | None) -> None:
    """Reject null and NaN among the identifying properties of a merge."""
    for key, value in (identity or {}).items():
        if missing := missing_in(value):
            raise ArgumentError(f"Cannot merge on `{key}`, which is {missing}.")


def _merge(context: Context, before: str, identity: Map | None, after: str, given: Map, stats: bool) -> list[Value]:
    """Merge ``x``, whose identifying properties stand between the texts ``before`` and ``after``."""
    check_identity(identity)
    entries = ", ".join(f"{print_name(key)}: $p{i}" for i, key in enumerate(identity or ()))
    values = {name: value for name, value in given.items() if value}
    sets = "".join(f" ON {event} SET x += ${event}" for event in ("CREATE", "MATCH") if event in values)
    values |= {f"p{i}": value for i, value in enumerate((identity or {}).values())}
    result = run(context, f"{before} {{{entries}}}{after}{sets} RETURN x", values)
    return [(statistics(result.summary.counters), x) if stats else x for x in result.values[0]]


def _declare_merges(suffix: str, stats: bool) -> None:
    output = "stats MAP, " * stats

    @procedure(
        f"merge.node{suffix}|merge.node{suffix}.eager(labels LIST?, identProps MAP?, onCreateProps MAP?, "
        f"onMatchProps MAP?) {output}node NODE",
        mode="WRITE",
        batching=MergeBatches(_NODE, stats),
    )
    def _(context: Context, labels: Value, identity: Map | None, created: Value = None, matched: Value = None) -> Value:
        """Find or create a node with labels and identifying properties, and set more in either case."""
        names = "".join(f":{print_name(label)}" for label in merged_labels(labels, identity))
        return _merge(context, f"MERGE (x{names}", identity, ")", {"CREATE": created, "MATCH": matched}, stats)

    @procedure(
        f"merge.relationship{suffix}|merge.relationship{suffix}.eager(startNode NODE, relType STRING, identProps MAP?, "
        f"onCreateProps MAP?, endNode NODE, onMatchProps MAP?) {output}rel RELATIONSHIP",
        mode="WRITE",
        batching=MergeBatches(_RELATIONSHIP, stats),
    )
    def _(
        context: Context, a: Value, type: str, identity: Value, created: Value, b: Value, matched: Value = None
    ) -> Value:
        """Find or create a relationship with a type and identifying properties, and set more in either case."""
        pattern = f"WITH $a AS a, $b AS b MERGE (a)-[x:{print_name(label_names(type)[0])}"
        return _merge(
            context,
            pattern,
            identity,
            "]->(b)",
            {"a": real(a), "b": real(b), "CREATE": created, "MATCH": matched},
            stats,
        )


_declare_merges("", False)
_declare_merges("WithStats", True)
