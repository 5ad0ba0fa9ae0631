"""An import gives the same graph under every memory limit, also if it is interrupted and resumed under another."""

from __future__ import annotations

import re
from itertools import count
from pathlib import Path

import pytest
from click.testing import CliRunner

import memoradb
from memoradb.bulk.loading import fitting
from memoradb.bulk.loading.ledger import Ledger
from memoradb.cli.main import commands
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.encoding import serde
from memoradb.core.errors import DiskFull, MemoryLimitExceeded, ReadOnlyDatabase
from memoradb.database import open_here
from memoradb.storage.engine import Engine

ROWS = 1_500
TIGHT = "700kB"


@pytest.fixture(autouse=True)
def small_minimum(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fitting, "FREE_BYTES_MIN", 50_000)


@pytest.fixture
def files(tmp_path: Path) -> dict:
    """Interleaved labels and types, a repeated node and some dangling relationships."""
    nodes = tmp_path / "n.csv"
    links = tmp_path / "r.csv"
    node_rows = (f"{i % ROWS},{i % 5:0300},{'AB'[i % 2]}\n" for i in range(ROWS + 1))
    link_rows = (f"{i},{i * 7 % (ROWS + 5)},{i % 5:0300},{'RS'[i % 3 % 2]}\n" for i in range(ROWS))
    nodes.write_text("id:ID,text:string,:LABEL\n" + "".join(node_rows))
    links.write_text(":START_ID,:END_ID,text:string,:TYPE\n" + "".join(link_rows))
    return {"nodes": nodes, "relationships": links, "bad_tolerance": 99, "bad_rows": tmp_path / "bad.csv"}


def outcome(db: memoradb.Database, files: dict) -> tuple:
    done = db.import_csv(**files, resume=True)
    nodes = db.execute("MATCH (n) RETURN n.id, n.text, labels(n) ORDER BY n.id").rows
    links = db.execute("MATCH (a)-[r]->(b) RETURN a.id, b.id, type(r), r.text ORDER BY a.id").rows
    return done.nodes, done.relationships, done.bad_rows, files["bad_rows"].read_text(), nodes, links


@pytest.mark.parametrize(("first", "second"), [(TIGHT, None), (TIGHT, "900kB"), (None, TIGHT)])
def test_each_row_is_loaded_once_wherever_the_disk_fills_up(tmp_path, files, monkeypatch, first, second) -> None:
    with memoradb.open(None) as db:
        expected = outcome(db, files)
    commit = Ledger.commit
    stopped_within = set()
    for stop in count(1, 4):
        commits = count()

        def failing(ledger, writer, record, commits=commits, stop=stop):
            if next(commits) == stop:
                if (attempt := ledger.record.attempt) and attempt.progress.pending_rows:
                    stopped_within.add(attempt.progress.relationship_parts)
                raise DiskFull("The disk is full.")
            commit(ledger, writer, record)

        path = tmp_path / f"db{stop}"
        with monkeypatch.context() as patch, memoradb.open(path, memory_limit=first, durability="relaxed") as db:
            patch.setattr(Ledger, "commit", failing)
            try:
                assert outcome(db, files) == expected
                break
            except DiskFull:
                pass
        with memoradb.open(path, memory_limit=second, durability="relaxed") as db:
            assert outcome(db, files) == expected
    assert stopped_within == ({0, 1} if first else set())


def test_columns_of_uneven_size_fit(tmp_path) -> None:
    texts = [f"{i % 5:0{3_000 if i < 200 else 1}}" for i in range(ROWS)]
    with memoradb.open(tmp_path / "db", memory_limit=TIGHT) as db:
        ids = db.import_nodes("A", {"text": texts})
        assert db.import_relationships("R", ids, ids, {"text": texts}) == ROWS
        rows = db.execute("MATCH (a)-[r]->(a) WHERE a.text = r.text RETURN id(a), a.text ORDER BY id(a)").rows
        assert list(map(tuple, rows)) == list(zip(ids, texts, strict=True))


def test_a_row_that_cannot_fit_is_refused(tmp_path) -> None:
    with memoradb.open(tmp_path / "db", memory_limit=TIGHT) as db, pytest.raises(MemoryLimitExceeded):
        db.import_nodes("A", {"text": ["x" * 1_000_000]})


@pytest.mark.parametrize("limit", [None, TIGHT])
def test_a_read_only_directory_is_reported_as_such(tmp_path, files, limit) -> None:
    memoradb.open(tmp_path / "db").close()
    with open_here(str(tmp_path / "db"), opener=Engine.open_read_only, memory_limit=limit) as db:
        with pytest.raises(ReadOnlyDatabase, match="open for reading only"):
            db.import_csv(**files)
        assert db.execute("MATCH (n) RETURN count(n)").value() == 0


def test_keys_that_cannot_fit_name_a_limit_that_suffices(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr("memoradb.bulk.files.text_blocks.BLOCK_BYTES", 200_000)
    nodes = tmp_path / "n.csv"
    nodes.write_text(":ID\n" + "".join(f"k{i:0200}\n" for i in range(8_000)))
    with memoradb.open(tmp_path / "db", memory_limit=TIGHT) as db:
        with pytest.raises(MemoryLimitExceeded, match="keys") as raised:
            db.import_csv(nodes=nodes)
        assert db.storage.memory.transaction_bytes == 0
    (needed,) = re.findall(r"\d+MB", raised.value.message)
    with memoradb.open(tmp_path / "db", memory_limit=needed) as db:
        db.import_csv(nodes=nodes, resume=True)
        assert db.execute("MATCH (n) RETURN count(n)").value() == 8_000


@pytest.mark.parametrize("command", ["import", "query"])
def test_commands_obey_the_setting(tmp_path, files, command: str) -> None:
    arguments = {"import": ["--nodes", str(files["nodes"]), "--bad-tolerance", "9"], "query": ["CREATE (:A {x: 1})"]}
    words = [command, "--data", str(tmp_path / "db"), *arguments[command]]
    refused = CliRunner().invoke(commands, words, env={"MEMORADB_MEMORY_LIMIT": "100"})
    assert isinstance(refused.exception, MemoryLimitExceeded)
    assert CliRunner().invoke(commands, words, env={"MEMORADB_MEMORY_LIMIT": "50MB"}).exit_code == 0


def test_a_part_that_fits_reaches_the_log_with_the_encoded_text_of_its_file(tmp_path, monkeypatch) -> None:
    pyarrow = pytest.importorskip("pyarrow")
    parquet = pytest.importorskip("pyarrow.parquet")
    path = tmp_path / "rows.parquet"
    parquet.write_table(pyarrow.table({"id": range(ROWS), "text": [f"Zoë {i}" for i in range(ROWS)]}), path)
    encoded = []
    encode = serde.encode_column
    monkeypatch.setattr(serde, "encode_column", lambda column: encoded.append(type(column)) or encode(column))
    with memoradb.open(tmp_path / "db") as db:
        db.import_parquet(path, label="P", key="id")
        db.import_parquet(path, type="R", source=("P", "id", "id"), target=("P", "id", "id"))
        assert encoded.count(TextColumn) == 2
