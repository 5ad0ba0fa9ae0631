"""``make demo-gossip``: five servers find each other, one is killed and one joins, and a client loses nothing.

A folder stands in for the object store, so that nothing else needs to be installed.
"""

from __future__ import annotations

import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import count

import memoradb
from memoradb.cluster.local import LocalFleet, LocalMember, wait_for

NAMES = "ada bo cy dee eli fay gus hal ivy jo kim lee max ned oz pia".split()


class Writer:
    """Writes to one database after another, through any server."""

    def __init__(self, urls: list[str]) -> None:
        self.acknowledged: dict[str, list[int]] = {name: [] for name in NAMES}
        self.slowest_seconds = 0.0
        self.ending = threading.Event()
        self._urls = urls

    def run(self) -> None:
        with ExitStack() as stack:
            clients = {
                n: stack.enter_context(memoradb.connect(self._urls, database=n, retry_seconds=60)) for n in NAMES
            }
            for number in count():
                if self.ending.wait(0.02):
                    return
                name, began = NAMES[number % len(NAMES)], time.monotonic()
                clients[name].execute("CREATE (:Demo {number: $number})", {"number": number})
                self.acknowledged[name].append(number)
                self.slowest_seconds = max(self.slowest_seconds, time.monotonic() - began)

    def reach_all(self) -> None:
        """Wait until each database has taken further writes."""
        before = {name: len(numbers) for name, numbers in self.acknowledged.items()}
        wait_for(lambda: all(len(self.acknowledged[name]) > before[name] + 1 for name in NAMES), "the client")
        total = sum(map(len, self.acknowledged.values()))
        print(f"  The client has {total} acknowledged writes. The slowest took {self.slowest_seconds:.1f} s.")
        self.slowest_seconds = 0.0


def show(fleet: LocalFleet, before: dict[str, LocalMember]) -> dict[str, LocalMember]:
    """Print the databases of each server, with the origin of those that have moved, and return the owners."""
    owners = fleet.owners()
    for server in fleet.running:
        own = [name for name in NAMES if owners[name] is server]
        shown = (name if before.get(name, server) is server else f"{name} (from {before[name].number})" for name in own)
        print(f"  server {server.number}  {server.peer}  {', '.join(shown)}")
    return owners


def demonstrate(fleet: LocalFleet) -> bool:
    """Return whether each database has each acknowledged write exactly once."""
    with memoradb.connect(fleet.servers[0].wire) as client:
        for name in NAMES:
            client.execute("CREATE DATABASE $name", {"name": name})
    print(f"\nThey have found each other, and share {len(NAMES)} databases:")
    owners, writer = show(fleet, {}), Writer([server.wire for server in fleet.servers])
    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(writer.run)
        try:
            writer.reach_all()
            victim, began = max(fleet.servers, key=list(owners.values()).count), time.monotonic()
            victim.kill()
            print(f"\nkill -9 of server {victim.number}")
            fleet.settle()
            print(f"After {time.monotonic() - began:.1f} s all others know. Only its databases move:")
            owners = show(fleet, owners)
            writer.reach_all()
            print(f"\nServer {fleet.add().number} starts with the same command, and takes its share:")
            fleet.settle()
            show(fleet, owners)
            writer.reach_all()
        finally:
            writer.ending.set()
            writing.result()
    lost = doubled = 0
    for name, written in writer.acknowledged.items():
        with memoradb.connect(fleet.running[-1].wire, database=name, read="linearizable") as client:
            found = client.execute("MATCH (d:Demo) RETURN d.number AS n").column("n")
        lost, doubled = lost + len(set(written).difference(found)), doubled + len(found) - len(set(found))
    print(f"\nOf {sum(map(len, writer.acknowledged.values()))} writes, {lost} are lost and {doubled} doubled.")
    return lost == doubled == 0


if __name__ == "__main__":
    print("Starting five servers in a temporary directory. They are told only where the store is.", flush=True)
    with tempfile.TemporaryDirectory() as root, LocalFleet(root, f"{root}/store") as started:
        sys.exit(0 if demonstrate(started) else 1)
