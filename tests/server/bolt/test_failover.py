"""Managed transactions of Neo4j's driver over ``neo4j://``, while real servers die or stop."""

import random
import threading
from concurrent.futures import ThreadPoolExecutor
from itertools import count

import neo4j

from memoradb.cluster.local import LocalCluster, LocalFleet, LocalMember
from memoradb.fuzz.processes.paused import paused_reader
from tests.campaigns import seeds
from tests.ports import free_port

PATIENT = {"max_transaction_retry_time": 60, "initial_retry_delay": 0.05, "retry_delay_multiplier": 1.2}


def routed(server, database):
    url = server.bolt.replace("bolt", "neo4j")
    return neo4j.GraphDatabase.driver(url, auth=("", server.token), database=database, **PATIENT)


def write_through(driver, failure):
    """Write from three threads, of which one calls ``failure`` inside a transaction. Return the writes in doubt."""
    numbers, written, in_doubt, is_over = count(), [], [], threading.Event()
    failures = [failure]

    def write(transaction, number, fails):
        transaction.run("CREATE (:Written {number: $number})", number=number).consume()
        if fails and failures:
            failures.pop()()
        transaction.run("RETURN 1").consume()

    def write_one(fails=False):
        with driver.session() as session:
            try:
                session.execute_write(write, number := next(numbers), fails)
                written.append(number)
            except neo4j.exceptions.IncompleteCommit:
                assert not fails
                in_doubt.append(number)

    def keep_writing():
        while not is_over.is_set():
            write_one()

    with ThreadPoolExecutor() as threads:
        others = [threads.submit(keep_writing) for _ in range(2)]
        try:
            for step in range(10):
                write_one(fails=step == 5)
        finally:
            is_over.set()
        for other in others:
            other.result()
    found = [row[0] for row in driver.execute_query("MATCH (n:Written) WITH n, n.number AS x DELETE n RETURN x")[0]]
    assert sorted(set(found) - set(in_doubt)) == sorted(written) and len(found) == len(set(found))
    return in_doubt


def survive_all(servers, committer, settle, database, seed):
    """``committer`` returns the leader or owner, and ``settle`` restarts the servers that have ended."""
    rng = random.Random(seed)
    for end in (LocalMember.kill, LocalMember.stop) if seed else (LocalMember.kill,):
        settle()
        first = committer()
        with routed(first, database) as driver:
            driver.verify_connectivity()
            was_spared = committer() is first  # the driver then sends it no transaction
            with paused_reader(driver), paused_reader(driver, in_transaction=True):
                assert not (write_through(driver, lambda first=first, end=end: end(first)) and was_spared)
    settle()
    first, second = rng.sample([server for server in servers if server is not committer()], 2)
    bookmarks_hold(first, second, database)
    with routed(first, database) as driver:
        write_through(driver, first.kill)  # a driver cannot learn what became of a COMMIT that it sent there
        if seed:
            settle()
            assert not write_through(driver, second.stop)


def bookmarks_hold(first, second, database):
    with (
        neo4j.GraphDatabase.driver(first.bolt, auth=("", first.token), database=database) as writer,
        neo4j.GraphDatabase.driver(second.bolt, auth=("", second.token), database=database) as reader,
    ):
        for number in range(20):
            with writer.session() as session:
                text = f"MERGE (n:Latest) SET n.number = {number}"
                if number % 2:
                    session.run(text)
                else:
                    session.execute_write(lambda transaction, text=text: transaction.run(text).consume())
                bookmarks = session.last_bookmarks()
            with reader.session(bookmarks=bookmarks, default_access_mode="READ") as session:
                assert session.run("MATCH (n:Latest) RETURN n.number").value() == [number]


@seeds(quick=1, soak=10)
def test_no_write_is_lost_or_doubled_on_a_cluster(tmp_path, seeds):
    with LocalCluster(tmp_path, port=free_port) as cluster:
        for seed in seeds:
            survive_all(cluster.members, cluster.leader, cluster.settle, None, seed)


@seeds(quick=1, soak=10)
def test_no_write_is_lost_or_doubled_on_a_fleet(tmp_path, seeds):
    def settle():
        for server in fleet.servers:
            server.start(wait=False)
        fleet.settle()

    with LocalFleet(tmp_path, str(tmp_path / "store"), 3, port=free_port) as fleet:
        with routed(fleet.servers[0], "system") as driver:
            driver.execute_query("CREATE DATABASE ada")
        for seed in seeds:
            survive_all(fleet.servers, lambda: fleet.owners()["ada"], settle, "ada", seed)
