"""Declare an algorithm once, and derive its procedures.

An algorithm is a function from a ``Run`` to named results: arrays or columns for its rows, and values for its summary.
A result may be a function without arguments, which is called only if the statement needs it. The first columns of the
rows say what ``mutate`` and ``write`` keep: a property of each node, or a relationship for each pair of nodes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import Column, RaggedColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.values import NodeRef, Value
from memoradb.storage.view import Element

from ..procedures.registry import Rows, Table, procedure
from .catalogue import catalogue_of, fields, millis_since, opened, size_text, write_nodes, write_relationships
from .matrices import STEP_CELLS, Array, steps
from .options import REQUIRED, Options, checked, listed
from .progress import running
from .projection import Edges, Graph, Projection, column_of, positions_in, spread

if TYPE_CHECKING:
    from ..exec.runtime.context import Context, Held

Results: TypeAlias = Mapping[str, Any]

WEIGHTED: Final = {"relationshipWeightProperty": None}

ESTIMATE: Final = fields(
    "requiredMemory:STRING bytesMin bytesMax nodeCount relationshipCount "
    "heapPercentageMin:FLOAT heapPercentageMax:FLOAT treeView:STRING mapView:MAP"
)

_NOTHING: Final = {"INTEGER": 0, "FLOAT": 0.0, "BOOLEAN": True, "LIST": [], "MAP": {}}
"""The summary of a graph without nodes, by the type of the column."""


@dataclass
class Run:
    """One call of an algorithm."""

    context: Context
    projection: Projection
    graph: Graph
    options: Options
    memory: Held

    @cached_property
    def random(self) -> np.random.Generator:
        """The source of chance. Without a seed among the options it is fixed, so that results can be repeated."""
        return np.random.default_rng((self.options.get("randomSeed") or self.options.get("samplingSeed") or 0) % 2**64)

    def steps(self, cells: Array) -> Iterator[slice]:
        """Cut work into steps between which the statement can be cancelled; see ``matrices.steps``."""
        return steps(cells, self.context.check)

    def nodes(self, option: str) -> Array:
        """Return the numbers of the nodes that an option names."""
        view, given = self.context.view, listed(self.options[option])
        ids = [view.id_of(Element.NODE, one.slot) if type(one) is NodeRef else one for one in given]
        numbers = positions_in(self.graph.ids, np.array(ids, np.int64))
        if (numbers < 0).any():
            hint = "It may lack a projected label, or be newer than the projection."
            raise ArgumentError(f"The node {ids[numbers.argmin()]} of `{option}` is not in the graph.", hint=hint)
        return numbers

    def property(self, key: str) -> Column:
        """Return a node property of the graph."""
        return self.projection.column(key).take(self.graph.positions)

    def require_undirected(self) -> None:
        """Raise ArgumentError unless all selected relationships are undirected."""
        if not self.graph.is_undirected:
            hint = "Project them with {orientation: 'UNDIRECTED'}, or {undirectedRelationshipTypes: ['*']}."
            raise ArgumentError("This algorithm needs undirected relationships.", hint=hint)


class Algorithm(Struct, frozen=True):
    """The declaration of an algorithm; see ``algorithm``."""

    name: str
    compute: Callable[[Run], Results]
    rows: list[tuple[str, str]]
    summary: list[tuple[str, str]]
    defaults: Options
    hints: str
    node_bytes: Callable[[Options], int]
    ends: tuple[str, str] | None
    value: str

    def options(self, mode: str, given: Value) -> Options:
        """Check a call's configuration."""
        defaults = {**self.defaults, "nodeLabels": ["*"], "relationshipTypes": ["*"]}
        if mode in ("mutate", "write"):
            is_path = self.value == "totalCost"
            defaults[f"{mode}Property"] = self.value if is_path else REQUIRED
            defaults |= {f"{mode}RelationshipType": REQUIRED} if self.ends else {}
            defaults |= {"writeNodeIds": False, "writeCosts": False} if is_path and mode == "write" else {}
        return checked(given, defaults, self.hints)

    def reserved(self, graph: Graph, options: Options) -> int:
        """Return the bytes that a run reserves at its start: for nodes, relationships, and one step of matrix work."""
        edges = len(graph.source)
        return graph.size * self.node_bytes(options) + 96 * (edges + min(STEP_CELLS, graph.size * (graph.size + edges)))

    def outputs(self, mode: str) -> list[tuple[str, str]]:
        """Return the columns of a mode."""
        written = "" if mode == "stats" else f"{'relationships' if self.ends else 'nodeProperties'}Written {mode}Millis"
        shared = fields(f"{written} preProcessingMillis computeMillis postProcessingMillis configuration:MAP")
        return self.rows if mode == "stream" else self.summary + shared


def _graph(context: Context, name: str, options: Options) -> tuple[Projection, Graph]:
    projection, visible = opened(context, name)
    weight = options.get("relationshipWeightProperty")
    return projection, projection.graph(visible, options["nodeLabels"], options["relationshipTypes"], weight)


def _result(results: Results, name: str) -> Any:
    return results[name]() if callable(results[name]) else results[name]


def _call(declared: Algorithm, mode: str, context: Context, name: str, given: Value = None) -> Table | list[Any]:
    started, options = context.clock.monotonic_ns(), declared.options(mode, given)
    projection, graph = _graph(context, name, options)
    row: dict[str, Value] = {"preProcessingMillis": millis_since(context, started), "configuration": options}
    with context.held() as memory, running(context, declared.name, given):
        memory.add(declared.reserved(graph, options))
        started, run = context.clock.monotonic_ns(), Run(context, projection, graph, options, memory)
        if graph.size:
            results = {"nodeId": graph.ids, **declared.compute(run)}
        else:
            results = {key: graph.ids for key, _ in declared.rows} | {k: _NOTHING[t] for k, t in declared.summary}
        context.check()
        if mode == "stream":
            return Table(len(results[declared.rows[0][0]]), lambda key: column_of(_result(results, key)))
        row["computeMillis"], started = millis_since(context, started), context.clock.monotonic_ns()
        row |= {key: _result(results, key) for key, _ in declared.summary}
        row["postProcessingMillis"], started = millis_since(context, started), context.clock.monotonic_ns()
        if mode != "stats":
            keep = _keep_relationships if declared.ends else _keep_property
            row |= keep(declared, mode, run, results) | {f"{mode}Millis": millis_since(context, started)}
    return [row]


def _keep_property(declared: Algorithm, mode: str, run: Run, results: Results) -> dict[str, Value]:
    ids, key = results["nodeId"], run.options[f"{mode}Property"]
    levels = run.options.get("includeIntermediateCommunities")
    values = column_of(_result(results, "intermediateCommunityIds" if levels else declared.value))

    def extended(old: Projection) -> Projection:
        if key in old.properties:
            hint = "Choose another name, or call gds.graph.nodeProperties.drop."
            raise ArgumentError(f"The projection already has a node property `{key}`.", hint=hint)
        column = spread([(positions_in(old.ids, ids), values)], len(old.ids))
        return replace(old, properties=old.properties | {key: column})

    if mode == "write":
        write_nodes(run.context, ids, key, values)
    else:
        catalogue_of(run.context).change(run.context, run.projection, extended)
    return {"nodePropertiesWritten": len(ids)}


def _keep_relationships(declared: Algorithm, mode: str, run: Run, results: Results) -> dict[str, Value]:
    assert declared.ends is not None
    source, target = (results[end] for end in declared.ends)
    type, values = run.options[f"{mode}RelationshipType"], {run.options[f"{mode}Property"]: results[declared.value]}

    def extended(old: Projection) -> Projection:
        if type in old.edges:
            raise ArgumentError(f"The projection already has a relationship type `{type}`.")
        ends = [positions_in(old.ids, ids).astype(np.int32) for ids in (source, target)]
        return replace(old, edges=old.edges | {type: Edges(ends[0], ends[1], values)})

    if mode == "write":
        for option, key in (("writeNodeIds", "nodeIds"), ("writeCosts", "costs")):
            values |= {key: _result(results, key)} if run.options.get(option) else {}
        write_relationships(run.context, type, source, target, {key: column_of(one) for key, one in values.items()})
    else:
        catalogue_of(run.context).change(run.context, run.projection, extended)
    return {"relationshipsWritten": len(source)}


def estimate(context: Context, nodes: int, relationships: int, bytes: int) -> dict[str, Value]:
    """Return the row of an estimate. Its percentages refer to the statement's memory limit."""
    share = round(100 * bytes / context.memory_limit, 1)
    size, whole = size_text(bytes), "Memory Estimation"
    parts: dict[str, Value] = {"name": whole, "memoryUsage": size}
    values = size, bytes, bytes, nodes, relationships, share, share, f"{whole}: {size}\n", parts
    return {name: value for (name, _), value in zip(ESTIMATE, values, strict=True)}


def _estimate(declared: Algorithm, mode: str, context: Context, name: str, given: Value = None) -> Rows:
    options = declared.options(mode, given)
    graph = _graph(context, name, options)[1]
    yield estimate(context, graph.size, len(graph.source), declared.reserved(graph, options))


def algorithm(
    name: str,
    rows: str,
    summary: str,
    defaults: Options,
    *,
    hints: str = "",
    node_bytes: Callable[[Options], int] = lambda _: 128,
    modes: str = "stream stats mutate write",
) -> Callable[[Callable[[Run], Results]], Callable[[Run], Results]]:
    """Declare ``gds.<name>.<mode>`` and its ``.estimate`` for each mode.

    ``rows`` and ``summary`` are the columns of ``stream`` and of the other modes, as ``fields`` reads them. ``hints``
    are options that change nothing here, and ``node_bytes`` gives the memory that a run needs for each node.
    """

    def declare(compute: Callable[[Run], Results]) -> Callable[[Run], Results]:
        first, *others = (key for key, _ in fields(rows) if key != "index")
        ends, value = (None, others[0]) if first == "nodeId" else ((first, others[0]), others[1])
        declared = Algorithm(name, compute, fields(rows), fields(summary), defaults, hints, node_bytes, ends, value)
        inputs, see = fields("graphName:STRING configuration:MAP?"), f"See `gds.{name}.stream`."
        shown = (f"`{key}`" + ("" if v is None or v is REQUIRED else f" ({v})".lower()) for key, v in defaults.items())
        described = f"{compute.__doc__} Options: {', '.join(shown) or 'none'}."
        for mode in modes.split():
            for suffix, outputs, function, text in (
                ("", declared.outputs(mode), _call, described if mode == "stream" else see),
                (".estimate", ESTIMATE, _estimate, "Return the memory that the call reserves at its start."),
            ):
                call: Any = partial(function, declared, mode)
                call.__doc__ = text
                access = "WRITE" if mode + suffix == "write" else "READ"
                procedure(f"gds.{name}.{mode}{suffix}", inputs, outputs, optional=1, mode=access)(call)
        return compute

    return declare


def lists(matrix: Array) -> Column:
    """Return the rows of a dense matrix as a column of lists."""
    return RaggedColumn(np.arange(len(matrix) + 1) * matrix.shape[1], column_of(matrix.ravel()))
