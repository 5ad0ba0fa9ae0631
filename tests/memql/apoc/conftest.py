import pytest

import memoradb

PEOPLE = """CREATE (ada:Person {name: 'Ada', age: 36, json: '{"a": 1}'}),
    (ada)-[:KNOWS {km: 1}]->(bo:Person {name: 'Bo', age: 41}),
    (bo)-[:KNOWS {km: 2}]->(cy:Person:Cook {name: 'Cy'}), (ada)-[:LIKES {km: 5}]->(cy)"""


@pytest.fixture(scope="module")
def people():
    """A database that the tests of a module share. They write only in transactions that they roll back."""
    with memoradb.open() as db:
        db.execute(PEOPLE)
        db.execute("CREATE CONSTRAINT names FOR (p:Person) REQUIRE p.name IS UNIQUE")
        db.execute("CREATE INDEX distances FOR ()-[k:KNOWS]-() ON (k.km)")
        db.execute("CALL db.awaitIndexes()")
        yield db


@pytest.fixture
def db(tmp_path):
    with memoradb.open(import_directory=str(tmp_path)) as db:
        yield db
