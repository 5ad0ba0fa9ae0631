"""An engine follows commits made elsewhere, and keeps its identity when its store is replaced."""

import threading

import pytest

from memoradb.core.errors import OutcomeUnknown, WriteConflict
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.history.log_records import LogRecords
from memoradb.storage.index.populating import ONLINE_ROWS_MIN
from memoradb.storage.store import replay


def an_engine(*statements):
    engine = Engine.open("/d", vfs=MemoryVfs(), background=False)
    for number, text in enumerate(statements):
        QueryEngine(engine).execute(text, options=Options(origin=Origin(request=str(number))))
    return engine


def state_of(engine):
    return LogRecords(engine.vfs, "/d", engine.uuid).state_at(engine.position, postpones=True)


def log_of(engine):
    entries = LogRecords(engine.vfs, "/d", engine.uuid).entries(0, engine.position)
    return [(entry.position, entry.transaction, entry.time_us, entry.logged()) for entry in entries]


def test_commits_with_origins_are_merged_and_reach_the_feed_without_the_log(monkeypatch):
    leader, follower = an_engine(*["CREATE (:A {n: 1})"] * 8), an_engine()
    follower.store.keep_requests()
    monkeypatch.delattr(replay, "apply")
    follower.follower.follow(log_of(leader))
    assert follower.store.state_hash() == leader.store.state_hash()
    assert [commit.transaction for commit in follower.history.changes(5)] == [6, 7, 8]
    assert follower.pipeline.outcome("3").position == 4


@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_follower_builds_a_large_index_in_the_background(is_replaced):
    leader = an_engine(
        f"UNWIND range(1, {ONLINE_ROWS_MIN}) AS n CREATE (:A {{n: n}})", "CREATE INDEX i FOR (a:A) ON a.n"
    )
    follower, go = Engine.open(None), threading.Event()
    if is_replaced:
        follower.follower.replace_store(state_of(an_engine()))
    follower.store.builder.pace = lambda _: go.wait(60)
    follower.follower.follow(log_of(leader))
    assert not follower.maintenance.await_indexes("i", 0)
    go.set()
    assert follower.maintenance.await_indexes("i", 60)
    follower.close()


def test_plans_of_the_old_store_are_not_used_for_the_new_one():
    nodes, text = "UNWIND range(1, 500) AS n CREATE (:A {n: n})", "MATCH (a:A {n: 7}) RETURN a.n"
    queries = QueryEngine(engine := an_engine(nodes, "CREATE INDEX i FOR (a:A) ON a.n"))
    assert queries.execute(text).row_count == 1
    engine.follower.replace_store(state_of(an_engine(nodes, "CREATE INDEX i FOR (a:A) ON a.other")))
    assert queries.execute(text).row_count == 1


@pytest.mark.parametrize("begin", [Engine.begin, lambda engine: engine.transactions.begin_preemptible()])
def test_an_open_transaction_ends_with_a_retryable_error(begin):
    queries = QueryEngine(engine := an_engine("CREATE ()"))
    queries.execute("CREATE ()", transaction=(transaction := begin(engine)))
    replacing = threading.Thread(target=engine.follower.replace_store, args=(state_of(engine),))
    replacing.start()
    replacing.join()
    with pytest.raises(WriteConflict):
        transaction.commit()
    queries.execute("CREATE ()")
    assert engine.checkpointer.checkpoint().state_hash == engine.store.state_hash().hex()
    assert engine.statistics.nodes() == 2


def test_an_overwritten_commit_is_neither_acknowledged_nor_checkpointed():
    for is_checkpoint in (False, True):
        engine, other = an_engine(), state_of(an_engine("CREATE (:Other)"))
        engine._sequencer.wait = lambda position, engine=engine, other=other: (
            engine.follower.replace_store(other) or position
        )
        QueryEngine(engine).execute("CREATE (:Lost)", transaction=(transaction := engine.begin()))
        if is_checkpoint:
            engine.pipeline.submit(transaction)
        with pytest.raises(OutcomeUnknown):
            engine.checkpoint() if is_checkpoint else transaction.commit()
        assert (engine.snapshot().labels(), engine.checkpointer.count) == (["Other"], 0)
