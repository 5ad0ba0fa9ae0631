"""Backups follow erasures."""

import shutil
from contextlib import suppress
from functools import partial
from itertools import count

import pytest

import memoradb
from memoradb.backup.folder import Folder
from memoradb.backup.follower import Follower
from memoradb.backup.sender import back_up
from memoradb.backup.verify import verify
from memoradb.core.errors import BackupError, MemoraDBError, StorageError, TargetUnavailable
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.backup_targets import known_targets
from memoradb.storage.erasure import register
from memoradb.storage.log import rewrite
from tests.backup.drives import unplug_during
from tests.backup.erased import ERASE, MARKER, TRIGRAM, holds, waiting
from tests.backup.sites import Site, Store
from tests.traces import traces


@pytest.fixture(autouse=True)
def _small(monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4_096)


def with_secret(commits=12, **options):
    site = Site(**options).write(2, checkpoints=True)
    site.queries.execute("CREATE (:Secret {text: $text})", {"text": MARKER})
    site.write(commits, checkpoints=bool(commits)).back_up()
    assert holds(site.store)
    return site


def purge(site):
    site.queries.execute(ERASE)
    site.engine.purger.run()


def pending(site):
    return register.pending(register.backups(known_targets(site.vfs, "/d")), 1)


def check_followed(site, root):
    assert not holds(site.store)
    assert not pending(site)
    assert verify(site.store).ok
    with site.store.restored(root) as engine:
        assert engine.store.state_hash() == site.engine.store.state_hash()


@pytest.mark.parametrize("history", ["all", "12KB"])
@pytest.mark.parametrize("commits", [0, 12])
def test_the_next_backup_follows_whether_or_not_it_ends_in_a_rewritten_segment(tmp_path, commits, history):
    site = with_secret(commits, history=history)
    purge(site)
    assert pending(site) == ["backup the store: no backup has run since the purge"]
    site.back_up()
    check_followed(site, tmp_path)
    [(first, last)] = site.store.ranges
    for position in range(max(first, 1), last, 3):
        with site.store.restored(tmp_path, to=position) as engine:
            assert engine.position == position
    assert not traces(tmp_path, [MARKER])
    assert site.write().back_up().sent_bytes < 2_000


def test_a_backup_keeps_no_trigram_of_an_erased_text(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.storage.index.text_index.SEGMENT_LETTERS_MIN", 8)
    site = Site().write(2)
    site.queries.execute("CREATE TEXT INDEX FOR (n:Note) ON (n.text)")
    site.queries.execute("CREATE (:Note:Secret {text: $text}), (:Note {text: 'another text'})", {"text": MARKER})
    site.write(3, checkpoints=True).back_up()
    assert holds(site.store, TRIGRAM)
    purge(site)
    site.back_up()
    assert not holds(site.store, TRIGRAM)
    check_followed(site, tmp_path)


def test_a_backup_before_the_purge_or_within_it_restores_and_stays_pending(tmp_path, monkeypatch):
    site, original, steps = with_secret(0).write(12), rewrite.rewrite_segment, count()

    def check_pending():
        site.back_up()
        assert pending(site)
        assert verify(site.store).ok
        with site.store.restored(tmp_path) as engine:
            assert engine.store.state_hash() == site.engine.store.state_hash()

    def rewrite_and_back_up(*arguments):
        changed = original(*arguments)
        if arguments[0] is site.vfs:  # restored copies purge too
            next(steps)
            check_pending()
        return changed

    monkeypatch.setattr(rewrite, "rewrite_segment", rewrite_and_back_up)
    site.queries.execute(ERASE)
    check_pending()
    site.engine.purger.run()
    assert next(steps) > 1
    site.back_up()
    check_followed(site, tmp_path)


def test_a_backup_that_a_purge_and_another_backup_overtake_leaves_nothing(tmp_path):
    site = with_secret()
    site.queries.execute("MATCH (s:Secret) SET s.more = $text", {"text": MARKER})

    def before(method, _):
        if method == "write" and not site.engine.purger.purged:
            purge(site)
            site.back_up()

    site.back_up(Store(site.store.objects, before), gentle=True)
    check_followed(site, tmp_path)


def test_an_interrupted_backup_counts_only_when_it_is_repeated(tmp_path):
    def fail():
        raise TargetUnavailable("away")

    for step in count(0, 4):
        site = with_secret(2)
        purge(site)
        failing = site.store.at_step(step, fail)
        with suppress(TargetUnavailable):
            site.back_up(failing, gentle=True)
        assert pending(site) or not holds(site.store)
        site.back_up()
        check_followed(site, tmp_path)
        if not failing.fired:
            break


@pytest.mark.parametrize("refuses_silently", [False, True])
def test_a_target_that_is_locked_against_deletion_stays_pending_and_takes_new_commits(tmp_path, refuses_silently):
    def delete(names):
        if not refuses_silently:
            raise StorageError("It may not be deleted.")

    site = with_secret()
    follower = Follower(
        "/d", lambda: site.store, lambda: site.engine.position, location="the store", vfs=site.vfs, clock=site.clock
    )
    site.queries.execute(ERASE)
    follower.step()
    site.engine.purger.run()
    site.store.delete = delete
    follower.step()  # although nothing was committed
    site.write()
    follower.step()
    assert "be deleted" in pending(site)[0]
    assert site.store.ranges == [(0, site.engine.position)]
    del site.store.delete
    follower.step()
    check_followed(site, tmp_path)


def test_a_purge_does_not_let_a_diverged_copy_replace_the_backup(tmp_path):
    site = with_secret()
    with site.store.restored(tmp_path) as engine:
        QueryEngine(engine).execute("CREATE (:Other)")
        back_up(engine.path, site.store)
    before = dict(site.store.objects)
    purge(site)
    with pytest.raises(BackupError, match="changes that this database lacks"):
        site.write(3).back_up()
    assert site.store.objects == before


@pytest.mark.parametrize("is_mount_point", [False, True])
def test_a_drive_that_is_unplugged_during_a_backup_keeps_the_erasure_pending(tmp_path, is_mount_point):
    for step in count():
        site, vault = Site(), tmp_path / str(step)
        site.queries.execute("CREATE (:Secret {text: $text})", {"text": MARKER})
        site.back_up(Folder(str(vault)))
        assert traces(vault, [MARKER])
        purge(site)
        target = Folder(str(vault))
        assert target.list("manifests")  # a folder that is absent from the start gets a new backup
        was_unplugged = unplug_during(partial(site.back_up, target), vault, step, is_mount_point)
        assert pending(site) or not traces(vault, [MARKER])
        site.back_up(target)
        assert not pending(site) and not traces(vault, [MARKER])
        if not was_unplugged:
            break
    assert step > 5


def test_folders_are_awaited_across_restarts_until_they_follow_or_are_forgotten(tmp_path):
    data, vault, gone = (tmp_path / name for name in ("data", "vault", "gone"))
    with memoradb.open(data) as db:
        db.execute("CREATE (:Secret {text: $text})", {"text": MARKER})
        db.backup(vault)
        db.backup(gone)
        (killed := vault / "objects" / f".{'0' * 32}.tmp").write_text(MARKER)
        db.execute(ERASE)
    with memoradb.open(data) as db:
        assert len(waiting(db)) == 2
        vault.rename(tmp_path / "detached")
        db.backup(vault)  # as on a second disk at the same path
        shutil.rmtree(gone)
        gone.touch()
        with pytest.raises(MemoraDBError):
            db.backup(gone)
        assert waiting(db) == [
            f"backup {gone}: {gone} is a file, and a backup is a folder.",
            f"backup {vault}: an earlier backup at this place is away",
        ]
        memoradb.Backup(tmp_path / "detached").restore(tmp_path / "restored")
        shutil.rmtree(vault)
        (tmp_path / "detached").rename(vault)
        db.backup(vault)
        assert not killed.exists()
        db.execute("CALL backup.forget($target)", {"target": str(gone)})
        assert waiting(db) == []
        with pytest.raises(BackupError, match="knows no backup"):
            memoradb.Backup(gone).forget(data)
        elements = db.execute("CALL db.erasures() YIELD elements RETURN elements").value()
    assert traces(tmp_path / "restored", [MARKER])
    with memoradb.open(tmp_path / "restored") as db:
        db.execute("CALL db.erase($elements)", {"elements": elements})
    assert not traces(tmp_path, [MARKER])
