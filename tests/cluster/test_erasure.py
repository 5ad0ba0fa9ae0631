"""Every member follows an erasure."""

from pathlib import Path

import pytest

import memoradb
from memoradb.backup.sender import back_up
from memoradb.cluster.local import LocalCluster
from memoradb.consensus.raft.membership import Change
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import BackupError, StorageError
from memoradb.core.numeric.arrays import slots_of
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.purged import forget_purged
from memoradb.storage.erasure.receipts import Erasure
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import Seat, write_identity
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.backup.erased import ERASE, MARKER, TRIGRAM, holds
from tests.backup.sites import Store
from tests.cli.command import memoradb as command
from tests.cluster.replicas import GRAPH, PATH, Pair, Replicas, damage, values
from tests.consensus.cores import learner
from tests.ports import free_port
from tests.traces import traces
from tests.waiting import eventually


@pytest.fixture(autouse=True)
def _small(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)


def secret(view) -> None:
    view.create_nodes(1, ["Secret"], {"text": lift([MARKER])})


def with_secret() -> Replicas:
    group = Replicas()
    group.elect(1)
    group.write(1, 1, 2)
    group[1].write(secret)
    group.write(1, *range(3, 20))
    return group


def erase(group: Replicas, id: int) -> None:
    with group[id].engine.begin(exclusive=True) as transaction:
        view = transaction.view
        slots = slots_of(view.nodes_with_label("Secret"))
        view.delete_nodes(slots, detach=True)
        view.record_erasure(Erasure(0, 0, None, None, view.base.store.nodes.ids_of(slots), slots[:0]))
        group[id].engine.pipeline.submit(transaction)
    group.settle()


def purge(pair: Pair, work=None) -> None:
    """Run the purge or other work, and the voter whenever the engine waits for it."""
    mail = []

    def turn() -> None:
        pair.replica.on_words = lambda: None
        mail.extend(pair.turn())
        pair.replica.on_words = turn

    pair.replica.on_words = turn
    try:
        (work or pair.engine.purger.run)()
    finally:
        pair.replica.on_words = lambda: None
        pair.voter.outbox += mail


def checkpoint_twice(group: Replicas, *ids: int) -> None:
    for value in (40, 50):
        group.write(ids[0], value)
        group.wait(5)
        for id in ids:
            group[id].engine.checkpoint()


def check_clean(group: Replicas) -> None:
    group.wait(5)
    assert len(group.states()) == len({pair.voter.log.group().audit for pair in group.up.values()}) == 1
    for id, pair in group.up.items():
        assert not traces(group.disks[id], [MARKER])
        assert pair.engine.purger.purged == 1 and not pair.replica.has_unpurged_past
        history = pair.engine.history
        assert values(history.at(history.position_of_transaction(5))) == [1, 2, 3, 4]
    for id in list(group.up):
        group.stop(id)
        write_identity(group.disks[id], PATH, GRAPH)
        assert not check(PATH, vfs=group.disks[id]).problems


def test_each_member_compacts_what_was_deleted_by_the_deadline(manual_jobs) -> None:
    group = Replicas()
    group.clock.advance(10**18)
    for pair in group.up.values():
        pair.start_engine(history="8d")
        pair.engine.purger.compactor.start()
    leader = group.elect(1)
    texts = [MARKER, *(f"Plain text {number}" for number in range(100))]
    leader.write(lambda view: view.create_nodes(len(texts), ["Text"], {"text": lift(texts)}))
    group.settle()
    for day in range(18):
        if day == 1:  # after a checkpoint, and too little for the column to be rebuilt
            leader.write(lambda view: view.delete_nodes(slots_of(view.nodes_with_label("Text"))[:1], detach=True))
        group.write(1, day)  # under a rule, the leader stores the time once a day
        group.wait(5)
        assert all(traces(disk, [MARKER]) for disk in group.disks.values()) or day > 8
        for _ in range(2):
            group.clock.advance(43_200 * 10**9)
            for pair in group.up.values():
                purge(pair, pair.engine.rest)
                purge(pair, pair.engine.supervisor.run_due)
            group.wait(5)
    assert len(group.states()) == 1 and not any(traces(disk, [MARKER]) for disk in group.disks.values())


def test_each_member_hides_and_purges_what_was_expunged_also_after_it_has_received_the_text_again() -> None:
    group = with_secret()
    with group[1].engine.begin(exclusive=True) as transaction:
        slots = slots_of(transaction.view.nodes_with_label("Secret"))
        ids = transaction.view.ids(Element.NODE, slots)
        transaction.view.delete_nodes(slots, detach=True)
        transaction.view.expunge(ids)
        group[1].engine.pipeline.submit(transaction)
    group.settle()
    group.wait(5)
    for pair in group.up.values():
        history = pair.engine.history
        assert not history.at(history.position_of_transaction(5)).nodes_with_label("Secret")
    purge(group[3])
    assert not traces(group.disks[3], [MARKER])
    forget_purged(group.disks[3], PATH)  # as the voter does when it receives files
    group.wait(5)
    for id, pair in group.up.items():
        assert pair.engine.purger.due_us() == 0
        purge(pair)
        assert not traces(group.disks[id], [MARKER]) and pair.engine.purger.due_us() is None


def test_a_member_that_was_down_takes_redacted_entries() -> None:
    group = Replicas()
    group.elect(1)
    group.stop(3)
    group.write(1, 1, 2)
    group[1].write(secret)
    group.write(1, *range(3, 20))
    erase(group, 1)
    for id in (1, 2):
        purge(group[id])
        group.restart(id)
    group.elect(1)
    group.start(3)
    group.wait(200)
    purge(group[3])
    check_clean(group)


def test_no_member_keeps_a_trigram_of_an_erased_text(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.index.text_index.SEGMENT_LETTERS_MIN", 8)
    group = with_secret()
    index = IndexDefinition("letters", IndexKind.TEXT, Element.NODE, ("Secret",), ("text",))
    group[1].write(lambda view: view.create_index(index))
    checkpoint_twice(group, 1, 2, 3)
    group[1].voter.change(Change((learner(4),)))
    group.start(4)
    group.wait(500)
    assert all(traces(group.disks[id], [TRIGRAM]) for id in group.up)
    erase(group, 1)
    for pair in group.up.values():
        purge(pair)
    group.wait(5)
    assert not any(traces(group.disks[id], [TRIGRAM]) for id in group.up)
    check_clean(group)


def test_entries_that_were_cut_are_blanked() -> None:
    group = Replicas()
    group.elect(1)
    group.write(1, 1, 2)
    group.cut = {1}
    group.write(1, 98, 99)
    group[1].write(secret)  # under an id that the erasure does not name
    group.settle()
    group.elect(2).write(secret)
    group.write(2, 3, 4)
    group.cut = set()
    group.wait(20)
    erase(group, 2)
    for pair in group.up.values():
        purge(pair)
    check_clean(group)


def test_a_checkpoint_and_history_from_members_that_have_not_purged_are_purged() -> None:
    group = with_secret()
    erase(group, 1)
    checkpoint_twice(group, 1, 2, 3)
    group.network = lambda mail: [message for message in mail if type(message).__name__ != "PastEntries"]
    group[1].voter.change(Change((learner(4),)))
    joiner = group.start(4)
    group.wait(50)
    purge(joiner)
    assert not traces(group.disks[4], [MARKER])
    group.network = list
    group.wait(500)
    assert traces(group.disks[4], [MARKER])
    assert joiner.engine.purger.waiting_for(1) == ["this store"]
    for pair in group.up.values():
        purge(pair)
    check_clean(group)


def test_a_fetched_past_that_begins_at_a_checkpoint_is_purged_also_in_a_restored_backup(tmp_path: Path) -> None:
    group, store = Replicas(1), Store()
    group[1].start_engine(history="1B")
    founder = group.elect(1)
    founder.write(secret)
    for first in range(0, 60, 10):
        group.write(1, *range(first, first + 10))
        founder.engine.checkpoint()
        group.wait(10)
        if first == 30:
            founder.start_engine()
            group.wait(10)
    horizon = founder.engine.history.horizon
    expected = values(founder.engine.history.at(horizon + 1))
    founder.voter.change(Change((learner(2),)))
    joiner = group.start(2)
    group.wait(300)
    assert any("/past/nodes/" in path for path in traces(group.disks[2], [MARKER]))
    write_identity(group.disks[2], PATH, GRAPH, Seat("cluster", 2))
    back_up(PATH, store, vfs=group.disks[2], committed=lambda: joiner.engine.position)
    erase(group, 1)
    for id, pair in group.up.items():
        purge(pair)
        assert not traces(group.disks[id], [MARKER])
        assert values(pair.engine.history.at(horizon + 1)) == expected
    with store.restored(tmp_path) as engine:
        QueryEngine(engine).execute(ERASE)
        engine.purger.run()
        assert values(engine.history.at(horizon + 1)) == expected
    assert not traces(tmp_path, [MARKER])
    assert not check(engine.path).problems


def test_a_member_purges_again_what_it_receives_after_damage() -> None:
    group = with_secret()
    erase(group, 1)
    purge(group[3])
    damage(group, 3, "log/", "metadata/snapshot")
    group.start(3)
    group.wait(300)
    assert traces(group.disks[3], [MARKER])
    for pair in group.up.values():
        purge(pair)
    check_clean(group)


def test_a_purge_fails_while_the_voter_does_not_answer_and_succeeds_later() -> None:
    group = with_secret()
    erase(group, 1)
    with pytest.raises(StorageError, match="voter"):
        group[2].engine.purger.run()
    group.wait(5)
    for pair in group.up.values():
        purge(pair)
    check_clean(group)


def test_a_member_that_has_not_purged_sends_nothing_to_a_shared_target() -> None:
    group, store = with_secret(), Store()

    def send(id: int) -> None:
        back_up(PATH, store, vfs=group.disks[id], committed=lambda: group[id].engine.position)

    for id, disk in group.disks.items():
        write_identity(disk, PATH, GRAPH, Seat("cluster", id))
    send(1)
    erase(group, 1)
    send(1)
    purge(group[2])
    send(2)
    group.write(1, 77)
    with pytest.raises(BackupError, match="has not purged"):
        send(1)
    purge(group[1])
    send(1)
    assert not holds(store)
    assert store.ranges[-1][1] == group[1].engine.position


def waiting(data: Path) -> list[str]:
    with memoradb.open(data) as db:
        return db.execute("CALL db.erasures() YIELD waiting_for RETURN waiting_for", read="linearizable").value()


def test_real_members_wait_for_one_that_is_down_and_for_each_others_backups(tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "members", port=free_port) as cluster:
        leader, (asked, down) = cluster.leader(), cluster.followers()
        with memoradb.open(asked.data) as db:
            db.execute("CREATE (:Secret {text: $text}), (:Other)", {"text": MARKER})
            eventually(lambda: traces(down.data, [MARKER]))
            memoradb.Backup(tmp_path / "vault").update(leader.data)
            down.kill()
            db.execute(ERASE)
        backup = f"backup {tmp_path / 'vault'}: no backup has run since the purge"
        eventually(lambda: waiting(asked.data) == [f"member {down.number}: unreachable", backup], seconds=30)
        memoradb.Backup(tmp_path / "vault").update(leader.data)
        down.start()
        with memoradb.open(asked.data) as db:
            db.execute("CALL db.awaitErasures(30)")
        assert waiting(asked.data) == []
        assert not traces(tmp_path, [MARKER])
        assert leader.request("POST", "cluster/verify")[1]["equal"]
        memoradb.Backup(tmp_path / "vault").restore(tmp_path / "restored")
        with memoradb.open(tmp_path / "restored") as db:
            assert db.execute("MATCH (n) RETURN labels(n)").value() == ["Other"]


def test_recorded_questions_go_on_every_member(tmp_path: Path) -> None:
    with LocalCluster(tmp_path, port=free_port) as cluster:
        leader, followers = cluster.leader(), cluster.followers()
        with memoradb.connect(leader.wire) as db:
            db.memory.store("Ada keeps bees")
            cluster.settle()
            for member in followers:
                assert command("memory", "recall", f"Does {MARKER} keep bees?", "--data", member.data).exit_code == 0
            eventually(lambda: all(traces(member.data / "questions", [MARKER]) for member in followers), seconds=20)
            assert not traces(leader.data, [MARKER])
            followers[0].kill()
            db.memory.erase(text=MARKER)
            assert db.execute("CALL db.erasures()").column("state") == ["pending"]
            followers[0].start()
            db.execute("CALL db.awaitErasures(30)")
            assert not traces(tmp_path, [MARKER])
            assert all(db.execute("CALL db.copies()").column("followed"))
