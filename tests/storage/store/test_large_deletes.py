"""Each way of checking a deletion finds a relationship that would be left dangling."""

import numpy as np
import pytest

from memoradb.core.errors import WriteConflict
from memoradb.database import open_here
from memoradb.storage.changeset import Changeset
from memoradb.storage.store.apply import check


@pytest.mark.parametrize("end", ["a", "b"])
@pytest.mark.parametrize("count", [3, 300, 1_500])
def test_a_remaining_relationship_is_found(end: str, count: int) -> None:
    with open_here(None) as db:
        db.execute("UNWIND range(0, 2000) AS i CREATE (a)-[:R]->(b), (a)-[:OLD]->(b)")
        db.execute("MATCH ()-[r:OLD]->() DELETE r")
        rows = db.execute(f"MATCH (a)-[r]->(b) RETURN id({end}) AS n, id(r) AS r LIMIT {count}").to_dicts()
        nodes, relationships = (np.array([row[key] for row in rows]) for key in "nr")
        check(db.storage.store, Changeset(delete_nodes=nodes, delete_relationships=relationships))
        with pytest.raises(WriteConflict):
            check(db.storage.store, Changeset(delete_nodes=nodes, delete_relationships=relationships[1:]))
