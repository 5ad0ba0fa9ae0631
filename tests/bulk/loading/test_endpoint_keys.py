"""Relationships from a data frame, by the keys of their endpoints."""

import pytest

import memoradb
from memoradb.bulk.readers.arrow import tables
from memoradb.core.errors import ArgumentError, EntityNotFound
from tests.server.served import serve

pandas, polars = pytest.importorskip("pandas"), pytest.importorskip("polars")


@pytest.fixture(params=["held", "connected"])
def db(request, monkeypatch):
    monkeypatch.setattr(tables, "RELATIONSHIP_PART_ROWS", 1)
    if request.param == "held":
        with memoradb.open(None) as database:
            yield database
    else:
        with serve() as served, memoradb.connect(served.wire_url) as database:
            yield database


def taken(db):
    """Delete the relationships, and return their endpoints and properties."""
    text = "MATCH (a)-[r]->(b) WITH r, [a.name, b.name, properties(r)] AS row DELETE r RETURN row ORDER BY row"
    return db.execute(text).column("row")


@pytest.mark.parametrize("key", ["name", None])
def test_every_form_of_frame_and_endpoint(db, key):
    db.import_nodes(["Person", "Actor"], {"name": ["Ada", "Bo"]}, key=key)
    db.import_nodes("Big City", {"name": ["Lund"], "code": [7]}, key="code")
    columns = {"source": ["Ada", "Bo"], "target": [7, 7], "since": [1, 2]}
    for frame in (columns, pandas.DataFrame(columns), polars.DataFrame(columns)):
        for ends in ({}, {"source": "source:Person"}, {"target": ("Big City", "code", "target")}):
            assert db.import_relationships("IN", frame, **ends) == 2
            assert taken(db) == [["Ada", "Lund", {"since": 1}], ["Bo", "Lund", {"since": 2}]]
    assert db.import_relationships("IN", pandas.DataFrame(columns)[:0]) == 0


@pytest.mark.parametrize("key", ["id", None])
def test_labels_that_share_ids_are_not_guessed(db, key):
    db.import_nodes("Person", {"id": [1], "name": ["Ada"]}, key=key)
    db.import_nodes("City", {"id": [1, 2], "name": ["Lund", "Oslo"]}, key="id")
    with pytest.raises(ArgumentError, match=r"could refer to \(:City {id}\) or \(:Person {id}\)"):
        db.import_relationships("IN", {"source": [1, 2], "target": [2, 2]})
    db.import_relationships("IN", {"person_id": [1], "to": [1]}, source="person_id", target="to:City")
    assert taken(db) == [["Ada", "Lund", {}]]


def test_a_bad_key_in_any_row_loads_nothing(db):
    db.import_nodes("Person", {"name": ["Ada", "Bo"]}, key="name")
    db.import_nodes("City", {"name": ["Lund", "Oslo", "Oslo"]})
    for targets, message in [
        (["Bo", "Cy"], "Row 1: there is no node .* 'Cy'"),
        (["Bo", None], "Row 1: `target` is null"),
        (["Lund", "Oslo"], "Several nodes .* 'Oslo'"),
        ([1, 2], "keys of no node"),
    ]:
        with pytest.raises((ArgumentError, EntityNotFound), match=message):
            db.import_relationships("R", pandas.DataFrame({"source": "Ada", "target": targets}))
    for source, message in [("from", "no column `from`"), (("Person", "name"), "COLUMN:LABEL")]:
        with pytest.raises(ArgumentError, match=message):
            db.import_relationships("R", {"source": ["Ada"], "target": ["Bo"]}, source=source)
    assert taken(db) == []


def test_import_arrow_takes_column_names_and_a_restricted_caller_finds_only_its_nodes():
    frame = pandas.DataFrame({"source": ["Ada"], "target": ["Bo"]})
    with memoradb.open(None) as db:
        db.restricted("a").import_nodes("Person", {"name": ["Ada", "Bo"]})
        db.restricted("b").import_nodes("Person", {"name": ["Cy"]})
        assert db.import_arrow(frame, type="R", source="source", target="target") == 1
        assert db.restricted("a").import_relationships("R", frame) == 1
        with pytest.raises(EntityNotFound):
            db.restricted("b").import_relationships("R", frame)
        assert taken(db) == [["Ada", "Bo", {}]] * 2
