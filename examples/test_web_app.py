"""Tests of web_app.py, each on a database of its own: pytest test_web_app.py."""

from collections.abc import Iterator

import pytest
from fastapi.testclient import TestClient
from web_app import app, get_db, migrate

import memoradb


@pytest.fixture
def db() -> Iterator[memoradb.Database]:
    """Give a test an empty database in memory."""
    with memoradb.open(values="python") as database:
        migrate(database)
        yield database


@pytest.fixture
def client(db: memoradb.Database) -> Iterator[TestClient]:
    """Give a test the application, on that database."""
    app.dependency_overrides[get_db] = lambda: db
    yield TestClient(app)
    app.dependency_overrides.clear()


def test_a_title_is_taken_once(client: TestClient, db: memoradb.Database) -> None:
    """The second request is refused, and stores nothing."""
    task = {"title": "Water the plants", "due": "2025-03-01"}
    assert [client.post("/tasks", json=task).status_code for _ in range(2)] == [200, 409]
    assert db.execute("MATCH (t:Task) RETURN count(t)").value() == 1
