"""``make demo-cluster``: kill the leader of three members while a client writes, and count what is left."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from itertools import count

from memoradb.core.clock import monotonic
from memoradb.server.client import connect

from .local import LocalCluster, LocalMember


def demonstrate(cluster: LocalCluster, seconds: int = 6) -> bool:
    """Write for ``seconds``, with a kill halfway. Return whether each member has each write exactly once."""
    written: list[int] = []
    numbers = count()
    with connect([member.wire for member in cluster.members], retry_seconds=60) as client:
        print("\nOne client writes without a break.")
        for second in range(seconds):
            if second == seconds // 2:
                leader = cluster.leader()
                leader.kill()
                print(f"  kill -9 of the leader, member {leader.number}")
            before, slowest, end = len(written), 0.0, monotonic() + 1
            while (began := monotonic()) < end:
                client.execute("CREATE (:Demo {number: $number})", {"number": (number := next(numbers))})
                written.append(number)
                slowest = max(slowest, monotonic() - began)
            print(f"  second {second + 1}: {len(written) - before:>4} acknowledged, slowest {slowest * 1e3:>4.0f} ms")
    _show("status", cluster.leader())
    print("\nThe killed member restarts and catches up.")
    cluster.settle()
    is_whole = True
    for member in cluster.members:
        with connect(member.wire, read="linearizable") as client:
            found = client.execute("MATCH (d:Demo) RETURN d.number AS n ORDER BY n").column("n")
        lost, doubled = len(set(written).difference(found)), len(found) - len(set(found))
        print(f"  member {member.number}: {len(found):,} of {len(written):,} writes, {lost} lost, {doubled} doubled")
        is_whole &= found == written
    return _show("verify", cluster.leader()) and is_whole


def _show(command: str, member: LocalMember) -> bool:
    print(f"\n$ memoradb cluster {command}", flush=True)
    return not subprocess.call([sys.executable, "-m", "memoradb", "cluster", command, "--url", member.wire])


if __name__ == "__main__":
    print("Starting three members in a temporary directory.")
    with tempfile.TemporaryDirectory() as root, LocalCluster(root) as started:
        sys.exit(0 if _show("status", started[1]) and demonstrate(started) else 1)
