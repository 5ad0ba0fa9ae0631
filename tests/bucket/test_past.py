"""Opening fetches the present, and the past when it is asked for."""

import json
from random import Random

import pytest

from memoradb.backup.verify import verify
from memoradb.bucket.places import below
from memoradb.core import errors
from tests.backup.erased import ERASE, MARKER
from tests.backup.sites import Store
from tests.bucket.buckets import Servers, holds
from tests.bucket.served import client, post, serving

REWRITE = "MATCH (n:N) SET n.text = $texts[n.i]"
TEXTS = "MATCH (n:N) RETURN n.text AS text ORDER BY n.i"
NODES, LENGTH = 200, 1_000


class Metered(Store):
    fetched = 0

    def read(self, name):
        data = super().read(name)
        self.fetched += len(data or b"")
        return data


def texts(version):
    random = Random(version)
    return [random.randbytes(LENGTH // 2).hex() for _ in range(NODES)]


def fill(database, versions):
    """Write version n of the texts in transaction n, from 2 on."""
    database.execute("UNWIND range(0, $last) AS i CREATE (:N {i: i})", {"last": NODES - 1})
    for version in range(2, versions + 1):
        database.execute(REWRITE, {"texts": texts(version)})


def read(copy, version):
    return [text for (text,) in copy.execute(f"AS OF TRANSACTION {version} {TEXTS}").rows()]


@pytest.fixture
def servers(tmp_path):
    with Servers(tmp_path) as found:
        yield found


def test_after_40_rewrites_a_server_fetches_the_present_and_answers_about_the_past(tmp_path):
    def past(ada):
        return ada.execute(f"AS OF TRANSACTION 9 {TEXTS}").column("text"), list(ada.changes(after=39))

    with client(store := Store(), tmp_path / "first") as ada:
        fill(ada, 42)
        killed, before = Metered(dict(store.objects)), past(ada)
    for name, left in [("killed", killed), ("closed", Metered(store.objects))]:
        with client(left, tmp_path / name) as ada:
            assert ada.execute(TEXTS).column("text") == texts(42)
            assert left.fetched <= 3 * NODES * LENGTH
            assert past(ada) == before and before[0] == texts(9)


def test_owners_that_are_killed_after_a_few_small_writes_leave_no_long_tail(servers):
    fill(servers.open(create=True), 2)
    for version in range(3, 23):
        ada = servers.open()
        ada.execute("MATCH (n:N) WHERE n.i < 40 SET n.text = $texts[n.i]", {"texts": texts(version)})
        assert sum(file.size for file in ada.owner._sender.repository.latest().values()) <= 3 * NODES * LENGTH
    assert read(ada, 2) == texts(2) and verify(below(Store(servers.objects), "databases/ada")).ok


def test_a_reader_keeps_its_texts_while_the_dictionary_is_rebuilt(servers):
    fill(ada := servers.open(create=True), 3)
    ada.execute("CREATE INDEX FOR (n:N) ON (n.text)")
    before = (snapshot := ada.engine.snapshot()).state_hash()
    for version in (4, 5, 3):
        ada.execute(REWRITE, {"texts": texts(version)})
        found = ada.execute("MATCH (n:N {text: $text}) RETURN n.i", {"text": texts(version)[7]})
        assert list(found.rows()) == [(7,)] and snapshot.state_hash() == before
    ada.execute("MATCH (n:N) REMOVE n.text")
    ada.engine.checkpoint()
    assert list(ada.execute(TEXTS).rows()) == [(None,)] * NODES


def test_a_full_text_index_is_sent_without_the_earlier_texts(servers):
    ada, sizes = servers.open(create=True), []
    ada.execute("CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]")
    fill(ada, 1)
    for version in range(6):
        ada.execute(REWRITE, {"texts": [f"{version}{node:03}" for node in range(NODES)]})
        files = ada.engine.checkpointer.checkpoint(is_forced=True).files
        sizes.append(sum(file.size for file in files if file.path.startswith("text/")))
    assert max(sizes) <= 1.5 * sizes[0]
    search = "CALL db.index.fulltext.queryNodes('words', '5007 4008') YIELD node RETURN node.i"
    assert list(ada.execute(search).rows()) == [(7,)] == list(servers.open().execute(search).rows())


def test_a_request_from_the_unfetched_past_is_not_run_again(tmp_path):
    def send(served):
        return post(served, "CREATE (:Once) WITH 1 AS x MATCH (o:Once) RETURN count(o)", **{"Idempotency-Key": "k"})

    with serving(store := Store(), tmp_path / "1") as served:
        served.query("CREATE DATABASE ada")
        answer = send(served)
    with client(store, tmp_path / "2") as ada:
        fill(ada, 4)
    with serving(store, tmp_path / "3") as served:
        for text in (answer, send(served), post(served, "MATCH (o:Once) RETURN count(o)")):
            assert json.loads(text)["rows"] == [[1]]


def test_a_history_that_is_away_or_lost_fails_only_those_who_ask_for_it(servers):
    def away(*_):
        raise errors.TargetUnavailable("The store is away.")

    fill(servers.open(create=True), 6)
    ada = servers.open()
    ada.bucket.root.before = away
    with pytest.raises(errors.TargetUnavailable, match="history cannot be fetched"):
        read(ada, 3)
    ada.bucket.root.before = lambda *_: None
    lost = {name: servers.objects.pop(name) for name in list(servers.objects) if "/objects/" in name}
    with pytest.raises(errors.BackupError, match=r"history cannot be fetched.*is missing"):
        read(ada, 3)
    ada.execute("CREATE (:Other)")
    servers.objects.update(lost)
    assert read(ada, 3) == texts(3)


@pytest.mark.parametrize("history", ["all", "1h"])
def test_an_erasure_purges_the_past_that_was_never_fetched(servers, history):
    options = {"history": history, "clock": servers.clock}
    fill(ada := servers.open(create=True, **options), 1)
    ada.execute("CREATE (:Secret {text: $text})", {"text": MARKER})
    for version in range(3, 10):
        servers.clock.advance(20 * 60 * 10**9)
        ada.execute(REWRITE, {"texts": texts(version)})
    ada = servers.open(**options)
    assert not ada.engine.vfs.is_complete() and holds(servers.objects.values())
    ada.execute(ERASE)
    ada.engine.purger.run()
    assert not holds(servers.objects.values()) and read(servers.open(**options), 7) == texts(7)


def test_a_limited_history_stays_readable_and_expires_without_being_fetched(servers):
    options = {"history": "1h", "clock": servers.clock}
    fill(ada := servers.open(create=True, **options), 1)
    for version in range(2, 18):
        servers.clock.advance(20 * 60 * 10**9)
        if version in (8, 10):
            ada = servers.open(**options)
        ada.execute(REWRITE, {"texts": texts(version)})
        if version == 9:
            assert read(ada, 7) == texts(7)
        if version == 10:
            ada.engine.vfs._download = lambda *_: pytest.fail("a download")
    assert ada.owner._sender.repository.catalog.newest.first.position > 10
    assert read(servers.open(**options), 15) == texts(15)
