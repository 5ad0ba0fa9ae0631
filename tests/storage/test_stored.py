"""Databases written by earlier versions open with all their data. See ``stored/README.md``."""

import json
from http.client import HTTPConnection

import pytest

import memoradb
from memoradb.bucket.places import store_at
from memoradb.consensus.raft.messages import FORMAT as CLUSTER_FORMAT
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.storage.erasure.deletions import note_of
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import FORMAT
from tests.bucket.served import serving
from tests.cli.command import memoradb as command
from tests.end_to_end.processes import Ports, served
from tests.ports import free_port
from tests.released.running import RELEASES
from tests.storage.archives import about, ask, unpack
from tests.storage.stored import (
    sample_aged,
    sample_bounded,
    sample_documents,
    sample_features,
    sample_layouts,
    sample_lists,
    sample_thinned,
    sample_types,
    sample_users,
    sample_zone,
)
from tests.storage.stored.sample_database import dump
from tests.storage.stored.sample_memories import KEY
from tests.traces import traces

pytestmark = pytest.mark.gate

WITH_MEMORIES = pytest.mark.parametrize("release", RELEASES)


@pytest.mark.parametrize("name", ["67932ab-closed", "67932ab-killed"])
def test_a_database_of_an_earlier_version_has_all_that_it_had(name, tmp_path):
    expected = unpack(name, tmp_path)
    (directory,) = {path.parent for path in tmp_path.rglob("log") if path.is_dir()}
    for _ in range(2):  # the first open may write, so check a second one too
        assert list(map(json.loads, dump(str(directory)))) == expected
    assert json.loads((directory / "memoradb.json").read_bytes())["format"] == FORMAT
    assert list((directory / "nodes").glob("property-*-vectors-1-*")), "the embeddings are packed"
    assert check(str(directory)).ok


@pytest.mark.parametrize(
    ("name", "sample"),
    [
        ("145c3a2-types", sample_types),
        ("sparse-closed", sample_types),
        (sample_aged.NAME, sample_aged),
        ("split-aged", sample_aged),
        (sample_documents.NAME, sample_documents),
        (sample_bounded.NAME, sample_bounded),
        (sample_thinned.NAME, sample_thinned),
        *((name, sample_layouts) for name in sample_layouts.ARCHIVES),
    ],
)
def test_a_graph_with_a_long_history_has_every_state_that_it_had(name, sample, tmp_path):
    expected = unpack(name, tmp_path)
    for _ in range(2):  # from the release's checkpoint and log, then from today's checkpoint
        with memoradb.open(tmp_path / "db", create=False) as db:
            assert list(sample.answers(db)) == expected
    assert check(str(tmp_path / "db")).ok


@pytest.mark.parametrize("source", ["db", "backup", "target"])
def test_the_features_of_format_7_work_from_a_store_its_backup_and_its_sync_files(source, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    expected = unpack(sample_features.NAME, tmp_path)
    if source == "backup":
        memoradb.Backup(tmp_path / "backup").restore(tmp_path / "copy")
    with memoradb.open(tmp_path / ("db" if source == "db" else "copy")) as db:
        if source == "target":
            db.sync.join(str(tmp_path / "target"))
        assert list(sample_features.answers(db)) == expected
        assert (note_of("bo") in db.storage.snapshot().notes) == (source != "target")


@pytest.mark.parametrize("source", ["db", "backup"])
def test_a_store_of_format_8_and_its_backup_keep_their_time_zone(source, tmp_path):
    expected = unpack(sample_zone.NAME, tmp_path)
    if source == "backup":
        memoradb.Backup(tmp_path / "backup").restore(tmp_path / "copy")
    with memoradb.open(tmp_path / ("db" if source == "db" else "copy"), create=False) as db:
        assert list(sample_zone.answers(db)) == expected


@pytest.mark.parametrize("source", ["db", "backup"])
def test_a_store_of_format_8_and_its_backup_keep_their_typed_lists(source, tmp_path):
    expected = unpack(sample_lists.NAME, tmp_path)
    if source == "backup":
        memoradb.Backup(tmp_path / "backup").restore(tmp_path / "copy")
    folder = tmp_path / ("db" if source == "db" else "copy")
    with memoradb.open(folder, create=False) as db:
        assert list(sample_lists.answers(db)) == expected
    assert list(folder.glob("nodes/property-*-items-*")) and check(str(folder)).ok


@WITH_MEMORIES
def test_a_store_of_a_release_does_not_take_the_zone_of_the_machine(release, tmp_path, monkeypatch):
    monkeypatch.setenv("TZ", "Pacific/Auckland")
    unpack(f"{release}-closed", tmp_path)
    with memoradb.open(tmp_path / "db", create=False) as db:
        stored = db.execute("OPTIONAL MATCH (s:MemorySettings) RETURN s.timezone").value()
        assert db.execute("SHOW SETTINGS 'timezone' YIELD value").value() == (stored or "UTC")


def test_an_encrypted_database_opens_with_its_key(tmp_path, monkeypatch):
    expected = unpack("encrypted-closed", tmp_path)
    monkeypatch.setenv("MEMORADB_KEY", "the key of the sample")
    assert list(map(json.loads, dump(str(tmp_path / "sample")))) == expected
    assert check(str(tmp_path / "sample")).ok


def test_a_database_with_redacted_records_and_a_pending_erasure_is_purged(tmp_path):
    expected = unpack("erased-killed", tmp_path)
    assert traces(tmp_path, ["zanzib"]) and not traces(tmp_path, ["quixot"])
    assert list(map(json.loads, dump(str(tmp_path / "sample")))) == expected
    assert not traces(tmp_path, ["zanzib"]) and check(str(tmp_path / "sample")).ok


@pytest.mark.parametrize("name", ["67932ab-killed", *(f"{release}-closed" for release in RELEASES)])
def test_a_database_of_an_earlier_version_can_be_erased_from(name, tmp_path):
    unpack(name, tmp_path)
    (directory,) = {path.parent for path in tmp_path.rglob("log") if path.is_dir()}
    with memoradb.open(directory) as db:
        nodes = dict(db.execute("MATCH (n) RETURN elementId(n), properties(n)").rows)
        texts = {
            id: max((v for v in held.values() if type(v) is str), key=len, default="") for id, held in nodes.items()
        }
        text = max(texts.values(), key=len)[:40]
        gone = [id for id, held in nodes.items() if any(type(v) is str and text in v for v in held.values())]
        assert traces(directory, [text])
        db.execute("CALL db.erase($ids)", {"ids": gone})
    assert not traces(directory, [text]) and check(str(directory)).ok
    with memoradb.open(directory) as db:
        left = dict(db.execute("MATCH (n) RETURN elementId(n), properties(n)").rows)
    assert repr(left) == repr({id: held for id, held in nodes.items() if id not in gone})


def is_allowed(port, token, query):
    connection = HTTPConnection("127.0.0.1", port)
    try:
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        connection.request("POST", "/query", json.dumps({"query": query}), headers)
        return connection.getresponse().status == 200
    finally:
        connection.close()


@WITH_MEMORIES
@pytest.mark.parametrize("end", ["closed", "killed"])
def test_memories_and_tokens_of_an_earlier_version_are_as_they_were(release, end, tmp_path):
    expected = unpack(f"{release}-{end}", tmp_path)
    assert ask(tmp_path) == expected and ask(tmp_path) == expected
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    with memoradb.open(tmp_path / "db") as db, running(db, config):
        tokens = map(about(tmp_path)["tokens"].get, ("writer", "reader", "revoked", "none"))
        rights = [[is_allowed(config.http_port, one, text) for text in ("RETURN 1", "CREATE ()")] for one in tokens]
    assert rights == [[True, True], [True, False], [False, False], [False, False]]
    assert check(str(tmp_path / "db")).ok


@WITH_MEMORIES
@pytest.mark.parametrize(("name", "key"), [("backup", None), ("backup-encrypted", KEY)])
def test_a_backup_of_an_earlier_version_is_restored_and_continued(release, name, key, tmp_path):
    expected = unpack(f"{release}-{name}", tmp_path)
    backup = memoradb.Backup(tmp_path / "backup", key=key)
    backup.restore(tmp_path / "db")
    assert ask(tmp_path) == expected
    with memoradb.open(tmp_path / "db") as db:
        db.execute("CREATE (:Later)")
        db.backup(backup)
    assert backup.verify(tmp_path / "db").ok and check(str(tmp_path / "db")).ok


def test_a_store_is_served_with_its_users_and_restored(tmp_path):
    expected, query = (
        unpack("bucket-killed", tmp_path),
        "MATCH (m:Memory) RETURN m.id AS id, m.content AS content ORDER BY id",
    )
    memoradb.Backup(tmp_path / "store/databases/ada").restore(tmp_path / "db")
    with (
        memoradb.open(tmp_path / "db") as restored,
        serving(store_at(f"{tmp_path}/store"), tmp_path / "cache") as server,
        memoradb.connect(server.wire_url, database="ada", user="bo", password="the password of the sample") as bo,
    ):
        assert restored.execute(query).to_dicts() == bo.execute(query).to_dicts() == expected
        assert bo.execute("SHOW DATABASES").column("name") == ["ada", "system"]
        bo.execute("CREATE DATABASE gone")


@WITH_MEMORIES
def test_a_member_of_an_earlier_version_becomes_a_cluster_that_serves(release, tmp_path):
    expected = unpack(f"{release}-member", tmp_path)
    assert command("cluster", "recover", "--data", tmp_path / "db", "--accept-loss").exit_code == 0
    with served(tmp_path / "db", Ports(), "--listen", f"127.0.0.1:{free_port()}") as server:
        assert command("cluster", "status", "--data", tmp_path / "db", "--wait", "1").exit_code == 0
        assert ask(tmp_path) == expected
        assert server.terminate() == 0
    assert check(str(tmp_path / "db")).ok


def test_a_member_with_users_keeps_their_passwords_tokens_and_spaces(tmp_path):
    check_member_with_users("bb0beb5-member", tmp_path)


@pytest.mark.parametrize("cluster_format", range(4, CLUSTER_FORMAT + 1))
def test_a_member_of_each_later_format_keeps_them(cluster_format, tmp_path):
    check_member_with_users(f"format{cluster_format}-member", tmp_path)


def check_member_with_users(name, tmp_path):
    expected, ports = unpack(name, tmp_path), Ports()
    assert command("cluster", "recover", "--data", tmp_path / "db", "--accept-loss").exit_code == 0
    with served(tmp_path / "db", ports, "--listen", f"127.0.0.1:{free_port()}") as server:
        assert command("cluster", "status", "--data", tmp_path / "db", "--wait", "1").exit_code == 0
        for secret in ({"token": about(tmp_path)["token"]}, {"user": "ada", "password": sample_users.PASSWORD}):
            with memoradb.open(tmp_path / "db") as owner, memoradb.connect(ports.wire_url, **secret) as user:
                assert list(sample_users.answers(owner, user)) == expected
        writes = [f"CREATE (:Note {{space: '{space}'}})" for space in ("ada", "bo")]
        assert [is_allowed(ports.http, about(tmp_path)["token"], text) for text in writes] == [True, False]
        assert not is_allowed(ports.http, None, "RETURN 1")
        assert server.terminate() == 0
    assert check(str(tmp_path / "db")).ok
