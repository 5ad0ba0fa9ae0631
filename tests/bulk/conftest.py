"""An empty database for each test, and both CSV readers."""

import pytest

import memoradb
from memoradb.bulk import csv


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


@pytest.fixture(params=["pyarrow", "plain"])
def reader(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Run the test with both the pyarrow reader and the plain one."""
    if request.param == "pyarrow":
        pytest.importorskip("pyarrow")
    else:
        monkeypatch.setattr(csv, "arrow_blocks", lambda *_: None)
    return request.param
