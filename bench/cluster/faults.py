"""Injects faults into three real members under load, and checks that they lose nothing and serve no stale read.

    make bench-cluster
    python -m bench cluster faults --faults 60 --seed 7

Needs Linux, root and nftables; see ``fuzz/processes``. After a failure the members' output is kept.
"""

from __future__ import annotations

import argparse
import shutil
import tempfile
import time
from collections import Counter
from pathlib import Path

from bench.report import Row, publish
from memoradb.fuzz.processes.campaign import STALL_SECONDS_MAX, campaign, draw
from memoradb.fuzz.processes.sandbox import obstacle

FAULTS = 500


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--faults", type=int, default=FAULTS)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    if reason := obstacle():
        print(f"SKIPPED: faults on real processes ({reason})")
        return
    root = Path(tempfile.mkdtemp(prefix="memoradb-faults-"))
    print(f"The members' output and the list of faults are in {root}.", flush=True)
    kinds, began = draw(options.seed, options.faults), time.monotonic()
    found = campaign(root, options.seed, kinds)
    seconds = round(time.monotonic() - began)
    name = f"{len(kinds)} faults"
    rows = [
        Row(f"{name}: lost", found.lost, found.writes, "acknowledged", "writes"),
        Row(f"{name}: doubled", found.doubled, found.writes, "acknowledged", "writes"),
        Row(f"{name}: proven linearizable", found.reads * (found.verdict == "valid"), found.reads, "answered", "reads"),
        Row(f"{name}: distinct states at the end", found.states, 1, "all equal", "hashes"),
        Row("a leader's disk hangs: writes resume after", found.stall_seconds, STALL_SECONDS_MAX, "limit", "s"),
    ]
    title = f"Faults by packet filter, signals, disks and clocks under load, in {seconds} s"
    publish("cluster-faults", title, rows, {"faults": Counter(sorted(kinds))}, write=len(kinds) == FAULTS)
    if not found.is_sound:
        raise SystemExit(f"FAILED. The history is {found.verdict}")
    if found.stall_seconds > STALL_SECONDS_MAX:
        raise SystemExit("FAILED. A stalled leader stopped writes for too long.")
    shutil.rmtree(root)
