"""Batches, streamed results and pages of changes are bounded by bytes. The limits are scaled down."""

from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core import limits
from memoradb.memql.options import Options
from memoradb.server import changes
from memoradb.storage.properties.column import PropertyColumn

COUNT, LENGTH = 1_000, 1_000


@pytest.fixture
def db(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "BATCH_BYTES", 100 * LENGTH)
    monkeypatch.setattr(limits, "STREAMED_BYTES_MIN", 10 * LENGTH)
    with memoradb.open(tmp_path) as db:
        for _ in range(10):
            rows = [bytes([k]) * LENGTH for k in range(COUNT // 10)]
            db.execute("UNWIND $rows AS raw CREATE (:Doc {k: 1, raw: raw})", {"rows": rows})
        db.checkpoint()
        yield db


@pytest.mark.parametrize(("key", "rows"), [("raw", range(64, 101)), ("k", [COUNT])])
def test_only_a_statement_that_reads_long_values_has_small_batches(db, monkeypatch, key, rows):
    counts, gather = [], PropertyColumn.gather
    monkeypatch.setattr(PropertyColumn, "gather", lambda *given: counts.append(len(given[1])) or gather(*given))
    assert len(db.execute(f"MATCH (d:Doc) RETURN d.{key}").rows) == COUNT
    assert max(counts) in rows


def test_whole_documents_are_streamed_a_few_at_a_time(db):
    sink = Mock(has_begun=True)
    db.query_engine.execute("MATCH (d:Doc) RETURN d", {}, options=Options(sink=sink))
    assert len(sink.put.call_args_list[0].args[1][0][0]) <= 100


def test_a_page_of_changes_ends_at_its_size(db, monkeypatch):
    monkeypatch.setattr(changes, "PAGE_BYTES", 150 * LENGTH)
    assert len(changes.page(db.storage, 0).commits) == 2


@pytest.mark.parametrize("text", ["SHOW INDEXES", "CREATE INDEX FOR (d:Doc) ON (d.k)", "CALL db.labels()"])
def test_other_kinds_of_statement_run_beside_long_values(db, text):
    db.execute(text)
