"""Path statements against shapes of graph.

``bench paths`` times this table, and ``tests/memql/exec/paths/test_search_work.py`` counts its work. A line
is a statement with its starts on one shape. Its cells are the variants of that graph.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from hashlib import sha256
from itertools import product
from pathlib import Path
from typing import Final

import memoradb
from bench.against.runner import Run, Stores, Workload

from . import graphs
from .graphs import Graph

NODES: Final = 4_000
"""The size of a plain graph. The dense one has a twentieth of it."""
UNRELATED: Final = 1_000_000
VARIANTS: Final = ("plain", "unrelated", "one loop", "five loops", "tenfold", "deep")
ACYCLIC: Final = (graphs.tree, graphs.hierarchy, graphs.forest, graphs.chains, graphs.threads)


@dataclass(frozen=True)
class Statement:
    """The clauses that follow a match of the starts ``a``."""

    text: str
    starts: tuple[str, ...] = ("one", "all")
    huge_on: tuple[str, ...] = ()
    """The shapes on which searches from many starts have to visit a quadratic number of nodes."""
    lists_long_trails: bool = False
    """Whether the answer depends on every long trail, of which the dense graph has too many."""


_EVERY: Final = ("one", "thousands", "all")
_DEEP: Final = ("chains",)
_CONNECTED: Final = ("chains", "tree")
_PAIR: Final = "MATCH (b:N {id: a.far}) MATCH p ="
_ENDS: Final = "RETURN a.id, count(DISTINCT b)"
_LENGTHS: Final = "RETURN count(*), sum(length(p))"
_SHORTEST: Final = f"{_PAIR} shortestPath((a)-[:R*]->(b))"

STATEMENTS: Final = {
    "ends *": Statement(f"MATCH (a)-[:R*]->(b) {_ENDS}", _EVERY, _DEEP),
    "ends *1..3": Statement(f"MATCH (a)-[:R*1..3]->(b) {_ENDS}", _EVERY),
    "ends *2..": Statement(f"MATCH (a)-[:R*2..]->(b) {_ENDS}", huge_on=_DEEP),
    "ends *2..3 backwards": Statement(f"MATCH (a)<-[:R*2..3]-(b) {_ENDS}", ("thousands",)),
    "ends * undirected": Statement(f"MATCH (a)-[:R*]-(b) {_ENDS}", ("one", "thousands"), _CONNECTED),
    "ends *1..2 undirected": Statement(f"MATCH (a)-[:R*1..2]-(b) {_ENDS}", ("one", "thousands")),
    "ends *2..3 undirected": Statement(f"MATCH (a)-[:R*2..3]-(b) {_ENDS}", ("one", "thousands"), ("tree", "dense")),
    "all ends together": Statement("MATCH (a)-[:R*]->(b) RETURN count(DISTINCT b)", ("all",)),
    "greatest length *": Statement("MATCH p = (a)-[:R*]->() RETURN max(length(p))", ("one", "all"), _DEEP, True),
    "greatest length *1..10": Statement("MATCH p = (a)-[:R*1..10]->() RETURN max(length(p))", lists_long_trails=True),
    "least lengths *1..6": Statement("MATCH p = (a)-[:R*1..6]->(b) RETURN b.id, min(length(p))"),
    "count *": Statement("MATCH (a)-[:R*]->() RETURN count(*)", ("one", "all"), _DEEP, True),
    "count of two hops": Statement("MATCH (a)-[:R]->()-[:R]->() RETURN count(*)", ("all",)),
    "paths *1..2": Statement(
        "MATCH p = (a)-[:R*1..2]->() RETURN sum(reduce(s = 0, n IN nodes(p) | s + n.id))", ("one", "thousands")
    ),
    "EXISTS *": Statement("WITH a WHERE EXISTS { (a)-[:R*]->(:N {age: 7}) } RETURN count(*)"),
    "EXISTS *2..4": Statement("WITH a WHERE EXISTS { (a)-[:R*2..4]->(:N {age: 7}) } RETURN count(*)", ("all",)),
    "pairs, least length": Statement(
        f"{_PAIR} (a)-[:R*]->(b) RETURN a.id, min(length(p))", ("one", "thousands"), _DEEP
    ),
    "pairs, EXISTS": Statement(
        "MATCH (b:N {id: a.far}) WHERE EXISTS { (a)-[:R*1..6]-(b) } RETURN count(*)", ("thousands",)
    ),
    "ANY SHORTEST": Statement(f"MATCH p = ANY SHORTEST (a)-[:R]->+(b) {_LENGTHS}", ("one", "thousands"), _DEEP),
    "shortestPath": Statement(f"{_SHORTEST} {_LENGTHS}", ("one", "thousands")),
    "shortestPath longer than 0": Statement(f"{_SHORTEST} WHERE length(p) > 0 {_LENGTHS}", ("thousands",)),
    "shortestPath longer than 1": Statement(f"{_SHORTEST} WHERE length(p) > 1 {_LENGTHS}", ("one",)),
    "shortestPath undirected": Statement(f"{_PAIR} shortestPath((a)-[:R*..6]-(b)) {_LENGTHS}", ("one", "thousands")),
    "cycles *": Statement("MATCH (a)-[:R*]->(a) RETURN count(DISTINCT a)"),
    "cycles *2..4 undirected": Statement("MATCH (a)-[:R*2..4]-(a) RETURN count(DISTINCT a)", ("thousands",), ("tree",)),
}


@dataclass(frozen=True)
class Line:
    name: str
    text: str
    graphs: dict[str, Graph]
    """By the name of the variant."""
    writes: bool = False

    def cell_name(self, variant: str) -> str:
        return f"{self.name} / {variant}"

    @property
    def unconditioned(self) -> str | None:
        """The name of the line that finds the same shortest paths without a condition on their length, if any."""
        name, condition, _ = self.name.partition(" longer than ")
        return name if condition else None


def _variants(plain: Graph, unrelated: int, *names: str) -> dict[str, Graph]:
    variants = {
        "plain": plain,
        "unrelated": replace(plain, unrelated=unrelated),
        "one loop": replace(plain, loops=1),
        "five loops": replace(plain, loops=5),
        "tenfold": replace(plain, nodes=10 * plain.nodes),
        "deep": replace(plain, shape=graphs.chain),
    }
    return {name: variants[name] for name in ("plain", *names)}


def lines(nodes: int = NODES, unrelated: int = UNRELATED) -> Iterator[Line]:
    """Yield each statement on each shape, unless its answer is huge there."""
    for shape in (graphs.tree, graphs.forest, graphs.chains, graphs.components, graphs.dense):
        is_dense = shape is graphs.dense
        plain = Graph(shape, max(40, nodes // 20) if is_dense else nodes)
        starts = {
            "one": "MATCH (a:N {id: 0})",
            "thousands": f"UNWIND range(0, {plain.nodes // 2 - 1}) AS i MATCH (a:N {{id: i}})",
            "all": "MATCH (a:N)",
        }
        for (start, match), (name, statement) in product(starts.items(), STATEMENTS.items()):
            if start not in statement.starts or (is_dense and statement.lists_long_trails):
                continue
            if start != "one" and shape.__name__ in statement.huge_on:
                continue
            variants = _variants(plain, unrelated, *VARIANTS)
            if is_dense and start != "one":
                del variants["tenfold"]  # each start reaches all nodes, so the answer grows a hundredfold
            if shape is not graphs.chains:
                del variants["deep"]
            yield Line(f"{shape.__name__} / from {start} / {name}", f"{match} {statement.text}", variants)


def reported_lines(nodes: int = NODES, unrelated: int = UNRELATED) -> Iterator[Line]:
    """Yield statements that were found to be slow, each on the graph where it was."""
    staff = Graph(graphs.hierarchy, nodes * 5 // 2)
    for name, text in {
        "depth *1..10": "MATCH p = (:N)-[:R*1..10]->() RETURN max(length(p))",
        "depth *": "MATCH p = (:N)-[:R*]->() RETURN max(length(p))",
        "indirect bosses": f"MATCH (a:N)-[:R*2..]->(b) {_ENDS}",
        "pairs": f"""UNWIND range(100, {99 + nodes * 3 // 4}) AS i MATCH (a:N {{id: i}}), (b:N {{id: (i - 9) / 64}})
            MATCH p = (a)-[:R*]->(b) RETURN i, min(length(p))""",
    }.items():
        yield Line(f"reported / hierarchy / {name}", text, _variants(staff, unrelated, "tenfold"))
    marking = f"""MATCH (a:N) WHERE a.id < {nodes * 3 // 20}
        CALL (a) {{ WITH a WHERE NOT (a)<-[:R*1..3]-(:Lead) SET a:Lead }}"""
    yield Line("reported / hierarchy / set a new label", marking, {"plain": staff}, writes=True)

    threads = _variants(Graph(graphs.threads, nodes * 9 // 4), unrelated, "unrelated")
    for name, text in {
        "ends *1..2 undirected": f"MATCH (a:Root)-[:R*1..2]-(b) {_ENDS}",
        "ends *2..3": f"MATCH (a:Root)<-[:R*2..3]-(b) {_ENDS}",
        "ends *0..": f"MATCH (a:Root)<-[:R*0..]-(b) {_ENDS}",
        "count *0..": "MATCH (a:Root)<-[:R*0..]-(b) RETURN a.id, count(b)",
        "ANY SHORTEST": f"MATCH p = ANY SHORTEST (a:Root)<-[:R]-+(b) {_LENGTHS}",
    }.items():
        yield Line(f"reported / threads / {name}", text, threads)

    large = {"plain": Graph(graphs.dense, nodes * 25)}
    for name, condition in {
        "shortestPath": "",
        "shortestPath longer than 0": "WHERE length(p) > 0",
        "shortestPath longer than 1": "WHERE length(p) > 1",
        "shortestPath shorter than 9": "WHERE length(p) < 9",
    }.items():
        text = f"MATCH (a:N {{id: 0}}), (b:N {{id: 77}}) MATCH p = shortestPath((a)-[*]->(b)) {condition} {_LENGTHS}"
        yield Line(f"reported / network / {name}", text, large)

    followers = _variants(Graph(graphs.dense, nodes * 5), unrelated, "one loop", "five loops")
    for name, result in {"count": "count(*)", "grouped sum": "a.age, sum(c.age)"}.items():
        yield Line(f"reported / two hops / {name}", f"MATCH (a:N)-[:R]->(b)-[:R]->(c) RETURN {result}", followers)


@contextmanager
def prepared(database: memoradb.Database, line: Line, timeout_ms: int | None = None) -> Generator[Run]:
    """Yield a function that runs the statement of a line. A write is planned again each time, and rolled back."""
    if not line.writes:
        yield lambda: database.execute(line.text, timeout_ms=timeout_ms).rows
        return
    database.query_engine.forget_plans()  # an earlier run would correct the estimates
    transaction = database.begin()
    try:
        yield lambda: transaction.execute(line.text, timeout_ms=timeout_ms).rows
    finally:
        transaction.rollback()


def opened(stores: Stores, graph: Graph) -> memoradb.Database:
    return stores.opened(f"{graph.name}-{_RECIPE}", graph.write)


_RECIPE: Final = sha256(Path(graphs.__file__).read_bytes()).hexdigest()[:8]


def workload(stores: Stores, nodes: int = NODES, unrelated: int = UNRELATED) -> Workload:
    def prepare(line: Line, graph: Graph) -> AbstractContextManager[Run]:
        return prepared(opened(stores, graph), line, stores.timeout_ms)

    cells = {}
    for line in (*lines(nodes, unrelated), *reported_lines(nodes, unrelated)):
        for variant, graph in line.graphs.items():
            cells[line.cell_name(variant)] = partial(prepare, line, graph)
    # With a thousand cells, there is time to warm up only the shortest.
    return Workload(cells, short_ms=1.0)
