"""An id is never used twice, and where an earlier release has done so, the memory can still be erased."""

import tarfile

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.storage.opening.check import check
from tests.memory.stored.write import HERE
from tests.traces import traces

NAMED = "CALL db.erasures() YIELD elements UNWIND elements AS id RETURN id"
LIVE = "MATCH (n) RETURN elementId(n) AS id UNION MATCH ()-[r]->() RETURN elementId(r) AS id"


def reused(db):
    return set(db.execute(NAMED).column("id")) & set(db.execute(LIVE).column("id"))


@pytest.mark.parametrize("then", ["purge", "reopen", "checkpoint", "restore"])
@pytest.mark.parametrize("erased", ["CREATE (e)", "MATCH (n) CREATE (n)-[e:R]->(n)"])
def test_the_id_of_what_was_erased_at_once_is_not_given_out_again(tmp_path, erased, then):
    path = tmp_path / "store"
    db = memoradb.open(path)
    db.execute("CREATE (:First)")
    db.execute(f"{erased} WITH e CALL db.erase(e) YIELD erasure RETURN erasure")
    db.execute("CALL db.awaitErasures(60)")
    if then == "checkpoint":
        db.checkpoint()
    if then == "restore":
        db.backup(tmp_path / "backup")
        memoradb.Backup(tmp_path / "backup").restore(path := tmp_path / "restored")
    if then != "purge":
        db.close()
        db = memoradb.open(path)
    with db:
        db.execute("CREATE (n)-[:R]->(n)")
        assert not reused(db)


def test_a_purge_does_not_give_out_the_id_of_a_node_that_was_never_stored(tmp_path):
    with memoradb.open(tmp_path / "store") as db:
        db.execute("CREATE (:First)")
        passing = db.execute("CREATE (n) WITH n, id(n) AS id DELETE n RETURN id").value()
        db.execute("MATCH (n) CALL db.erase(n) YIELD erasure RETURN erasure")
        db.execute("CALL db.awaitErasures(60)")
        assert db.execute("CREATE (n) RETURN id(n)").value() > passing


@pytest.fixture(params=["store", "restored"])
def store(request, tmp_path):
    """A receipt names "Ada has lupus", and in the first store also the deleted "Cy has gout"."""
    with tarfile.open(HERE / "0b76467-reused-ids.tar.gz") as archive:
        archive.extractall(tmp_path)
    return tmp_path / request.param


@pytest.mark.parametrize("by", ["text", "id", "until", "element"])
def test_a_memory_with_a_reused_id_can_be_erased(store, by):
    with memoradb.open(store) as db:
        ((id, element),) = db.execute("MATCH (m:Memory {content: 'Ada has lupus'}) RETURN m.id, elementId(m)").rows
        db.memory.store("Di rows", at="2100-01-01")
        assert reused(db) == {element}
        if by == "element":
            assert db.execute("CALL db.erase($id) YIELD nodes RETURN nodes", {"id": element}).value() == 1
        else:
            selection = {"text": {"text": "lupus"}, "id": {"ids": id}, "until": {"until": "2099-01-01"}}[by]
            assert id in [memory.id for memory in db.memory.erase(**selection).memories]
        db.execute("CALL db.awaitErasures(60)")
        assert not reused(db) and not traces(store, ["lupus"])
        assert db.execute("CALL db.erase($id) YIELD erasure RETURN erasure", {"id": element}).value() is None
        assert not db.memory.erase(text="lupus", dry_run=True).total
    assert check(str(store)).ok


def test_a_hold_protects_a_memory_with_a_reused_id(store):
    with memoradb.open(store) as db:
        db.memory.hold(db.execute("MATCH (m:Memory {content: 'Ada has lupus'}) RETURN m.id").value())
        with pytest.raises(ArgumentError, match="on hold"):
            db.memory.erase(text="lupus")


@pytest.mark.parametrize("store", ["store"], indirect=True)
def test_a_deleted_memory_with_a_reused_id_can_be_erased(store):
    with memoradb.open(store) as db:
        assert traces(store, ["gout"]) and db.memory.erase(text="gout").total == 1
        db.execute("CALL db.awaitErasures(60)")
        assert not traces(store, ["gout"])


@pytest.mark.parametrize("store", ["store"], indirect=True)
def test_purging_all_receipts_again_spares_the_history_of_a_live_memory(store):
    past = "AS OF TRANSACTION $number MATCH (m:Memory) WHERE m.content CONTAINS 'lupus' RETURN count(m)"
    with memoradb.open(store) as db:
        number = db.execute("CALL db.changes(null) YIELD transaction RETURN max(transaction)").value()
        db.memory.store("Di rows")
        db.storage.purger.again()
        db.execute("CALL db.awaitErasures(60)")
        versions = "MATCH (m:Memory {content: 'Ada has lupus'}) CALL db.history(m) YIELD properties RETURN properties"
        assert db.execute(versions).column("properties")[0]["content"] == "Ada has lupus"
        assert db.execute(past, {"number": number}).value() == 1
