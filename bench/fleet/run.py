"""Servers that share an object store: commits, reads, takeovers, the ring, and recall over several databases.

    python -m bench fleet [--locomo CLONE]

Three real servers use moto, with each of its requests delayed by 0 and by 100 ms. The reference of a time is one server
with a local disk, in alternating rounds; that of other figures is their aim.
"""

from __future__ import annotations

import argparse
import statistics
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from zlib import crc32

import memoradb
from bench.memory.data import locomo
from bench.parts import home
from bench.report import ROUNDS, Row, alternate, median_us, publish
from memoradb.cluster.local import LocalFleet, LocalMember, free_port
from memoradb.fuzz.processes.store import Store, environment, running_store
from memoradb.server.fleet.ring import Ring

WRITERS = 16
REPEAT = 10
WRITE = "CREATE (:Note {text: 'Ada likes tea.'})"
READ = "MATCH (n:Owner) RETURN n.name"


def _ms(url: str, statement: str, read: str = "bookmark") -> float:
    with memoradb.connect(url, read=read) as client:
        return median_us(partial(client.execute, statement), REPEAT) / 1e3


def _commits_a_second(url: str) -> float:
    began = time.perf_counter()
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(partial(_ms, url), [WRITE] * WRITERS))
    return WRITERS * REPEAT / (time.perf_counter() - began)


def _resumed_seconds(fleet: LocalFleet) -> float:
    owner = fleet.owners()["ada"]
    other = next(server for server in fleet.servers if server is not owner)
    with memoradb.connect(other.wire, database="ada", retry_seconds=60) as client:
        client.execute(WRITE)
        owner.kill()
        seconds = median_us(partial(client.execute, WRITE), 1) / 1e6
    owner.start()
    fleet.settle()
    return seconds


def of_servers(fleet: LocalFleet, store: Store, local: str) -> Iterator[Row]:
    """Yield the figures at the store's present delay."""
    owner, at = fleet.owners()["ada"], f"{store.delay_seconds * 1e3:.0f} ms: "
    direct = f"{owner.wire}/db/ada"
    forwarded = next(f"{server.wire}/db/ada" for server in fleet.servers if server is not owner)
    for name, url, unit, measure in (
        ("a commit at the owner", direct, "ms", partial(_ms, statement=WRITE)),
        ("a commit at another server", forwarded, "ms", partial(_ms, statement=WRITE)),
        (f"commits of {WRITERS} writers", forwarded, "a second", _commits_a_second),
        ("a read at another server", forwarded, "ms", partial(_ms, statement=READ)),
        ("a linearizable read", forwarded, "ms", partial(_ms, statement=READ, read="linearizable")),
    ):
        found = alternate({"fleet": partial(measure, url), "local": partial(measure, local)})
        yield Row(at + name, found["fleet"], found["local"], "one server", unit)
    before = store.requests
    for _ in range(ROUNDS):
        _ms(direct, WRITE)
    yield Row(at + "a commit's requests", (store.requests - before) / (ROUNDS * REPEAT), 3, "aim", "requests")
    resumed = statistics.median(_resumed_seconds(fleet) for _ in range(ROUNDS))
    yield Row(at + "from a kill to the next commit", resumed, 15, "aim", "s")


def of_ring() -> Row:
    """Spread 100,000 names over ten servers, in five rings."""
    rings = [Ring({f"10.0.{ring}.{number}:7700": 1 for number in range(10)}) for ring in range(ROUNDS)]
    fullest = [max(Counter(ring.owner(f"customer-{n}") for n in range(100_000)).values()) / 10_000 for ring in rings]
    return Row("the fullest of ten servers", statistics.median(fullest), 1.15, "aim", "times the mean")


def of_recall(url: str, clone: str) -> Row:
    """Store LoCoMo in one database, and with its sessions hashed over four. Compare the evidence in the first ten."""
    conversations, shards, ids = locomo(clone), [f"shard-{number}" for number in range(4)], {}
    said = [(number, message) for number, one in enumerate(conversations) for message in one.messages]
    for name in ("whole", *shards):
        own = [(n, m) for n, m in said if name in ("whole", shards[crc32(f"{n} {m.session}".encode()) % 4])]
        items = [{"content": m.text, "speaker": m.speaker, "session": f"{n} {m.session}", "at": m.at} for n, m in own]
        with memoradb.connect(url, database=name) as client:
            client.execute("CREATE DATABASE $name", {"name": name})
            stored = client.memory.store_all(items)
        ids |= {(name, one.id): (n, m.id) for one, (n, m) in zip(stored, own, strict=True)}

    def percent(client: memoradb.Database, names: list[str]) -> float:
        shares = []
        for number, conversation in enumerate(conversations):
            for question in conversation.questions:
                found = {ids[hit.database, hit.id] for hit in client.memory.recall(question.text, databases=names)}
                shares.append(statistics.fmean((number, id) in found for id in question.evidence))
        return 100 * statistics.fmean(shares)

    with memoradb.connect(url) as client:
        return Row("recall over four databases", percent(client, shards), percent(client, ["whole"]), "one", "%")


def _one_server(stack: ExitStack, folder: Path) -> str:
    server = LocalMember(folder, 0, "127.0.0.1", free_port, False)
    server.options = [f"--databases={server.data}", *(one for one in server.options if "-port=" in one)]
    stack.callback(server.kill)
    server.start()
    return server.wire


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--locomo", help="a clone of snap-research/LoCoMo")
    given, folder, rows = parser.parse_args(), home("fleet"), [of_ring()]
    folder.mkdir(exist_ok=True)

    def prepare(server: LocalMember) -> None:
        server.environment = environment(store.port)

    with ExitStack() as stack:
        store, local = stack.enter_context(running_store()), _one_server(stack, folder)
        fleet = stack.enter_context(LocalFleet(folder, "s3://bucket/fleet", 3, prepare=prepare))
        for url in (local, fleet.servers[0].wire):
            with memoradb.connect(url) as client:
                client.execute("CREATE DATABASE ada")
                client.execute("USE ada CREATE (:Owner {name: 'Ada'})")
        for store.delay_seconds in (0.0, 0.1):
            rows += of_servers(fleet, store, f"{local}/db/ada")
        if given.locomo:
            rows.append(of_recall(local, given.locomo))
    publish("fleet", "Servers that share an object store", rows, write=bool(given.locomo))
