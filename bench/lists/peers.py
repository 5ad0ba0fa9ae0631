"""The tables ``lists`` and ``lists-loading`` of bench/reports: stored lists beside DuckDB and Ladybug."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

import pyarrow.parquet

from bench.manual.pages import Table
from bench.mixed.servers import loaded, scratch
from bench.report import ROUNDS, alternate
from bench.tabular.equivalents import cpu_ms

from .tagged import (
    CHAINS,
    MANY_NODES,
    NODES,
    SCANS,
    STRING_SCAN,
    WRITES,
    Generate,
    Question,
    priced,
    tagged,
    write_triples,
)

type Systems = dict[str, Any]
"""The open systems of ``systems``, by name."""

NAMES: Final = ("MemoraDB", "DuckDB", "Ladybug")
COLD_ROUNDS_MAX: Final = 3
"""The most rounds of first runs and imports, which take most of the time."""


def _load(name: str, file: Path, folder: Path) -> float:
    """Load a file into a new database. Return the milliseconds, with those of the checkpoint when it closes."""
    from .systems import SYSTEMS  # it needs the peers

    system = SYSTEMS[name](folder)
    return cpu_ms(system.open) + cpu_ms(system.copy, file) + cpu_ms(system.close)


@contextmanager
def _opened(stores: str, generate: Generate, count: int) -> Generator[Systems]:
    """Open a copy of each system's database, which is loaded on first use."""
    from .systems import SYSTEMS  # it needs the peers

    with scratch(stores) as folder, ExitStack() as stack:
        file = folder / "T.parquet"

        def load(name: str, original: Path) -> None:
            if not file.exists():
                pyarrow.parquet.write_table(generate(count), file)
            _load(name, file, original)

        systems: Systems = {}
        for name in NAMES:
            original = loaded(Path(stores or folder, f"lists-{name}-{generate.__name__}-{count}"), partial(load, name))
            systems[name] = SYSTEMS[name](shutil.copytree(original, folder / name))
            systems[name].open()
            stack.callback(systems[name].close)
        yield systems


def _first_run(system: Any, question: Question) -> float:
    system.close()
    system.open()
    return cpu_ms(system.ask, question)


def _repeated(systems: Systems, question: Question, rounds: int) -> dict[str, float]:
    """Return each system's milliseconds after one untimed run. Exit if the answers differ."""
    answers = {name: sorted(map(tuple, system.ask(question)), key=repr) for name, system in systems.items()}
    if different := [name for name, answer in answers.items() if answer != answers["MemoraDB"]]:
        raise SystemExit(f"The answer of {different[0]} differs: {question.cypher}")
    return alternate({name: partial(cpu_ms, system.ask, question) for name, system in systems.items()}, rounds)


def _cells(systems: Systems, question: Question, rounds: int) -> list[float]:
    """Return the times of repeated runs, their ratio, and the times of first runs."""
    first_runs = {name: partial(_first_run, system, question) for name, system in systems.items()}
    first = alternate(first_runs, min(rounds, COLD_ROUNDS_MAX))
    repeated = _repeated(systems, question, rounds)
    return [*repeated.values(), repeated["MemoraDB"] / repeated["DuckDB"], *first.values()]


def _scans(systems: Systems, count: int, rounds: int) -> Iterator[list[Any]]:
    questions = {f"{items}: {title}": question for items in SCANS for title, question in SCANS[items].items()}
    cells = {title: _cells(systems, question, rounds) for title, question in questions.items()}
    written = {name: systems[name] for name in ("MemoraDB", "DuckDB")}
    for system in written.values():
        for write in WRITES:
            system.ask(write)
    for title, question in questions.items():
        times = _repeated(written, question, rounds)
        yield [title, f"{count:,}", *cells[title], times["MemoraDB"] / times["DuckDB"]]


def _counts(scale: float) -> list[int]:
    return [round(NODES * scale), round(MANY_NODES * scale)]


def scans_table(stores: str, scale: float = 1.0, rounds: int = ROUNDS) -> Table:
    """Measure scans of lists, and functions of texts that repeat. The systems take turns."""
    repeated = [f"{name}, ms" for name in NAMES]
    first = [f"First run: {name}, ms" for name in NAMES]
    table: Table = [["", "Nodes", *repeated, "Ratio to DuckDB", *first, "Ratio after writes"]]
    for count in _counts(scale):
        with _opened(stores, tagged, count) as systems:
            table += _scans(systems, count, rounds)
    count = round(NODES * scale)
    with _opened(stores, priced, count) as systems:
        for title, question in CHAINS.items():
            table.append([title, f"{count:,}", *_cells(systems, question, rounds), ""])
    return table


def _import(name: str, file: Path) -> float:
    with tempfile.TemporaryDirectory(dir=file.parent) as folder:
        return _load(name, file, Path(folder))


def loading_table(stores: str, scale: float = 1.0, rounds: int = ROUNDS) -> Table:
    """Measure the first scan after opening and imports, each beside the same job without lists."""
    table: Table = [["", "Nodes", "Lists, ms", "No lists, ms", "Ratio", "DuckDB, ms", "Ladybug, ms"]]

    def add_row(title: str, count: int, works: dict[str, Callable[[], float]], rounds: int) -> None:
        times = alternate(works, rounds)
        ours, reference = times["MemoraDB"], times["no lists"]
        peers = [times.get(name, "") for name in NAMES[1:]]
        table.append([title, f"{count:,}", ours, reference, ours / reference, *peers])

    for count in _counts(scale):
        with _opened(stores, tagged, count) as systems:
            for items, questions in SCANS.items():
                works = {name: partial(_first_run, system, questions["`IN`"]) for name, system in systems.items()}
                works["no lists"] = partial(_first_run, systems["MemoraDB"], STRING_SCAN)
                add_row(f"{items}: first `IN` after opening", count, works, rounds)

    count = round(MANY_NODES * scale)
    for items in SCANS:
        with scratch(stores) as folder:
            write_triples(folder, count, items)
            # Each peer has a syntax of its own for lists in CSV.
            for format, names in (("Parquet", NAMES), ("CSV", NAMES[:1])):
                works = {name: partial(_import, name, folder / f"lists.{format.lower()}") for name in names}
                works["no lists"] = partial(_import, "MemoraDB", folder / f"separate.{format.lower()}")
                add_row(f"{items}: import from {format}", count, works, min(rounds, COLD_ROUNDS_MAX))
    return table
