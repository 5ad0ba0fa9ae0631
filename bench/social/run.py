"""Compares MemoraDB with every peer on the core operations of the social graph, and checks their results.

    make bench-social [PERSONS=100000] [ENGINES=ladybug,duckdb,sqlite,memoradb]

This uses the driver of ``bench/engine``, but runs each operation on all peers, including those that are slow at it,
and adds a single-node insert. The reference of each row is the fastest peer of the same run.
"""

from __future__ import annotations

import argparse
import sys
from dataclasses import replace

from bench.engine.run import Run
from bench.engine.workload import ALL, OPERATIONS, SOCIAL_READS, Operation
from bench.parts import require_peers
from bench.report import ROUNDS, Row, publish

WORKLOAD = (
    *(replace(o, peers=ALL) for o in OPERATIONS if o.name in SOCIAL_READS),
    Operation("create1", "writes", None, ALL, is_write=True),
    *(o if o.is_write else replace(o, calls=1) for o in OPERATIONS if o.section == "writes"),
)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--persons", type=int, default=100_000)
    parser.add_argument("--engines", default="ladybug,duckdb,sqlite,memoradb")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--budget", type=float, default=0.4, help="seconds per engine, operation and round")
    parser.add_argument("--publish", action=argparse.BooleanOptionalAction, default=True, help="write the figures")
    options = parser.parse_args()
    engines = options.engines.split(",")
    require_peers(engines)
    bench = Run(options, engines)
    bench.measure(["load", *(o.name for o in WORKLOAD)], WORKLOAD)
    if bench.differences:
        sys.exit("Answers differ; nothing was published:\n" + "\n".join(bench.differences))
    rows = [bench.row(o.name, f"{o.name}, {plan} plan", plan, None) for plan in ("warm", "fresh") for o in WORKLOAD]
    rows.append(bench.row("load", "bulk load", "warm", None, "s"))
    publish(
        "social",
        f"Social graph, {options.persons:,} persons: wall time, one thread, text to Python rows; "
        "reference: the best peer",
        [Row(row.name, row.measured, row.reference, row.reference_name, row.unit) for row in rows if row],
        {"persons": options.persons, "agree": True, "versions": bench.versions},
        write=options.publish,
    )
