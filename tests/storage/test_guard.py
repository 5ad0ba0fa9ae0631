"""Generated queries of a restricted caller answer the same with and without hidden spaces."""

from contextlib import closing

import pytest

from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import SystemClock
from memoradb.core.errors import DeadlineExceeded, LimitError, MemoraDBError
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.oracles.metamorphic import INDEXES
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import GraphSpec, generate_graph
from memoradb.fuzz.strategies.queries import generate_query
from memoradb.memql.options import Options
from tests import campaigns

QUERIES_PER_GRAPH = 20
CLOCK, LIMIT_NS = SystemClock(), 5 * 10**9
"""A query that takes longer is not compared."""
HIDDEN = "MATCH (n {space: 'other'})"
HIDDEN_WRITE = (
    "CREATE (h:A:B:Unheard {space: 'other', x: 1, s: 'a', unheard: 1}) WITH h"
    " MATCH (n) WHERE n.space IS NULL WITH h, n ORDER BY n LIMIT 1 CREATE (h)-[:R {x: 1}]->(n)-[:UNHEARD]->(h)"
)


def graphs(draw):
    """Return a graph with hidden nodes, and one with blanks in their places, so that the ids agree."""
    graph = generate_graph(draw, 5, 14)
    hidden = {i for i in range(len(graph.nodes)) if draw.chance(40)}
    nodes = list(enumerate(graph.nodes))
    full = [(labels, own | {"space": "other"}) if i in hidden else (labels, own) for i, (labels, own) in nodes]
    blank = [((), {"space": "other"}) if i in hidden else node for i, node in nodes]
    links = [(*link[:2], "BLANK", {}) if hidden & set(link[:2]) else link for link in graph.relationships]
    return GraphSpec(tuple(full), graph.relationships), GraphSpec(tuple(blank), tuple(links))


def answer(bench, text, parameters, is_restricted, bytes_max):
    """Return all that the caller learns, including the order of rows, notifications and the plan."""
    database = bench.database.restricted("") if is_restricted else bench.database
    limit = Cancellation(CLOCK, CLOCK.monotonic_ns() + LIMIT_NS)  # the bench's own clock stands still
    try:
        result = database.execute(text, parameters, options=Options(cancellation=limit, memory_bytes_max=bytes_max))
    except (DeadlineExceeded, LimitError):
        raise
    except MemoraDBError as error:
        return repr(error.to_dict())
    rows = [[bench.known.form(value) for value in row] for row in result.rows]
    told = rows, result.summary.counters, result.summary.notifications, result.summary.plan
    return repr(told).replace(bench.database.storage.uuid, "")


def differences(seed, is_restricted=True):
    draw = RandomDraw(f"guard {seed}")
    full, blank = graphs(draw)
    with closing(Bench(full.statement())) as one, closing(Bench(blank.statement())) as other:
        for index in INDEXES if seed % 2 else ():
            for bench in (one, other):
                bench.database.execute(index)
        other.database.execute(f"{HIDDEN} DETACH DELETE n")
        for number in range(QUERIES_PER_GRAPH):
            if draw.chance(15):
                one.database.execute(HIDDEN_WRITE)
                other.database.execute(HIDDEN_WRITE)
                other.database.execute(f"{HIDDEN} DETACH DELETE n")
            query = generate_query(draw)
            while "LOAD CSV" in query.text:  # it is refused
                query = generate_query(draw)
            bytes_max = 8 << 20 if len(query.text) > 80 else None  # a limit turns off the plans of point statements
            hidden = query.writes and repr(one.database.execute(f"{HIDDEN} RETURN n").rows)
            for text in (f"EXPLAIN {query.text}", query.text)[number % 10 > 0 :]:
                try:
                    found = [answer(bench, text, query.parameters, is_restricted, bytes_max) for bench in (one, other)]
                except (DeadlineExceeded, LimitError):
                    return
                if found[0] != found[1]:
                    yield seed, text, *found
                    return
            if hidden and repr(one.database.execute(f"{HIDDEN} RETURN n").rows) != hidden:
                yield seed, query.text, "changed hidden nodes"
            if one.database.snapshot().node_count() > 40:  # or later queries would take too long
                for bench in (one, other):
                    bench.database.restricted("").execute("MATCH (n) WITH n ORDER BY n SKIP 8 DETACH DELETE n")


@campaigns.seeds(quick=2, long=20, soak=5_200)
def test_hidden_spaces_change_no_answer(seeds):
    assert [found for seed in seeds for found in differences(seed)] == []


@pytest.mark.slow
def test_they_do_change_the_owners_answers():
    assert all(any(differences(seed, is_restricted=False)) for seed in range(3))
