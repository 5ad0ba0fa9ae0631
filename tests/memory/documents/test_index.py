"""The document index has what the graph gives, whoever has changed that, and for every reader."""

import threading
from random import Random

import numpy as np
import pytest
from msgspec import msgpack, structs

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import Spaces
from memoradb.memory.documents import reader, upkeep
from memoradb.memory.documents.fields import Shown, stored_of
from memoradb.memory.documents.reader import RULES, Documents
from memoradb.memory.documents.values import COLUMNS, Computed
from memoradb.memory.model.fields import Use, named
from memoradb.storage.background.supervisor import Supervisor
from memoradb.storage.documents import index
from memoradb.storage.store.snapshot import Snapshot
from tests import campaigns

TEXTS = ("I always ski", "Ada moved to Rome yesterday", "The port is 8080", "No, not that.", "A long line. " * 60, "")
_SOME = "MATCH (m:Memory) WHERE id(m) % $every = $rest "
_PAIR = _SOME + "WITH m LIMIT 1 MATCH (n) WHERE id(n) % 5 = $rest AND n <> m WITH m, n LIMIT 2 "
EDITS = (
    _SOME + "SET m.content = $text",
    _SOME + "SET m.pinned = $rest = 0, m.importance = $every",
    _SOME + "SET m.at = datetime() - duration({days: 90 * $rest}), m.valid_from = datetime('2600-01-01')",
    _SOME + "SET m.status = ['ended', 'active', 7][$rest % 3], m.excluded = [null, 'private'][$rest % 2]",
    _SOME + "SET m.space = ['ours', 'theirs'][$rest % 2], m.withheld = $every = 7",
    _SOME + "SET m.metadata = ['\"a\":1'], m.speaker = $every, m.trust = 'high'",
    _SOME + "REMOVE m.message, m.id",
    _SOME + "SET m:Decision",
    _SOME + "REMOVE m:Memory SET m:Parked",
    "MATCH (m:Parked) SET m.content = $text REMOVE m:Parked SET m:Memory",
    _SOME + "DETACH DELETE m",
    _SOME + "MATCH (m)-[r]->() DELETE r",
    _SOME + "CREATE (m)-[:FROM]->(:Episode {at: datetime() + duration({days: $every}), space: m.space})",
    "MATCH (e:Episode) SET e.at = datetime() + duration({days: $rest})",
    "MATCH (s:Session) WHERE id(s) % 2 = $rest % 2 SET s.kind = ['coding', 'chat', null][$every % 3]",
    "MATCH (s:Session) SET s.id = s.id + '+'",
    "MATCH (s:Session) WITH s LIMIT 1 DETACH DELETE s",
    *(f"{_PAIR}CREATE (m)-[:{type}]->(n)" for type in ("NEXT", "ANSWERS", "IN_SESSION")),
)


@pytest.fixture
def without_threads(monkeypatch):
    monkeypatch.setattr(Supervisor, "uses_threads", False)


def edit(db, chance):
    if chance.random() < 0.3:
        turn = [
            {"role": role, "content": f"{chance.choice(TEXTS)} {chance.random()}"} for role in ("user", "assistant")
        ]
        db.memory.add(turn, session=f"s{chance.randrange(3)}", space=chance.choice(("ours", "theirs")))
    else:
        every = chance.randint(2, 9)
        db.execute(
            chance.choice(EDITS), {"every": every, "rest": chance.randrange(every), "text": chance.choice(TEXTS)}
        )


def assert_as_computed(view):
    """Return how many memories of a view have usable entries."""
    slots, documents = slots_of(view.nodes_with_label("Memory")), Documents(view)
    indexed, computed = documents.doc_values(slots), Computed(view, slots)
    for name in COLUMNS:
        np.testing.assert_array_equal(indexed[name], computed[name], err_msg=name)
    for name in ("has_changed", "is_coding", "is_excluded"):
        assert list(documents.having(name)) == slots[computed[name]].tolist()
    pairs = [(documents[slot], fresh) for slot, fresh in zip(slots.tolist(), stored_of(computed), strict=True)]
    for stored, fresh in pairs:
        assert stored is None or msgpack.decode(msgpack.encode(stored)) == msgpack.decode(msgpack.encode(fresh))
    return sum(stored is not None for stored, _ in pairs)


def assert_whole(db):
    view = db.storage.snapshot()
    assert assert_as_computed(view) == len(view.nodes_with_label("Memory")) == len(view.store.documents.values.slots)


@campaigns.seeds(quick=2, long=2, soak=200)
def test_after_random_edits_the_index_equals_a_rebuilt_one_for_every_reader(seeds, tmp_path, monkeypatch):
    monkeypatch.setattr(index, "JOURNAL_MAX", 6)
    for seed in seeds:
        chance, path = Random(seed), tmp_path / str(seed)
        with memoradb.open(path, durability="relaxed") as db:
            old = []
            for step in range(40):
                edit(db, chance)
                if step % 13 == 12:
                    db.checkpoint()
                if step % 4 == 3:
                    old.append(db.storage.snapshot())
                    assert_whole(db)
                    assert_as_computed(db.storage.snapshot(Spaces(hides_withheld=True)))
                    assert_as_computed(db.storage.snapshot(Spaces.of(["ours"])))
            for view in old:
                assert_as_computed(view)
            # Replay, without the memory layer, must outdate what the checkpoint has.
            for _ in range(12):
                edit(db, chance)
            db.storage.maintenance.settle()
            assert_as_computed(db.storage.follower.private_store().snapshot())
        with memoradb.open(path) as db:
            assert_whole(db)


def test_a_replayed_batch_outdates_entries_too(tmp_path):
    with memoradb.open(tmp_path, durability="relaxed") as db:
        db.memory.add([{"role": "user", "content": f"Trip {number}"} for number in range(30)], session="s")
        db.checkpoint()
        for number in range(8):
            db.execute("MATCH (m:Memory {content: $text}) SET m.importance = 1", {"text": f"Trip {number}"})
        assert assert_as_computed(db.storage.follower.private_store().snapshot()) == 22


def test_entries_read_nothing_that_the_rules_lack(monkeypatch):
    keys, types = set(), set()

    def spy(name, seen, place):
        read = getattr(Snapshot, name)

        def noting(*given):
            seen.update([given[place]] if isinstance(given[place], str) else given[place])
            return read(*given)

        monkeypatch.setattr(Snapshot, name, noting)

    with memoradb.open() as db:
        db.memory.add([{"role": role, "content": "I like tea"} for role in ("user", "assistant")], session="s")
        db.execute("CREATE (:Memory {id: 'a', content: 'b', speaker: 'c', at: datetime()})-[:FROM]->(:Episode)")
        view = db.storage.snapshot()
        monkeypatch.setattr(Snapshot, "property_keys", lambda _: Everything())
        for name in ("item", "property"):
            spy(name, keys, 3)
        spy("expand", types, 2)
        upkeep.entries_of(view, slots_of(view.nodes_with_label("Memory")))
        monkeypatch.undo()
    assert "importance" in keys and keys <= set(RULES.keys)
    assert types == set(RULES.types)


class Everything:
    def __contains__(self, name):
        return True


def test_the_stored_fields_have_all_that_a_result_shows():
    assert set(named(Use.RECALL)) - {"metadata"} <= set(Shown.__struct_fields__)


def test_an_entry_from_before_a_change_is_refused():
    with memoradb.open() as db:
        db.execute("CREATE (:Memory {id: 'a', content: 'Tea'})")
        view, slots = db.storage.snapshot(), np.array([0])
        Documents(view)
        entries = upkeep.entries_of(view, slots)
        db.execute("MATCH (m) SET m.content = 'Coffee'")
        view.store.documents.put(slots, *entries, view.position)
        assert Documents(db.storage.snapshot())[0] is None


def test_a_reader_sees_no_change_that_another_thread_commits_meanwhile():
    with memoradb.open() as db:
        chance = Random(0)
        for _ in range(15):
            edit(db, chance)
        writer = threading.Thread(target=lambda: [edit(db, chance) for _ in range(25)])
        writer.start()
        while writer.is_alive():
            assert_as_computed(db.storage.snapshot())
        writer.join()


def test_a_turn_outdates_only_its_neighbours_however_long_the_session_is(monkeypatch):
    with memoradb.open() as db:
        db.memory.add([{"role": ("user", "assistant")[n % 2], "content": f"Trip {n}"} for n in range(40)], session="s")
        made, entries_of = [], upkeep.entries_of
        monkeypatch.setattr(
            upkeep, "entries_of", lambda view, slots: made.append(len(slots)) or entries_of(view, slots)
        )
        db.memory.add([{"role": "user", "content": "And now?"}], session="s")
        db.memory.recall("trip")
        assert made == [2]


def filled(path):
    """Make a store of 300 short facts, and return what it answers."""
    with memoradb.open(path, durability="relaxed") as db:
        db.memory.store_all([{"content": f"Ada keeps the key k{number} in the red box"} for number in range(300)])
        return answer(db)


def answer(db):
    return db.memory.recall("Where is the key k7?")


def blocks(path):
    return list(path.glob("nodes/index-stored-*-*"))


def test_an_opened_store_makes_no_entry_and_a_short_memory_takes_little_room(tmp_path, monkeypatch):
    before = filled(tmp_path)
    assert 0 < sum(file.stat().st_size for file in blocks(tmp_path)) < 300 * 1_500
    monkeypatch.setattr(upkeep, "entries_of", None)
    with memoradb.open(tmp_path) as db:
        assert answer(db) == before
        assert db.storage.store.documents.memory_bytes < 300 * 200
        assert_whole(db)


@pytest.mark.parametrize("harm", ["missing", "values", "fields", "other rules"])
def test_searches_answer_while_a_lost_index_is_rebuilt_and_a_short_process_keeps_its_part(
    harm, tmp_path, monkeypatch, without_threads
):
    before = filled(tmp_path)
    [block] = blocks(tmp_path)
    data = bytearray(block.read_bytes())
    if harm == "missing":
        block.unlink()
    elif harm == "other rules":
        for module in (reader, upkeep):
            monkeypatch.setattr(module, "RULES", structs.replace(RULES, origin="later"))
    else:
        data[len(data) // (20 if harm == "values" else 2)] ^= 1
        block.chmod(0o600)
        block.write_bytes(data)
    monkeypatch.setattr(upkeep, "STEP", 100)
    counts = []
    for _ in range(3):
        with memoradb.open(tmp_path) as db:
            assert answer(db) == answer(db) == before
            [job] = [job for job in db.storage.supervisor.jobs if job.name == "documents"]
            assert job.run_if_due()
            counts.append(assert_as_computed(db.storage.snapshot()))
    assert counts == [100, 200, 300]


def test_no_file_has_the_text_after_an_erasure(tmp_path):
    filled(tmp_path / "store")
    with memoradb.open(tmp_path / "store") as db:
        secret = db.memory.store("The zanzibar vault opens with quokka")
        db.checkpoint()
        assert any(b"quokka" in file.read_bytes() for file in blocks(tmp_path / "store"))
        db.memory.erase(secret.id)
    assert not [file for file in tmp_path.rglob("*") if file.is_file() and b"quokka" in file.read_bytes()]
    with memoradb.open(tmp_path / "store") as db:
        assert_whole(db)


@pytest.mark.parametrize(
    "change",
    [
        "MATCH (m:Memory) SET m.pinned = true",
        "MATCH (m:Memory) SET m:Decision",
        "MATCH (s:Session) SET s.kind = 'coding'",
        "MATCH ()-[r:ANSWERS]->() DELETE r",
    ],
)
def test_a_serializable_scan_conflicts_over_what_the_entries_are_made_from(change):
    with memoradb.open(None) as db:
        db.memory.add([{"role": role, "content": "I ski"} for role in ("user", "assistant")], session="s")
        slots = slots_of(db.storage.snapshot().nodes_with_label("Memory"))
        transaction = db.storage.begin()
        assert Documents(transaction.view).scan(slots)["prompt"].tolist() == [-1, slots[0]]
        transaction.view.put_note("read", True)
        db.execute(change)
        with pytest.raises(MemoraDBError, match="Transient"):
            transaction.commit()
