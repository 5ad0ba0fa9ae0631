"""Measures all figures of docs/performance.md in one run, and writes them into that page.

    make bench-manual MIRROR=DIR EVAL=DIR [STORES=DIR] [ONLY=decisions,contexts]

``MIRROR`` has a git directory ``OWNER+NAME/repo`` for each repository that the page names, and ``EVAL`` the scripts
``decisions.py``, ``evidence.py`` and ``everyday.py``. It compares four memories itself, and runs other benchmarks for
the rest. ``ONLY`` measures some tables, and keeps the others.
"""

from __future__ import annotations

import argparse
import ast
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
from bench.public.run import ENGINES, ratio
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


def _clone(mirror: Path, repository: str) -> str:
    return str(mirror / repository.replace("/", "+") / "repo")


def evidence(mirror: Path) -> Table:
    """Measure the evidence that is found without a model, beside BM25."""
    rows: Table = [["Data set", "Among the first", "MemoraDB, %", "BM25, %"]]
    hops = _clone(mirror, "OSU-NLP-Group/HippoRAG")
    for name, conversations, count in (
        ("BEAM", beam(_clone(mirror, "mohammadtavakoli78/BEAM")), 10),
        ("HotpotQA", hotpotqa(hops), 5),
        ("MuSiQue", musique(hops), 5),
    ):
        rows.append([name, count, *(quality(conversations, make, count)[0] for make in (Store, PlainBM25))])
    return rows


def decisions(mirror: Path, scripts: Path) -> Table:
    """Measure whether the hook gives what an earlier chat decided."""
    command = [sys.executable, scripts / "decisions.py", "--git", _clone(mirror, "vectorize-io/sde-bench"), "product"]
    found = ast.literal_eval(subprocess.check_output(command, text=True).splitlines()[-1].removeprefix("product "))
    return [
        ["", "Count", "Of"],
        ["tasks that are given the decision", found["decided"], found["tasks"]],
        ["tasks that are given a proposal without the user's answer", found["misled"], found["tasks"]],
        ["tasks without an earlier chat that are given nothing", found["silent"], found["absent"]],
    ]


def contexts(mirror: Path, scripts: Path) -> Table:
    """Measure how much of a question's evidence is in the text of ``context``, by its budget."""
    clones = ["--locomo", _clone(mirror, "snap-research/LoCoMo"), "--beam", _clone(mirror, "mohammadtavakoli78/BEAM")]
    rows: Table = []
    for words in (500, 1_000):
        command = [sys.executable, scripts / "evidence.py", *clones, "--words", str(words)]
        for line in subprocess.check_output(command, text=True).splitlines():
            name, figures = line.split(maxsplit=1)
            found = ast.literal_eval(figures)
            rows.append([name, words, found["coverage"], found["best"], found["characters"]])
    return [["Data set", "`words`", "Evidence, %", "Best match, %", "Characters"], *rows]


def everyday(mirror: Path, scripts: Path) -> Table:
    """Measure what the hook and ``context`` pass on when a request has other words than the memory."""
    models = {"product": "none", "product-english": "English"}
    with tempfile.TemporaryDirectory() as folder:
        options = [*(f"--retriever={name}" for name in models), "--set=wishes", "--set=hints"]
        out = Path(folder, "figures.json")
        subprocess.run([sys.executable, scripts / "everyday.py", mirror, *options, "--out", out], check=True)
        found = json.loads(out.read_text("utf-8"))
    table: Table = [["Data set", "Embedding model", "The hook gives it, %", "`context` has it, %", "Silent, %"]]
    for name, by_model in found.items():
        for model, figures in by_model.items():
            table.append([name, models[model], figures["reminded"], figures["context"], figures["silent"]])
    return table


def _rows_of(name: str, arguments: Sequence[str]) -> dict[str, Any]:
    """Run another benchmark, and return the first row of each name."""
    subprocess.run([sys.executable, "-m", "bench", *arguments], cwd=ROOT, check=True)
    return {row["name"]: row for row in reversed(json.loads((RESULTS / f"{name}.json").read_text("utf-8"))["rows"])}


def queries() -> Table:
    """Measure some queries beside the best of Ladybug, DuckDB and SQLite."""
    rows = _rows_of("engine", ["engine", "--only", "queries,point,paths", "--rounds", str(ROUNDS), "--budget", "0.05"])
    peers = {"duckdb": "DuckDB", "ladybug": "Ladybug", "sqlite": "SQLite"}
    shown = ((words, rows[f"{name}, warm plan"]) for name, words in QUERIES.items())
    table = [
        [
            words,
            row["measured"],
            row["reference"],
            peers[row["reference_name"]],
            row["on_all_cores"] or row["reference"],
        ]
        for words, row in shown
    ]
    return [["", "MemoraDB, ms", "Best peer, ms", "Peer", "Best peer on all cores, ms"], *table]


def public(mirror: Path) -> Table:
    """Measure the public queries, as ratios to the best of Ladybug, DuckDB and lance-graph."""
    ldbc, lsqb = (_clone(mirror, name) for name in ("prrao87/graph-benchmark-ldbc", "ldbc/lsqb"))
    rows = _rows_of("public", ["public", "--ldbc", ldbc, "--lsqb", lsqb]).values()
    table: Table = [["", "Geometric mean", "Worst", "Queries in which MemoraDB is the fastest"]]
    for state, words in (("cold", "first run"), ("warm", "repeated")):
        ratios = [ratio({engine: row[engine] for engine in ENGINES}, state) for row in rows]
        fastest = f"{sum(each < 1 for each in ratios)} of {len(ratios)}"
        table.append([words, statistics.geometric_mean(ratios), max(ratios), fastest])
    return table


def _beside_references(runs: Iterable[tuple[str, Sequence[str], Sequence[str]]]) -> Table:
    """Run benchmarks, each given by the name of its results, its arguments and the rows to show."""
    table: Table = [["", "MemoraDB", "Reference", "Unit"]]
    for name, arguments, shown in runs:
        for row in map(_rows_of(name, arguments).__getitem__, shown):
            table.append([row["name"], row["measured"], f"{row['reference']} ({row['reference_name']})", row["unit"]])
    return table


def starts(mirror: Path, kept: str) -> Table:
    """Measure commands and hooks as whole processes."""
    options = ["--entire", _clone(mirror, "entireio/cli"), "--kept", kept]
    return _beside_references(
        (name, ["assistants", "--only", name.removeprefix("assistants-"), *options], shown)
        for name, shown in STARTS.items()
    )


def years(mirror: Path, kept: str) -> Table:
    """Measure the daily jobs and the chores on a large store and a small one."""
    rows = _rows_of("years", ["years", "--beam", _clone(mirror, "mohammadtavakoli78/BEAM"), "--stores", kept])
    table = [[name, row["measured"], row["reference"], row["unit"]] for name, row in rows.items()]
    return [["", "150,000 memories", "3,000 memories", "Unit"], *reversed(table)]


def others() -> Table:
    """Measure a durable insert, a bulk load and a purge."""
    return _beside_references((name, arguments.split(), shown) for name, (arguments, shown) in OTHERS.items())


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
    parser.add_argument("--mirror", type=Path, required=True, help="a folder with the git directories OWNER+NAME/repo")
    parser.add_argument("--eval", type=Path, required=True, help="a folder with the scripts that the page names")
    parser.add_argument("--stores", default="", help="a folder that keeps the filled stores between runs")
    parser.add_argument("--only", default="", help="the names of some tables, with commas")
    options = parser.parse_args()
    mirror = options.mirror.resolve()
    measures = {
        "starts": lambda: starts(mirror, options.stores),
        "years": lambda: years(mirror, options.stores),
        "public": lambda: public(mirror),
        "queries": queries,
        "memories": lambda: memories(locomo(_clone(mirror, "snap-research/LoCoMo"))),
        "others": others,
        "evidence": lambda: evidence(mirror),
        "decisions": lambda: decisions(mirror, options.eval),
        "contexts": lambda: contexts(mirror, options.eval),
        "everyday": lambda: everyday(mirror, options.eval),
    }
    names = options.only.replace(",", " ").split()
    if not set(names) <= measures.keys():
        parser.error(f"The tables are {', '.join(measures)}.")
    if names:
        results = json.loads(SAVED.read_text("utf-8"))
    else:
        require_peers(["chromadb", "lancedb", *ENGINES], *PACKAGES, "lance_graph", "huggingface_hub", "tokenizers")
        versions = {name: version(name) for name in (*PACKAGES, "duckdb", "ladybug", "lance-graph")}
        results = {**stamp(), "versions": versions, "tables": {}}
    results["tables"] |= {name: measures[name]() for name in names or measures}
    text = json.dumps(results)
    saved = json.loads(text, parse_float=lambda figure: float(f"{float(figure):.3g}"))
    write(SAVED, saved)
    PAGE.write_text(render(saved), "utf-8")
