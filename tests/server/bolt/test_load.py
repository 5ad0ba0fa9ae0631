"""A thousand connections of the real driver to a server process see no error, and lose no write."""

import asyncio
import random
import time

import neo4j
import pytest

import memoradb
from memoradb.fuzz.processes.paused import paused_reader
from tests.campaigns import SOAK, SOAK_SEED
from tests.end_to_end.processes import Ports, served

resource = pytest.importorskip("resource")

CONNECTIONS = 1_000
AUTH = ("ada", "a long password")


async def step(session, rng, own):
    """Do one piece of work, and return by how much it has raised the count of the node ``own``."""

    async def add(transaction):
        await (await transaction.run("MATCH (n:Item {id: $id}) SET n.count = n.count + 1", id=own)).consume()

    match rng.randrange(10):
        case 0 | 1:
            await session.execute_write(add)
            return 1
        case 2:
            async with await session.begin_transaction() as transaction:
                await add(transaction)
                await transaction.rollback()
        case 3:
            assert len(await (await session.run("MATCH (n:Item) RETURN n.id LIMIT 60")).values()) == 60
        case 4:
            await (await session.run("CREATE (:Note {by: $id})", id=own)).consume()
        case _:
            result = await session.run("MATCH (n:Item {id: $id}) RETURN n", id=(wanted := rng.randrange(CONNECTIONS)))
            assert (await result.single())[0]["id"] == wanted
    return 0


async def load(url, seconds):
    everybody = asyncio.Barrier(CONNECTIONS)

    async def client(own):
        rng, added = random.Random(SOAK_SEED + own), 0
        async with driver.session(fetch_size=25) as session:
            async with await session.begin_transaction():  # which holds a connection of the pool
                await everybody.wait()
            end = time.monotonic() + seconds
            for number in range(1 << 30):
                if number >= 2 and time.monotonic() >= end:
                    break
                added += await step(session, rng, own)
        return added

    async with neo4j.AsyncGraphDatabase.driver(url, auth=AUTH, max_connection_pool_size=CONNECTIONS) as driver:
        added = await asyncio.gather(*map(client, range(CONNECTIONS)))
        found = await driver.execute_query("MATCH (n:Item) RETURN n.count ORDER BY n.id")
    assert [count for (count,) in found.records] == added


@pytest.mark.parametrize("seconds", [pytest.param(60, marks=SOAK) if SOAK_SEED else 0])
def test_a_mixed_load(tmp_path, seconds):
    with memoradb.open(tmp_path / "data") as database:
        database.execute("CREATE CONSTRAINT FOR (n:Item) REQUIRE n.id IS UNIQUE")
        database.execute("UNWIND range(0, $n - 1) AS id CREATE (:Item {id: id, count: 0})", {"n": CONNECTIONS})
        database.execute(f"CREATE USER {AUTH[0]} SET PASSWORD '{AUTH[1]}' CHANGE NOT REQUIRED")
        database.execute(f"GRANT ROLE admin TO {AUTH[0]}")
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))  # as on macOS; the server must raise it
    try:
        with served(tmp_path / "data", ports := Ports(bolt=True)) as server:
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(limits[0], 2 * CONNECTIONS), limits[1]))
            url = f"bolt://127.0.0.1:{ports.bolt}"
            with neo4j.GraphDatabase.driver(url, auth=AUTH) as driver, paused_reader(driver, may_end=False):
                asyncio.run(load(url, seconds))
            assert server.terminate() == 0
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert "Traceback" not in server.output
