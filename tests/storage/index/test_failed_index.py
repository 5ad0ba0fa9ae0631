"""An index that cannot be built is marked ``FAILED``, and the rest of the database keeps working."""

import pytest

import memoradb
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import SchemaError
from memoradb.storage.changeset import Changeset, NewNodes, encode
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.opening.salvage import salvage
from memoradb.storage.view import IndexDefinition, IndexKind
from tests.storage.workload import PATH, UUID, commit, index, open_engine

UNMAKEABLE = [
    index("bad", IndexKind.FULLTEXT, "M", "w", analyzer="klingon"),
    index("bad", IndexKind.VECTOR, "M", "u", dimensions="many"),
]


def add(engine: Engine, text: str) -> None:
    commit(engine, lambda view: view.create_nodes(1, ["M"], {"u": lift([text])}))


def check_engine(engine: Engine, nodes: int) -> None:
    """Check that the data is intact, the good index works, and the failed one reports its error."""
    view = engine.snapshot()
    state = view.index_state("bad")
    assert state.name == "FAILED" and state.failure
    assert view.node_count() == len(view.text_search("good", "text").slots) == nodes


@pytest.mark.parametrize("bad", UNMAKEABLE, ids=lambda definition: definition.kind.value)
def test_an_index_that_cannot_be_made_never_stands_between_a_user_and_the_data(bad: IndexDefinition) -> None:
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    commit(engine, lambda view: view.create_index(index("good", IndexKind.FULLTEXT, "M", "u", analyzer="english")))
    add(engine, "a text")
    commit(engine, lambda view: view.create_index(bad))
    add(engine, "a text")
    check_engine(engine, 2)  # at the commit

    engine._sequencer.close()  # no checkpoint
    assert engine._lock is not None
    engine._lock.release()
    salvage(PATH, "/saved", vfs)
    for path in (PATH, "/saved"):
        engine = open_engine(vfs, path=path)
        check_engine(engine, 2)  # after replaying the log
        add(engine, "a text")
        engine.close()
        assert check(path, vfs).problems == []
        engine = open_engine(vfs, path=path)
        check_engine(engine, 3)  # after loading a checkpoint
        add(engine, "a text")
        commit(engine, lambda view: view.drop_index("bad"))
        assert [definition.name for definition in engine.snapshot().indexes()] == ["good"]
        engine.close()


def test_a_follower_goes_on_behind_an_index_that_it_cannot_make() -> None:
    changes = Changeset(create_indexes=(UNMAKEABLE[0], index("good", IndexKind.FULLTEXT, "M", "u", analyzer="english")))
    node = NewNodes(1, 1, ("M",), {"u": lift(["a text"])})
    follower = Engine.open(None, new_uuid=lambda: UUID, background=False)
    follower.follower.follow([(1, 1, 0, encode(changes)), (2, 2, 0, encode(Changeset(new_nodes=(node,))))])
    check_engine(follower, 1)


def test_queries_and_plans_leave_an_index_out_that_could_not_be_built() -> None:
    with memoradb.open(None) as db:
        commit(db.storage, lambda view: view.create_index(index("bad", IndexKind.VECTOR, "M", "e", dimensions="two")))
        db.execute("CREATE (:M {e: [1.0, 2.0]})")
        found = db.execute("SHOW INDEXES YIELD name, state, failureMessage").single()
        assert found["state"] == "FAILED" and "two" in found["failureMessage"]
        for statement in (
            "MATCH (n:M) SEARCH n IN (VECTOR INDEX bad FOR [1.0, 2.0] LIMIT 1) RETURN n",
            "CALL db.index.vector.queryNodes('bad', 1, [1.0, 2.0])",
            "CALL db.awaitIndexes()",
        ):
            with pytest.raises(SchemaError, match=r"`bad` could not be built.*two"):
                db.execute(statement)
        by_distance = "ORDER BY vector.similarity.cosine(n.e, [1.0, 0.0]) DESC LIMIT 1"
        nearest = f"MATCH (n:M) WHERE n.e IS NOT NULL RETURN n.e {by_distance}"
        assert db.execute(nearest).value() == [1.0, 2.0]
        db.execute("DROP INDEX bad")
        assert db.execute("SHOW INDEXES").to_dicts() == []
