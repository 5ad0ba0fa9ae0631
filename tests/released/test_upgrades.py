"""What release 0.3.0 stored is brought up to date once, and that is nobody's edit."""

import json
import os
import shutil
import subprocess
import sys

import pytest

import memoradb
from memoradb.cluster.local import LocalCluster
from memoradb.core.errors import ArgumentError, DiskFull
from memoradb.database import open_here
from memoradb.memory import upgrading
from memoradb.memory.upgrades import running
from memoradb.storage.engine import Engine
from tests.cli.command import memoradb as command
from tests.ports import free_port
from tests.released.running import RELEASE_0_3, release_environment, release_process
from tests.waiting import eventually

DENTIST, VET = "I've got a dentist appointment on March 20", "I've got the vet on April 2"
WRITING = f"""
import json, memoradb
with memoradb.open("store") as db:
    def store(text, **options):
        return db.memory.store(text, at="2024-03-15", **options).id
    ids = dict(
        dentist=store({DENTIST!r}),
        locked=store("I got a seat for March 21"),
        held=store("I got a table for March 22"),
        spaced=store("I got a room for March 23", space="ada"),
        unsure=store("We went to Rome in May"),
        right=store("The fair is on March 24"),
        given=store("I got the keys on March 25"),
        corrected=store("I got a flight on March 26"),
        rent=store("The rent is 900 euros"),
    )
    store("The rent is 1000 euros", supersedes=ids["rent"], valid_from="2999-03-01")
    db.memory.lock([ids["locked"]])
    db.memory.hold([ids["held"]])
    db.execute("MATCH (m:Memory {{id: $id}}) SET m.refers_to = ['2020-01-01']", dict(id=ids["given"]))
    db.memory.update(ids["corrected"], "I got a train on March 26", mode="correct")
    db.export_jsonl("graph.jsonl")
    print(json.dumps([ids, db.memory.history(ids["corrected"]).revisions[0].transaction]))
"""
UPGRADED = {
    "dentist": ["2024-03-20"],
    "locked": ["2024-03-21"],
    "held": ["2024-03-22"],
    "spaced": ["2024-03-23"],
    "unsure": [],
    "right": ["2024-03-24"],
    "given": ["2020-01-01"],
    "corrected": ["2024-03-26"],
    "rent": [],
}
VERSIONS = "MATCH (m:Memory) RETURN m.id, m.version ORDER BY m.id"


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    folder = tmp_path_factory.mktemp("written")
    options = {"env": release_environment(RELEASE_0_3), "cwd": folder, "capture_output": True, "check": True}
    ids, transaction = json.loads(subprocess.run([sys.executable, "-c", WRITING], **options).stdout)
    subprocess.run([sys.executable, "-m", "memoradb", "memory", "export", "export.jsonl", "--data", "store"], **options)
    return folder, ids, transaction


@pytest.fixture
def store(written, tmp_path):
    return str(shutil.copytree(written[0] / "store", tmp_path / "store"))


@pytest.fixture
def ids(written):
    return written[1]


def check_upgraded(db, ids):
    assert {name: db.memory.get(id).refers_to for name, id in ids.items()} == UPGRADED
    assert db.memory.get(ids["rent"]).status == "active"


def finish_upgrades(db):
    job = db.backend.local().memory_layer().service(running.Upgrader).job
    while job.due_ns is not None:
        job.wake()
        job.run_if_due()


def test_opening_upgrades_once(store, ids):
    with memoradb.open(store) as db:
        check_upgraded(db, ids)
        position = db.storage.position
    with memoradb.open(store) as db:
        assert db.storage.position == position


def test_an_upgrade_is_nobodys_edit(store, ids):
    def seen(db):
        histories = [db.memory.history(id).revisions for id in ids.values()]
        changes = [entry.change.transaction for entry in db.memory.activity().entries]
        cases = [(case.kind, [memory.id for memory in case.memories]) for case in db.memory.review().cases]
        # The rent is in use again, so it is as new to the review as it was before it ended.
        return db.execute(VERSIONS).rows, histories, changes, [case for case in cases if case != ("new", [ids["rent"]])]

    with open_here(store, opener=Engine.open_read_only) as db:
        assert db.memory.get(ids["dentist"]).refers_to == ["2023-03-20"]
        before = seen(db)
    with memoradb.open(store) as db:
        assert seen(db) == before
        last = db.execute(
            "MATCH (m {id: $id}) CALL db.history(m) YIELD transaction RETURN max(transaction)",
            {"id": ids["dentist"]},
        )
        with pytest.raises(ArgumentError, match="changed no memory"):
            db.memory.undo(last.value())


def test_what_was_done_before_can_be_undone_and_gets_todays_days(store, ids):
    with memoradb.open(store) as db:
        for name in ("corrected", "dentist"):
            db.memory.undo(db.memory.history(ids[name]).revisions[0].transaction)
        restored = db.memory.get(ids["corrected"])
        assert (restored.content, restored.refers_to) == ("I got a flight on March 26", ["2024-03-26"])
        assert db.memory.get(ids["dentist"]).status == "retracted"


def test_a_past_state_gives_every_memory_as_it_was(written, store, ids):
    with memoradb.open(store) as db:
        past = db.execute(f"AS OF TRANSACTION {written[2]} MATCH (m:Memory) RETURN m.id, m.refers_to").rows
        assert len(past) == len(ids) + 1 and dict(map(tuple, past))[ids["dentist"]] == ["2023-03-20"]


@pytest.mark.usefixtures("manual_jobs")
def test_a_large_store_is_upgraded_in_the_background(store, ids, monkeypatch):
    monkeypatch.setattr(running, "BATCH", 2)
    with memoradb.open(store) as db:
        finish_upgrades(db)
        check_upgraded(db, ids)
        assert not upgrading.missing(db.storage)


@pytest.mark.usefixtures("manual_jobs")
def test_an_interrupted_upgrade_goes_on_where_it_was(store, ids, monkeypatch):
    monkeypatch.setattr(running, "BATCH", 4)
    for _ in range(2):
        with memoradb.open(store) as db:  # it ends before the job has taken a step
            assert upgrading.missing(db.storage) and db.memory.get(ids["dentist"]).refers_to == ["2023-03-20"]
    with memoradb.open(store) as db:  # the third batch of the ten memories
        check_upgraded(db, ids)
        assert not upgrading.missing(db.storage)


@pytest.mark.usefixtures("manual_jobs")
def test_a_store_opens_although_its_upgrade_fails_and_tries_again(store, ids, monkeypatch):
    upgrade = running.upgrade

    def fail_once(*_):
        monkeypatch.setattr(running, "upgrade", upgrade)
        raise DiskFull("The disk is full.")

    monkeypatch.setattr(running, "upgrade", fail_once)
    with memoradb.open(store) as db:
        finish_upgrades(db)
        check_upgraded(db, ids)


@pytest.mark.parametrize("importing", [["memory", "import", "export.jsonl"], ["import", "graph.jsonl"]])
def test_an_old_export_is_upgraded_on_arrival(written, ids, importing, tmp_path):
    with memoradb.open(tmp_path / "new") as db:
        db.memory.store("A store of today")
    done = command(*importing[:-1], str(written[0] / importing[-1]), "--data", str(tmp_path / "new"))
    assert done.exit_code == 0, done.output
    with memoradb.open(tmp_path / "new") as db:
        check_upgraded(db, ids)


def test_a_store_without_old_data_never_loads_the_upgrades(tmp_path):
    program = f"""
import sys, memoradb
for _ in range(2):
    with memoradb.open("a") as a, memoradb.open("b") as b:
        a.memory.store({DENTIST!r})
        if not a.sync.status():
            a.sync.init("target")
            b.sync.join("target")
        assert b.memory.recall("dentist")[0].refers_to
assert not [name for name in sys.modules if name.startswith("memoradb.memory.upgrades")]
"""
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)


def test_an_upgrade_causes_no_conflict_with_what_a_machine_of_the_release_has_sent(store, ids, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    monkeypatch.chdir(tmp_path)
    shutil.copytree(store, "old")
    # The two copies meet after one was upgraded, and the other corrected.
    with release_process(RELEASE_0_3, tmp_path) as old:
        old(f"db.memory.update({ids['held']!r}, 'I got a booth for March 22', mode='correct'), db.sync.init('target')")
        vet = old(f"db.memory.store({VET!r}, at='2024-03-15').id")
        old("db.sync.run().sent")
    with memoradb.open(store) as new, memoradb.open("old") as upgraded:
        new.sync.join("target")
        for db in (upgraded, new) * 2:
            db.sync.run()
        files = sorted(os.listdir("target/segments"))
        assert new.sync.run().sent == upgraded.sync.run().sent == 0
        assert sorted(os.listdir("target/segments")) == files
        for db in (new, upgraded):
            assert db.execute("MATCH (m:Memory) RETURN count(m.copy_of)").value() == 0
            assert "booth" in db.memory.get(ids["held"]).content
            assert [db.memory.get(id).refers_to for id in (vet, ids["dentist"])] == [["2024-04-02"], ["2024-03-20"]]
        assert upgraded.memory.get(ids["dentist"]).version == new.memory.get(ids["dentist"]).version


def test_the_leader_of_a_cluster_upgrades_for_all_members(store, ids, tmp_path):
    (tmp_path / "1").mkdir()
    shutil.move(store, tmp_path / "1" / "data")
    with (
        LocalCluster(tmp_path, port=free_port) as cluster,
        memoradb.connect(cluster[2].wire, read="linearizable", retry_seconds=60) as db,
    ):
        eventually(lambda: db.memory.get(ids["dentist"]).refers_to == ["2024-03-20"])
        check_upgraded(db, ids)
