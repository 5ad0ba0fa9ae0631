"""People merge, pin, lock and revive memories, and each change can be undone."""

from __future__ import annotations

import itertools

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.memory.memory import OPERATIONS
from tests.server.mcp.talking import call, talk
from tests.server.served import serve

LIVES = {"subject": "Ada", "predicate": "lives in", "functional": True}


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def state(db, id):
    return db.execute("MATCH (m:Memory {id: $id}) RETURN m {.*}, [(m)-[:ABOUT]->(n) | n.name]", {"id": id}).rows[0]


def current(db):
    return sorted(memory.content for memory in db.memory.recent())


def test_a_merge_keeps_topics_and_pins_and_is_undone_as_one(db):
    one = db.memory.store("Ada likes tea", about="Ada", trust=5).id
    other = db.memory.store("Ada likes it green", concepts="drinks", trust=2).id
    db.memory.pin(other)
    merged = db.memory.merge([one, other], "Ada likes green tea", expected=[1, 2])
    values, about = state(db, one)
    assert (values["pinned"], values["trust"], sorted(about)) == (True, 2, ["Ada", "drinks"])
    assert current(db) == ["Ada likes green tea"]
    db.memory.undo(merged.transaction)
    assert (current(db), state(db, one)[1]) == (["Ada likes it green", "Ada likes tea"], ["Ada"])
    db.memory.merge([one, other])
    db.memory.forget(one, "retract")
    assert current(db) == []


def test_a_merge_is_refused_if_it_would_lose_something(db):
    one, other, locked, gone = (db.memory.store(text).id for text in ("one", "two", "three", "four"))
    db.memory.lock(locked)
    db.memory.forget(gone, "retract")
    for second in (one, locked, gone, db.memory.store("five", space="work").id):
        with pytest.raises(ArgumentError):
            db.memory.merge([one, second])
    with pytest.raises(ArgumentError, match="no longer at version"):
        db.memory.merge([one, other], expected=[1, 2])


def test_reviving_reverses_retracting_and_superseding(db):
    old = db.memory.store("old").id
    new = db.memory.store("new", supersedes=old).id
    db.memory.forget(new, "retract")
    assert (db.memory.revive([new, new]).ids, current(db)) == ([new], ["new"])
    revived = db.memory.revive(old)
    assert current(db) == ["new", "old"]
    db.memory.undo(revived.transaction)
    assert current(db) == ["new"]


def test_a_lock_holds_against_every_tool():
    import mcp.client  # noqa: F401  # two threads must not import it concurrently

    with serve(mcp=True, mcp_tools="all") as served:
        db = served.database
        id = db.memory.store("Ada lives in Pariss", key="home", object="Paris", valid_from="2020", **LIVES).id
        edit = db.memory.update(id, "Ada lives in Paris")
        tagging = db.memory.store("Ada lives in Paris", key="home", concepts="homes")
        archived, ended = db.memory.store("Bo sails").id, db.memory.store("Cy rows").id
        db.memory.forget(archived, "archive")
        successor = db.memory.store("Cy swims", supersedes=ended).id
        locking = db.memory.lock([id, archived, ended])
        before = [state(db, one) for one in locking.ids]

        async def work(client):
            for tool, arguments in (
                ("update_memory", {"id": id, "content": "x"}),
                ("update_memory", {"id": id, "content": "x", "locked": False}),
                ("update_memory", {"id": id, "content": "x", "object": "x", "mode": "changed", "locked": True}),
                ("forget_memory", {"ids": [id]}),
                ("store_memory", {"content": "x", "supersedes": [id]}),
                ("store_memories", {"items": [{"content": "x", "key": "home"}]}),
                *(("undo_change", {"number": done.transaction}) for done in (edit, tagging, locking)),
            ):
                assert "is locked" in (await client.call_tool(tool, arguments)).content[0].text, arguments
            assert (await client.call_tool("update_memory", {"id": id, "locked": False})).is_error
            unlock = f"CALL memory.lock('{id}', {{locked: false}})"
            assert (await client.call_tool("query", {"query": unlock})).is_error
            await call(client, "store_memory", content="Bo sails", about="boats")
            await call(client, "forget_memory", ids=[successor], mode="retract")
            return await call(client, "store_memory", content="Ada lives in Rome", object="Rome", **LIVES)

        rome = talk(served.mcp_url, work)
        assert (rome["status"], rome["similar"][0]["id"]) == ("conflict", id)
        assert state(db, rome["id"])[0]["client"] == "an assistant"
        assert [state(db, one) for one in locking.ids] == before
        db.memory.undo(db.memory.update(id, "Its owner may edit it", locked=True).transaction)
        db.memory.lock(id, locked=False)
        assert current(db) == ["Ada lives in Rome"]


def test_a_lock_holds_against_the_tools_of_the_reference_server(db):
    change = "CALL memory.changeEntities($tool, $items)"
    ada = {"name": "Ada", "entityType": "person", "observations": ["Likes tea"]}
    db.execute(change, {"tool": "create_entities", "items": [ada]})
    db.memory.lock(db.memory.recall("tea")[0].id)
    tea = {"entityName": "Ada", "observations": ["Likes tea"]}
    for tool, item in (("delete_entities", "Ada"), ("delete_observations", tea)):
        with pytest.raises(ArgumentError, match="is locked"):
            db.execute(change, {"tool": tool, "items": [item]})


@pytest.mark.parametrize(
    "name", [name for name, one in OPERATIONS.items() if {"ids", "expected"} <= {p.name for p in one.parameters}]
)
def test_no_operation_on_ids_changes_a_memory_that_is_not_as_expected(db, name):
    ids = [db.memory.store(text).id for text in ("Bo rows", "Ada sails")]
    db.memory.update(ids[1], "Ada swims")
    inputs = {"decide": {"verdict": "keep"}, "move": {"project": "boats"}}.get(name, {})
    with pytest.raises(ArgumentError, match="has changed"):
        getattr(db.memory, name)(ids, expected="an old digest" if name == "erase" else [1, 1], **inputs)


def test_forget_says_which_memories_it_has_left_as_they_were(db):
    modes = ("archive", "retract", "hide")
    for first, second in itertools.product(modes, repeat=2):
        id = db.memory.store(f"Removed by {first} and {second}").id
        assert db.memory.forget(id, first)[0].unchanged is None
        assert bool(db.memory.forget(id, second)[0].unchanged) == (modes.index(second) <= modes.index(first))
