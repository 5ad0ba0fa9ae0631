"""The caches that reads share never give a text that the reader may not see, whatever has filled them."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import MemoraDBError
from memoradb.core.spaces import Spaces
from memoradb.memory.cache import Arrays
from memoradb.memory.cache_size import cache_bytes
from memoradb.memory.memory import Memory
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options

QUESTION = "Which port does the staging gateway use?"
HERE = {"current_project": "shop"}
READS = {
    "recall": lambda memory: " ".join(hit.content for hit in memory.recall(QUESTION, project="shop")),
    "by date": lambda memory: " ".join(hit.content for hit in memory.recall("What was said today?", project="shop")),
    "context": lambda memory: memory.context(QUESTION, project="shop").text,
    "reminder": lambda memory: memory.run(remind, {"prompt": QUESTION, **HERE}).text,
    "briefing": lambda memory: memory.briefing(**HERE).text,
}
CHANGES = {
    "text": "SET m.content = 'The staging gateway uses port 9090.'",
    "project": "SET m.project = 'zoo'",
    "status": "SET m.status = 'archived'",
    "deletion": "DETACH DELETE m",
}


@pytest.fixture
def db():
    with memoradb.open() as opened:
        opened.memory.store_all([{"content": f"Shelf {n} holds teapots.", "project": "zoo"} for n in range(30)])
        opened.memory.store("The staging gateway uses port 8443.", project="shop", importance="very_high")
        opened.execute("CALL db.awaitIndexes()")
        yield opened


@pytest.fixture(params=READS)
def sees_port(request):
    def sees(runner):
        # The second use fills some caches, and the third reads them.
        (seen,) = {"8443" in READS[request.param](Memory(runner.execute)) for _ in range(3)}
        return seen

    return sees


def change(runner, how):
    runner.execute(f"MATCH (m:Memory) WHERE m.content CONTAINS '8443' {CHANGES[how]}")


@pytest.mark.parametrize("how", CHANGES)
@pytest.mark.parametrize("isolation", ["snapshot", "serializable"])
def test_an_older_snapshot_and_the_present_each_keep_their_text(db, sees_port, isolation, how):
    transaction = db.begin(isolation=isolation)
    assert sees_port(transaction)
    with db.outside_transaction():
        change(db, how)
        assert [sees_port(reader) for reader in (db, transaction, db)] == [False, True, False]
    transaction.rollback()


@pytest.mark.parametrize("how", CHANGES)
def test_an_uncommitted_change_is_seen_only_by_its_transaction(db, sees_port, how):
    transaction = db.begin()
    assert sees_port(transaction)
    change(transaction, how)
    with db.outside_transaction():
        assert [sees_port(reader) for reader in (transaction, db, transaction)] == [False, True, False]
    transaction.rollback()
    assert sees_port(db)


def test_an_erased_text_is_gone_from_the_next_read(db, sees_port):
    assert sees_port(db)
    db.memory.erase([db.memory.recall(QUESTION)[0].id])
    assert not sees_port(db)


@pytest.mark.parametrize("how", CHANGES)
def test_a_serializable_transaction_conflicts_over_what_it_took_from_a_cache(db, sees_port, how):
    assert sees_port(db)
    transaction = db.begin()
    assert sees_port(transaction)
    transaction.execute("CREATE (:Note {port: 8443})")
    with db.outside_transaction():
        change(db, how)
    with pytest.raises(MemoraDBError, match="Transient"):
        transaction.commit()


def test_a_budget_of_one_word_gives_nothing_and_counts_what_it_left_out(db):
    context = db.memory.context(QUESTION, words=1)
    assert (context.text, context.ids, context.left_out) == ("", [], 1)


def test_the_caches_of_a_user_do_not_grow_with_the_memories_of_others():
    rights = Spaces.of(["ada"])

    def cached_bytes(others):
        with memoradb.open() as db:
            db.memory.store_all([{"content": f"Shelf {n}", "space": "bo"} for n in range(others)], similar=False)
            db.memory.store("The staging gateway uses port 8443.", project="shop", space="ada")
            db.execute("CALL db.awaitIndexes()")
            options = Options(caller=Caller(spaces=rights))
            memory = Memory(lambda text, parameters: db.execute(text, parameters, options=options))
            for read in 3 * [*READS.values()]:
                read(memory)
            return cache_bytes(db.backend.memory_layer().seen_by(rights).cache(Arrays))

    assert 0 < cached_bytes(4_000) <= 1.1 * cached_bytes(1_000)
