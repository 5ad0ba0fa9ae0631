"""Encrypted stores: what their files show, their keys, and converting them."""

import gc
import json
import os
import shutil
import subprocess
import sys
from contextlib import closing, suppress

import keyring
import keyring.backend
import keyring.backends.fail
import pytest

import memoradb
from memoradb.cluster.local import LocalCluster
from memoradb.core.encoding.keys import KeySource
from memoradb.core.encoding.payloads import contents
from memoradb.core.errors import ConfigurationError, CorruptionError, MemoryLimitExceeded, MissingExtra, StorageError
from memoradb.database import open_here
from memoradb.memory.activity.question_log import Asked, QuestionLog
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.sharing.leaving import dismiss
from memoradb.storage.disk.cipher import PIECE_BYTES, Cipher, SealedBytes, SealedFile, unsealed, unsealed_lines
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.disk.vfs_memory import Crashed, Fault, MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.log.place import place_of, segments
from memoradb.storage.log.reader import LogReader
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import unlock
from memoradb.storage.opening.encrypting import encrypt, rekey
from memoradb.storage.opening.salvage import salvage
from tests import campaigns
from tests.cli.command import memoradb as command
from tests.ports import free_port
from tests.released.running import RELEASES
from tests.server.several_databases import several
from tests.sharing.elsewhere import open_elsewhere
from tests.storage.archives import ask, unpack
from tests.storage.stored.sample_database import dump
from tests.traces import files_of, traces
from tests.waiting import eventually

KEY, OTHER = "a1" * 32, "b2" * 32
MARKERS = ["quokka", b"quokka".hex(), "7345678912345", (7345678912345).to_bytes(8, "little")]
WRITE = "CREATE (:Quokka {quokka: 'a quokka sings', number: 7345678912345})"
READ = "MATCH (n:Quokka) RETURN n.quokka"


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path / "home"))
    (tmp_path / "key").write_text(f"{KEY}\n")
    (tmp_path / "other").write_text(OTHER)


def fill(path, **settings):
    with memoradb.open(path, **settings) as db:
        db.execute(WRITE)
        db.memory.store("The quokka lives next door")
        db.checkpoint()
        db.execute("UNWIND range(1, 500) AS i CREATE (:Many {text: 'quokka ' + toString(i)})")
        with closing(QuestionLog(db.storage)) as log:
            log.add(Asked(1, "client", "recall", {"query": "quokka?"}))
        return db.storage.position


def assert_whole(path, **settings):
    with memoradb.open(path, create=False, **settings) as db:
        assert db.execute(READ).value() == "a quokka sings"
        assert "next door" in str(db.memory.recall("quokka"))
        assert db.storage.history.at(1).statistics.nodes() == 1
        assert {"query": "quokka?"} in [asked.inputs for asked in QuestionLog(db.storage).newest()]
        assert db.storage.cipher is not None


def run(*arguments):
    done = command(*arguments)
    assert done.exit_code == 0, done.output
    return done.output


def test_a_new_store_has_no_marker_in_any_file(tmp_path):
    fill(tmp_path / "plain")
    fill(tmp_path / "db", key=KEY)
    assert traces(tmp_path / "plain", MARKERS) and not traces(tmp_path / "db", [*MARKERS, KEY])
    assert_whole(tmp_path / "db", key=KEY)


def test_a_wrong_or_missing_key_is_a_clear_error_that_changes_nothing(tmp_path):
    fill(path := tmp_path / "db", key="a password")
    before = files_of(path)
    for key, message in ((OTHER, "wrong key"), (None, "no key was given"), ("", "empty")):
        with pytest.raises(ConfigurationError, match=message):
            memoradb.open(path, key=key)
    for name, *options in (("encrypt",), ("rekey", "--data-key")):
        done = command(name, "--data", path, "--key-file", tmp_path / "other", *options)
        assert done.exit_code and "wrong key" in str(done.exception)
    gc.collect()
    assert "no key was given" in command("check", "--data", path).output
    assert files_of(path) | {str(path / "lock"): b""} == before | {str(path / "lock"): b""}


def test_a_key_for_a_plain_store_is_refused(tmp_path):
    fill(tmp_path / "db")
    with pytest.raises(ConfigurationError, match="not encrypted"):
        memoradb.open(tmp_path / "db", key=KEY)


def test_a_joiner_needs_the_key_and_takes_over_with_it(tmp_path):
    with memoradb.open(tmp_path / "db", key=KEY) as holder:
        with pytest.raises(ConfigurationError, match="wrong key"):
            open_elsewhere(tmp_path / "db", key=OTHER)
        with open_elsewhere(tmp_path / "db", key=KEY) as joined:
            joined.execute(WRITE)
            holder.close()
            assert joined.execute(READ).value() == "a quokka sings"


def test_one_copy_of_the_key_slot_is_enough_and_losing_both_is_told(tmp_path):
    fill(path := tmp_path / "db", key=KEY)
    first, second = sorted((path / "keys").iterdir())
    first.write_bytes(first.read_bytes().replace(b'"salt":"', b'"salt":"AAAA'))
    assert_whole(path, key=KEY)
    second.write_bytes(b"")
    with pytest.raises(CorruptionError, match="keys is damaged"):
        memoradb.open(path, key=KEY)
    first.unlink(), second.unlink(), gc.collect()
    with pytest.raises(ConfigurationError, match="key for it is not there"):
        memoradb.open(path)


@pytest.mark.parametrize("size", [0, 1, PIECE_BYTES, 2 * PIECE_BYTES + 5])
def test_a_sealed_file_gives_any_range_and_notices_changes(size):
    cipher, plain = Cipher.of(bytes(32)), bytes(i % 251 for i in range(size))
    sealed = b"".join(SealedFile(cipher, lambda: [plain[:7], plain[7:]]).blocks())
    assert sealed == b"".join(SealedFile(cipher, lambda: [plain]).blocks())
    view = SealedBytes(memoryview(sealed), "file")
    for part in (slice(None), slice(3, PIECE_BYTES + 1), slice(size - 2, size + 9)):
        assert view[part] == plain[part]
    if size:
        with pytest.raises(CorruptionError):
            SealedBytes(memoryview(sealed[:40] + bytes([sealed[40] ^ 1]) + sealed[41:]), "file")[:]


def test_encrypt_keeps_history_and_the_audit_chain_and_remembers_the_source(tmp_path):
    fill(path := tmp_path / "db")
    before = check(str(path))
    (path / "questions" / "000000000001.jsonl.tmp").write_text("quokka")
    assert "is encrypted" in run("encrypt", "--data", path, "--key-file", tmp_path / "key")
    assert not traces(path, [*MARKERS, str(tmp_path)]) and not traces(tmp_path / "home", [KEY])
    after = check(str(path))
    assert after.ok and (after.audit, after.state_hash) == (before.audit, before.state_hash)
    assert "already" in run("encrypt", "--data", path, "--key-file", tmp_path / "key")
    assert_whole(path)
    salvage(str(path), str(tmp_path / "salvaged"))
    assert check(str(tmp_path / "salvaged")).ok and not traces(tmp_path / "salvaged", MARKERS)


@pytest.mark.parametrize("options", [(), ("--data-key",)])
def test_rekey_locks_out_the_old_key(options, tmp_path):
    fill(path := tmp_path / "db", key=KEY)
    old = unlock(RealVfs(), str(path), KEY).id
    new = f'"{sys.executable}" -c "print(\'{OTHER}\')"'
    run("rekey", "--data", path, "--key-file", tmp_path / "key", "--new-key-command", new, *options)
    assert bool(traces(path, [old])) != bool(options)
    with pytest.raises(ConfigurationError, match="wrong key"):
        memoradb.open(path, key=KEY)
    assert_whole(path)


class Keyring(keyring.backend.KeyringBackend):
    priority = 0

    def get_password(self, service, username):
        return vars(self).get(f"{service}/{username}")

    def set_password(self, service, username, password):
        vars(self)[f"{service}/{username}"] = password


def test_the_keyring_gets_a_random_key_and_its_failures_are_told(tmp_path, monkeypatch):
    monkeypatch.setattr(keyring.core, "_keyring_backend", Keyring())
    run("encrypt", "--data", tmp_path / "db", "--keyring", "memory")
    fill(tmp_path / "db")
    assert_whole(tmp_path / "db", key=keyring.get_password("memoradb", "memory"))
    for backend, message in ((Keyring(), "no entry"), (keyring.backends.fail.Keyring(), "keyring failed")):
        monkeypatch.setattr(keyring.core, "_keyring_backend", backend)
        with pytest.raises(ConfigurationError, match=message):
            memoradb.open(tmp_path / "db")
    monkeypatch.setitem(sys.modules, "keyring", None)
    with pytest.raises(MissingExtra, match="Install the extra `keyring` with: "):
        memoradb.open(tmp_path / "db")


def in_memory(vfs, key):
    def opener(path, **settings):
        return Engine.open("/db", vfs=vfs, background=False, **settings)

    return open_here(None, opener=opener, key=key)


@campaigns.SAMPLED
@pytest.mark.parametrize(
    ("change", "fault"),
    [("encrypt", Fault.CRASH), ("encrypt", Fault.ENOSPC), ("rekey", Fault.CRASH), ("data key", Fault.CRASH)],
)
def test_a_fault_at_any_file_operation_loses_nothing_and_the_command_can_run_again(change, fault):
    def convert(vfs):
        if change == "encrypt":
            return encrypt(vfs, "/db", KeySource.of(OTHER))
        return rekey(vfs, "/db", KeySource.of(KEY), KeySource.of(OTHER), change == "data key")

    with in_memory(start := MemoryVfs(), None if change == "encrypt" else KEY) as db:
        db.execute(WRITE)
        expected = db.storage.snapshot().state_hash().hex()
    convert(counted := start.copy())
    # Only `rekey` leaves the data as it is, and so takes few operations.
    for number in campaigns.sample(range(1, counted.operations + 1), every=1 if change == "rekey" else 3):
        vfs = start.copy()
        vfs.fail_at(number, fault)
        with suppress(Crashed, StorageError):
            convert(vfs)
        convert(vfs := vfs.crash())
        _cipher = unlock(vfs := vfs.crash(), "/db", OTHER)
        report = check("/db", vfs)
        assert (report.problems, report.state_hash, traces(vfs, MARKERS)) == ([], expected, []), number


def test_a_half_encrypted_store_says_so_and_a_damaged_one_is_left_alone(tmp_path):
    with in_memory(vfs := MemoryVfs(), None) as db:
        db.execute(WRITE)
    damaged = vfs.copy()
    encrypt(counted := vfs.copy(), "/db", KeySource.of(KEY))
    (vfs := vfs.copy()).fail_at(counted.operations // 2, Fault.CRASH)
    with pytest.raises(Crashed):
        encrypt(vfs, "/db", KeySource.of(KEY))
    with pytest.raises(ConfigurationError, match="`memoradb encrypt` has not finished"):
        in_memory(vfs.crash(), KEY)
    damaged.overwrite(next(path for path in damaged.files() if path.endswith(".bin")), b"damage")
    with pytest.raises(CorruptionError, match="is damaged"):
        encrypt(damaged, "/db", KeySource.of(KEY))
    assert not damaged.exists("/db/keys")


@pytest.mark.parametrize("name", [f"{release}-killed" for release in ("67932ab", *RELEASES)])
def test_a_store_of_an_earlier_release_can_be_encrypted(name, tmp_path):
    expected = unpack(name, folder := tmp_path / "stored")
    (path,) = {found.parent for found in folder.rglob("log") if found.is_dir()}
    audit = check(str(path)).audit
    assert traces(path, ["MEMORSEC"])
    assert encrypt(RealVfs(), str(path), KeySource(None, str(tmp_path / "key")))
    assert check(str(path)).audit == audit
    run("encrypt", "--data", path, "--key-file", tmp_path / "key")  # it opens the store, which upgrades its memories
    assert (list(map(json.loads, dump(str(path)))) if "67932ab" in name else ask(folder)) == expected
    assert check(str(path)).ok and not traces(path, ["MEMORSEC"])


def test_backups_need_no_key_and_keep_no_plain_text_once_continued(tmp_path):
    fill(path := tmp_path / "db")
    run("backup", tmp_path / "backup", "--data", path)
    assert traces(tmp_path / "backup", MARKERS)
    run("encrypt", "--data", path, "--key-file", tmp_path / "key")
    run("backup", tmp_path / "backup", "--data", path)
    assert not traces(tmp_path / "backup", MARKERS)
    run("rekey", "--data", path, "--new-key-file", tmp_path / "other")
    (tmp_path / "other").unlink(), gc.collect()
    run("backup", tmp_path / "backup", "--data", path)
    run("restore", tmp_path / "backup", tmp_path / "restored")
    run("restore", tmp_path / "backup", tmp_path / "salvaged", "--salvage")
    assert_whole(tmp_path / "restored", key=OTHER)
    (tmp_path / "other").write_text(OTHER)
    assert memoradb.Backup(tmp_path / "backup").verify(path).ok and check(str(tmp_path / "salvaged")).ok


def test_the_memory_limit_counts_decrypted_arrays(tmp_path):
    with memoradb.open(tmp_path / "db", key=KEY) as db:
        db.execute("UNWIND range(1, 1000) AS i CREATE (:N {v: [x IN range(1, 500) | 1.0 / (x + i)]})")
    del db
    gc.collect()
    with memoradb.open(tmp_path / "db", key=KEY, memory_limit=3_000_000) as db:
        before = db.storage.metrics()["graph_bytes"]
        db.execute("MATCH (n:N) RETURN sum(n.v[0])")
        assert db.storage.metrics()["graph_bytes"] - before >= 4_000_000
        with pytest.raises(MemoryLimitExceeded):
            db.execute("UNWIND range(1, 1000) AS i CREATE (:More {i: i})")


def test_spill_files_are_encrypted(tmp_path):
    with memoradb.open(tmp_path / "db", key=KEY) as db, closing(db.query_engine.temporary_files.create()) as file:
        file.append(b"a quokka " * 5)
        file.append(b"sings")
        assert file.read(38, 12) == b"quokka sings" and b"quokka" not in file._file.read(0, 50)


def test_a_hook_finds_the_key_without_options_or_variables(tmp_path):
    run("encrypt", "--data", path := tmp_path / "db", "--key-file", tmp_path / "key")
    fill(path)
    event = json.dumps(
        {"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Where does the quokka live?"}
    )
    hook = [sys.executable, "-m", "memoradb", "memory", "hook", "--data", path]
    try:
        eventually(
            lambda: (
                b"next door" in subprocess.run(hook, input=event.encode(), stdout=subprocess.PIPE, check=False).stdout
            ),
        )
    finally:
        dismiss(str(path))
    assert not traces(path, MARKERS)


def test_a_joining_member_gets_the_data_key_and_the_history(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_KEY", KEY)
    with LocalCluster(tmp_path, 1, port=free_port, environment={"MEMORADB_KEY": KEY}) as cluster:
        with memoradb.open(cluster[1].data) as db:
            db.execute(WRITE)
        joiner = cluster.add()
        with memoradb.open(joiner.data) as db:
            eventually(lambda: len(db.execute(READ).rows) == 1)
    for member in cluster.members:
        assert check(str(member.data)).ok and not traces(member.data, MARKERS)


def test_a_server_encrypts_each_new_database(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_KEY_FILE", str(tmp_path / "key"))
    with several(tmp_path / "all", "ada", "bo", open_max=1) as served, memoradb.connect(served.wire_url) as client:
        for name in ("ada", "bo"):
            client.execute(f"USE {name} {WRITE}")
        assert client.execute(f"USE ada {READ}").value() == "a quokka sings"
    assert not traces(tmp_path / "all", MARKERS)


def test_a_reader_process_gets_the_data_key_from_its_server(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.server.readers.pool.TRIAL_NS", 0)
    monkeypatch.setattr("memoradb.server.readers.reader.PATIENCE_SECONDS", 60)
    monkeypatch.setattr("memoradb.server.running.short_statements.SHORT_NS", -1)
    fill(tmp_path / "db", key=KEY)
    config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=0, grace_seconds=0, workers=1)
    with memoradb.open(tmp_path / "db", key=KEY) as db, running(db, config) as server:
        db.execute(WRITE)
        eventually(lambda: server.endpoint.readers.ready)
        with memoradb.connect(config.wire_url()) as client:
            assert len(client.execute(READ).rows) == 2 and server.endpoint.readers.answered == 1


def decrypted(path, uuid):
    """Return a disk with all that the key reveals of a store."""
    disk = MemoryVfs()
    files = list(files_of(path).items())
    found = [bytes(SealedBytes(memoryview(data), name)[:]) for name, data in files if name.endswith(".bin")]
    found += [unsealed_lines(data) for name, data in files if name.endswith(".jsonl")]
    first = min(segments(RealVfs(), f"{path}/log"), key=lambda found: found[0].number)[0]
    reader = LogReader(RealVfs(), f"{path}/log", uuid, None, place_of(first))
    found += [unsealed(contents(record.payload)) for record in reader.records()]
    for number, data in enumerate(found):
        disk.write_atomically(f"/{number}", data)
    return disk


@pytest.mark.parametrize("is_converted", [False, True])
def test_erasure_removes_what_the_key_would_reveal_and_writes_no_plain_text(is_converted, tmp_path):
    with memoradb.open(path := tmp_path / "db", key=None if is_converted else KEY) as db:
        db.execute("CREATE (:Note {text: 'a wombat digs'}), (:Quokka {quokka: 'a quokka sings'})")
        db.checkpoint()
        with closing(QuestionLog(db.storage)) as log:
            log.add(Asked(1, "quokka", "recall", {"query": "wombat?"}))
    if is_converted:
        encrypt(RealVfs(), str(path), KeySource.of(KEY))
    with memoradb.open(path, key=KEY) as db:
        assert len(traces(decrypted(path, db.storage.uuid), ["wombat"])) >= 3
        db.execute("MATCH (n:Note) CALL db.erase(n) YIELD erasure RETURN erasure")
    with memoradb.open(path, key=KEY) as db:
        revealed = decrypted(path, db.storage.uuid)
        assert traces(revealed, ["a quokka sings"]) and not traces(revealed, ["wombat"])
    assert check(str(path)).ok and not traces(path, [*MARKERS, "wombat"])


def test_a_history_that_begins_at_a_checkpoint_can_be_encrypted(tmp_path):
    with memoradb.open(path := tmp_path / "db", history="1B") as db:
        for _ in range(4):
            db.execute(WRITE)
            db.storage._log.begin_segment()
            db.checkpoint()
        db.storage._log.tend()
    before = check(str(path))
    assert segments(RealVfs(), f"{path}/log")[0][0].number > 1
    run("encrypt", "--data", path, "--key-file", tmp_path / "key")
    after = check(str(path))
    assert after.ok and after.state_hash == before.state_hash and not traces(path, MARKERS)


def test_the_past_that_a_member_had_fetched_is_encrypted_too(tmp_path):
    fill(path := tmp_path / "db")
    shutil.copytree(path / "log", path / "past" / "log")
    shutil.copy(path / "superblock-0.json", path / "past")
    run("encrypt", "--data", path, "--key-file", tmp_path / "key")
    assert check(str(path)).ok and not traces(path, MARKERS)
    assert sorted(os.listdir(path / "past")) == ["log", "superblock-0.json"]
