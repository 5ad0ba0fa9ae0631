"""A resumed import neither loses nor duplicates rows, wherever it was interrupted."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb.bulk.files import text_blocks
from memoradb.bulk.readers.arrow import tables
from memoradb.bulk.sources import graphml
from memoradb.core.errors import ConfigurationError, TooManyBadRows
from memoradb.storage.opening.check import check
from tests.bulk.graph_content import content

ROWS = 40


class Stop(Exception):
    """Raised to interrupt an import."""


def stopping_after(parts: int) -> Callable[[str, float], None]:
    """Return a progress callback that interrupts the import after ``parts`` parts."""
    seen = 0

    def report(what: str, share: float) -> None:
        nonlocal seen
        seen += 1
        if seen == parts:
            raise Stop

    return report


@pytest.fixture
def small_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 100)
    monkeypatch.setattr(tables, "PART_ROWS", 7)
    monkeypatch.setattr(tables, "RELATIONSHIP_PART_ROWS", 7)
    monkeypatch.setattr(graphml, "PART_ELEMENTS", 7)
    monkeypatch.setattr(graphml, "_CHUNK_BYTES", 300)


def csv_files(place: Path) -> dict[str, Any]:
    """Write node files with one bad row in ten, and relationships with some missing endpoints."""
    nodes, edges = place / "n.csv", place / "r.csv"
    labels = ("A", "B", "A;B", "")
    nodes.write_text(
        "k:ID,x:int,:LABEL\n" + "".join(f"{i},{'x' if i % 10 == 3 else i},{labels[i % 4]}\n" for i in range(ROWS))
    )
    edges.write_text(
        ":START_ID,:END_ID,:TYPE,w:int\n" + "".join(f"{i},{i * 7 % ROWS},R{i % 2},{i}\n" for i in range(ROWS))
    )
    return {"nodes": nodes, "relationships": edges}


def importer(form: str, place: Path) -> Callable[..., Any]:
    """Return a function that imports a fixed graph in the given format."""
    files = csv_files(place)
    if form == "csv":
        return lambda db, **o: db.import_csv(**files, bad_tolerance=999, bad_rows=place / "bad.csv", **o)
    with memoradb.open(None) as db:
        db.import_csv(**files, bad_tolerance=999)
        match form:
            case "tables":
                pytest.importorskip("pyarrow")
                db.export_parquet(place / "tables")
                return lambda db, **o: db.import_tables(place / "tables", **o)
            case "jsonl":
                db.export_jsonl(place / "g.jsonl")
                return lambda db, **o: db.import_jsonl(place / "g.jsonl", **o)
            case _:
                db.export_graphml(place / "g.graphml")
                return lambda db, **o: db.import_graphml(place / "g.graphml", **o)


@pytest.mark.parametrize("form", ["csv", "tables", "jsonl", "graphml"])
def test_an_import_stopped_after_any_part_goes_on_and_gives_the_same_graph(form, tmp_path, small_parts):
    load = importer(form, tmp_path)
    with memoradb.open(None) as whole:
        parts: list[float] = []
        done = load(whole, progress=lambda what, share: parts.append(share))
        wanted = content(whole)
        bad = (tmp_path / "bad.csv").read_text() if form == "csv" else ""
    assert len(parts) > 8 and parts == sorted(parts) and parts[-1] == 1.0
    for stop in sorted({*range(1, len(parts), max(1, len(parts) // 15)), len(parts)}):
        with memoradb.open(None) as db:
            with pytest.raises(Stop):
                load(db, progress=stopping_after(stop))
            with pytest.raises(Stop):
                load(db, resume=True, progress=stopping_after(max(1, min(stop + 1, len(parts)))))
            resumed = load(db, resume=True)
            assert content(db) == wanted
            assert (resumed.nodes, resumed.relationships, resumed.bad_rows) == (
                done.nodes,
                done.relationships,
                done.bad_rows,
            )
            assert load(db, resume=True).nodes == 0  # it is finished: nothing happens
            assert content(db) == wanted
        if form == "csv":
            assert (tmp_path / "bad.csv").read_text() == bad


@pytest.mark.parametrize("resume", [None, False])
def test_an_interrupted_import_says_so_and_goes_on_or_starts_over_without_doubles(tmp_path, small_parts, resume):
    load = importer("csv", tmp_path)
    with memoradb.open(None) as db, memoradb.open(None) as whole:
        with pytest.raises(Stop) as caught:
            load(db, progress=stopping_after(2))
        assert "unfinished" in caught.value.__notes__[0]
        assert load(db, resume=resume).resumed == (2 if resume is None else 0)
        load(whole)
        assert content(db) == content(whole)


@pytest.mark.parametrize("change", ["options", "file", "same size"])
def test_after_a_change_the_unfinished_import_is_taken_back(tmp_path, small_parts, monkeypatch, change):
    monkeypatch.setattr("memoradb.bulk.sources.identity.file_identity", lambda path: [path])  # as if no sample differed
    load, path = importer("csv", tmp_path), tmp_path / "n.csv"
    options = {"id_type": "integer"} if change == "options" else {}
    with memoradb.open(None) as db, memoradb.open(None) as whole:
        with pytest.raises(Stop):
            load(db, progress=stopping_after(3))
        if not options:
            path.write_text(path.read_text().replace("1,1,B", "1,2,B" if change == "same size" else "1,100,B"))
        assert load(db, **options) == load(whole, **options)
        assert content(db) == content(whole)


@pytest.mark.parametrize(
    ("statement", "cause"),
    [
        ("MATCH (n {x: 1}) SET n.seen = true", "changed"),
        ("MATCH (n {x: 1}) SET n:Seen", "changed"),
        ("MATCH (n {x: 1}) CREATE (:Own)-[:LIKES]->(n)", "linked"),
        ("CREATE (n:Own) SET n.x = 1", None),
        ("MATCH (n {x: 1}) DELETE n", None),
    ],
)
@pytest.mark.parametrize("is_meanwhile", [False, True])
def test_what_others_have_touched_is_not_taken_back(tmp_path, small_parts, statement, cause, is_meanwhile):
    load, stop = importer("csv", tmp_path), stopping_after(3)
    with memoradb.open(None) as db:
        pending = [statement]

        def report(*told):
            if is_meanwhile and pending:
                db.execute(pending.pop())
            stop(*told)

        with pytest.raises(Stop):
            load(db, progress=report)
        if pending:
            db.execute(statement)
        before = content(db)
        if cause:
            with pytest.raises(ConfigurationError, match=rf"(?s){cause} since.*update=True"):
                load(db, resume=False)
            assert content(db) == before
        load(db, resume=False, update=bool(cause))
        assert db.execute("MATCH (n) WHERE n.k IS NOT NULL RETURN count(*), count(DISTINCT n.k)").rows == [(36, 36)]
        assert bool(db.execute("MATCH (n) WHERE n.seen OR n:Seen OR n:Own RETURN n").rows) == (
            "DELETE" not in statement
        )


def test_a_refused_import_leaves_nothing_and_counts_all_bad_rows(tmp_path, small_parts):
    files = csv_files(tmp_path)
    with memoradb.open(None) as db, memoradb.open(None) as whole:
        with pytest.raises(TooManyBadRows, match=r"(?s)12 rows are bad.*n\.csv:5: .*Nothing was imported"):
            db.import_csv(**files, bad_tolerance=2)
        assert content(db) == content(whole) and not db.storage.snapshot().notes
        assert db.import_csv(**files, bad_tolerance=12) == whole.import_csv(**files, bad_tolerance=999)
        assert content(db) == content(whole)


def test_nodes_matched_by_what_this_import_loads_are_not_taken_for_others(tmp_path, small_parts):
    files = csv_files(tmp_path)
    options: dict[str, Any] = {"bad_tolerance": 999, "id_type": "integer", "match": {"": ("A", "k")}}
    with memoradb.open(None) as db, memoradb.open(None) as whole:
        whole.import_csv(**files, **options)
        with pytest.raises(Stop):
            db.import_csv(**files, **options, progress=stopping_after(3))
        db.import_csv(**files, **options, resume=True)
        assert content(db) == content(whole)


def test_how_far_an_import_came_is_no_part_of_the_graph_but_survives_reopening(tmp_path, small_parts):
    load = importer("jsonl", tmp_path)
    for checkpoint in (True, False):
        place = tmp_path / f"db-{checkpoint}"
        with memoradb.open(place) as db:
            with pytest.raises(Stop):
                load(db, progress=stopping_after(4))
            nodes = db.execute("MATCH (n) RETURN count(*)").value()
            assert len(db.execute("MATCH (n) WHERE NOT n:A AND NOT n:B RETURN labels(n)")) < nodes
            if checkpoint:
                db.checkpoint()
        with memoradb.open(place) as db:
            assert load(db, resume=True).resumed >= 1
        assert check(str(place)).problems == []


def test_a_node_that_was_deleted_meanwhile_ends_the_import(tmp_path, small_parts):
    load = importer("jsonl", tmp_path)
    with memoradb.open(None) as db:
        shares: list[float] = []
        load(db, progress=lambda what, share: shares.append(share))
    with memoradb.open(None) as db:
        with pytest.raises(Stop):
            load(db, progress=stopping_after(len(shares) // 2))
        db.execute("MATCH (n) DETACH DELETE n")
        with pytest.raises(memoradb.MemoraDBError, match="deleted meanwhile"):
            load(db, resume=True)


LOADER = """
import sys
import memoradb
from memoradb.bulk.files import text_blocks
text_blocks.BLOCK_BYTES = 400
nodes, edges, data, bad = sys.argv[1:]
with memoradb.open(data) as db:
    def report(what, share):
        print(f"{share:.3f}", flush=True)
    done = db.import_csv(
        nodes=nodes, relationships=edges, bad_tolerance=10_000, bad_rows=bad, progress=report
    )
    print("done", done.nodes, done.relationships, done.bad_rows, flush=True)
"""


def test_kill_9_at_any_moment_loses_and_doubles_no_row(tmp_path):
    nodes, edges, bad = tmp_path / "n.csv", tmp_path / "r.csv", tmp_path / "bad.csv"
    count = 1500
    nodes.write_text("k:ID,x:int\n" + "".join(f"n{i},{i if i % 50 else 'x'}\n" for i in range(count)))
    edges.write_text(
        ":START_ID,:END_ID,:TYPE,w:int\n" + "".join(f"n{i},n{i * 7 % count},R,{i}\n" for i in range(count))
    )
    data = tmp_path / "db"
    environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[3] / "src")}
    arguments = [sys.executable, "-c", LOADER, *map(str, (nodes, edges, data, bad))]
    for lines in (3, 1, 20, 40, 11, None):
        loader = subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True, env=environment)
        assert loader.stdout is not None
        with loader, loader.stdout:
            if lines is None:
                assert (
                    loader.stdout.read().splitlines()[-1]
                    == f"done {good_nodes(count)} {good_edges(count)} {bad_count(count)}"
                )
                break
            for _ in range(lines):
                loader.stdout.readline()
            loader.send_signal(signal.SIGKILL)
        assert loader.returncode in (-signal.SIGKILL, 0)
    with memoradb.open(data) as db:
        xs = db.execute("MATCH (n) RETURN n.x ORDER BY n.x").column("n.x")
        assert xs == [i for i in range(count) if i % 50]
        ws = db.execute("MATCH (a)-[r:R]->(b) RETURN r.w, a.x, b.x ORDER BY r.w").rows
        assert ws == [(i, i, i * 7 % count) for i in range(count) if i % 50 and i * 7 % count % 50]
    reported = bad.read_text().splitlines()[1:]
    assert len(reported) == len(set(reported)) == bad_count(count)
    assert check(str(data)).problems == []


def good_nodes(count: int) -> int:
    return sum(1 for i in range(count) if i % 50)


def good_edges(count: int) -> int:
    return sum(1 for i in range(count) if i % 50 and i * 7 % count % 50)


def bad_count(count: int) -> int:
    return 2 * count - good_nodes(count) - good_edges(count)
