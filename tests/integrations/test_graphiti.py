"""What Graphiti's own tests leave out. ``make test-graphiti`` runs both."""

import asyncio
import subprocess
import sys
from contextlib import ExitStack

import numpy as np
import pytest

import memoradb
from tests.docs.doc_blocks import read_page
from tests.docs.doc_runner import ROOT, PageRun
from tests.end_to_end.processes import Ports, served

pytest.importorskip("graphiti_core", reason="needs Graphiti: run `make test-graphiti`")

from graphiti_core.search import search_utils
from graphiti_core.search.search_filters import SearchFilters

from memoradb.integrations.graphiti import MemoraDBDriver
from tests.integrations.graphiti_kit.scripted import WHEN, every_search, facts, say, scripted

WORKER = """
import asyncio, sys
from memoradb.integrations.graphiti import MemoraDBDriver
from tests.integrations.graphiti_kit.scripted import facts, say, scripted
path, name, count = sys.argv[1:]
graphiti = scripted(MemoraDBDriver(path, dimensions=1024))
asyncio.run(say(graphiti, f"{name} likes Darjeeling"))
print(flush=True)
sys.stdin.read()
for n in range(int(count)):
    fact = f"{name}{n} likes Darjeeling"
    asyncio.run(say(graphiti, fact))
    assert fact in asyncio.run(facts(graphiti, fact))
asyncio.run(graphiti.close())
"""


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


def test_four_processes_write_about_one_entity_while_the_holder_leaves(tmp_path):
    with ExitStack() as stack:
        workers, pipes = [], {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        for name, count in {"Ada": "2", "Bo": "6", "Cy": "6", "Di": "6"}.items():
            command = [sys.executable, "-c", WORKER, tmp_path, name, count]
            workers.append(stack.enter_context(subprocess.Popen(command, cwd=ROOT, **pipes)))
            workers[-1].stdout.readline()
        for worker in workers:
            worker.stdin.close()
    assert [worker.returncode for worker in workers] == [0] * 4
    with memoradb.open(tmp_path) as db:
        found = db.execute("MATCH (:Episodic)-[:MENTIONS]->()-[:RELATES_TO]->(t) RETURN count(*), count(DISTINCT t)")
        assert found.rows == [(24, 1)]


@pytest.mark.parametrize("dimensions", [None, 1024])
def test_episodes_are_added_found_by_every_search_and_removed(db, dimensions):
    async def run():
        graphiti = scripted(MemoraDBDriver(db, dimensions=dimensions))
        added = await say(graphiti, "Ada likes NASA", saga="talk")
        await say(graphiti, "Bo likes NASA", saga="talk")
        await asyncio.gather(*(say(graphiti, "Ada likes Tea", f"other-{n}") for n in range(10)))
        await graphiti.build_communities(["a"])
        await graphiti.build_indices_and_constraints(delete_existing=True)
        for search, found in (await every_search(graphiti, "Ada likes Friends", ["a"], added.nodes[0].uuid)).items():
            assert {one.group_id for one in found} == {"a"}, search
        for text, count in {"NASA": 2, 'NOT "Ada :)': 1, "Tea (": 0, "???": 0}.items():
            found = await search_utils.edge_fulltext_search(graphiti.driver, text, SearchFilters(), ["a"])
            assert [edge.valid_at for edge in found] == [WHEN] * count, text
        assert not await facts(graphiti, "Ada likes NASA", search_filters=SearchFilters(edge_types=["HATES"]))
        await graphiti.remove_episode(added.episode.uuid, "a")
        assert await facts(graphiti, "NASA") == ["Bo likes NASA"]

    asyncio.run(run())


def test_a_write_is_retried_after_a_conflict_and_rolled_back_after_an_error(db):
    attempts = []

    async def work(transaction):
        attempts.append(await transaction.run("MATCH (c:Count) SET c.n = c.n + 1"))
        if len(attempts) > 1:
            raise KeyError
        db.execute("MATCH (c:Count) SET c.n = 10")

    db.execute("CREATE (:Count {n: 0})")
    with pytest.raises(KeyError):
        asyncio.run(MemoraDBDriver(db).session().execute_write(work))
    assert (len(attempts), db.execute("MATCH (c:Count) RETURN c.n").value()) == (2, 10)


def test_searches_among_ten_thousand_entities_use_indexes(db, monkeypatch):
    db.execute(
        """UNWIND range(0, 9999) AS i
        CREATE (n:Entity {uuid: 'n' + i, name: 'P' + i, summary: '', name_embedding: $vectors[i]})
        CREATE (n)-[e:RELATES_TO {uuid: 'e' + i, name: 'IS', fact: 'P' + i, fact_embedding: $vectors[i]}]->(n)
        SET n += $common, e += $common, e.episodes = []""",
        {"vectors": np.random.default_rng(0).random((10_000, 8)), "common": {"group_id": "a", "created_at": WHEN}},
    )
    graphiti, plans, execute = scripted(MemoraDBDriver(db, dimensions=8)), [], db.execute

    async def embed(texts):
        return [[1.0] * 8 for _ in texts]

    def explained(statement, parameters):
        plans.append(str(execute(f"EXPLAIN {statement}", parameters)))
        return execute(statement, parameters)

    monkeypatch.setattr(graphiti.embedder, "create_batch", embed)
    monkeypatch.setattr(db, "execute", explained)
    asyncio.run(say(graphiti, "Ada likes P7"))
    assert "Ada likes P7" in asyncio.run(facts(graphiti, "Ada", scope=["edges", "nodes", "episodes", "communities"]))
    for index in ("graphiti_names", "graphiti_facts"):
        assert any(index in plan for plan in plans)
    for plan in plans:
        if ":Entity" in plan and "VectorSearch" not in plan:
            assert "NodeScan" not in plan and "by relation_group_id" not in plan and "by entity_group_id" not in plan


def test_the_documented_program_runs(tmp_path, monkeypatch):
    monkeypatch.setattr("graphiti_core.Graphiti", scripted)
    monkeypatch.chdir(tmp_path)
    page = read_page(ROOT / "docs/database/graphiti.md")
    (example,) = page.examples
    with PageRun(page, tmp_path) as run:
        assert run.run(example).text.strip() == example.result.text.strip()


def test_clients_of_a_server_work_too(tmp_path):
    async def run(graphiti, scheme):
        await asyncio.gather(*(say(graphiti, "Ada likes Tea", f"{scheme}{n}") for n in range(3)))
        return (await graphiti.search("Tea", group_ids=[f"{scheme}0"])).edges

    ports = Ports()
    with served(tmp_path / "data", ports):
        for scheme, url in {"wire": ports.wire_url, "http": f"http://127.0.0.1:{ports.http}"}.items():
            with memoradb.connect(url) as client:
                (edge,) = asyncio.run(run(scripted(MemoraDBDriver(client, dimensions=1024)), scheme))
                assert (edge.fact, edge.valid_at) == ("Ada likes Tea", WHEN)
