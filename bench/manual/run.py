"""Measures the tables of bench/reports, and writes them into those pages and README.md.

    make bench-manual [ONLY=decisions,contexts] [STORES=DIR] [PACKAGES=FILE] [SERVERS=DIR] [AGAINST=COMMIT]

``ONLY`` measures some tables, and keeps the others. Missing data sets are cloned as by ``make data``, and the systems
to compare with are installed into ``.cache/peers``. For ``SERVERS`` and ``AGAINST``, see ``bench mixed``.
"""

from __future__ import annotations

import argparse
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import partial
from importlib.metadata import version
from pathlib import Path
from typing import Any, Final

from bench import first_run
from bench.assistants.embed import VECTORS
from bench.datasets import clone
from bench.ingestion import run as ingestion
from bench.ldbc import run as ldbc
from bench.lists import peers as lists
from bench.memory.data import Conversation, beam, hotpotqa, locomo, musique
from bench.memory.run import PlainBM25, Store, quality
from bench.memory.vectors import CachedModel
from bench.mixed import items, overlap
from bench.mixed import run as mixed
from bench.mixed.peers import versions as server_versions
from bench.operations.run import FLOOR
from bench.parts import PEER_PACKAGES, ROOT, require_peers
from bench.paths import linked_list
from bench.paths import run as paths
from bench.public.comparing import ratio
from bench.public.run import ENGINES
from bench.real import run as real_graphs
from bench.real import twins
from bench.recall import run as recall
from bench.relational import again
from bench.report import ROUNDS
from bench.retrieval import beside, fusion, libraries, lucene, ranking
from bench.saved import RESULTS, load, save
from bench.sets import run as sets
from bench.small.run import MEASURES, cell_name, first_runs
from bench.small.table import STATEMENTS, TIMED_CONDITIONS
from bench.tabular import run as tabular
from bench.updates import run as updates

from . import busy, changes, corrected, corrections, decisions, everyday, longmemeval, pages, weeks
from .contexts import coverage
from .everyday import ENGLISH, load_users
from .memories import PACKAGES, SYSTEMS, spoken
from .pages import Table

STORED_SINGLY: Final = 40
"""The last messages of each conversation, which are stored one by one and timed."""

QUERIES: Final = {
    "q1": "the most followed persons",
    "q3": "group persons by place",
    "q8": "count all two-hop paths",
    "q9": "the same, with conditions on two nodes",
    "point read": "one node by its key",
    "1 hop (24 rows)": "its 24 neighbours",
    "1 to 3 hops, distinct ends": "all nodes within three hops",
    "shortest path of a pair": "a shortest path",
}
"""The operations of ``bench engine`` that the page shows, with their words there."""
STARTS: Final = {
    "assistants-terminal": ["memoradb memory recall, beside a holder", "memoradb memory recall, alone"],
    "assistants-first-hook": [
        f"first hook, sessions, {model}, {figure}"
        for model in ("without a model", "English model")
        for figure in ("median", "gave the reminder")
    ],
    "assistants-latency": ["hook, p50, 10,000 memories", "hook, p99, 10,000 memories"],
}
"""By the name of their results, the rows about starting."""
OTHERS: Final = {
    "point": ("point", ["insert of one node, durable"]),
    "engine": ("engine --only load", ["bulk load of the data set, CPU"]),
    "storage": ("storage --only purge", ["purge of one of 20,000 memories, without the vector graph"]),
}
"""By the name of their results: a benchmark's arguments, and the rows to show."""
PEERS: Final = {
    "memories": PACKAGES,
    "queries": PEER_PACKAGES,
    "public": (*PEER_PACKAGES, "lance_graph"),
    "ldbc": PEER_PACKAGES,
    "real": PEER_PACKAGES,
    "sets": PEER_PACKAGES,
    "lists": PEER_PACKAGES,
    "lists-loading": PEER_PACKAGES,
    "tabular": tabular.PACKAGES,
    "updates": updates.PACKAGES,
    "import-update": again.PACKAGES,
    "others": PEER_PACKAGES,
    "libraries": ("usearch", "hnswlib"),
    "linked-list": PEER_PACKAGES,
    "writes": ("chromadb",),
    "recall": recall.PACKAGES,
    **beside.PEERS,
}
"""The packages that each table compares MemoraDB with."""


def memories(conversations: Sequence[Conversation]) -> Table:
    """Measure evidence, recall and store. The systems take turns with each conversation."""
    model = CachedModel(VECTORS)
    found: dict[str, tuple[list[float], list[float], list[float]]] = defaultdict(lambda: ([], [], []))
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        for number, conversation in enumerate(conversations):
            messages, names = conversation.messages, [*SYSTEMS][number:] + [*SYSTEMS][:number]
            model([*map(spoken, messages), *(question.text for question in conversation.questions)])
            quality([conversation], partial(Store, embedder=model))  # caches the vectors of MemoraDB's own wordings
            for name in names:
                shares, recalls, stores = found[name]
                (folder := Path(home, f"{number} {name}")).mkdir()
                system = SYSTEMS[name](folder, model)
                system.store(messages[:-STORED_SINGLY])
                for message in messages[-STORED_SINGLY:]:
                    began = time.perf_counter()
                    system.store([message])
                    stores.append(time.perf_counter() - began)
                system.settle()
                for question in conversation.questions:
                    began = time.perf_counter()
                    hits = system.recall(question.text)
                    recalls.append(time.perf_counter() - began)
                    shares.append(len(question.evidence.intersection(hits)) / len(question.evidence))
                system.close()
    rows = [[name, 100 * statistics.fmean(shares), *map(_median_ms, times)] for name, (shares, *times) in found.items()]
    return [["", "Answering messages in the top ten, %", "Recall, ms", "Store, ms"], *rows]


def _median_ms(seconds: Iterable[float]) -> float:
    return 1e3 * statistics.median(seconds)


def evidence() -> Table:
    """Measure the evidence that is found without a model, beside BM25."""
    rows: Table = [["Data set", "Among the first", "MemoraDB, %", "BM25, %"]]
    hops = clone("hipporag")
    for name, conversations, count in (
        ("BEAM", beam(clone("beam")), 10),
        ("HotpotQA", hotpotqa(hops), 5),
        ("MuSiQue", musique(hops), 5),
    ):
        rows.append([name, count, *(quality(conversations, make, count)[0] for make in (Store, PlainBM25))])
    return rows


def contexts() -> Table:
    """Measure how many of the messages that answer a question are in the text of ``context``, by its budget."""
    data_sets = {"LoCoMo": locomo(clone("locomo")), "BEAM": beam(clone("beam"))}
    rows = [[name, words, *coverage(chats, words)] for words in (500, 1_000) for name, chats in data_sets.items()]
    return [["Data set", "`words`", "Answering messages, %", "Best match, %", "Characters"], *rows]


def _rows_of(name: str, arguments: Sequence[str]) -> dict[str, Any]:
    """Run another benchmark, and return the first row of each name."""
    subprocess.run([sys.executable, "-m", "bench", *arguments], cwd=ROOT, check=True)
    return {row["name"]: row for row in reversed(load(RESULTS / f"{name}.json")["rows"])}


def queries() -> Table:
    """Measure some queries beside the best of Ladybug, DuckDB and SQLite."""
    rows = _rows_of("engine", ["engine", "--only", "queries,point,paths", "--rounds", str(ROUNDS), "--budget", "0.05"])
    peers = {"duckdb": "DuckDB", "ladybug": "Ladybug", "sqlite": "SQLite"}
    shown = ((words, rows[f"{name}, warm plan"], rows[f"{name}, new plan"]) for name, words in QUERIES.items())
    table = [
        [
            words,
            row["measured"],
            row["reference"],
            peers[row["reference_name"]],
            row["on_all_cores"] or row["reference"],
            new["measured"],
        ]
        for words, row, new in shown
    ]
    return [["", "MemoraDB, ms", "Best peer, ms", "Peer", "Best peer on all cores, ms", first_run.TITLE], *table]


def public() -> Table:
    """Measure the public queries, as ratios to the best of Ladybug, DuckDB and lance-graph."""
    rows = _rows_of("public", ["public", "--ldbc", clone("ldbc"), "--lsqb", clone("lsqb")]).values()
    table: Table = [["", "Geometric mean", "Worst", "Queries in which MemoraDB is the fastest"]]
    for state, words in (("cold", "first run"), ("warm", "repeated")):
        ratios = [ratio({engine: row[engine] for engine in ENGINES}, state) for row in rows]
        fastest = f"{sum(each < 1 for each in ratios)} of {len(ratios)}"
        table.append([words, statistics.geometric_mean(ratios), max(ratios), fastest])
    return table


def _beside_references(runs: Iterable[tuple[str, Sequence[str], Sequence[str]]]) -> Table:
    """Run benchmarks, each given by the name of its results, its arguments and the rows to show."""
    table: Table = [["", "MemoraDB", "Reference", "Unit", "The reference is"]]
    for name, arguments, shown in runs:
        for row in map(_rows_of(name, arguments).__getitem__, shown):
            table.append([row["name"], row["measured"], row["reference"], row["unit"], row["reference_name"]])
    return table


def starts(kept: str) -> Table:
    """Measure commands and hooks as whole processes."""
    options = ["--entire", clone("entire"), "--kept", kept]
    return _beside_references(
        (name, ["assistants", "--only", name.removeprefix("assistants-"), *options], shown)
        for name, shown in STARTS.items()
    )


def capture() -> Table:
    """Measure the capture of a turn in all its processes."""
    rows = _rows_of("assistants-capturing", ["assistants", "--only", "capturing"])
    table = [[name, row["measured"], row["reference"], row["reference_name"]] for name, row in rows.items()]
    return [["", "MemoraDB, ms", "Reference, ms", "The reference is"], *reversed(table)]


def writes(kept: str) -> Table:
    """Measure changes of memories, each beside the nearest simpler job."""
    rows = _rows_of("operations", ["operations", "--only", "changes,chroma", "--stores", kept])
    fields = ("name", "measured", "reference", "unit", "reference_name", "ratio")
    table = [[row[field] for field in fields] for row in rows.values() if row["reference_name"] != FLOOR]
    return [["", "MemoraDB", "Reference", "Unit", "The reference is", "Ratio"], *reversed(table)]


def years(kept: str) -> Table:
    """Measure the daily jobs and the chores on a large store and a small one."""
    rows = _rows_of("years", ["years", "--beam", clone("beam"), "--stores", kept])
    table = [[name, row["measured"], row["reference"], row["unit"]] for name, row in rows.items()]
    return [["", "150,000 memories", "3,000 memories", "Unit"], *reversed(table)]


def drawings(kept: str) -> Table:
    """Measure the web UI's drawings."""
    from .drawings import table  # needs Playwright, which the peers' environment gets only for this table

    return table(clone("beam"), kept)


def small() -> Table:
    """Measure short statements, as the ratio of each hard case to its easy one."""
    rows = _rows_of("small", ["small", "--only", ",".join(TIMED_CONDITIONS)])
    first = first_runs()
    table: Table = [["", "Plain graph, ms", "First run, ms", *TIMED_CONDITIONS]]
    for name in STATEMENTS:
        ratios = [round(rows[cell_name(name, condition)]["ratio"], 1) for condition in TIMED_CONDITIONS]
        table.append([name, rows[cell_name(name, "nodes")]["reference"], first[name], *ratios])
    return table


def sizes() -> Table:
    """Measure short statements, memory and disk space on larger graphs."""
    rows = _rows_of("small", ["small", "--only", ",".join(MEASURES)])
    cells = {cell_name(name, condition) for name in STATEMENTS for condition in TIMED_CONDITIONS}
    fields = ("name", "measured", "reference", "unit", "reference_name", "ratio")
    table = [[row[field] for field in fields] for name, row in rows.items() if name not in cells]
    return [["", "Measured", "Reference", "Unit", "The reference is", "Ratio"], *reversed(table)]


def others() -> Table:
    """Measure a durable insert, a bulk load and a purge."""
    return _beside_references((name, arguments.split(), shown) for name, (arguments, shown) in OTHERS.items())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mixed.add_options(parser)
    parser.add_argument("--packages", default="", help=real_graphs.PACKAGES_HELP)
    parser.add_argument("--only", default="", help="the names of some tables, with commas")
    options = parser.parse_args()
    measures = {
        "recall": lambda: recall.table(options.stores),
        "starts": lambda: starts(options.stores),
        "busy": busy.table,
        "capture": capture,
        "writes": lambda: writes(options.stores),
        "years": lambda: years(options.stores),
        "drawings": lambda: drawings(options.stores),
        "public": public,
        "queries": queries,
        "ldbc": ldbc.table,
        "real": lambda: real_graphs.table(options.packages),
        "twins": twins.table,
        "sets": lambda: sets.table(options.packages),
        "lists": lambda: lists.scans_table(options.stores),
        "lists-loading": lambda: lists.loading_table(options.stores),
        "paths": paths.table,
        "linked-list": linked_list.table,
        "mixed": lambda: mixed.table("mixed", options.stores, options.servers, options.against),
        "reports": lambda: mixed.table("reports", options.stores, options.servers, options.against),
        "chatbot": lambda: mixed.table("chatbot", options.stores, options.servers, options.against),
        "overlap": lambda: overlap.table(options.stores, options.against),
        "counter": lambda: mixed.table("counter", options.stores, options.servers),
        "items": lambda: items.table(options.stores),
        "libraries": libraries.table,
        **beside.TABLES,
        "first-hits": lucene.first_hits,
        "spellings": lucene.spellings,
        "fusion": fusion.table,
        "ranking": ranking.table,
        "tabular": tabular.table,
        "ingestion": lambda: ingestion.table(options.servers),
        "updates": lambda: updates.table(options.servers),
        "import-update": again.table,
        "small": small,
        "sizes": sizes,
        "memories": lambda: memories(locomo(clone("locomo"))),
        "others": others,
        "evidence": evidence,
        "decisions": lambda: decisions.table(clone("sde-bench")),
        "changes": lambda: changes.table(clone("prefeval"), CachedModel(VECTORS, ENGLISH.model)),
        "corrections": corrections.table,
        "corrected": lambda: corrected.table(clone("entire"), options.stores),
        "contexts": contexts,
        "longmemeval": lambda: longmemeval.table(clone("longmemeval")),
        "weeks": lambda: weeks.table(clone("memora"), CachedModel(VECTORS, ENGLISH.model)),
        "everyday": lambda: everyday.table(
            load_users(clone("prefeval"), clone("locomo-plus")), CachedModel(VECTORS, ENGLISH.model)
        ),
    }
    names = options.only.replace(",", " ").split() or list(measures)
    if not set(names) <= measures.keys():
        parser.error(f"The tables are {', '.join(measures)}.")
    peers = sorted({package for name in names for package in PEERS.get(name, ())})
    browser = ("playwright", "pytest") if "drawings" in names else ()
    require_peers(peers, *peers, *browser, "huggingface_hub", "tokenizers")
    for name in names:
        table = pages.show(measures[name]())
        versions = {package: version(package) for package in PEERS.get(name, ())}
        if name in mixed.Benchmark.PARTS and name != "chatbot":
            versions |= server_versions(options.servers)
        elif name in ("ingestion", "updates"):
            versions |= {key: found for key, found in server_versions(options.servers).items() if "falkor" in key}
        elif name == "recall":
            versions["SQLite"] = sqlite3.sqlite_version
        save(pages.SAVED, [{"name": name, "table": table, "versions": versions}], partial=True)
        pages.main()
