"""A receipt says `purged` only when no known copy holds the text, apart from those that it lists as given up."""

import shutil
from collections.abc import Callable
from contextlib import contextmanager
from functools import partial
from itertools import permutations
from pathlib import Path
from typing import NamedTuple

import pytest
from msgspec.structs import replace

import memoradb
from memoradb.bucket.bucket import Bucket
from memoradb.cli.memory_erase import _HOW_TO_FOLLOW
from memoradb.cluster.local import LocalCluster, LocalFleet
from memoradb.core.errors import ArgumentError, OutcomeUnknown, TargetUnavailable
from memoradb.memory.sync.segments import decode
from memoradb.storage.disk.backup_targets import KnownTarget, record_target
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.erasure.register import AWAITED, PRECISION_US, Copy, Kind, Register, backups, given_up, pending
from tests.backup.sites import Store
from tests.bucket.buckets import Servers
from tests.cli.command import memoradb as command
from tests.ports import free_port
from tests.server.several_databases import several
from tests.traces import readings
from tests.waiting import eventually

MARKER = "quokka4711"


# --- the register alone


def followed(*targets):
    """Return the erasure that the backup at each place has followed, which no order of the records may change."""
    (found,) = {tuple((copy.name, copy.erasure) for copy in backups(order)) for order in permutations(targets)}
    return dict(found)


def test_a_place_that_several_members_know_is_as_far_as_its_least_advanced_backup():
    records = [KnownTarget("vault", {begun: erasure}) for begun, erasure in ((10, 3), (20, 1), (30, 2))]
    assert followed(*records, KnownTarget("attic", {40: 5})) == {"attic": 5, "vault": 1}
    assert pending(backups(records), 2) == ["backup vault: no backup has run since the purge"]


def test_one_backup_is_as_far_as_any_record_of_it_says_even_after_a_move():
    assert followed(KnownTarget("old", {10: 1}), KnownTarget("new", {10: 3})) == {"new": 3, "old": 3}
    assert followed(KnownTarget("vault", {10: 0}), KnownTarget("other", {20: 3})) == {"other": 3, "vault": 0}


def test_a_backup_that_cannot_be_identified_borrows_no_progress():
    unknown = KnownTarget("a", {0: 0}), KnownTarget("b", {0: 4}), KnownTarget("c")
    assert followed(*unknown) == {"a": 0, "b": 4, "c": 0}


@pytest.mark.parametrize(
    ("purged", "problem", "expected"),
    [
        ({10: 1, 20: 2}, "", Copy(Kind.BACKUP, "vault", 1, 7, "an earlier backup at this place is away")),
        ({10: 1, 20: 2}, "It is full.", Copy(Kind.BACKUP, "vault", 1, 7, "It is full.")),
        ({10: 2, 20: 2}, "", Copy(Kind.BACKUP, "vault", 2, 7)),
        ({}, "", Copy(Kind.BACKUP, "vault", 0, 7)),
    ],
)
def test_disks_that_take_turns_at_one_place_must_all_follow(purged, problem, expected):
    assert backups([KnownTarget("vault", purged, problem, followed_us=7)]) == [expected]


@pytest.mark.parametrize(
    ("copy", "state", "waiting", "abandoned"),
    [
        (Copy(Kind.MEMBER, "2", 1), "pending", ["member 2"], []),
        (Copy(Kind.MEMBER, "2", 2), "ok", [], []),
        (Copy(Kind.MEMBER, "2", 3), "ok", [], []),
        (Copy(Kind.TARGET, "a", 1, problem="It is away."), "stopped", ["sync target a: It is away."], []),
        (Copy(Kind.TARGET, "a", 1, is_upstream=True), "ok", [], ["sync target a"]),
        (Copy(Kind.TARGET, "a", 1, problem="It is away.", is_given_up=True), "given up", [], ["sync target a"]),
        (Copy(Kind.TARGET, "a", 2, is_given_up=True), "given up", [], []),
        (Copy(Kind.TARGET, "a", 3, is_given_up=True), "given up", [], []),
    ],
)
def test_a_copy_that_is_behind_is_either_awaited_or_named_as_given_up(copy, state, waiting, abandoned):
    assert copy.row(2) == {"kind": copy.kind, "name": copy.name, "state": state, "problem": copy.problem or None}
    assert (pending([copy], 2), given_up([copy], 2)) == (waiting, abandoned)


LAPTOP = Copy(Kind.MACHINE, "laptop", 1, followed_us=5 * PRECISION_US)


@pytest.fixture
def disk():
    vfs = MemoryVfs()
    vfs.make_directory("/db/metadata")
    return vfs


@pytest.mark.parametrize(
    ("change", "is_written"),
    [
        ({"followed_us": 6 * PRECISION_US - 1}, False),
        ({"followed_us": 4 * PRECISION_US + 1}, False),
        ({"followed_us": 6 * PRECISION_US}, True),
        ({"followed_us": 7 * PRECISION_US}, True),
        ({"followed_us": 4 * PRECISION_US}, True),
        ({"erasure": 2}, True),
    ],
)
def test_a_record_survives_a_crash_unless_only_its_time_has_moved_a_little(disk, change, is_written):
    register, later = Register(disk, "/db"), replace(LAPTOP, **change)
    register.record(LAPTOP)
    register.record(later)
    assert Register(disk.crash(), "/db").copies() == [later if is_written else LAPTOP]


def test_a_record_that_a_full_disk_refuses_counts_until_one_is_written(disk):
    register = Register(disk, "/db")
    disk.faults.capacity_bytes = 0
    register.record(LAPTOP)
    assert register.copies() == [LAPTOP] == [register.get(Copy(Kind.MACHINE, "laptop"))]
    disk.faults.capacity_bytes = None
    register.give_up("laptop")
    assert register.copies() == Register(disk, "/db").copies() == [replace(LAPTOP, is_given_up=True)]


def test_copies_of_one_name_are_told_apart_by_their_ids_also_in_memory():
    register, twins = Register(MemoryVfs(), None), [replace(LAPTOP, id=id) for id in "ab"]
    for copy in twins:
        register.record(copy)
    assert register.copies() == twins and register.copies([Kind.TARGET]) == []
    assert register.give_up("machine laptop") == register.copies() == [replace(one, is_given_up=True) for one in twins]


def test_a_damaged_record_keeps_receipts_waiting_until_it_is_given_up(disk):
    Register(disk, "/db").record(LAPTOP)
    (path,) = disk.files()
    disk.overwrite(path, b"{")
    register = Register(disk, "/db")
    (copy,) = register.copies()
    assert pending([copy], 1) == [f"machine {copy.name}: its record cannot be read"]
    register.give_up(copy.name)
    assert pending(register.copies(), 1) == []


@pytest.mark.parametrize("kind", Kind)
def test_a_record_overrides_its_source_except_for_a_backup_and_outlives_it_except_for_a_dropped_database(disk, kind):
    register, listed = Register(disk, "/db"), Copy(kind, "a")
    register.record(recorded := replace(listed, is_given_up=True))
    assert register.copies() == [recorded]
    register.sources[kind] = lambda: [listed]
    assert register.copies() == [listed if kind is Kind.BACKUP else recorded]
    register.sources[kind] = list
    assert register.copies() == ([] if kind is Kind.DROPPED else [recorded])


def test_a_backup_is_given_up_only_by_the_member_that_keeps_it(disk):
    register = Register(disk, "/db")
    for place in ("attic", "vault", "well"):
        record_target(disk, "/db", KnownTarget(place, {10: 0}))
    register.give_up("vault")
    assert given_up(register.copies(), 1) == ["backup vault"]
    register.sources[Kind.BACKUP] = lambda: [Copy(Kind.BACKUP, "theirs")]
    with pytest.raises(ArgumentError, match="Another member keeps"):
        register.give_up("theirs")
    with pytest.raises(ArgumentError) as unknown:
        register.give_up("typo")
    assert unknown.value.hint == "It knows: backup theirs, backup vault."


def test_a_salvaged_directory_takes_every_copy_for_one_that_has_followed_nothing(disk):
    register = Register(disk, "/db")
    register.record(LAPTOP)
    record_target(disk, "/db", KnownTarget("vault", {10: 3}))
    disk.make_directory("/new/metadata")
    register.hand_down("/new")
    assert Register(disk, "/new").copies() == [Copy(Kind.BACKUP, "vault", 0), replace(LAPTOP, erasure=0)]


# --- real copies


@pytest.fixture
def db(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    with memoradb.open(tmp_path / "db") as database:
        database.memory.store(f"The safe opens with {MARKER}")
        database.memory.store("Ada keeps bees")
        yield database


def holds(folder):
    for file in filter(lambda path: path.is_file(), folder.rglob("*")):
        if file.suffix == ".parquet":
            texts = [repr(pytest.importorskip("pyarrow.parquet").read_table(file).to_pylist()).encode()]
        elif file.suffix in (".segment", ".base"):
            texts = [repr(decode(file.read_bytes())).encode()]
        else:
            try:
                texts = readings(file.read_bytes())
            except FileNotFoundError:  # a running server has renamed it
                continue
        if any(MARKER.encode() in text for text in texts):
            return True
    return False


class Case(NamedTuple):
    """A copy in ``place`` that has the marker, and that stays behind until ``follow`` is called."""

    db: object
    address: tuple
    place: Path
    follow: Callable


def local(db, place, follow):
    follow()
    return Case(db, ("--data", place.with_name("db")), place, follow)


@contextmanager
def backup(db, place):
    yield local(db, place, lambda: db.execute("CALL backup.create($place)", {"place": str(place)}))


@contextmanager
def target(db, place):
    db.sync.init(place)
    yield local(db, place, db.sync.run)


@contextmanager
def machine(db, place):
    """A laptop that never stores anything itself."""
    db.sync.init(place.with_name("shared"), name="desk")
    with memoradb.open(place) as other:
        other.sync.join(place.with_name("shared"), name="laptop")
        yield local(db, place, lambda: (other.sync.run(), db.sync.run()))


@contextmanager
def tables(db, place):
    pytest.importorskip("pyiceberg")
    yield local(db, place, lambda: db.export_tables(place))


@contextmanager
def member(_, place):
    with LocalCluster(place, port=free_port) as cluster:
        leader, down = cluster.leader(), cluster.followers()[0]
        with memoradb.connect(leader.wire) as db:
            db.memory.store(f"The safe opens with {MARKER}")
            eventually(lambda: holds(down.data))
            eventually(
                lambda: f"member {down.number}: last followed" in command("status", "--data", leader.data).output
            )
            down.kill()
            yield Case(db, ("--data", leader.data), down.data, down.start)


@contextmanager
def cache(_, place):
    place.mkdir()
    with LocalFleet(place, str(place / "store"), size=1, port=free_port) as fleet:
        (dead,) = fleet.servers
        with memoradb.connect(dead.wire) as system:
            system.execute("CREATE DATABASE ada")
        with memoradb.connect(dead.wire, database="ada") as db:
            db.memory.store(f"The safe opens with {MARKER}")
        dead.kill()
        successor = fleet.add()
        fleet.settle()
        url = f"{successor.http}/db/ada"
        with memoradb.connect(url) as db:
            yield Case(db, ("--url", url), dead.data, lambda: (dead.start(), fleet.settle()))


@contextmanager
def dropped(_, place):
    """An earlier database of the same name, in its days of grace."""
    place.mkdir()
    with several(place, "ada") as served, memoradb.connect(url := f"{served.http_url}/db/ada") as db:
        served.server.endpoint.databases.grace.days = 7
        db.memory.store(f"The safe opens with {MARKER}")
        db.execute("CREATE OR REPLACE DATABASE ada")
        db.memory.store(f"The safe opens with {MARKER}")
        (kept,) = place.glob(".grace-*")
        yield Case(db, ("--url", url), kept, lambda: db.execute("DROP DROPPED DATABASE ada"))


def receipt(db):
    return tuple(
        db.execute("CALL db.erasures() YIELD state, waiting_for, given_up RETURN state, waiting_for, given_up").rows[0]
    )


def erase(db):
    db.memory.erase(text=MARKER)
    db.backend.local().storage.purger.run()


def sync(*stores):
    for store in stores:
        store.sync.run()


@pytest.mark.parametrize("kind", Kind)
def test_erase_status_and_the_receipt_name_each_kind_of_copy_until_it_is_clean(db, tmp_path, kind):
    """A new kind fails here until it has a function of its name."""
    with globals()[kind.name.lower()](db, tmp_path / "copy") as (db, address, place, follow):
        is_awaited = kind in AWAITED or kind is Kind.MACHINE  # whose target is awaited
        erased = command("memory", "erase", *address, "--text", MARKER, "--yes", "--wait", "0" if is_awaited else "30")
        assert erased.exit_code == (3 if is_awaited else 0)
        if kind is Kind.MACHINE:
            db.sync.run()
        eventually(lambda: len(receipt(db)[1]) == 1)
        state, (waiting,), _ = receipt(db)
        assert holds(place) and state == "pending" and waiting.startswith(kind)
        title = waiting.partition(": ")[0]
        assert title in erased.output.partition("Still pending: ")[2]
        assert _HOW_TO_FOLLOW[kind].format(store=f" --data {Path(address[-1]).as_posix()}") in erased.output
        assert f"{title}: may hold erased data" in command("status", *address).output
        gave_up = command("status", *address, "--give-up", title)
        if kind is Kind.MEMBER:
            assert "cannot be given up" in str(gave_up.exception)
        else:
            assert f"{title}: given up; last followed" in gave_up.output
            assert receipt(db) == ("purged", [], [title])
        follow()
        eventually(lambda: receipt(db) == ("purged", [], []))
        assert not holds(tmp_path / "copy")  # with all other servers, and a fleet's store


def test_erase_names_what_was_given_up(db, tmp_path):
    with backup(db, tmp_path / "copy") as case:
        command("status", *case.address, "--give-up", case.place)
        erased = command("memory", "erase", *case.address, "--text", MARKER, "--yes")
    assert erased.exit_code == 0
    assert f"The files are purged.\nGiven up, and may still hold it: backup {case.place}.\n" in erased.output


def test_a_kept_folder_counts_in_a_new_store_until_it_is_deleted(tmp_path):
    with Servers(tmp_path) as servers:
        lost = servers.open("ada-1", create=True)
        lost.execute("CREATE (:N {text: $text})", {"text": MARKER})
        servers.objects.clear()
        with pytest.raises(OutcomeUnknown):
            lost.execute("CREATE (:N)")
        lost.close()
        (kept,) = tmp_path.glob("0/kept-*")
        servers.objects = {"names/system": b""}
        restart = partial(Bucket, Store(servers.objects), str(kept.parent))
        restart()
        register = servers.open("ada-1", create=True).engine.purger.register
        (copy,) = register.copies([Kind.CACHE])
        assert holds(kept) and pending([copy], 1) and copy.name.endswith(kept.name)
        register.give_up(copy.name)
        restart()
        assert given_up(register.copies(), 1) == [copy.title]
        shutil.rmtree(kept)
        restart()
        assert not register.copies([Kind.CACHE])


def test_giving_up_a_machine_travels_but_leaving_gives_up_none_for_the_others(db, tmp_path):
    shared = tmp_path / "shared"
    db.sync.init(shared, name="desk")
    with memoradb.open(tmp_path / "laptop") as laptop, memoradb.open(tmp_path / "lost") as lost:
        laptop.sync.join(shared, name="laptop")
        lost.sync.join(shared, name="lost")
        erase(db)
        sync(db, laptop)
        laptop.sync.leave(shared)
        laptop.sync.join(shared, name="laptop")
        sync(laptop, db)
        assert receipt(db) == ("pending", ["machine lost: it has not confirmed the erasure"], [])
        laptop.execute("CALL db.giveUpCopy('lost')")
        sync(laptop, db, laptop)
        assert receipt(db) == receipt(laptop) == ("purged", [], ["machine lost"])
        sync(lost, laptop, db)
        for store in (db, laptop):
            assert set(store.execute("CALL db.copies()").column("state")) == {"ok"}


@pytest.mark.parametrize("place", ["laptop", "elsewhere"])
def test_a_restored_store_gives_up_its_former_self_only_in_its_place(db, tmp_path, place):
    db.sync.init(tmp_path / "shared", name="desk")
    with memoradb.open(tmp_path / "laptop") as laptop:
        laptop.sync.join(tmp_path / "shared", name="laptop")
        memoradb.Backup(tmp_path / "vault").update(tmp_path / "laptop")
        laptop.memory.store("Bo rows")
        sync(laptop, db)
    (tmp_path / "laptop").rename(tmp_path / "aside")
    memoradb.Backup(tmp_path / "vault").restore(tmp_path / place)
    erase(db)
    with memoradb.open(tmp_path / place) as restored:
        sync(db, restored, db)
    assert len(db.sync.status()[0].machines) == 2
    if place == "laptop":
        assert receipt(db) == ("purged", [], ["machine laptop"])
    else:
        assert receipt(db) == ("pending", ["machine laptop: it has not confirmed the erasure"], [])


def test_stopped_sync_is_told_until_it_goes_on(db, tmp_path):
    from memoradb.cli.doctor import _stopped_sync

    db.sync.init(tmp_path / "shared")
    (tmp_path / "shared").rename(tmp_path / "away")
    with pytest.raises(TargetUnavailable):
        db.sync.run()
    assert "stopped; last followed" in command("status", "--data", tmp_path / "db").output
    assert "Sync has stopped" in _stopped_sync(str(tmp_path / "db"))
    (tmp_path / "away").rename(tmp_path / "shared")
    db.sync.run()
    assert db.execute("CALL db.copies() YIELD state").rows[0][0] == "ok"
    with pytest.raises(ArgumentError, match="knows no copy"):
        db.execute("CALL db.giveUpCopy('nobody')")


def test_a_machine_that_joins_again_is_awaited_once_and_confirms_no_undecided_erasure(db, tmp_path):
    for number in range(30):
        db.memory.store(f"Locker {number} opens with {MARKER}-{number}")
    db.sync.init(tmp_path / "shared")
    with memoradb.open(tmp_path / "other") as other:
        other.sync.join(tmp_path / "shared")
        other.sync.leave(tmp_path / "shared")
        other.sync.join(tmp_path / "shared")
        db.memory.erase(text=MARKER)
        db.backend.local().storage.purger.run()
        for store in (db, other, db):
            store.sync.run()
        assert len(receipt(db)[1]) == 1 and holds(tmp_path / "other")
        other.sync.run(allow_deleting=True)
        db.sync.run()
        assert receipt(db) == ("purged", [], []) and not holds(tmp_path / "other")


def states(db):
    return db.execute("CALL db.erasures()").column("state")


@pytest.mark.parametrize("keeps", ["all", "one"])
def test_a_receipt_is_pending_while_a_machine_has_kept_what_it_erased(db, tmp_path, keeps):
    db.memory.store_all([{"content": f"Locker {n} opens with {MARKER}", "session": "s"} for n in range(12)])
    db.sync.init(tmp_path / "shared", name="desk")
    with memoradb.open(tmp_path / "laptop") as laptop, memoradb.open(tmp_path / "third") as third:

        def settle(**options):
            for store in (db, laptop, third) * 3:
                store.backend.local().storage.purger.run()
                store.sync.run(**options)

        laptop.sync.join(tmp_path / "shared", name="laptop")
        third.sync.join(tmp_path / "shared", name="third")
        db.memory.erase(text="bees")
        settle()
        erase(db)
        settle()
        shown = laptop.memory.review().cases[0].memories[0].id
        laptop.memory.decide([shown], "keep") if keeps == "all" else laptop.memory.revive(shown)
        settle()
        settle(allow_deleting=True)
        db.memory.erase(db.memory.store("Bo rows").id)
        settle()
        db.execute("CALL db.giveUpCopy('laptop')")
        assert holds(tmp_path / "db") and states(db) == ["purged", "pending", "purged"]
        assert states(third) == ["purged", "pending"]  # it never had the last memory
        assert "machine laptop: it has kept" in db.execute("CALL db.erasures()").column("waiting_for")[1][0]
        erase(db)
        for store in (db, laptop, db):
            store.sync.run(allow_deleting=True)
        assert holds(tmp_path / "third") and states(db)[1] == "pending"
        settle(allow_deleting=True)
        assert {*states(db), *states(laptop), *states(third)} == {"purged"} and not holds(tmp_path)


@pytest.mark.parametrize("is_given_up_first", [True, False])
def test_giving_up_a_lost_keeper_ends_the_waiting_once_its_memories_are_erased_again(db, tmp_path, is_given_up_first):
    db.memory.store_all([{"content": f"Locker {n} opens with {MARKER}"} for n in range(12)])
    db.sync.init(tmp_path / "shared", name="desk")
    with memoradb.open(tmp_path / "third") as third:

        def settle(*others, **options):
            for store in (db, *others, third) * 3:
                store.backend.local().storage.purger.run()
                store.sync.run(**options)

        third.sync.join(tmp_path / "shared", name="third")
        with memoradb.open(tmp_path / "lost") as lost:
            lost.sync.join(tmp_path / "shared", name="lost")
            erase(db)
            settle(lost)
            lost.memory.decide([lost.memory.review().cases[0].memories[0].id], "keep")
            lost.memory.store("Cy plays chess")
            settle(lost)
        settle(allow_deleting=True)
        if is_given_up_first:
            db.execute("CALL db.giveUpCopy('lost')")
        db.memory.erase(text="Locker 3")
        db.execute("MATCH (m:Memory) WHERE m.content STARTS WITH 'Locker 4' DETACH DELETE m")
        settle(allow_deleting=True)
        assert states(db)[0] == states(third)[0] == "pending"
        erase(db)
        settle(allow_deleting=True)
        if not is_given_up_first:
            assert states(db)[0] == "pending"
            db.execute("CALL db.giveUpCopy('lost')")
            settle()
        assert {*states(db), *states(third)} == {"purged"} and receipt(db) == ("purged", [], ["machine lost"])
        assert not any(holds(tmp_path / name) for name in ("db", "third", "shared"))
        assert db.memory.recall("Who plays chess?")


@pytest.mark.parametrize("way", ["restore", "restore with a key", "salvage"])
def test_a_restored_or_salvaged_store_waits_for_the_backup(db, tmp_path, way):
    vault = memoradb.Backup(tmp_path / "vault", key="a key" if "key" in way else None)
    db.memory.erase(text="bees")
    db.execute("CALL db.awaitErasures(60)")
    db.backup(vault)
    db.close()
    if way == "salvage":
        assert command("check", "--data", tmp_path / "db", "--salvage", tmp_path / "new").exit_code == 0
    else:
        vault.restore(tmp_path / "new")
    with memoradb.open(tmp_path / "new") as new:
        erase(new)
        assert states(new) == ["pending" if way == "salvage" else "purged", "pending"]
        assert new.execute("CALL db.erasures()").column("waiting_for")[1][0].startswith(f"backup {vault.location}")
        new.backup(vault)
        assert states(new) == ["purged", "purged"] and not holds(tmp_path / "vault")


def test_an_earlier_state_does_not_take_the_backups_erasures_for_its_own(db, tmp_path):
    vault, earlier = memoradb.Backup(tmp_path / "vault"), db.storage.position
    db.memory.erase(text="bees")
    db.execute("CALL db.awaitErasures(60)")
    db.backup(vault)
    vault.restore(tmp_path / "new", to=earlier)
    with memoradb.open(tmp_path / "new") as new:
        erase(new)
        assert holds(tmp_path / "vault") and states(new) == ["pending"]


def test_receipts_tell_of_machines_that_only_receive(db, tmp_path):
    shared = tmp_path / "shared"
    db.sync.init(shared, name="desk")
    with memoradb.open(tmp_path / "reader") as reader:
        reader.sync.join(shared, name="reader")
        assert (
            "cannot confirm" in command("sync", "join", shared, "--receive-only", "--data", tmp_path / "reader").output
        )
        assert "only receives" in reader.memory.erase(text=MARKER, dry_run=True).notes[-1]
        erase(reader)
        sync(reader, db)
        assert holds(shared) and receipt(reader) == ("purged", [], [f"sync target {shared}", "machine desk"])
        assert set(reader.execute("CALL db.copies()").column("state")) == {"ok"}
        assert "--receive-only" in db.memory.erase(text=MARKER, dry_run=True).notes[-1]
        erase(db)
        sync(db, reader, db)
        assert receipt(db) == ("pending", ["machine reader: it has not confirmed the erasure"], [])
