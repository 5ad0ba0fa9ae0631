"""Measures all figures of docs/performance.md in one run, and writes them into that page.

    make bench-manual LOCOMO=DIR BEAM=DIR HOPS=DIR

It compares four memories itself, and runs parts of the other benchmarks for the rest.
"""

from __future__ import annotations

import argparse
import json
import re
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

from bench.assistants.embed import VECTORS
from bench.memory.data import Conversation, beam, hotpotqa, locomo, musique
from bench.memory.run import PlainBM25, Store, quality
from bench.memory.vectors import CachedModel
from bench.parts import ROOT, require_peers
from bench.report import ROUNDS
from bench.saved import RESULTS, stamp, write

from .memories import PACKAGES, SYSTEMS, spoken

PAGE: Final = ROOT / "docs" / "performance.md"
SAVED: Final = RESULTS / "manual.json"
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
OTHERS: Final = {
    "point": ("point", ["insert of one node, durable"]),
    "assistants-latency": ("assistants --only latency", ["hook, p50, 10,000 memories", "hook, p99, 10,000 memories"]),
    "assistants-terminal": ("assistants --only terminal", ["memoradb --help", "memoradb memory recall, store held"]),
    "storage": ("storage --only purge", ["purge of one of 20,000 memories, without the vector graph"]),
}
"""By the name of their results: a benchmark's arguments, and the rows to show."""

Table = list[list[Any]]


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
    rows = [[name, 100 * statistics.fmean(shares), *map(_median_ms, times)] for name, (shares, *times) in found.items()]
    return [["", "Evidence in the first ten, %", "Recall, ms", "Store, ms"], *rows]


def _median_ms(seconds: Iterable[float]) -> float:
    return 1e3 * statistics.median(seconds)


def evidence(options: argparse.Namespace) -> Table:
    """Measure the evidence that is found without a model, beside BM25."""
    rows: Table = [["Data set", "Among the first", "MemoraDB, %", "BM25, %"]]
    for name, conversations, count in (
        ("BEAM", beam(options.beam), 10),
        ("HotpotQA", hotpotqa(options.hops), 5),
        ("MuSiQue", musique(options.hops), 5),
    ):
        rows.append([name, count, *(quality(conversations, make, count)[0] for make in (Store, PlainBM25))])
    return rows


def _rows_of(name: str, arguments: Sequence[str]) -> dict[str, Any]:
    """Run another benchmark, and return the first row of each name."""
    subprocess.run([sys.executable, "-m", "bench", *arguments], cwd=ROOT, check=True)
    return {row["name"]: row for row in reversed(json.loads((RESULTS / f"{name}.json").read_text("utf-8"))["rows"])}


def queries() -> Table:
    """Measure some queries beside the best of Ladybug, DuckDB and SQLite."""
    rows = _rows_of("engine", ["engine", "--only", "queries,point,paths", "--rounds", str(ROUNDS), "--budget", "0.05"])
    peers = {"duckdb": "DuckDB", "ladybug": "Ladybug", "sqlite": "SQLite"}
    shown = ((words, rows[f"{name}, warm plan"]) for name, words in QUERIES.items())
    table = [[words, row["measured"], row["reference"], peers[row["reference_name"]]] for words, row in shown]
    return [["", "MemoraDB, ms", "Best peer, ms", "Peer"], *table]


def others() -> Table:
    """Measure a durable insert, the hook and a purge."""
    table: Table = [["", "MemoraDB", "Reference", "Unit"]]
    for name, (arguments, shown) in OTHERS.items():
        for row in map(_rows_of(name, arguments.split()).__getitem__, shown):
            table.append([row["name"], row["measured"], f"{row['reference']} ({row['reference_name']})", row["unit"]])
    return table


def render(saved: dict[str, Any]) -> str:
    """Return the page with the saved figures between its marks."""
    page, versions = PAGE.read_text("utf-8"), ", ".join(" ".join(pair) for pair in saved["versions"].items())
    parts = {"machine": "Run on {taken} on {machine}".format(**saved)}
    parts["machine"] += f",\nwith {versions}."
    for name, (head, *rows) in saved["tables"].items():
        parts[name] = "\n".join(f"| {' | '.join(map(str, row))} |" for row in (head, ["---"] * len(head), *rows))
    for name, text in parts.items():
        page = re.sub(rf"(?s)(?<=<!-- {name}: begin -->).*(?=<!-- {name}: end -->)", f"\n\n{text}\n\n", page)
    return page


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--locomo", required=True, help="a clone of snap-research/LoCoMo")
    parser.add_argument("--beam", required=True, help="a clone of mohammadtavakoli78/BEAM")
    parser.add_argument("--hops", required=True, help="a clone of OSU-NLP-Group/HippoRAG")
    options = parser.parse_args()
    require_peers(["chromadb", "lancedb", "duckdb", "ladybug"], *PACKAGES, "huggingface_hub", "tokenizers")
    tables = {"memories": memories(locomo(options.locomo)), "queries": queries(), "others": others()}
    tables["evidence"] = evidence(options)
    versions = {name: version(name) for name in (*PACKAGES, "duckdb", "ladybug")}
    text = json.dumps({**stamp(), "versions": versions, "tables": tables})
    saved = json.loads(text, parse_float=lambda figure: float(f"{float(figure):.3g}"))
    write(SAVED, saved)
    PAGE.write_text(render(saved), "utf-8")
