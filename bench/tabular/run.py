"""Loads files, finds and sorts by name, fetches data frames, joins and groups, beside DuckDB and Ladybug.

    make bench-tabular [ONLY=people,events,equivalents] [SCALE=0.1]

``events`` has the joins without an equality, and the deviations and percentiles by group. ``peers`` is ``people`` and
``events``. ``equivalents`` compares wrapped loads, nested parameters, composite lookups and DISTINCT with their plain
forms. This command only prints; ``make bench-manual ONLY=tabular`` saves the table of the peers.

``make bench-against ONLY=tabular`` runs the statements of that table beside another commit. It adds their opposite
shapes: 200 neighbours among three million people, and joins of which one row or every pair is needed.
``STATEMENTS=events`` or ``STATEMENTS=opposite`` selects those about events.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any, Final, NamedTuple

import memoradb
from bench import first_run
from bench.against.runner import Run, Stores, Workload
from bench.manual.pages import Table, show
from bench.parts import PEER_PACKAGES, require_peers
from bench.report import ROUNDS, alternate, publish

from . import equivalents, events
from .equivalents import cpu_ms
from .people import FORMATS, FRAMES, LINKS, PEOPLE, SEARCHES, SORTS, import_files, write_files


class Measurement(NamedTuple):
    """A row of the table."""

    title: str
    works: dict[str, Callable[[], float]]
    """For each system, a function that runs once and returns the milliseconds."""
    is_query: bool = True
    """Whether those functions only run a statement, so that it has a first run."""


PACKAGES: Final = (*PEER_PACKAGES, "pandas")
_NEAR: Final = "MATCH (:P {id: 0})-[:NEAR]->(a)"
_EACH: Final = "MATCH (o:P) WHERE o.id < 20 CALL (o) {{ MATCH (o)-[:NEAR]->(a) {} }} RETURN count(name)"
NEIGHBOURS: Final = {
    "filtered": f"{_NEAR} WHERE toLower(a.name) CONTAINS 'son 1' RETURN count(*)",
    "sorted": f"{_NEAR} RETURN a.url ORDER BY a.url LIMIT 5",
    "filtered for each row": _EACH.format("WHERE a.name CONTAINS 'son 1' RETURN a.name AS name"),
    "sorted for each row": _EACH.format("RETURN a.name AS name ORDER BY name LIMIT 3"),
    "`LIMIT 1`": f"{_NEAR} WHERE a.name CONTAINS 'son' WITH a LIMIT 1 RETURN count(*)",
}


def workload(stores: Stores, scale: float) -> Workload:
    """Return MemoraDB's statements, for ``bench against``."""

    def load(people: int, folder: Path) -> None:
        write_files(stores.scratch, people, 1)
        with memoradb.open(folder, durability="relaxed") as db:
            import_files(db, stores.scratch, "parquet")
            pairs = {"source": [i % 20 for i in range(4_000)], "target": [i * 7_919 % people for i in range(4_000)]}
            db.import_relationships("NEAR", pairs)

    @contextmanager
    def prepared(people: int, text: str, as_frame: bool = False) -> Generator[Run]:
        db = stores.opened(f"people-{people}", partial(load, people))
        yield lambda: [db.execute(text).to_df().shape] if as_frame else db.execute(text).rows

    def load_events(folder: Path) -> None:
        events.write_files(stores.scratch, scale)
        with memoradb.open(folder, durability="relaxed") as db:
            events.import_files(db, stores.scratch)

    @contextmanager
    def on_events(text: str) -> Generator[Run]:
        db = stores.opened(f"events-{scale:g}", load_events)
        yield lambda: db.execute(text).rows

    people = round(PEOPLE * scale)
    statements = {title: partial(prepared, people, text) for title, (text, _) in (SEARCHES | SORTS).items()}
    statements |= {f"neighbours, {title}": partial(prepared, 10 * people, text) for title, text in NEIGHBOURS.items()}
    statements["neighbours, fetched"] = partial(prepared, 10 * people, f"{_NEAR} RETURN a.name, a.url", as_frame=True)
    for title, question in events.QUESTIONS.items():
        statements[f"events, {title}"] = partial(on_events, question.cypher)
    for title, text in events.OPPOSITES.items():
        statements[f"events, opposite, {title}"] = partial(on_events, text)
    return Workload(statements)


def _load(data: Path, format: str, system: Any) -> float:
    system.path = Path(tempfile.mkdtemp(dir=data))
    return cpu_ms(system.open) + cpu_ms(system.copy, data, format) + cpu_ms(system.close)


def _fetch(texts: tuple[str, str], form: str, system: Any) -> float:
    return cpu_ms(system.fetch, *texts, form)


def _after_opening(texts: tuple[str, str], system: Any) -> float:
    system.close()
    system.open()
    return _fetch(texts, "rows", system)


def _after_a_change(texts: tuple[str, str], system: Any) -> float:
    system.fetch(
        "MATCH (a:P {id: 7}) SET a.name = a.name + 'x'", "UPDATE P SET name = name || 'x' WHERE id = 7", "rows"
    )
    return _fetch(texts, "rows", system)


def _people(systems: dict[str, Any], data: Path, scale: float) -> Iterator[Measurement]:
    def for_all(work: Callable[..., float], *arguments: object) -> dict[str, Callable[[], float]]:
        return {name: partial(work, *arguments, system) for name, system in systems.items()}

    write_files(data, round(PEOPLE * scale), round(LINKS * scale))
    for format, name in FORMATS.items():
        yield Measurement(f"load from {name}, and close", for_all(_load, data, format), is_query=False)
    for system in systems.values():
        system.open()
    for title, texts in (SEARCHES | SORTS).items():
        if len({tuple(map(tuple, system.fetch(*texts, "rows"))) for system in systems.values()}) > 1:
            raise SystemExit(f"The answers differ: {title}")
        yield Measurement(title, for_all(_fetch, texts, "rows"))
    title, texts = next(iter(SORTS.items()))
    yield Measurement(f"{title}, after opening", for_all(_after_opening, texts), is_query=False)
    yield Measurement(f"{title}, after changing one", for_all(_after_a_change, texts), is_query=False)
    for (title, texts), form in product(FRAMES.items(), ("pandas", "Arrow")):
        yield Measurement(f"{title}, to {form}", for_all(_fetch, texts, form))


def _events(systems: dict[str, Any], data: Path, scale: float) -> Iterator[Measurement]:
    events.write_files(data, scale)
    for system in systems.values():
        system.path = Path(tempfile.mkdtemp(dir=data))
        system.open()
        system.copy_events(data)
        system.close()
        system.open()
    for title, question in events.QUESTIONS.items():
        fetches: dict[str, Callable[[], Any]] = {}
        for name, system in systems.items():
            cypher = question.ladybug if name == "Ladybug" else question.cypher
            if cypher is not None:
                fetches[name] = partial(system.fetch, cypher, question.sql, "rows")
        if len({tuple(sorted(map(tuple, fetch()))) for fetch in fetches.values()}) > 1:
            raise SystemExit(f"The answers differ: {title}")
        yield Measurement(title, {name: partial(cpu_ms, fetch) for name, fetch in fetches.items()})


SECTIONS: Final = {"people": _people, "events": _events}
"""Each section leaves the systems open."""


def table(scale: float = 1.0, rounds: int = ROUNDS, sections: Sequence[str] = tuple(SECTIONS)) -> Table:
    """Measure the systems in turn. Exit if their answers differ."""
    from .systems import SYSTEMS  # it needs the peers

    rows: Table = [["", *(f"{name}, ms" for name in SYSTEMS), first_run.TITLE, "Ratio to DuckDB"]]
    for section in sections:
        with tempfile.TemporaryDirectory() as folder:
            data = Path(folder)
            systems = {name: system(data) for name, system in SYSTEMS.items()}
            for title, works, is_query in SECTIONS[section](systems, data, scale):
                times = alternate(works, rounds)
                first = first_run.first_run_ms(works["MemoraDB"], [systems["MemoraDB"].db]) if is_query else ""
                cells = [times.get(name, "") for name in SYSTEMS]
                rows.append([title, *cells, first, times["MemoraDB"] / times["DuckDB"]])
            for system in systems.values():
                system.close()
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help="people, events, peers (both of them) or equivalents")
    parser.add_argument("--scale", type=float, default=1.0)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    options = parser.parse_args()
    sections = [name for name in SECTIONS if not options.only or name in options.only or "peers" in options.only]
    if sections:
        require_peers(list(PACKAGES), "pandas")
        show(table(options.scale, options.rounds, sections))
    if not options.only or "equivalents" in options.only:
        publish("tabular", "Equivalent forms", list(equivalents.measure(options.rounds)), write=False)
