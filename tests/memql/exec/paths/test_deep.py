"""The loops for deep searches agree with the batched searches, and their work is linear."""

import random
from collections import Counter
from functools import partial

import numpy as np
import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled, MemQLError, QueryMemoryExceeded
from memoradb.core.spaces import DEFAULT_SPACE, Spaces
from memoradb.fuzz import thresholds
from memoradb.memql.exec.paths import deep
from memoradb.memql.exec.runtime.sparse_array import SparseArray
from memoradb.memql.options import Options
from tests.memql.work import calls, calls_and_bytes, peak_bytes

BATCHED = ("kernel deep paths", "straight_line")
TINY = thresholds.under("memql.exec.paths.deep.", "memql.exec.paths.meeting.")
FIRST = "MATCH (a:V {id: 0})"
PAIR = f"{FIRST}, (b:V {{id: $last}}) MATCH"
PATHS = "RETURN [r IN relationships(p) | r.w]"
STATEMENTS = [
    f"{FIRST}-[:R*]->(b) RETURN b.id",
    f"{FIRST}-[:R*..40]-() RETURN count(*)",
    f"{FIRST} MATCH p = (a)-[:R*]-(b) RETURN b.id, length(p)",
    f"{FIRST}-[r:R WHERE r.w <> $last - 3]->+(b) RETURN b.id",
    f"{FIRST} MATCH p = (a)-[:R*]->(b) WHERE b.id + 1 > $last AND NOT (b)-->(a) {PATHS}",
    f"{FIRST}-[:R*]->(b) RETURN DISTINCT b.id",
    f"{FIRST}-[:R*]-(b) RETURN DISTINCT b.id",
    f"{FIRST}-[:R*3..]-(b) RETURN DISTINCT b.id",
    f"{FIRST} MATCH p = ANY SHORTEST (a)-[:R]-+(b) RETURN b.id, length(p)",
    f"{FIRST} RETURN EXISTS {{ (a)-[:R*]->(:V {{id: $last}}) }}",
    f"{PAIR} p = (a)-[:R*]->(b) {PATHS}",
    f"{PAIR} p = shortestPath((a)-[:R*]->(b)) RETURN length(p)",
    f"{PAIR} p = shortestPath((a)-[:R*]-(b)) RETURN size(nodes(p)), nodes(p)[-1].id",
    f"{PAIR} p = allShortestPaths((a)-[:R*]-(b)) {PATHS}",
    f"{PAIR} p = SHORTEST 2 GROUPS (a)-[:R]-+(b) {PATHS}",
    f"{PAIR} p = SHORTEST 3 (a)-[:R]->+(b) RETURN size(nodes(p))",
    f"{PAIR} p = ACYCLIC (a)-[:R]-+(b) {PATHS}",
    f"{FIRST} MATCH SIMPLE (a)-[:R]-+(b) RETURN b.id",
    f"{FIRST}((x)-[:R]->()-[:R]->(y) WHERE x.id <> y.id)+(b) RETURN b.id",
    f"{FIRST}(()-[:R]->()-[:R]->())+(b) RETURN DISTINCT b.id",
]
WHOLE = f"{PAIR} p = (a)-[:R*]->(b)"
ALONG_A_PATH = [
    f"{WHOLE} RETURN [i IN range(0, length(p)) | nodes(p)[i].id + length(p)]",
    f"{WHOLE} UNWIND nodes(p) AS n RETURN n.id, length(p), last(relationships(p)).w",
    f"{WHOLE} UNWIND relationships(p) AS r WITH p, r WHERE r.w % 2 = 0 RETURN sum(r.w * size(nodes(p)))",
    f"UNWIND [$last, -1] AS i {FIRST} OPTIONAL MATCH p = (a)-[:R*]->(:V {{id: i}}) "
    "UNWIND range(1, $last) AS hop RETURN relationships(p)[hop - 1].w, length(p)",
]
"""Statements that repeat a path for each of its own hops."""


def filled(pairs):
    database = memoradb.open()
    database.execute("UNWIND range(0, $last) AS i CREATE (:V {id: i})", {"last": max(map(max, pairs))})
    database.execute(
        """UNWIND range(0, size($pairs) - 1) AS i MATCH (a:V {id: $pairs[i][0]}), (b:V {id: $pairs[i][1]})
        CREATE (a)-[:R {w: i}]->(b)""",
        {"pairs": [list(pair) for pair in pairs]},
    )
    return database


def chain(last):
    return [(node, node + 1) for node in range(last)]


def rows(database, text, last, disabled=("straight_line",), **options):
    result = database.query_engine.execute(text, {"last": last}, options=Options(disabled_rules=disabled, **options))
    return Counter(map(repr, result.rows()))


@pytest.mark.parametrize("seed", range(6))
def test_the_loops_find_what_batches_find(seed):
    chance = random.Random(seed)
    last = 14 if seed else 70
    pairs = chain(last) + [(chance.randrange(last), chance.randrange(last + 3)) for _ in range(3 if seed else 1)]
    pairs.append((last, chance.choice((0, last // 2))))
    names = [name for name in TINY if seed and (name.endswith("DEPTH_MIN") or chance.random() < 0.6)]
    with filled(pairs) as database:
        for text in STATEMENTS:
            if seed % 2:
                text = text.replace(FIRST, "UNWIND [0, 5, 5] AS i MATCH (a:V {id: i})")
            expected = rows(database, text, last, BATCHED)
            with thresholds.tiny(names):
                assert rows(database, text, last) == expected, text


@pytest.fixture(scope="module")
def chains():
    with filled(chain(500)) as short, filled(chain(2_000)) as long:
        yield {500: short, 2_000: long}


@pytest.mark.parametrize("text", STATEMENTS)
def test_a_chain_takes_few_batches_and_linear_memory(chains, text, monkeypatch):
    monkeypatch.setattr(deep, "LONG_HOPS", 128)
    view = type(chains[2_000].snapshot())
    expand, expansions = view.expand, []
    monkeypatch.setattr(view, "expand", lambda *arguments: expansions.append(1) or expand(*arguments))
    rows(chains[2_000], text, 2_000, memory_bytes_max=8_000_000)
    assert len(expansions) < 400


@pytest.fixture(scope="module")
def short_chains():
    with filled(chain(150)) as short, filled(chain(600)) as long:
        yield {150: short, 600: long}


@pytest.mark.parametrize("text", STATEMENTS + ALONG_A_PATH)
def test_four_times_the_chain_takes_four_times_the_calls_and_bytes(short_chains, text, monkeypatch):
    monkeypatch.setattr(deep, "LONG_HOPS", 32)
    work = []
    for last, database in short_chains.items():
        run = partial(database.query_engine.execute, text, {"last": last})
        for _ in range(2):  # the second run may plan again, with the row counts of the first
            run()
        work.append(min(calls_and_bytes(run) for _ in range(2)))  # one of them may still plan or compile
    for short, long in zip(*work, strict=True):
        assert long < 6 * short, work  # quadratic work would give 16


@pytest.mark.parametrize("text", ALONG_A_PATH)
def test_rows_that_share_a_long_path_give_the_results_of_the_scalar_functions(short_chains, text):
    assert rows(short_chains[150], text, 150) == rows(short_chains[150], text, 150, kernels="never")


def test_a_hub_at_the_end_of_a_chain_does_not_copy_the_chain():
    with filled(chain(1_500) + [(1_500, leaf) for leaf in range(1_501, 4_501)]) as database:
        assert peak_bytes(lambda: rows(database, STATEMENTS[0], 0)) < 8_000_000
        assert len(rows(database, STATEMENTS[0], 0)) == len(rows(database, STATEMENTS[5], 0)) == 4_500


def test_a_search_that_stops_early_does_not_walk_the_whole_chain(chains):
    text = f"{FIRST}-[:R*]->(b) WHERE b.id % 1000 = 40 RETURN b.id LIMIT 1"
    for last, database in chains.items():
        rows(database, text, last)
    assert calls(lambda: rows(chains[2_000], text, 0)) < 1.5 * calls(lambda: rows(chains[500], text, 0))


@pytest.mark.parametrize("result", ["count(b)", "count(DISTINCT b)"])
@pytest.mark.parametrize("mode", ["", "ACYCLIC"])
def test_a_condition_fails_only_on_hops_that_the_search_needs(chains, mode, result):
    text = f"{FIRST} MATCH {mode} (a)-[r:R WHERE CASE r.w WHEN $last THEN false ELSE 1 / (r.w - 300) < 9 END]->+(b)"
    assert rows(chains[500], f"{text} RETURN {result}", 290) == {"(290,)": 1}
    with pytest.raises(MemQLError, match="zero"):
        rows(chains[500], f"{text} RETURN {result}", 310)


@pytest.mark.parametrize("text", [STATEMENTS[number] for number in (0, 3, 5, 11, 17)])
def test_a_loop_stops_at_a_node_that_the_caller_may_not_see(text):
    restricted = Caller(spaces=Spaces.of([DEFAULT_SPACE]))
    with filled(chain(100)) as database:
        database.execute("MATCH (n:V {id: 60}) SET n:Memory, n.space = 'other'")
        found = rows(database, text, 100, caller=restricted)
        assert found == rows(database, text, 100, BATCHED, caller=restricted)
        assert found != rows(database, text, 100)


def test_a_reader_stays_valid_when_its_array_turns_dense():
    array = SparseArray(4_000_000)
    array.put(np.array([7]), 3)
    read = array.reader()
    assert (read(7), read(8)) == (3, 0)
    array.take(np.arange(100_000))
    assert (read(7), read(8)) == (3, 0)


def test_too_many_long_paths_are_refused(chains):
    with pytest.raises(QueryMemoryExceeded):
        rows(chains[2_000], f"{FIRST}-[r:R*]->() RETURN collect(r)", 0, memory_bytes_max=2_000_000)


@pytest.mark.parametrize("text", [STATEMENTS[number] for number in (0, 5, 11, 17)])
def test_cancelling_ends_a_loop_within_a_stride(chains, text, monkeypatch):
    monkeypatch.setattr(deep, "STRIDE_HOPS", 50)
    monkeypatch.setattr(deep, "LONG_HOPS", 64)
    token = Cancellation(ManualClock())
    view = type(chains[2_000].snapshot())
    read, reads = view._hops_in, []

    def counted(*arguments):
        reads.append(1)
        if len(reads) == 1_000:
            token.cancel()
        return read(*arguments)

    monkeypatch.setattr(view, "_hops_in", counted)
    with pytest.raises(Cancelled):
        rows(chains[2_000], text, 2_000, cancellation=token)
    assert len(reads) < 1_200


@pytest.mark.parametrize("text", [STATEMENTS[number] for number in (0, 5, 11, 17)])
def test_a_transaction_reads_its_own_state_and_depends_on_what_a_loop_has_read(text):
    with filled(chain(100)) as database:
        before = Counter(database.execute(text, {"last": 100}).rows)
        transaction = database.begin()
        transaction.execute("CREATE (:Note)")
        assert Counter(transaction.execute(text, {"last": 100}).rows) == before
        database.execute("MATCH (:V {id: 50})-[r]->() DELETE r")
        assert Counter(database.execute(text, {"last": 100}).rows) != before
        assert Counter(transaction.execute(text, {"last": 100}).rows) == before
        with pytest.raises(memoradb.MemoraDBError, match=r"(?i)conflict|changed"):
            transaction.commit()
