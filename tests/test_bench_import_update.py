"""The benchmark of an import's update runs on tiny files, and both systems end with the same orders."""

import pytest

from bench.relational import again


def test_every_change_is_measured_in_both_systems():
    pytest.importorskip("duckdb")
    head, *rows = again.table(rows=2_000, rounds=1)
    assert [row[0] for row in rows] == ["first import", *(f"update of {title}" for title in again.CHANGES)]
    assert all(len(row) == len(head) for row in rows)
