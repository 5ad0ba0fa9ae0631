"""Times recall, ``context``, reminders, writes and imports on generated text, beside FTS5 and another commit.

    make bench-recall [AGAINST=main] [ONLY=chat+context,import] [SIZES=1000,10000] [ROUNDS=5] [STORES=DIR]

Figures are processor time of all threads, and the median of the rounds' medians. A round opens a copy of the store in
a new process, without a warm-up. It asks new questions, and then others that each follow a write. The systems take
turns after ten questions. A ratio above 1 means that this checkout is slower. Nothing is written to ``bench/results``.

Each version fills its own stores. ``STORES`` keeps them, so delete its folder ``recall/checkout`` after a change to
what is stored. At a size of 10,000, the stores and imports have:

    facts, chat    10,000 facts or messages, of which one is corrected
    corrections    10,000 facts, of which 2,000 are corrected
    spaces         10,000 facts in 1,000 spaces; the owner names one space, or the caller is restricted to it
    documents      500 texts of 1,100 words
    vectors        facts or chat, with sums of random word vectors
    import         ``store_all`` of 10,000 facts; a folder of 100 such documents; a chat export of 2,000 messages

``--peers`` prints the table of bench/reports instead, which also has tantivy and Chroma.
"""

from __future__ import annotations

import argparse
import os
import tempfile
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

from bench.against.commits import resolved, source_of
from bench.against.versions import ONLY_HELP, is_chosen
from bench.manual.pages import Table, show
from bench.parts import SOURCE, compile_source, require_peers
from bench.report import ROUNDS, Row, rounded

from .timing import CHECKOUT, FTS5, STATES, WRITTEN, Contender, Samples, Timing, median, percentile_95
from .workload import STORES

SIZES: Final = (1_000, 10_000, 100_000)
"""Those of the manual's table."""
PLAIN: Final = {"facts": "store", "chat": "add"}
"""The stores of the manual's table, each with the name of its write."""
PACKAGES: Final = ("tantivy", "chromadb")
PEERS: Final = (FTS5, Contender("tantivy", "tantivy"), Contender("Chroma", "Chroma"))

type Case = Callable[[Timing, Sequence[Contender]], Iterator[Row]]
"""Measures some versions of MemoraDB."""


def _rows(name: str, figures: dict[str, float], unit: str = "ms") -> Iterator[Row]:
    """Yield the checkout's figure beside each of the others, or else alone."""
    others = {other: figure for other, figure in figures.items() if other != CHECKOUT.name}
    for other, figure in (others or {"": 0.0}).items():
        yield Row(name, figures[CHECKOUT.name], figure, other, unit)


def _medians(found: dict[Contender, Samples]) -> dict[str, float]:
    return {contender.name: median(samples.reads) for contender, samples in found.items()}


def _reads(store: str, read: str, timing: Timing, versions: Sequence[Contender]) -> Iterator[Row]:
    for state, found in timing.reads(versions, store, read).items():
        yield from _rows(f"{store}: {read}, {state}", _medians(found))


def _recalls_and_writes(store: str, timing: Timing, versions: Sequence[Contender]) -> Iterator[Row]:
    states = timing.reads([*versions, FTS5], store, "recall")
    for state, found in states.items():
        yield from _rows(f"{store}: recall, {state}", _medians(found))
    written, name = states[WRITTEN], f"{store}: {PLAIN[store]}"
    yield from _rows(name, {version.name: median(written[version].writes) for version in versions})
    totals = {version.name: median(written[version].steps) for version in versions}
    yield from _rows(f"{name}, with a recall and background work", totals)


def _opening(store: str, timing: Timing, versions: Sequence[Contender]) -> Iterator[Row]:
    yield from _rows(f"{store}: opening and the first answer", timing.first_answer(versions, store))


def _index(store: str, timing: Timing, _: Sequence[Contender]) -> Iterator[Row]:
    size = timing.index_bytes(CHECKOUT, store)
    yield from _rows(f"{store}: index on disk, for each memory", {CHECKOUT.name: size}, "bytes")


def _import(what: str, timing: Timing, versions: Sequence[Contender]) -> Iterator[Row]:
    yield from _rows(f"import {what}, with closing", timing.imports(versions, what))


def cases() -> dict[str, Case]:
    found: dict[str, Case] = {}
    for store, write in PLAIN.items():
        found[f"{store}: recall and {write}"] = partial(_recalls_and_writes, store)
        for read in ("context", "reminder"):
            found[f"{store}: {read}"] = partial(_reads, store, read)
        found[f"{store}: opening"] = partial(_opening, store)
        found[f"{store}: index"] = partial(_index, store)
    for store in STORES:
        if store not in PLAIN:
            found[f"{store}: recall"] = partial(_reads, store, "recall")
    found["spaces: restricted recall"] = partial(_reads, "spaces", "restricted recall")
    for what in ("facts", "notes", "chats"):
        found[f"import {what}"] = partial(_import, what)
    return found


@contextmanager
def _folder(kept: str) -> Generator[Path]:
    """Prepare the processes' environment, and yield the folder for the stores."""
    os.environ["PYTHONHASHSEED"] = "0"  # the same hash collisions in all versions
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # idle BLAS threads spin, which counts as processor time
    compile_source(SOURCE)
    with tempfile.TemporaryDirectory() as temporary:
        yield Path(kept or temporary, "recall").resolve()


def _cell(samples: Samples) -> str:
    return f"{rounded(median(samples.reads)):g} ({rounded(percentile_95(samples.reads)):g})"


def table(kept: str, sizes: Sequence[int] = SIZES, rounds: int = ROUNDS) -> Table:
    """Measure the table of the manual. The folder ``kept`` keeps the stores between runs."""
    peers = [peer.name for peer in PEERS]
    rows: Table = [["Memories", "State", "`recall`", *peers, "Ratio to FTS5", "`context`", "Reminder", "Index, bytes"]]
    with _folder(kept) as folder:
        for store, noun in (("facts", "facts"), ("chat", "messages")):
            for size in sizes:
                timing = Timing(folder, size, rounds)
                recalls = timing.reads([CHECKOUT, *PEERS], store, "recall")
                others = [timing.reads([CHECKOUT], store, read) for read in ("context", "reminder")]
                index = round(timing.index_bytes(CHECKOUT, store))
                for state in STATES:
                    found = recalls[state]
                    ratio = rounded(median(found[CHECKOUT].reads) / median(found[FTS5].reads))
                    texts = [_cell(other[state][CHECKOUT]) for other in others]
                    rows.append([f"{size:,} {noun}", state, *map(_cell, found.values()), ratio, *texts, index])
    return rows


def _line(row: Row) -> str:
    ratio = f"{row.ratio:6.2f}" if row.reference_name else ""
    reference = f"{row.reference:9.4g} {row.reference_name}" if row.reference_name else ""
    return f"{ratio:6} {row.measured:9.4g} {reference:20} {row.unit:5} {row.name}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", default="", help="a commit to compare with")
    parser.add_argument("--only", default="", help=f"some of the cases ({', '.join(cases())}), by {ONLY_HELP}")
    parser.add_argument("--sizes", default="", help="numbers of memories, with commas; by default 10000")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--stores", default="", help="a folder that keeps the filled stores between runs")
    parser.add_argument("--peers", action="store_true", help="print the table of the manual, without saving it")
    options = parser.parse_args()
    sizes = [int(size) for size in (options.sizes or "10000").split(",")]
    chosen = [case for name, case in cases().items() if is_chosen(name, options.only)]
    if not chosen:
        parser.error(f"The cases are {', '.join(cases())}.")
    if min(sizes) < 10 or options.rounds < 1:
        parser.error("A run needs at least 10 memories and one round.")
    if options.peers:
        require_peers(list(PACKAGES), *PACKAGES)
        show(table(options.stores, sizes, options.rounds))
        return
    versions = [CHECKOUT]
    if options.against:
        commit = resolved(options.against)
        versions.append(Contender(commit, source=source_of(commit)))
        compile_source(source_of(commit))
    with _folder(options.stores) as folder:
        for size in sizes:
            print(f"\nSize {size:,}\n ratio  checkout reference", flush=True)
            for case in chosen:
                for row in case(Timing(folder, size, options.rounds), versions):
                    print(_line(row), flush=True)
