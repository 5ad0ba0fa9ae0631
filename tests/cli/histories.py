"""A store for imported chats, and who said what in it."""

import pytest

from memoradb import open as open_database


@pytest.fixture(autouse=True)
def db(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with open_database(tmp_path / "data", durability="relaxed", timezone="Europe/Rome") as db:
        yield db


def said(db, fields="m.speaker, m.content, m.trust"):
    query = f"MATCH (m:Memory {{status: 'active'}}) OPTIONAL MATCH (m)-[:IN_SESSION]->(s) RETURN {fields} ORDER BY m.id"
    return [row[0] if len(row) == 1 else tuple(row) for row in db.execute(query).rows]
