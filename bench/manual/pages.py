"""Writes the saved results into the tables of README.md, the manual and bench/reports, without measuring.

    make figures

A page has each table between the comments ``NAME: begin`` and ``NAME: end``.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Final

from bench.parts import ROOT
from bench.report import rounded
from bench.saved import RESULTS, Record, load

README: Final = ROOT / "README.md"
HEADLINES: Final = ROOT / "docs" / "performance" / "index.md"
TOPICS: Final = ROOT / "bench" / "reports"
STORAGE: Final = ROOT / "docs" / "operating" / "storage.md"
SAVED: Final = RESULTS / "manual.json"

LABELS: Final = {
    "memoradb memory recall, beside a holder": "`memory recall`, database open in another process",
    "memoradb memory recall, alone": "`memory recall`, database closed",
    "first hook, sessions, without a model, median": "first hook call, no model, median",
    "first hook, sessions, without a model, gave the reminder": "first hook call, no model, answered in time",
    "first hook, sessions, English model, median": "first hook call, English model, median",
    "first hook, sessions, English model, gave the reminder": "first hook call, English model, answered in time",
    "hook, p50, 10,000 memories": "later hook calls, 10,000 memories, median",
    "hook, p99, 10,000 memories": "later hook calls, 10,000 memories, 99th percentile",
    "a new process, until its first reminder": "open the database and find the memories for a first prompt",
    "a later reminder": "find the memories for a later prompt",
    "the window's counters": "count the memories that the web UI offers for review",
    "purge of one of 20,000 memories, without the vector graph": "purge one of 20,000 memories, without the HNSW index",
    "Recall, ms": "Search, ms",
    "A reminder's": "Measure of a reminder",
    "five cycles, from nodes that also lead into the dense part": "five cycles among extra nodes that link to the 200",
    "has none": "no twin",
    "their tokens": "the size of the deleted strings",
    "unchanged": "the supernode without those writes",
    "SQLite, WAL, FULL": "SQLite with a write-ahead log, synced at each commit",
    "us": "µs",
}
"""The page's wording for cells that are saved under the name that another benchmark gives them."""

MEAN_TITLES: Final = {
    "interactive": "**Interactive: geometric mean**",
    "bi": "**BI: geometric mean**",
    "real": "**geometric mean**",
}
"""By suite, how the title of the row with its mean starts."""

Table = list[list[Any]]
"""A row of headings, followed by the rows of results."""


def _cell(value: Any) -> str:
    return LABELS.get(value, value) if isinstance(value, str) else f"{value:,g}"


def markdown(table: Table) -> str:
    head, *rows = table
    return "\n".join(f"| {' | '.join(map(_cell, row))} |" for row in (head, ["---"] * len(head), *rows))


def show(table: Table) -> Table:
    """Print a table with rounded figures, and return it as printed."""
    table = [[rounded(cell) if isinstance(cell, float) else cell for cell in row] for row in table]
    print(f"\n{markdown(table)}\n", flush=True)
    return table


def _with_caption(result: Record) -> str:
    """Return a table with its command, and when and where it was measured."""
    command = result.get("command", f"make bench-manual ONLY={result['name']}")
    caption = f"Measured by `{command}` on {result['taken']}, on {result['machine']}."
    if versions := ", ".join(f"{package} {version}" for package, version in result["versions"].items()):
        caption += f"\nCompared with {versions}."
    return f"{markdown(result['table'])}\n\n{caption}"


def _summary(tables: dict[str, Table]) -> Table:
    """Build the headline table. Each figure is looked up by the names of its table, row and column."""

    def value(table: str, row: str, column: str) -> Any:
        head, *rows = tables[table]
        return {cells[0]: cells for cells in rows}[row][head.index(column)]

    def cell(table: str, row: str, column: str) -> str:
        return _cell(value(table, row, column))

    def found(system: str) -> str:
        return cell("memories", system, "Answering messages in the top ten, %") + "%"

    def query(row: str) -> list[str]:
        ours, peer, theirs = (cell("queries", row, column) for column in ("MemoraDB, ms", "Peer", "Best peer, ms"))
        return [f"{ours} ms", f"{peer}: {theirs} ms"]

    def insert(column: str) -> str:
        microseconds = value("others", "insert of one node, durable", column)
        return f"{_cell(microseconds / 1_000)} ms"

    def served(clients: str, column: str, protocol: str = "wire") -> list[str]:
        measured = {row[0] for row in tables["mixed"]}
        peers = [peer for peer in ("FalkorDB", "PostgreSQL") if f"{clients}: {peer}" in measured]
        theirs = [f"{peer}: {cell('mixed', f'{clients}: {peer}', column)} ms" for peer in peers]
        return [cell("mixed", f"{clients}: MemoraDB, {protocol}", column) + " ms", ", ".join(theirs)]

    def mean(table: str, suite: str, words: str) -> list[str]:
        title, *_, ratio = next(row for row in tables[table] if row[0].startswith(MEAN_TITLES[suite]))
        counted, total = re.findall(r"\d+", title)
        queries = f"all {total}" if counted == total else f"{counted} of {total}"
        peers = "the faster of DuckDB and Ladybug in each query"
        rounded = float(f"{ratio:.2g}")  # prints as 1.0, not as 1
        return [f"{words}: geometric mean of {queries} reads", f"{rounded} times as long", peers]

    def nearest(system: str) -> str:
        return f"{cell('lsa', system, 'One query, ms')} ms at {cell('lsa', system, 'Recall, %')}% recall"

    def searched(system: str) -> str:
        return f"{found(system)} in {cell('memories', system, 'Recall, ms')} ms"

    def first_runs() -> list[str]:
        ratio = float(f"{value('public', 'first run', 'Geometric mean'):.2g}")
        title = "39 public queries, each run first after opening (embedded): geometric mean"
        return [title, f"{ratio} times as long", "the fastest of DuckDB, Ladybug and lance-graph in each query"]

    head, *rows = tables["recall"]
    facts = dict(zip(head, next(row for row in rows if row[:2] == ["10,000 facts", "quiet"]), strict=True))
    median = {name: f"{facts[name].split()[0]} ms" for name in ("`recall`", "FTS5", "tantivy", "Chroma")}
    update = {
        name: cell("import-update", "update of 1% of the orders", f"{name}, s") for name in ("MemoraDB", "DuckDB")
    }
    summary: Table = [
        ["Benchmark", "MemoraDB", "Compared with"],
        mean("ldbc", "interactive", "LDBC Interactive, a million generated nodes (embedded)"),
        mean("ldbc", "bi", "LDBC Business Intelligence, the same graph (embedded)"),
        mean("real", "real", "Three real graphs, our own queries (embedded)"),
        first_runs(),
        [
            "Long chats (LoCoMo), with an embedding model: relevant messages that a top-ten search finds",
            searched("MemoraDB"),
            ", ".join(f"{peer}: {searched(peer)}" for peer in ("Mem0", "Chroma", "LanceDB")),
        ],
        ["The same without a model", searched("MemoraDB, no model"), "the systems above, with their model"],
        [
            "Recall among 10,000 facts, without a model (embedded)",
            median["`recall`"],
            f"SQLite FTS5: {median['FTS5']}, tantivy: {median['tantivy']}, Chroma: {median['Chroma']}",
        ],
        [
            "Update an import of a million CSV rows, of which 1% have changed",
            f"{update['MemoraDB']} s",
            f"DuckDB's `MERGE`: {update['DuckDB']} s",
        ],
        ["Read one node by its key (embedded, read-only)", *query("one node by its key")],
        ["Insert one node and sync it to disk (embedded)", insert("MemoraDB"), f"SQLite: {insert('Reference')}"],
    ]
    if "lsa" in tables:
        peers = ", ".join(f"{peer}: {nearest(peer)}" for peer in ("hnswlib", "Chroma", "LanceDB"))
        summary.append(["The ten nearest of 100,000 text vectors (embedded)", nearest("MemoraDB"), peers])
    if "mixed" in tables:
        summary += [
            [
                "Mixed reads and writes (wire protocol, one client): CPU time of each",
                *served("1 client", "Server CPU, ms"),
            ],
            ["The same through HTTP's `/query`", *served("1 client", "Server CPU, ms", "`/query`")],
            [
                "The mixed load with 64 clients (wire protocol): 99th percentile of latency",
                *served("64 clients", "99th percentile, ms"),
            ],
        ]
    return summary


def _sizing() -> Table:
    table: Table = [["Part", "MB", "Multiple of the raw data"]]
    for row in load(RESULTS / "storage.json")["rows"]:
        section, _, name = row["name"].partition(": ")
        if section == "documents":
            table.append([name, row["measured"], round(row["ratio"], 2)])
    return table


def _people() -> Table:
    table: Table = [["Part", "MB", "Bytes for each node"]]
    for row in load(RESULTS / "storage.json")["rows"]:
        section, _, name = row["name"].partition(": ")
        if section == "people":
            table.append([name, row["measured"], round(row["ratio"])])
    return table


def _remains() -> Table:
    sizes: dict[str, list[int]] = {}
    for row in load(RESULTS / "turnover.json")["rows"]:
        section, name, *_ = [*row["name"].split(": "), ""]
        if section == "remains":
            sizes.setdefault(name, []).append(max(0, round(row["measured"])))
    header = ["Deleted", "Bytes in files", "Bytes in an in-memory database"]
    return [header, *([name, *row] for name, row in sizes.items())]


def _page_of(name: str) -> Path:
    begin = f"<!-- {name}: begin -->"
    found = [page for page in TOPICS.glob("*.md") if begin in page.read_text("utf-8")]
    if len(found) != 1:
        raise SystemExit(f"Exactly one page in {TOPICS} must have the line {begin}, but {len(found)} have it.")
    return found[0]


def blocks() -> dict[Path, dict[str, str]]:
    """Return the generated parts of each page, by name."""
    results = load(SAVED)["rows"]
    summary = {"figures": markdown(_summary({result["name"]: result["table"] for result in results}))}
    storage = {"sizing": markdown(_sizing()), "people": markdown(_people()), "remains": markdown(_remains())}
    pages = {README: summary, HEADLINES: summary, STORAGE: storage}
    for result in results:
        pages.setdefault(_page_of(result["name"]), {})[result["name"]] = _with_caption(result)
    return pages


def filled(page: Path, parts: dict[str, str]) -> str:
    """Return the text of a page with each part between its comments."""
    text = page.read_text("utf-8")
    for name, part in parts.items():
        begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
        text, count = re.subn(f"(?s){begin}.*?{end}", f"{begin}\n\n{part}\n\n{end}", text)
        if not count:
            raise SystemExit(f"{page} has no place for a table. Add the lines {begin} and {end}.")
    return text


def main() -> None:
    for page, parts in blocks().items():
        page.write_text(filled(page, parts), "utf-8")
