"""An erasure finds all that is meant, says what it leaves, and spares other users."""

import subprocess
import sys

import pytest

import memoradb
from memoradb.core.spaces import SpaceSet
from memoradb.memory.activity.question_log import Asked


@pytest.fixture
def store(tmp_path):
    with memoradb.open(tmp_path / "store") as opened:
        yield opened


def test_a_person_is_selected_by_whole_name_and_mentions_are_listed(store):
    store.memory.store("I moved", speaker="Ann Lee")
    store.memory.store("Call Ann Lee")
    store.memory.store("The annual plan", speaker="Ann Roe")
    store.execute("CREATE (:Item {names: ['ANN LEE'], sizes: [1]})")
    plan = store.memory.erase(about="ann lee", dry_run=True)
    assert [memory.content for memory in plan.memories] == ["I moved"]
    assert [memory.why for memory in plan.related] == ["mentions the name", "has a part of the name"]
    assert "Item (1)" in plan.notes[-1]
    assert store.memory.erase(about="Ann", dry_run=True).total == 0


@pytest.mark.parametrize(
    "selection", [{"text": "x17"}, {"text": "zebra"}, {"project": "shop"}, {"until": "2021-01-01"}]
)
def test_keys_cues_projects_and_ages_select(store, selection):
    id = store.memory.store("A note", key="patient:X17", cues="zebra", project="shop", at="2020-01-01").id
    store.memory.store("Another")
    assert [memory.id for memory in store.memory.erase(**selection).memories] == [id]


def test_a_source_goes_with_its_node(store, tmp_path):
    (tmp_path / "notes").mkdir()
    (tmp_path / "notes/Ada.md").write_text("Ada lives in Lisbon near the river.", "utf-8")
    command = [sys.executable, "-m", "memoradb", "memory", "import", "notes", "--data", "store"]
    subprocess.run(command, cwd=tmp_path, check=True)
    store.memory.store("Another")
    (source,) = store.memory.sources()
    assert store.memory.erase(source=source.id, dry_run=True).total == 1
    assert store.memory.erase(source="notes").total == 1
    assert not store.execute("MATCH (n:MemorySource) RETURN n").rows


def test_hiding_takes_shared_copies(store):
    id = store.memory.store("The door is green").id
    store.memory.share(id, "team")
    store.memory.forget(id, "hide")
    assert not store.memory.recall("door", space="team")


def test_erasing_a_question_has_a_receipt_and_spares_other_spaces(store):
    log = store.question_log
    for user in ("ann", "bob"):
        log.add(Asked(1, user, "recall", {"query": f"{user}'s test"}, spaces=SpaceSet.of(user)))
    assert store.memory.erase(text="ann's test").erasure == 1
    store.execute("CALL db.awaitErasures(60)")
    assert {asked.client: asked.is_blank for asked in log.newest()} == {"ann": True, "bob": False}
