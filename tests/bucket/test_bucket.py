"""Claims, commits, drops and erasures in a store in memory."""

import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from unittest.mock import patch

import pytest

import memoradb
from memoradb.backup.encryption import unlock
from memoradb.backup.repository import Emptied, Repository
from memoradb.backup.restore import copy_latest
from memoradb.backup.sender import back_up
from memoradb.backup.verify import verify
from memoradb.bucket.bucket import PAUSE_NS, Bucket
from memoradb.bucket.places import below, store_at
from memoradb.core import errors
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.view import Element
from tests.backup.erased import ERASE, MARKER
from tests.backup.sites import Site, Store
from tests.bucket.buckets import COUNT, Copy, Servers, holds
from tests.waiting import eventually


@pytest.fixture
def servers(tmp_path):
    with Servers(tmp_path) as found:
        yield found


@pytest.mark.parametrize(("key", "expected"), [(None, 2), (b"secret", 3)])
def test_a_commit_takes_at_most_three_requests_and_syncs_no_file(servers, key, expected, monkeypatch):
    monkeypatch.setattr("memoradb.storage.disk.vfs.sync_descriptor", lambda *_, **__: pytest.fail("a sync"))
    ada = servers.open(create=True, key=key)
    ada.requests.clear()
    for _ in range(10):
        ada.execute("CREATE (:N {text: $text})", {"text": MARKER})
    assert len(ada.requests) == 10 * expected
    ada.close()
    assert holds(servers.objects.values()) == (key is None)
    assert servers.open(key=key).count() == 10


def test_closing_leaves_a_checkpoint_and_few_objects_to_read(servers):
    ada = servers.open(create=True)
    for _ in range(150):
        ada.execute("CREATE (:N)")
    ada.close()
    taker = servers.open()
    assert taker.count() == 150 and len(taker.requests) <= 12
    assert taker.engine.checkpointer.checkpoint() is None, "it has replayed nothing"
    assert next(iter(taker.execute(f"AS OF TRANSACTION 7 {COUNT}").rows())) == (7,)


def test_takeovers_that_failed_after_their_claim_do_not_make_the_next_one_longer(servers):
    servers.open(create=True).execute("CREATE (:N)")
    for _ in range(50):
        Repository(below(Store(servers.objects), "databases/ada")).claim()
    (taker := servers.open()).execute("CREATE (:N)")
    assert len(taker.requests) <= 15 and servers.open().count() == 2


def test_writers_share_a_commit_that_nobody_sees_before_and_readers_share_a_listing(servers):
    ada, gate = servers.open(create=True), threading.Event()
    ada.bucket.root.before = lambda method, _: (ada.requests.append(method), gate.wait())
    for work, group, method in [
        (lambda: ada.execute("CREATE (:N)"), ada.owner._commits, "create"),
        (ada.owner.confirm, ada.owner._confirmations, "list"),
    ]:
        gate.clear(), ada.requests.clear()
        before = ada.count()
        with ThreadPoolExecutor(8) as pool:
            done = [pool.submit(work) for _ in range(8)]
            eventually(lambda group=group: group.waiting == 7)
            assert ada.count() == before and not any(future.done() for future in done)
            gate.set()
        assert not any(future.exception() for future in done) and ada.requests.count(method) <= 2
    assert ada.count() == 8


def test_a_fenced_owner_neither_commits_nor_confirms_and_waits_before_it_claims(servers):
    first = servers.open(create=True)
    first.execute("CREATE (:N)")
    second = servers.open()
    with pytest.raises(errors.OutcomeUnknown, match="taken the database over"):
        first.execute("CREATE (:N)")
    for attempt in (first.owner.confirm, lambda: first.execute("CREATE (:N)")):
        with pytest.raises(errors.ProposalDropped):
            attempt()
    assert first.count() == second.count() == 1
    first.close()
    with pytest.raises(errors.DatabaseClosed, match="Another server"):
        first.bucket.open("ada")
    servers.clock.advance(PAUSE_NS)
    first.bucket.open("ada").engine.close()


def test_a_fenced_owner_leaves_its_rival_the_time_to_open_a_large_database(servers, monkeypatch):
    def slowly(*arguments):
        servers.clock.advance(10 * PAUSE_NS)
        return copy_latest(*arguments)

    servers.open(create=True).close()
    monkeypatch.setattr("memoradb.bucket.bucket.copy_latest", slowly)
    first, second = servers.open(), servers.open()
    with pytest.raises(errors.OutcomeUnknown):
        first.execute("CREATE (:N)")
    first.close()
    servers.clock.advance(11 * PAUSE_NS)
    with pytest.raises(errors.DatabaseClosed, match="Another server"):
        first.bucket.open("ada")
    second.execute("CREATE (:N)")
    servers.clock.advance(10 * PAUSE_NS)
    first.bucket.open("ada").engine.close()


def test_a_slow_collection_spares_the_pieces_that_the_next_owner_has_stored(servers, monkeypatch):
    first = servers.open(create=True)
    first.execute("CREATE (:N)")
    (repository := first.owner._sender.repository).begin_epoch(repository.catalog)
    monkeypatch.setattr("memoradb.backup.repository.INLINE_BYTES", 0)
    (later := servers.open().owner._sender.repository).begin_epoch(later.catalog)
    repository.collect()
    assert servers.open().count() == 1


def test_a_dropped_database_fences_its_owner_and_can_be_created_again(servers):
    old, other = servers.open(create=True), servers.bucket()
    old.execute("CREATE (:N {text: $text})", {"text": MARKER})
    other.drop("ada")
    assert not holds(servers.objects.values())
    assert (other.names(), other.exists("ada"), other.open("ada")) == (["system"], False, None)
    new = servers.open(create=True)
    with pytest.raises(errors.OutcomeUnknown):
        old.execute("CREATE (:N)")
    assert new.count() == servers.open().count() == 0 and "ada" in other.names()


def test_two_servers_that_create_a_database_get_one(servers):
    for step in count():
        steps, made, name = count(), [], f"db{step}"

        def create(bucket, made=made, name=name):
            if claimed := bucket.open(name, create=True, background=False):
                made.append(claimed.engine.uuid)
                claimed.engine.close()

        create(servers.bucket(lambda *_, steps=steps, step=step: next(steps) == step and create(servers.bucket())))
        assert made == [servers.open(name).engine.uuid]
        if next(steps) <= step:
            break


def test_finding_and_listing_read_no_other_database(servers):
    servers.objects |= {f"names/db{number}": b"" for number in range(20_000)}
    requests = []
    bucket = servers.bucket(lambda *request: requests.append(request))
    assert bucket.exists("db7") and len(bucket.names()) == 20_001
    assert requests == [("read", "names/db7"), ("list", "names")]


@pytest.mark.parametrize("crashes", [False, True])
def test_no_object_holds_erased_text_even_if_the_owner_ends_before_its_purge(servers, crashes):
    ada = servers.open(create=True)
    ada.execute("CREATE (:N), (:Secret {text: $text})", {"text": MARKER})
    ada.close()
    ada = servers.open()
    ada.execute(ERASE)
    ada = servers.open() if crashes else ada
    assert holds(servers.objects.values()) and len(ada.engine.purger.waiting_for(1)) == 2
    ada.engine.purger.run()
    assert not holds(servers.objects.values()) and not ada.engine.purger.waiting_for(1)
    later = servers.open()
    later.execute("CREATE (:N)")
    assert later.count() == 2 and not later.engine.purger.waiting_for(1)


def test_no_object_holds_expunged_text_after_the_purge_which_no_later_owner_repeats(servers):
    ada = servers.open(create=True)
    ada.execute("CREATE (:Secret {text: $text}), (:N)", {"text": MARKER})
    ada = servers.open()
    with ada.engine.begin() as transaction:
        slots = slots_of(transaction.view.nodes_with_label("Secret"))
        ids = transaction.view.ids(Element.NODE, slots)
        transaction.view.delete_nodes(slots, detach=True)
        transaction.view.expunge(ids)
        transaction.commit()
    assert holds(servers.objects.values())
    ada.engine.purger.run()
    assert not holds(servers.objects.values())
    later = servers.open()
    assert later.count() == 1 and later.engine.purger.due_us() is None


def test_a_store_that_deletes_nothing_keeps_an_erasure_waiting_but_not_the_writers(servers):
    ada = servers.open(create=True)
    ada.bucket.root.delete = lambda names: None
    ada.execute("CREATE (:Secret)"), ada.execute(ERASE), ada.engine.purger.run(), ada.execute("CREATE (:N)")
    assert "does not let" in ada.engine.purger.waiting_for(1)[0]


@pytest.mark.parametrize("key", [None, b"secret"])
def test_a_backup_is_adopted_and_stays_a_backup(servers, tmp_path, key):
    site = Site().write(3, checkpoints=True)
    site.back_up(target := unlock(below(Store(servers.objects), "databases/ada"), key, create=True))
    assert servers.bucket(key=key).exists("ada")
    ada = servers.open(key=key)
    ada.execute("CREATE (:N)")
    assert ada.count() == 2 and "ada" in ada.bucket.names() and verify(target).ok
    with Store.restored(target, tmp_path / "restored") as engine:
        assert engine.store.state_hash() == ada.engine.store.state_hash()


def test_old_history_leaves_the_store(servers, monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4_096)
    for _ in range(3):
        ada = servers.open(create=not servers.clock.now_ns(), history="1h", clock=servers.clock)
        for _ in range(6):
            servers.clock.advance(3_600 * 10**9)
            ada.execute("CREATE (:N {text: $text})", {"text": "x" * 3_000})
            ada.engine.checkpoint()
        ada.close()
    assert ada.owner.failure is None and ada.owner._sender.repository.catalog.newest.first.position > 6
    assert servers.open().count() == 18


def test_a_newer_format_is_refused_before_the_claim(servers):
    ada, before = servers.open(create=True), dict(servers.objects)
    with patch("memoradb.backup.repository.FORMAT", 1), pytest.raises(errors.BackupError, match="newer version"):
        servers.open()
    assert servers.objects == before
    ada.execute("CREATE (:N)")


def test_an_emptied_store_takes_no_commit_and_the_last_copy_is_kept(servers, tmp_path):
    ada = servers.open(create=True)
    ada.execute("CREATE (:N)")
    servers.objects.clear()
    with pytest.raises(errors.OutcomeUnknown, match="has lost manifests"):
        ada.execute("CREATE (:N)")
    ada.close()
    assert list(tmp_path.glob("0/kept-ada-*/log/*"))
    for attempt in (ada.bucket.names, lambda: ada.bucket.exists("bo"), lambda: ada.bucket.open("bo", create=True)):
        with pytest.raises(Emptied, match="emptied"):
            attempt()
    with pytest.raises(errors.BackupError):
        ada.bucket.open("ada")


@pytest.mark.parametrize("writes", [False, True])
def test_the_last_copy_is_kept_if_the_store_is_a_folder_that_was_deleted(tmp_path, writes):
    root = store_at(str(tmp_path / "store"))
    root.write("names/system", b"")
    ada = Copy(Bucket(root, str(tmp_path / "cache")), "ada", [], create=True)
    ada.execute("CREATE (:N)")
    shutil.rmtree(root.location)
    if writes:
        with pytest.raises(errors.OutcomeUnknown, match="disappeared"):
            ada.execute("CREATE (:Other)")
    ada.close()
    assert not (tmp_path / "store").exists()
    (kept,) = tmp_path.glob("cache/kept-ada-*")
    with memoradb.open(kept) as db:
        assert db.execute("MATCH (n:N) RETURN count(n)").value() == 1


def test_a_copy_that_was_only_read_is_kept_too_and_can_be_moved_into_a_new_store(servers, tmp_path):
    ada = servers.open(create=True)
    ada.execute("CREATE (:N)")
    ada.close()
    ada = servers.open()
    ada.owner._sender.repository.begin_epoch(ada.owner._sender.repository.catalog)  # closing has nothing to write
    servers.objects.clear()
    ada.close()
    (kept,) = tmp_path.glob("1/kept-ada-*")
    servers.objects["names/system"] = b""
    back_up(str(kept), unlock(below(Store(servers.objects), "databases/ada"), None, create=True))
    assert servers.open().count() == 1


def test_a_database_whose_objects_are_gone_is_reported_until_it_is_dropped(servers):
    servers.objects["names/ada"] = b""
    with pytest.raises(Emptied, match="lost the database `ada`"):
        servers.open()
    servers.bucket().drop("ada")
    assert servers.open(create=True).count() == 0
