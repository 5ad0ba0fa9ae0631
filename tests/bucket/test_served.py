"""Servers whose databases live in a store."""

import shutil
from contextlib import suppress

import pytest

import memoradb
from memoradb.bucket import bucket
from memoradb.core import errors
from memoradb.server.tenants.bucket_databases import StoredDatabases
from tests.backup.erased import MARKER, waiting
from tests.backup.sites import Store
from tests.bucket.buckets import holds
from tests.bucket.served import client, post, serving
from tests.cli.command import memoradb as cli
from tests.traces import traces
from tests.waiting import eventually

COUNT = "MATCH (n:N) RETURN count(n)"


def test_databases_and_users_outlive_the_cache(tmp_path):
    store = Store()
    with client(store, tmp_path / "1", token="first") as ada:
        ada.execute("CREATE USER bo SET PASSWORD 'a long password' CHANGE NOT REQUIRED")
        ada.execute("GRANT ROLE admin TO bo")
        ada.execute("CREATE (:N)")
        ada.memory.store("Ada likes tea.")
        ada.execute("CREATE DATABASE other")
    assert not any((tmp_path / "1/.copies").iterdir())
    with serving(store, tmp_path / "2") as served:
        with pytest.raises(errors.AuthenticationError), memoradb.connect(served.wire_url, database="ada") as nobody:
            nobody.execute(COUNT)
        with memoradb.connect(served.http_url, database="ada", user="bo", password="a long password") as bo:
            assert bo.execute(COUNT).value() == 1 and bo.memory.recall("tea")
            assert bo.execute("SHOW DATABASES").column("name") == ["ada", "other", "system"]
            assert len(bo.execute("SHOW USERS").to_dicts()) == 1


@pytest.mark.parametrize(
    ("query", "headers"),
    [
        (COUNT, {"Memoradb-Read": "linearizable"}),
        (COUNT, {"Memoradb-Read": "stale:60000"}),
        (COUNT, {"Memoradb-Bookmark": "1"}),
        ("MATCH (n:N) DELETE n", {}),
        ("OPTIONAL MATCH (n:N) WITH count(n) AS c CREATE (:Other {x: 1 / c})", {}),
    ],
)
def test_a_server_that_was_replaced_unawares_answers_from_the_new_state(tmp_path, query, headers, monkeypatch):
    monkeypatch.setattr(bucket, "PAUSE_NS", 0)
    monkeypatch.setattr(bucket, "PAUSE_OPENINGS", 0)
    store = Store()
    with serving(store, tmp_path / "1") as old:
        post(old, "CREATE DATABASE ada")
        with client(store, tmp_path / "2") as new:
            new.execute("CREATE (:N)")
        assert "Another server has taken the database over" in post(old, query, **headers)
        assert "[[1]]" in post(old, COUNT, **headers)


def test_a_transaction_begins_on_the_new_state_and_a_key_holds_across_a_takeover(tmp_path, monkeypatch):
    monkeypatch.setattr(bucket, "PAUSE_NS", 0)
    monkeypatch.setattr(bucket, "PAUSE_OPENINGS", 0)
    store, keyed = Store(), {"Idempotency-Key": "once"}
    with client(store, tmp_path / "1") as old, serving(Store(store.objects), tmp_path / "2") as new:

        def lose_the_answer(method, _name):
            if method == "list":
                raise errors.TargetUnavailable("The store did not answer.")

        post(new, COUNT)
        new.server.endpoint.databases.store.bucket.root.inner.before = lose_the_answer
        assert "OutcomeUnknown" in post(new, "CREATE (:N)", **keyed)
        with pytest.raises(errors.ProposalDropped), old.transaction() as transaction:
            transaction.execute(COUNT)
        assert old.execute(COUNT).value() == 1
        new.server.endpoint.databases.store.bucket.root.inner.before = lambda *_: None
        assert "error" not in post(new, "CREATE (:N)", **keyed) and "[[1]]" in post(new, COUNT)


def test_a_store_that_is_away_gives_retryable_errors_until_it_returns(tmp_path):
    def away(*_):
        raise errors.TargetUnavailable("the store cannot be reached.")

    with client(store := Store(), tmp_path) as ada:
        ada.execute("CREATE (:N)")
        store.before, back = away, store.before
        with pytest.raises(errors.OutcomeUnknown, match="cannot be reached"):
            ada.execute("CREATE (:N)")
        with pytest.raises(errors.TargetUnavailable) as caught:
            ada.execute(COUNT)
        assert caught.value.retryable
        store.before = back
        ada.execute("CREATE (:N)")
        assert ada.execute(COUNT).value() == 2


def test_a_start_is_refused_if_the_store_or_the_cache_cannot_be_trusted(tmp_path):
    def refused(store, kind, text, cache="used", key=None):
        with pytest.raises(kind, match=text):
            StoredDatabases(store, str(tmp_path / cache), key)

    with client(store := Store(), tmp_path / "used"):
        refused(store, errors.DatabaseLocked, None)
    refused(store, errors.ConfigurationError, "not encrypted", key=b"secret")
    refused(Store(), errors.BackupError, "emptied")
    without_users = {name: data for name, data in store.objects.items() if "system" not in name}
    refused(Store(without_users), errors.BackupError, "emptied", cache="new")
    (overwriting := Store()).create = lambda *_: True
    refused(overwriting, errors.ConfigurationError, "only once")


def test_the_cache_holds_only_open_databases_and_may_be_wiped_at_any_time(tmp_path):
    (tmp_path / ".copies/stale/log").mkdir(parents=True)
    with (
        serving(Store(), tmp_path, token="t", open_max=2) as served,
        memoradb.connect(served.wire_url, token="t") as admin,
    ):
        for name in "abcd":
            admin.execute(f"CREATE DATABASE {name}")
            admin.execute(f"USE {name} CREATE (:N)")
        assert sorted(path.name for path in (tmp_path / ".copies").iterdir()) == ["c", "d"]
        eventually(lambda: shutil.rmtree(tmp_path) is None)  # background work may add a file to an emptied folder
        with suppress(errors.ProposalDropped):
            admin.execute("USE d CREATE (:Other)")
        admin.execute("USE d CREATE (:N)")
        assert [admin.execute(f"USE {name} {COUNT}").value() for name in "dabc"] == [2, 1, 1, 1]
        admin.execute("CREATE USER bo SET PASSWORD 'a long password'")
        assert "bo" in served.server.endpoint.authority.catalogue.users


def test_a_database_larger_than_the_memory_limit_refuses_writes_and_loses_nothing(tmp_path):
    fill = "UNWIND range(1, 50000) AS i CREATE (:N {i: i})"
    with client(store := Store(), tmp_path) as ada:
        ada.execute(fill)
    with client(store, tmp_path, memory_limit=200_000) as ada:
        with pytest.raises(errors.MemoryLimitExceeded):
            ada.execute(fill)
        assert ada.execute(COUNT).value() == 50_000


def test_an_erased_memory_leaves_the_store_with_the_questions_about_it(tmp_path):
    store = Store()
    with client(store, tmp_path) as ada:
        ada.memory.store(f"Ada has a cat named {MARKER}.")
        assert ada.memory.recall(MARKER)
    with client(store, tmp_path) as ada:
        assert holds(store.objects.values())
        ada.execute("MATCH (m:Memory) CALL db.erase([m]) YIELD erasure RETURN erasure")
        eventually(lambda: not waiting(ada))
        assert not holds(store.objects.copy().values())


def test_the_key_of_databases_keeps_text_out_of_the_store_and_the_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_KEY", "ab" * 32)
    with client(store := Store(), tmp_path) as ada:
        ada.memory.store(f"Ada has a cat named {MARKER}.")
    with client(store, tmp_path) as ada:
        assert ada.memory.recall(MARKER) and not traces(tmp_path, [MARKER])
    assert not holds(store.objects.values())


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (["--store", "{}/store"], "needs --databases"),
        (["--databases", "{}/plain", "--store", "{}/store"], "only a cache"),
        (["--databases", "{}/cache"], "cache of a store"),
    ],
)
def test_a_cache_and_a_folder_of_databases_are_not_mixed_up(tmp_path, options, text):
    (tmp_path / "plain/system").mkdir(parents=True)
    with StoredDatabases(Store(), str(tmp_path / "cache")):
        assert text in cli("serve", *(option.format(tmp_path) for option in options)).exception.message
