"""Stores that sync through real folders."""

import errno
import json
import shutil
import tarfile
import time
from pathlib import Path
from unittest.mock import Mock, patch

import pytest
from click.testing import _NamedTextIOWrapper

import memoradb
from memoradb.assistants.hook import command as hook
from memoradb.backup.folder import Folder
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, ConfigurationError, DiskFull, ForeignDirectory, TargetUnavailable
from memoradb.fuzz.processes.store import environment
from memoradb.memory.sync import replica, segments
from memoradb.sync import background, syncer
from memoradb.sync.api import Round
from memoradb.sync.files import Files
from tests.backup.stores import moto
from tests.cli.command import memoradb as command
from tests.sync.folders import SECRET, folder, holds, key, listing, manual, pair, send, settle, store, texts

__all__ = ["folder", "key", "manual", "pair", "store"]  # fixtures


class Killed(BaseException):
    pass


def test_memories_travel_both_ways_and_an_idle_round_only_lists(pair, store, folder, tmp_path):
    a, b = pair
    b.memory.store("Bob plays the oboe")
    assert b.sync.run().sent and a.sync.run().received
    assert settle(a, b) == ["Ada lives in Lisbon", "Bob plays the oboe"]
    (status,) = a.sync.status()
    assert (status.target, status.name, list(status.machines)) == (str(folder), "laptop", ["desktop"])
    a.close()
    a = store("a")
    before = listing(folder), a.bookmark, b.bookmark, listing(tmp_path / "a" / "metadata")
    with patch.object(Files, "read", side_effect=AssertionError):
        assert a.sync.run() == b.sync.run() == Round()
    assert (listing(folder), a.bookmark, b.bookmark, listing(tmp_path / "a" / "metadata")) == before


def test_ten_short_memories_take_at_most_four_kilobytes(pair, folder):
    pair[0].memory.store_all([{"content": f"Colleague {n} prefers meetings on day {n * 7}"} for n in range(9)])
    assert send(pair[0], folder, "Bob plays the oboe").stat().st_size <= 4096


def test_a_wrong_key_is_refused_before_anything_is_written(store, folder, key, tmp_path):
    a, b = store(), store()
    a.memory.store(SECRET)
    a.sync.init(folder, key_file=key)
    (tmp_path / "wrong").write_text("another key")
    before = listing(folder)
    for given, message in ((tmp_path / "wrong", "wrong key for the sync group"), (None, "is encrypted")):
        with pytest.raises(ConfigurationError, match=message):
            b.sync.join(folder, key_file=given)
    assert listing(folder) == before and not b.sync.status()
    b.sync.join(folder, key_file=key)
    assert texts(b) == [SECRET]


def test_an_encrypted_store_refuses_a_plain_target_unless_told(store, folder):
    a = store("a", key="the store's key")
    with pytest.raises(ConfigurationError, match="unencrypted"):
        a.sync.init(folder)
    assert not folder.exists()
    a.sync.init(folder, plain=True)
    a.close()
    store("a", key="the store's key").sync.run()


@pytest.fixture
def encrypt(tmp_path, key, monkeypatch):
    """Runs ``memoradb encrypt`` on the store "a"."""
    monkeypatch.setenv("HOME", str(tmp_path))
    return lambda answer=None: command("encrypt", "--data", tmp_path / "a", "--key-file", key, stdin=answer)


def test_a_store_that_is_encrypted_later_sends_nothing_until_told(store, folder, encrypt):
    a, b = store("a"), store()
    a.sync.init(folder)
    b.sync.join(folder)
    a.close()
    told = encrypt()
    assert told.exit_code == 0 and str(folder) in told.stdout and "--plain" in told.stdout

    a = store("a")
    a.memory.store(SECRET)
    assert "--plain" in a.sync.status()[0].error
    for round in (a.sync.run, a.sync.repair, lambda: a.sync.join(folder)):
        with pytest.raises(ConfigurationError, match="unencrypted"):
            round()
    assert b.sync.run().received == 0

    a.sync.join(folder, plain=True)
    a.close()
    assert store("a").sync.run() == Round() and b.sync.run().received


@pytest.mark.parametrize(("answer", "goes_on"), [("y", True), ("n", False)])
def test_encrypt_asks_a_person_about_a_plain_target(store, folder, encrypt, monkeypatch, answer, goes_on):
    with store("a") as a:
        a.sync.init(folder)
    monkeypatch.setattr(_NamedTextIOWrapper, "isatty", lambda _: True, raising=False)
    assert "Go on sending plain text" in encrypt(f"{answer}\n").stdout
    assert (store("a").sync.status()[0].error is None) == goes_on


@pytest.mark.parametrize("has_key", [False, True])
def test_encrypt_leaves_a_sync_alone_that_reveals_nothing(store, folder, key, encrypt, has_key):
    store().sync.init(folder, key_file=key if has_key else None)
    with store("a") as a:
        a.sync.join(folder, key_file=key if has_key else None, receive_only=not has_key)
    assert str(folder) not in encrypt().stdout
    store("a").sync.run()


def test_init_needs_an_unused_target_and_join_a_used_one(pair, store, folder, tmp_path):
    c = store("c")
    c.backup(tmp_path / "backup")
    for place in (folder, tmp_path, tmp_path / "backup", tmp_path / "c" / "inside"):
        with pytest.raises(ForeignDirectory):
            c.sync.init(place)
    with pytest.raises(TargetUnavailable, match="no sync group"):
        c.sync.join(tmp_path / "typo")
    assert not (tmp_path / "typo").exists() and not c.sync.status()


def test_an_absent_target_or_another_groups_folder_loses_nothing(pair, store, folder, tmp_path):
    a, b = pair
    folder.rename(tmp_path / "away")
    a.memory.store("Bob plays the oboe")
    with pytest.raises(TargetUnavailable):
        a.sync.run()
    assert not folder.exists() and "no sync group" in a.sync.status()[0].error
    store().sync.init(folder)
    before = listing(folder)
    with pytest.raises(ConfigurationError, match="another sync group"):
        a.sync.run()
    assert listing(folder) == before
    for db in pair:
        db.sync.join(tmp_path / "away")
    assert len(settle(a, b)) == 2 and a.sync.status()[0].error is None


def test_a_newer_format_is_refused(pair, folder):
    file = send(pair[0], folder, "Bob plays the oboe")
    file.write_bytes(bytes([segments.FORMAT + 1]) + file.read_bytes()[1:])
    with pytest.raises(ConfigurationError, match="syncs in format"):
        pair[1].sync.run()
    group = folder / "group" / "group"
    group.write_text(json.dumps(json.loads(group.read_text()) | {"format": 2}))
    with pytest.raises(ConfigurationError, match="newer version"):
        pair[0].sync.run()


def test_a_full_target_loses_nothing(pair):
    pair[0].memory.store("Bob plays the oboe")
    with patch("os.link", side_effect=OSError(errno.ENOSPC, "No space left")), pytest.raises(DiskFull):
        pair[0].sync.run()
    assert len(settle(*pair)) == 2


@pytest.mark.parametrize("is_half", [False, True])
def test_a_missing_or_half_arrived_file_means_wait(pair, folder, is_half):
    a, b = pair
    first, _ = send(a, folder, "Bob plays the oboe"), send(a, folder, "Cy keeps bees")
    whole = first.read_bytes()
    first.write_bytes(whole[: len(whole) // 2]) if is_half else first.unlink()
    assert b.sync.run() == Round(waiting=1 + is_half) and texts(b) == ["Ada lives in Lisbon"]
    first.write_bytes(whole)
    assert b.sync.run().waiting == 0 and len(texts(b)) == 3


def test_lost_files_delete_nothing_and_are_replaced(pair, store, folder):
    shutil.rmtree(folder / "segments")
    pair[1].sync.run()
    (c := store()).sync.join(folder)
    assert settle(*pair, c) == ["Ada lives in Lisbon"]


def test_repair_finds_damage_that_a_listing_does_not_show(pair, folder):
    a, b = pair
    damaged, read = send(a, folder, "Bob plays the oboe"), Folder.read
    with patch.object(Folder, "read", lambda self, name: b"rot" if damaged.name in name else read(self, name)):
        a.sync.run()
        assert damaged.exists()
        a.sync.repair()
    assert not damaged.exists() and len(settle(a, b)) == 2


def test_a_base_replaces_many_segments(pair, folder, monkeypatch):
    monkeypatch.setattr(syncer, "FILES_MAX", 4)
    for number in range(7):
        pair[0].memory.store(f"Fact number {number}")
        pair[0].sync.run()
    assert len(listing(folder / "segments")) <= 4 and len(settle(*pair)) == 8


@pytest.mark.parametrize("step", ["read", "commit", "write", "rename", "delete", "note"])
def test_a_kill_at_any_step_changes_nothing_or_all(pair, store, folder, step):
    a, b = pair
    secret = a.memory.store(SECRET).id
    settle(a, b)
    send(b, folder, "Bob plays the oboe")
    a.memory.erase([secret])
    a.memory.store("Cy keeps bees")
    a.backend.local().storage.purger.run()
    exchange = replica.exchange

    def die_uncommitted(*arguments, **options):
        exchange(*arguments, **options)
        raise Killed

    def die_leaving_temporary(self, temporary, path):
        shutil.copy(temporary, Path(temporary).with_name(f".{'0' * 32}.tmp"))
        raise Killed

    kill = Mock(side_effect=Killed)
    where = {
        "read": (Files, "read", kill),
        "commit": (replica, "exchange", die_uncommitted),
        "write": (Files, "write", kill),
        "rename": (Folder, "_link", die_leaving_temporary),
        "delete": (Files, "delete", kill),
        "note": (syncer.Syncer, "_keep", kill),
    }
    with patch.object(*where[step]), pytest.raises(Killed):
        a.sync.run()
    a.close()
    a = store("a")
    assert ("Bob plays the oboe" in texts(a)) == (step not in ("read", "commit"))
    assert settle(a, b) == ["Ada lives in Lisbon", "Bob plays the oboe", "Cy keeps bees"]
    assert not holds(folder, "quokka") and not list(folder.rglob("*.tmp"))


@pytest.mark.parametrize("how", ["copied", "restored", "rolled back"])
def test_a_copied_or_restored_directory_loses_nothing(pair, store, folder, tmp_path, monkeypatch, how):
    a, b = pair
    if how == "rolled back":  # as by a snapshot of the file system, which the anchor does not show
        monkeypatch.setattr(syncer.Syncer, "_anchor", lambda _: "same")
        a.sync.run()
    a.backup(tmp_path / "backup")
    a.close()
    if how == "restored":
        memoradb.Backup(tmp_path / "backup").restore(tmp_path / "twin")
    else:
        shutil.copytree(tmp_path / "a", tmp_path / "twin")
    a, twin = store("a"), store("twin")
    first = send(a, folder, "Bob plays the oboe")
    if how != "rolled back":
        first.rename(tmp_path / "late")
    twin.memory.store("Cy keeps bees")
    twin.sync.run()
    if how != "rolled back":
        assert not first.exists()
        (tmp_path / "late").rename(first)
    assert len(settle(a, twin, b)) == 3


@pytest.mark.parametrize(("first_to_look", "is_encrypted"), [(0, False), (1, True), (2, False)])
def test_a_conflicted_copy_is_merged(store, folder, key, tmp_path, monkeypatch, first_to_look, is_encrypted):
    monkeypatch.setattr(syncer.Syncer, "_anchor", lambda _: "a cloned machine")
    a, b, key = store("a"), store(), key if is_encrypted else None
    a.sync.init(folder, key_file=key)
    b.sync.join(folder, key_file=key)
    a.close()
    shutil.copytree(tmp_path / "a", tmp_path / "twin")
    first = send(twin := store("twin"), folder, "Bob plays the oboe").rename(tmp_path / "late")
    second = send(a := store("a"), folder, "Cy keeps bees")
    copy = first.rename(second.with_stem(f"{second.stem} (conflicted copy 2026-01-02)"))
    (a, b, twin)[first_to_look].sync.run()
    assert settle(b, a, twin) == ["Bob plays the oboe", "Cy keeps bees"] and not copy.exists()


def test_erased_text_leaves_the_target_and_the_erasure_waits_for_that(pair, folder):
    a, b = pair
    file = send(a, folder, SECRET)
    b.sync.run()
    shutil.copy(file, file.with_stem(f"{file.stem}.sync-conflict-20260102-030405-ABCDEFG"))
    assert holds(folder, "quokka")
    a.memory.erase(text="quokka")
    assert f"sync target {folder}" in " ".join(a.execute("CALL db.erasures() YIELD waiting_for").value())
    a.sync.run()
    assert not holds(folder, "quokka")
    a.execute("CALL db.awaitErasures(60)")
    b.sync.run()
    b.execute("CALL db.awaitErasures(60)")
    assert settle(a, b) == ["Ada lives in Lisbon"] and not holds(folder, "quokka")


def test_a_round_asks_before_it_deletes_most_memories(store, folder, tmp_path):
    a, b = store(), store("b")
    a.memory.store_all([{"content": f"Fact number {number}"} for number in range(30)])
    a.sync.init(folder)
    b.sync.join(folder)
    a.execute("MATCH (m:Memory) DETACH DELETE m")
    a.sync.run(allow_deleting=True)
    assert "--allow-deleting" in command("sync", "--data", tmp_path / "b").output
    for answer, left in (("n", 30), ("y", 0)):
        with patch("memoradb.cli.sync.sys"):  # a terminal
            assert "Delete them here too?" in command("sync", "--data", tmp_path / "b", stdin=answer).output
        assert len(texts(b)) == left


def test_a_joiner_shares_only_the_spaces_of_the_group(store, folder):
    a, b = store(), store()
    a.sync.init(folder, spaces=["team"])
    b.memory.store(SECRET)
    b.memory.store("We deploy on Tuesdays", space="team")
    with pytest.raises(ConfigurationError, match="team"):
        b.sync.join(folder, spaces=["other"])
    b.sync.join(folder)
    a.sync.run()
    assert texts(a) == ["We deploy on Tuesdays"] and not holds(folder, "quokka")


def test_a_store_that_only_receives_never_writes(pair, store, folder):
    (c := store()).memory.store(SECRET)
    before = listing(folder)
    c.sync.join(folder, receive_only=True)
    c.sync.repair()
    assert listing(folder) == before and len(texts(c)) == 2


def test_a_transaction_and_a_cluster_member_are_refused(pair, store, tmp_path):
    with pair[0].begin() as transaction, pytest.raises(ArgumentError, match="transaction"):
        transaction.execute("CALL sync.run()")
    with patch.object(syncer, "read_seat"), pytest.raises(ConfigurationError, match="cluster"):
        store("member").sync.init(tmp_path / "other")


@pytest.mark.usefixtures("manual_jobs")
def test_the_holder_runs_rounds_by_itself(pair, store, monkeypatch):
    a, b = pair
    a.close()
    monkeypatch.delenv("MEMORADB_SYNC")
    b.memory.store("Bob plays the oboe")
    b.sync.run()
    a = store("a", clock=(clock := ManualClock(time.time_ns())))
    a.memory.store("Cy keeps bees")
    a.storage.supervisor.run_due()
    assert b.sync.run().received == 0
    clock.advance(int(background.PAUSE_SECONDS * 1e9))
    a.storage.supervisor.run_due()
    b.sync.run()
    assert len(texts(a)) == len(texts(b)) == 3
    a.memory.erase(text="bees")
    a.storage.supervisor.run_due()  # the end of the purge starts a round
    a.execute("CALL db.awaitErasures(0)")


@pytest.mark.parametrize(("place", "step"), [(Files, "list"), (replica, "exchange")])
def test_a_hook_is_answered_while_a_round_waits_for_its_target_or_holds_the_writer_lock(
    pair, tmp_path, monkeypatch, place, step
):
    event = {"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Where does Ada live?"}
    real, replies = getattr(place, step), []

    def ask_first(*arguments, **options):
        replies.append(command("memory", "hook", "--data", str(tmp_path / "a"), stdin=json.dumps(event)).output)
        return real(*arguments, **options)

    monkeypatch.setattr(hook, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(place, step, ask_first)
    pair[0].sync.run()
    assert "Lisbon" in replies[0]


def test_closing_sends_what_was_written_last(pair, store, monkeypatch):
    a, b = pair
    a.close()
    monkeypatch.delenv("MEMORADB_SYNC")
    monkeypatch.setattr(background, "PAUSE_SECONDS", 600)
    monkeypatch.setattr(background, "CLOSING_SECONDS", 600)
    with store("a") as a:
        a.memory.store("Cy keeps bees")
    assert b.sync.run().received == 1


def test_the_commands_work_on_a_store_that_is_held(store, folder, tmp_path):
    store("a").memory.store("Ada lives in Lisbon")
    a, b = ("--data", tmp_path / "a"), ("--data", tmp_path / "b")
    assert "memoradb sync join" in command("sync", "init", folder, "--name", "laptop", *a).output
    assert json.loads(command("sync", "join", folder, "--json", *b).stdout)["received"]
    assert "0 sent, 0 received" in command("sync", *b).output
    assert command("sync", "repair", *a).exit_code == 0
    assert "laptop: last heard" in command("sync", "status", *b).output
    assert command("sync", "leave", folder, *b).exit_code == 0
    assert "syncs with nothing" in command("sync", "status", *b).output
    assert texts(store("b")) == ["Ada lives in Lisbon"]


def test_an_object_store_is_a_target(store, key):
    pytest.importorskip("moto")
    pytest.importorskip("obstore")
    with moto() as port, patch.dict("os.environ", environment(port), clear=True):
        a, b = store(), store()
        a.memory.store("Ada lives in Lisbon")
        a.sync.init("s3://bucket/memory", key_file=key)
        b.sync.join("s3://bucket/memory", key_file=key)
        b.memory.store("Bob plays the oboe")
        assert len(settle(a, b)) == 2


def test_the_stored_sample_can_be_joined(store, tmp_path):
    stored = Path(__file__).parents[1] / "storage" / "stored"
    with tarfile.open(stored / "sync-encrypted.tar.gz") as packed:
        packed.extractall(tmp_path)
    (db := store()).sync.join(tmp_path / "target", key_file=tmp_path / "key")
    found = db.execute("MATCH (m:Memory) RETURN m.content AS content, m.status AS status ORDER BY content").to_dicts()
    assert found == list(map(json.loads, (stored / "sync-encrypted.jsonl").read_text("utf-8").splitlines()))


def test_a_round_sends_a_commit_that_is_not_durable_yet_when_it_begins(pair):
    a, b = pair
    # Like a writer on another thread that still waits for the disk.
    with patch.object(a.storage.pipeline, "await_commit"):
        a.memory.store("Cy keeps bees")
    assert a.storage.position < a.storage.store.position
    assert a.sync.run().sent and "Cy keeps bees" in settle(a, b)
