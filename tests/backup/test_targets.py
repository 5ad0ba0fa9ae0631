"""Folders, object stores and encryption keep the promises of a target, and fail clearly."""

import errno
import os
import shutil
import sys
import traceback
from contextvars import copy_context
from functools import partial
from itertools import repeat
from unittest.mock import Mock, patch

import pytest

import memoradb
from memoradb.backup import object_store
from memoradb.backup.encryption import Encrypted, change_key, unlock
from memoradb.backup.folder import Folder
from memoradb.backup.keys import read_key
from memoradb.backup.object_store import ObjectStore
from memoradb.backup.work import in_threads
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.encoding.codec import compress
from memoradb.core.errors import BackupError, Cancelled, ConfigurationError, DiskFull, MissingExtra, TargetUnavailable
from memoradb.fuzz.processes.store import environment
from tests.backup.erased import ERASE, MARKER, holds, waiting
from tests.backup.stores import FaultyStore, moto, private_tls, running
from tests.windows.skips import not_under_wine


@pytest.fixture
def store():
    with running(FaultyStore()) as found, patch.dict(os.environ, environment(found.server_port), clear=True):
        yield found


def bucket():
    return ObjectStore("s3://bucket/notes", clock=ManualClock())


def fails(kind, text, work):
    """Expect an error that shows no secret, even with its causes."""
    with pytest.raises(kind, match=text) as caught:
        work()
    assert "dummy" not in "".join(traceback.format_exception(caught.value, limit=0))


def check_promises(target):
    assert target.list("objects") == [] and target.read("objects/a") is None
    target.write("objects/a", memoryview(b"-first")[1:])
    assert [target.create("manifests/1", data) for data in (b"one", b"one", b"two")] == [True, False, False]
    assert (target.read("objects/a"), target.read("manifests/1")) == (b"first", b"one")
    assert target.list("objects") == ["objects/a"]
    assert {name: stat.size for name, stat in target.stat("objects").items()} == {"objects/a": 5}
    target.delete(["objects/missing", "objects/a"])
    assert target.list("objects") == []


def test_folders_work_encrypted_and_without_hard_links(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.backup.folder.SLICE_BYTES", 2)
    check_promises(Folder(f"{tmp_path}/plain", gentle=True))
    check_promises(Encrypted(Folder(f"{tmp_path}/sealed"), bytes(64), b"key"))
    monkeypatch.setattr(os, "link", Mock(side_effect=OSError(errno.EPERM, "")))
    check_promises(Folder(f"{tmp_path}/fat"))


def test_a_folder_that_is_full_or_vanishes_keeps_no_part(tmp_path):
    folder = Folder(f"{tmp_path}/vault")
    folder.write("objects/a", b"")
    with patch("memoradb.storage.disk.vfs.sync_descriptor", side_effect=OSError(errno.ENOSPC, "")):
        fails(DiskFull, "No room", lambda: folder.write("objects/b", b"b"))
    assert os.listdir(tmp_path / "vault/objects") == ["a"]
    shutil.rmtree(folder.location)
    fails(TargetUnavailable, "disappeared", lambda: folder.create("manifests/2", b""))


def test_an_encrypted_backup_in_moto_is_restored(tmp_path):
    with moto() as port, patch.dict(os.environ, environment(port), clear=True):
        check_promises(bucket())
        backup = memoradb.Backup("s3://bucket/notes2", key="key")
        with memoradb.open(tmp_path / "db") as db:
            db.execute("CREATE (:Note {text: 'kept'})")
            db.backup(backup)
        backup.restore(tmp_path / "copy")
    with memoradb.open(tmp_path / "copy") as copy:
        assert copy.execute("MATCH (n) RETURN n.text").value() == "kept"


def test_an_object_store_follows_an_erasure(store, tmp_path):
    with memoradb.open(tmp_path / "db") as db:
        db.execute("CREATE (:Secret {text: $text})", {"text": MARKER})
        db.backup("s3://bucket/notes")
        assert holds(store)
        db.execute(ERASE)
    with memoradb.open(tmp_path / "db") as db:
        db.backup("s3://bucket/notes")
        assert not holds(store) and not waiting(db)


def test_passing_faults_are_retried(store):
    target = bucket()
    for number, faults in enumerate([[503, 500, 429], ["lost"], [409]]):
        store.faults = iter(faults)
        assert target.create(f"manifests/{number}", b"data")
        assert store.objects[f"notes/manifests/{number}"] == b"data"


@pytest.mark.parametrize(
    ("fault", "kind", "text"),
    [
        (503, TargetUnavailable, "503 Service Unavailable"),
        (507, DiskFull, "Make room"),
        (403, BackupError, "credentials"),
        (404, BackupError, "bucket exists"),
        (501, ConfigurationError, "conditional writes"),
        (301, ConfigurationError, "region"),
    ],
)
def test_a_lasting_fault_is_named(store, fault, kind, text):
    store.faults = repeat(fault)
    fails(kind, text, lambda: bucket().create("manifests/1", b"data"))


def test_a_store_that_is_silent_or_away_is_given_up(store):
    store.faults = repeat("silent")
    with patch.object(object_store, "SILENCE_SECONDS", 0.01):
        fails(TargetUnavailable, "in time", lambda: bucket().write("objects/a", b"data"))
    store.shutdown()
    store.server_close()
    fails(TargetUnavailable, "cannot be reached", lambda: bucket().list("keys"))


def test_a_slow_upload_gets_time_for_its_size_and_a_cut_download_is_repeated(store):
    store.faults, data = repeat("slow"), bytes(1 << 20)
    with patch.object(object_store, "SILENCE_SECONDS", 0.01):
        ObjectStore("s3://bucket/notes", retries=False).write("objects/a", data)
    store.faults = iter(["cut", "cut"])
    assert bucket().read("objects/a") == data


def test_a_forked_process_gets_an_error_instead_of_hanging(store):
    bucket().list("keys")
    with patch("os.getpid", return_value=os.getpid() + 1):
        fails(ConfigurationError, "after a fork", lambda: bucket().list("keys"))


def test_cancelling_does_not_wait_for_a_silent_store(store):
    token, context = Cancellation(ManualClock()), copy_context()
    store.faults = iter(lambda: token.cancel() or "silent", None)
    context.run(CURRENT.set, token)
    fails(Cancelled, "cancelled", lambda: context.run(list, in_threads(bucket().read, ["objects/a", "objects/b"])))


def test_a_store_that_overwrites_is_refused_before_it_does(store):
    store.overwrites = True
    fails(ConfigurationError, "only once", lambda: bucket().create("manifests/1", b"data"))
    assert list(store.objects) == ["notes/probe"]


def test_a_profile_gives_credentials_and_region(store, tmp_path):
    profile = "[profile ada]\nregion=eu-north-1\naws_access_key_id=dummy-ada\naws_secret_access_key=dummy"
    (tmp_path / "config").write_text(profile)
    del os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
    os.environ.update(AWS_CONFIG_FILE=f"{tmp_path}/config", AWS_PROFILE="ada")
    bucket().list("keys")
    assert "=dummy-ada/" in store.authorization and "/eu-north-1/" in store.authorization
    with patch.dict(os.environ, AWS_ENDPOINT_URL=f"127.0.0.1:{store.server_port}"):
        fails(ConfigurationError, "endpoint", bucket)
    os.environ["AWS_PROFILE"] = "bo"
    fails(ConfigurationError, "ProfileNotFound", bucket)


@pytest.mark.parametrize("checksums", ["required", "unknown"])
def test_uploads_have_a_checksum_unless_the_store_refuses_it(store, checksums):
    store.checksums = checksums
    ObjectStore("s3://bucket/notes", retries=False).write("objects/a", b"data")
    assert bucket().create("manifests/1", b"data") and store.objects["notes/objects/a"] == b"data"


def test_checksums_are_turned_off_as_for_the_aws_tools(store):
    store.checksums, os.environ["AWS_REQUEST_CHECKSUM_CALCULATION"] = "required", "when_required"
    fails(BackupError, "400", lambda: bucket().write("objects/a", b"data"))


@not_under_wine("its verifier of certificates refuses further roots")
def test_a_private_authority_is_trusted_once_it_is_named(tmp_path):
    bundle, server = tmp_path / "authority.pem", FaultyStore()
    server.socket = private_tls(bundle).wrap_socket(server.socket, server_side=True)
    variables = environment(server.server_port) | {"AWS_ENDPOINT_URL": f"https://127.0.0.1:{server.server_port}"}
    with running(server), patch.dict(os.environ, variables, clear=True):
        with pytest.raises(BackupError, match=r"(?s)not trusted.*AWS_CA_BUNDLE") as caught:
            bucket().list("keys")
        assert not caught.value.retryable
        (tmp_path / "config").write_text(f"[default]\nca_bundle = {bundle}")
        for name, path in (("CA_BUNDLE", bundle), ("CA_BUNDLE", tmp_path), ("CONFIG_FILE", tmp_path / "config")):
            with patch.dict(os.environ, {f"AWS_{name}": str(path)}):
                assert bucket().list("keys") == []
        for name in ("missing", "config"):
            os.environ["AWS_CA_BUNDLE"] = str(tmp_path / name)
            fails(ConfigurationError, "No certificates", bucket)


def test_bad_targets_and_a_missing_extra_are_explained(store, monkeypatch):
    for text in ("", "s3://", "s3:/bucket", "s3://id:dummy@bucket", "az://box/a?sig=dummy", "ftp://127.0.0.1"):
        fails(ConfigurationError, "A target is", partial(memoradb.Backup, text))
    monkeypatch.setitem(sys.modules, "obstore", None)
    fails(MissingExtra, "Install the extra `objects` with: ", bucket)


def test_each_source_gives_the_same_key(tmp_path, monkeypatch):
    (file := tmp_path / "key").write_text("dummy\n")
    assert read_key() is None
    monkeypatch.setenv("MEMORADB_BACKUP_KEY", "dummy")
    assert read_key() == read_key(file=file) == read_key(command="echo dummy") == b"dummy"
    monkeypatch.setenv("MEMORADB_BACKUP_KEY", "")
    fails(ConfigurationError, "empty", read_key)
    fails(ConfigurationError, "status 3", lambda: read_key(command="echo dummy && echo dummy >&2 && exit 3"))
    fails(ConfigurationError, "cannot be read", lambda: read_key(file=tmp_path / "dummy"))
    fails(ConfigurationError, "only one", lambda: read_key("dummy", file))


def test_the_files_of_file_managers_are_no_part_of_a_folder(tmp_path):
    (tmp_path / "desktop.ini").touch()
    Folder(str(tmp_path)).refuse_foreign()
    (tmp_path / "keys").mkdir()
    (tmp_path / "keys" / "Thumbs.db").touch()
    assert Folder(str(tmp_path)).list("keys") == []


def test_altered_and_renamed_objects_are_noticed(tmp_path):
    target = Encrypted(folder := Folder(str(tmp_path)), bytes(64), b"key")
    target.write("objects/a", b"peanuts")
    sealed = folder.read("objects/a")
    assert b"peanuts" not in sealed
    assert len({"ab" * 16, target.conceal("ab" * 16), Encrypted(folder, b"x" * 64, b"key").conceal("ab" * 16)}) == 3
    for name, data in [("b", sealed), ("a", sealed[:-1]), ("a", b""), ("a", sealed[::-1])]:
        folder.write(f"objects/{name}", data)
        fails(BackupError, "altered", partial(target.read, f"objects/{name}"))


@pytest.mark.parametrize("key", [None, b"key"])
def test_a_backup_that_goes_on_in_an_emptied_store_can_be_read(store, key):
    target = unlock(bucket(), key, create=True)
    store.objects.clear()
    target.create("manifests/1", manifest := compress(b"data", 1))
    assert unlock(bucket(), key, create=False).read("manifests/1") == manifest


def test_a_new_key_rewrites_no_object_and_locks_out_the_old_one(tmp_path):
    folder, plain = Folder(f"{tmp_path}/sealed"), Folder(f"{tmp_path}/plain")
    unlock(folder, b"dummy", create=True).write("objects/a", b"data")
    sealed = folder.read("objects/a")
    change_key(folder, b"dummy", b"new")
    assert (folder.read("objects/a"), folder.list("keys")) == (sealed, ["keys/00000002", "keys/00000002.copy"])
    assert unlock(folder, b"new", create=False).read("objects/a") == b"data"
    fails(ConfigurationError, "wrong key", lambda: unlock(folder, b"dummy", create=True))
    fails(ConfigurationError, "is encrypted", lambda: unlock(folder, None, create=True))
    unlock(plain, None, create=True)
    fails(ConfigurationError, "not encrypted", lambda: unlock(plain, b"dummy", create=True))
    folder.delete(folder.list("keys"))
    fails(BackupError, "lost", lambda: unlock(folder, None, create=True))
