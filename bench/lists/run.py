"""Scans and imports stored lists, and converts texts that repeat, beside DuckDB, Ladybug and another commit.

    make bench-lists [AGAINST=main] [ONLY=scans,loading,stored-lists,json-results] [SCALE=0.1] [STORES=DIR]

    scans          ``size``, ``IN``, ``any``, ``UNWIND`` and grouping, and functions of texts, beside the peers
    loading        the first scan after opening and imports, beside the same jobs without lists
    stored-lists   those functions, and the statements on which arrays could lose, beside ``AGAINST``
    json-results   a server's time for nodes, lists and maps through ``/query``, beside ``AGAINST``

Times are processor time, and the command fails if answers differ. It only prints;
``make bench-manual ONLY=lists,lists-loading`` saves the first two tables. ``STORES`` keeps their databases, so delete
its folders ``lists-MemoraDB-*`` after a change to what is stored.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
from typing import Final

from bench.manual.pages import show
from bench.parts import PEER_PACKAGES, ROOT, require_peers
from bench.report import ROUNDS

from .peers import loading_table, scans_table

BESIDE_PEERS: Final = {"scans": scans_table, "loading": loading_table}
BESIDE_COMMIT: Final = ("stored-lists", "json-results")
"""Tables of ``bench against``."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", default="", help="the commit to compare with")
    parser.add_argument("--only", default="", help="the names of some tables, with commas")
    parser.add_argument("--scale", type=float, default=1.0)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--stores", default="", help="a folder that keeps the loaded databases between runs")
    options = parser.parse_args()
    available = [*BESIDE_PEERS, *BESIDE_COMMIT] if options.against else [*BESIDE_PEERS]
    names = options.only.replace(",", " ").split() or available
    if not set(names) <= set(available):
        parser.error(f"The tables are {', '.join(BESIDE_PEERS)}, and with --against {', '.join(BESIDE_COMMIT)}.")
    if beside_peers := [name for name in names if name in BESIDE_PEERS]:
        require_peers(list(PEER_PACKAGES))
    for name in beside_peers:
        show(BESIDE_PEERS[name](options.stores, options.scale, options.rounds))
    if beside_commit := [name for name in names if name in BESIDE_COMMIT]:
        arguments = ["--only", ",".join(beside_commit), "--scale", str(options.scale), "--rounds", str(options.rounds)]
        command = [sys.executable, "-m", "bench", "against", options.against, *arguments]
        sys.exit(subprocess.run(command, cwd=ROOT).returncode)
