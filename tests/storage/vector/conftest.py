"""Fixtures for the tests of vector indexes."""

import pytest

from memoradb.core.numeric.hnsw import LIBRARIES


@pytest.fixture(params=LIBRARIES)
def library(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip(request.param)
    monkeypatch.setenv("MEMORADB_VECTOR_LIBRARY", request.param)
