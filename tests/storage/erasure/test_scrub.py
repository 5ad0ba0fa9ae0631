"""A rebuilt checkpoint has every live value in its place, and nothing of the erased elements."""

import pytest

from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.properties import layout
from tests.traces import traces

STATE = "MATCH (n:N) OPTIONAL MATCH (n)-[r]->() RETURN id(n), properties(n), properties(r) ORDER BY id(n)"


@pytest.mark.parametrize("history", ["all", "1B"])
@pytest.mark.parametrize("erased", [0, 1, 2, 6])
@pytest.mark.parametrize("element", ["n", "r"])
def test_any_one_element_goes_and_the_others_keep_their_values(monkeypatch, history, erased, element):
    def rows(text, **parameters):
        return list(QueryEngine(engine).execute(text, parameters).rows())

    monkeypatch.setattr(layout, "ROWS_A_STEP", 3)
    engine = Engine.open("/db", vfs=MemoryVfs(), background=False, history=history)
    rows(
        "UNWIND range(0, 6) AS i CREATE (n:N {i: i, odd: CASE i % 2 WHEN 1 THEN 'n' + i END})-[r:R {i: i}]->(n)"
        f" WITH * WHERE i = {erased} SET {element}.text = 'zanzibar'"
    )
    engine._log.begin_segment()  # so that a limited history begins at the next checkpoint
    rows("CREATE (:Late)")
    engine.checkpoint()
    rows(f"MATCH (n {{i: {erased}}})-[r]->() CALL db.erase({element}) YIELD erasure RETURN erasure")
    expected, horizon = rows(STATE), engine.history.horizon
    engine.checkpointer.given_retention = type(engine.checkpointer.retention)()  # so that the horizon stays
    engine.purger.run()
    assert not traces(engine.vfs, ["zanzibar"])
    assert rows(STATE) == rows(f"AS OF TRANSACTION {max(horizon, 1)} {STATE}") == expected
