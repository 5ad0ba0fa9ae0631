"""Batches, streamed results and pages of changes are bounded by bytes. The limits are scaled down."""

from collections import defaultdict
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core import limits
from memoradb.memql.options import Options
from memoradb.server import changes
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.view import Element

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


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (d:Doc) WHERE d.k > 0 RETURN d.raw",
        "MATCH (d:Doc) WHERE d.k > 0 RETURN count(DISTINCT d.raw)",
        "MATCH (d:Doc) WITH d ORDER BY d.k LIMIT 500 RETURN d {.raw}",
        "RETURN COLLECT { MATCH (d:Doc) WHERE d.k > 0 RETURN d.raw }",
        "MATCH (d:Doc) WHERE d.k > 0 SET d.copy = d.raw",
    ],
)
def test_only_the_operators_that_read_long_values_get_small_batches(db, monkeypatch, text):
    db.execute(f"EXPLAIN {text}")  # statistics sample the values
    counts, gather = defaultdict(list), PropertyColumn.gather

    def counted(column, slots, *rest):
        counts[column].append(len(slots))
        return gather(column, slots, *rest)

    monkeypatch.setattr(PropertyColumn, "gather", counted)
    db.execute(text)
    columns = db.storage.store.columns[Element.NODE]
    assert 64 <= max(counts[columns["raw"]]) <= 100
    assert max(counts[columns["k"]]) == COUNT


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
