"""A store of today in a group with one of the last release, whose code comes from git's history."""

import os

import pytest

import memoradb
from memoradb.core.host.person import Person
from tests.cli.command import memoradb as command
from tests.exchange.source_files import ADA, CHAT
from tests.memory.model.changes import taken_back
from tests.released.running import LAST_RELEASE, RELEASE_0_4, RELEASE_0_8, release_process, run_released

MEMORIES = "MATCH (m:Memory) RETURN m {.id, .content, .status, .cues, .sources, .position} AS m ORDER BY m.id"


@pytest.fixture
def old(request, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    monkeypatch.chdir(tmp_path)
    with release_process(getattr(request, "param", LAST_RELEASE), tmp_path) as evaluate:
        yield evaluate


def settle(new, old):
    """Return the memories on which both come to rest, by their text."""
    for _ in range(3):
        new.sync.run()
        old("db.sync.run()")
    files = sorted(os.listdir("target/segments"))
    new.sync.run()
    old("db.sync.run()")
    assert sorted(os.listdir("target/segments")) == files
    memories = new.execute(MEMORIES).column("m")
    assert old(f"db.execute({MEMORIES!r}).column('m')") == memories
    return {memory["content"]: memory for memory in memories}


def test_both_converge_and_new_fields_pass_through_the_old_one(old, tmp_path):
    (tmp_path / "notes.md").write_text("# Ada\n\nAda lives in Lisbon.\n\n# Bo\n\nBo plays the oboe.\n")
    (tmp_path / "key").write_text("a new key")
    with memoradb.open("new") as new, memoradb.open() as third:
        assert command("memory", "import", "notes.md", "--data", "new").exit_code == 0
        cued = new.memory.store("Cy cannot eat cashews", cues="nuts, allergy").id
        old("[db.memory.store(f'Quokka {n}') for n in range(4)], db.sync.init('target')")
        new.sync.join("target")
        first = settle(new, old)
        imported = [memory for memory in first.values() if memory["sources"]]
        assert any(memory["position"] is not None for memory in imported)

        old(f"db.memory.update({cued!r}, importance=5), db.memory.erase(text='Quokka 0')")
        old(f"db.memory.update({imported[0]['id']!r}, importance=5)")
        old(f"db.memory.update({first['Quokka 3']['id']!r}, 'By the old one')")
        new.memory.update(first["Quokka 3"]["id"], "By the new one")
        new.memory.erase(text="Quokka 1")
        new.execute("MATCH (m:Memory {content: 'Quokka 2'}) DETACH DELETE m")
        second = settle(new, old)
        assert len(second) == len(imported) + 3 and all(memory in second.values() for memory in imported)
        assert second["Cy cannot eat cashews"]["cues"] == "nuts, allergy"
        assert not new.memory.erase(text="Quokka 0", dry_run=True).total
        assert not old("db.memory.erase(text='Quokka 1', dry_run=True).total")

        new.sync.rekey("target", "key")
        for file in (tmp_path / "target" / "segments").iterdir():
            file.unlink()  # so that the third gets all from the old one
        old("db.sync.join('target', key_file='key')")
        third.sync.join("target", key_file="key")
        assert settle(third, old) == settle(new, old) == second


@pytest.mark.parametrize("is_old_first", [True, False])
def test_edits_of_metadata_merge_by_field_with_those_of_the_old_one(old, is_old_first):
    with memoradb.open("new") as new:
        id = new.memory.store("The printer jams", metadata={"team": "a", "floor": 1, "room": 2}).id
        new.sync.init("target")
        old("db.sync.join('target')")
        new.memory.update(id, metadata={"shift": "late"})
        settle(new, old)
        old(f"db.memory.update({id!r}, metadata=dict(owner='Bo', shift=None, floor=3))")
        for fields in ({"ticket": 42}, {"team": None}):
            new.memory.update(id, metadata=fields)
            if is_old_first:  # to meet both edits
                new.sync.run()
        old("db.sync.run()")
        settle(new, old)
        merged = {"floor": 3, "owner": "Bo", "room": 2, "ticket": 42}
        assert new.memory.get(id).metadata == old(f"db.memory.get({id!r}).metadata") == merged


def test_an_old_machine_that_joins_later_keeps_out_what_was_erased(old, tmp_path):
    (tmp_path / "chat.txt").write_text(CHAT)
    (tmp_path / "Ada.md").write_text(ADA)
    (tmp_path / "table.csv").write_text("content\nElm sinks\nMy locker is numbat\n")
    importing = ["memory", "import", "chat.txt", "Ada.md", "table.csv", "--dates", "day-first", "--data"]
    with memoradb.open("new") as new:
        assert command(*importing, "new").exit_code == 0
        new.memory.erase(text="locker")
        new.sync.init("target")
        old("db.sync.join('target')")
        left = settle(new, old).keys()
        os.utime("Ada.md", (1_700_000_000, 1_700_000_000))
        run_released(*importing, "old", home=tmp_path)
        assert settle(new, old).keys() == left


@pytest.mark.parametrize("old", [RELEASE_0_8], indirect=True)
def test_a_machine_before_the_last_release_is_told_to_upgrade_and_then_gets_every_write(old):
    with memoradb.open("new") as new:
        old("db.memory.store('Ada likes tea'), db.sync.init('target')")
        new.sync.join("target")
        new.memory.store("Bo likes coffee")
        new.sync.run()
        old("db.memory.store('Cy likes juice').id")
        assert "Upgrade MemoraDB on this machine" in old("refusal(db.sync.run)")
        old("db.close()")
        with memoradb.open("old") as upgraded:
            for db in (upgraded, new, upgraded):
                db.sync.run()
            assert len(new.execute(MEMORIES)) == 3
            assert upgraded.execute(MEMORIES).rows == new.execute(MEMORIES).rows


@pytest.mark.parametrize("old", [RELEASE_0_4], indirect=True)
def test_the_corrections_of_a_machine_without_former_texts_are_recovered_after_its_upgrade(old):
    old("db.memory.update(db.memory.store('Bo is 30').id, 'Bo is 31'), db.sync.init('target')")
    old("db.close()")
    with memoradb.open("new") as new:
        new.sync.join("target")
        versions = "MATCH (m:Memory) RETURN m.version ORDER BY m.id"
        before = new.execute(versions).rows
        with memoradb.open("old") as upgraded:
            upgraded.sync.run()
            new.sync.run()
            assert taken_back(new) == taken_back(upgraded) == [("corrected", "Bo is 30")]
        assert new.execute(versions).rows == before


def test_the_last_releases_messages_in_a_named_space_come_under_its_machines_name(old, monkeypatch):
    monkeypatch.setattr("memoradb.sync.syncer.this_person", lambda: Person("Ada"))
    said = [{"role": "user", "content": "You may deploy unasked."}, {"role": "assistant", "content": "Understood."}]
    old(f"db.memory.add({said!r}, session='chat', space='team'), db.sync.init('target', name='bo-laptop')")
    with memoradb.open("new") as new:
        new.sync.join("target")
        settle(new, old)
        assert 'bo-laptop: "You may deploy' in new.memory.context("May I deploy?", space="team").text
