"""The rules of a round, on stores that hand each other their segments. `fuzz.sync` tries them at random."""

from contextlib import ExitStack

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.pieces import slices
from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.rng import SeededRandom
from memoradb.memory.ids import Ids
from memoradb.memory.sync import replica, segments
from memoradb.memory.sync.nodes import Nodes
from tests.campaigns import SOAK, SOAK_SCALE, SOAK_SEED
from tests.memory.sync.stores import Store, settle


@pytest.fixture
def make():
    files = []
    with ExitStack() as stack:
        yield lambda name, spaces=None: Store(stack.enter_context(memoradb.open()), name, files, spaces)


@pytest.fixture
def pair(make):
    return make("laptop"), make("desktop")


def in_files(store):
    return b"".join(repr(segments.decode(data)).encode() for data in store.files)


def shared(pair, text="Ada lives in Porto", **more):
    id = pair[0].memory.store(text, **more).id
    settle(*pair)
    return id


def test_a_memory_arrives_with_all_that_belongs_to_it(pair):
    a, b = pair
    shared(pair, about=["Ada"], session="s", project="home", metadata={"n": 1})
    b.memory.store("Ada rows", session="s", about=["Ada"])
    settle(a, b)
    assert b.memory.recall("Where does Ada live?", project="home")[0].content == "Ada lives in Porto"
    assert a.values("MATCH (m)-[:NEXT]->(n) RETURN m.received_from, n.received_from") == [(None, "desktop")]


def test_ten_short_memories_are_small_and_an_idle_round_writes_nothing(pair):
    a, b = pair
    settle(a, b)
    a.memory.store_all([{"content": f"Ada likes tea number {n}", "about": ["Ada"], "session": "s"} for n in range(10)])
    assert a.sync().sent == b.sync().received == 10 and len(a.files[-1]) < 4096
    b.db.execute("CREATE (:Order), (:Memory {id: 1})")
    positions = [one.db.storage.position for one in pair]
    assert [one.sync().segment for one in pair] == [None, None]
    assert positions == [one.db.storage.position for one in pair]


@pytest.mark.parametrize("count", [pytest.param(int(100_000 * SOAK_SCALE), marks=SOAK) if SOAK_SEED else 300])
def test_a_round_reads_only_what_the_changes_affect(pair, monkeypatch, count):
    a, b = pair
    for some in slices(range(count), 5_000):
        ids = [one.id for one in a.memory.store_all([{"content": f"Note {n}", "about": ["Ada"]} for n in some])]
    settle(a, b)
    before = a.db.bookmark, b.db.bookmark
    settle(a, b)
    assert (a.db.bookmark, b.db.bookmark) == before
    read, heads = set(), Nodes._read_heads
    monkeypatch.setattr(Nodes, "_read_heads", lambda self, ids: read.update(ids := [*ids]) or heads(self, ids))
    a.memory.update(ids[0], content="Corrected", about=["Bo"], mode="correct")
    a.memory.store("New", about=["Ada"])
    settle(a, b)
    assert 0 < len(read) < 12


def test_two_corrections_become_a_case_and_the_decision_travels(pair):
    a, b = pair
    id = shared(pair)
    a.memory.update(id, content="Ada lives in Braga", mode="correct")
    b.memory.update(id, content="Ada lives in Faro", mode="correct")
    settle(a, b)
    (case,) = [case for case in a.memory.review().cases if case.kind == "conflict"]
    assert {one.content for one in case.memories} == {*a.texts()}
    assert any(says in case.why for says in ('Braga" is from laptop', 'Faro" is from desktop'))
    ((copy, text),) = a.values("MATCH (m:Memory) WHERE m.copy_of IS NOT NULL RETURN m.id, m.content")
    a.memory.decide([copy, id], "prefer")
    settle(a, b)
    assert sorted(b.texts().values()) == ["active", "retracted"] and b.texts()[text] == "active"


@pytest.mark.parametrize(("mode", "status"), [("retract", "pending"), ("hide", "retracted")])
@pytest.mark.parametrize("is_late", [False, True])
def test_a_retraction_wins_over_concurrent_edits_and_a_restore_travels(make, mode, status, is_late):
    a, b, c = map(make, "abc")
    id = shared((a, b, c))
    c.memory.forget([id], mode=mode)
    a.memory.update(id, content="Ada lives in Braga", mode="correct")
    b.memory.update(id, content="Ada lives in Faro", mode="correct")
    if is_late:
        settle(a, b)
    settle(c, a, b)
    assert a.texts() == {"Ada lives in Porto": "retracted", "Ada lives in Braga": status, "Ada lives in Faro": status}
    b.memory.revive([id])
    settle(a, b, c)
    assert c.texts()["Ada lives in Porto"] == "active"


@pytest.mark.parametrize("is_copy_late", [False, True])
def test_a_deletion_does_not_leave_a_retracted_text_in_a_conflict_copy(make, is_copy_late):
    a, b, c = map(make, "abc")
    id = shared((a, b, c))
    a.memory.update(id, content="Ada lives in Braga", mode="correct")
    settle(a, b)
    c.memory.update(id, content="Ada lives in Faro", mode="correct")
    assert c.sync().conflicts == 1
    b.memory.forget([id], "retract")
    if not is_copy_late:
        a.sync()
    (b if is_copy_late else a).db.execute("MATCH (m:Memory {id: $id}) DETACH DELETE m", {"id": id})
    settle(a, b, c)
    assert list(c.texts().values()) == ["pending"]


def test_a_text_that_is_learned_twice_counts_once_and_a_retraction_reaches_it(pair):
    a, b = pair
    for one in pair:
        one.memory.store("Ada rows")
        id = one.memory.store("Ada sings").id
    b.memory.forget([id], "retract")
    settle(a, b)
    statuses = a.values("MATCH (m:Memory) RETURN m.content, m.status")
    assert statuses == [("Ada rows", "active"), ("Ada rows", "archived"), *[("Ada sings", "retracted")] * 2]


def test_a_retraction_reaches_a_merged_duplicate_that_has_moved_to_a_project(pair):
    a, b = pair
    kept, spare = (store.memory.store("Ada rows").id for store in pair)
    b.sync()
    a.sync()
    a.memory.move(kept, project="shop")
    b.memory.forget([spare], "retract")
    settle(a, b)
    assert a.values("MATCH (m:Memory) RETURN m.status") == [("retracted",)] * 2


def test_two_successors_are_disputed(pair):
    a, b = pair
    id = shared(pair)
    a.memory.update(id, content="Ada lives in Braga", mode="changed")
    b.memory.update(id, content="Ada lives in Faro", mode="changed")
    settle(a, b)
    assert a.texts() == {"Ada lives in Porto": "ended", "Ada lives in Braga": "active", "Ada lives in Faro": "active"}
    assert [case.kind for case in b.memory.review().cases].count("conflict") == 1


def test_erasure_beats_an_edit_and_leaves_the_files_and_the_other_history(pair):
    a, b = pair
    id = shared(pair, "Zorblax is ill", about=["Zorblax"])
    shared(pair, "Ada rows")
    b.memory.update(id, content="Zorblax is very ill", about=["Zorblax", "Zorblaxia"], mode="correct")
    b.sync()
    a.memory.erase(id)
    settle(a, b)
    assert b.texts() == {"Ada rows": "active"} and b"orblax" not in in_files(a)
    assert not b.memory.erase(text="zorblax", dry_run=True).total


def test_a_name_that_is_used_again_outlasts_its_erasure(pair):
    a, b = pair
    a.memory.erase(shared(pair, about=["Ada"], session="s"))
    b.memory.store("Ada rows", about=["Ada"], session="s")
    settle(a, b)
    assert a.values("MATCH (m:Memory)-->(n) RETURN m.content, coalesce(n.name, n.id)") == [
        ("Ada rows", "Ada"),
        ("Ada rows", "s"),
    ]


def test_an_erased_title_leaves_the_other_history(pair):
    a, b = pair
    shared(pair, session="s")
    a.db.execute("MATCH (s:Session) SET s.title = 'Zorblax'")
    settle(a, b)
    a.memory.erase(text="Zorblax")
    settle(a, b)
    assert b.values("MATCH (:Memory)-->(s:Session) RETURN s.title") == [(None,)] and b"orblax" not in in_files(a)
    assert not b.memory.erase(text="zorblax", dry_run=True).others


def test_it_asks_before_most_memories_go(pair):
    a, b = pair
    a.memory.store_all([{"content": f"Note {n}"} for n in range(12)])
    settle(a, b)
    a.db.execute("MATCH (m:Memory) DETACH DELETE m")
    a.sync()
    b.sync()
    (case,) = b.memory.review().cases
    assert "deleted 12 memories" in case.why and len(b.texts()) == 12 and not b.memory.recall("Note")
    b.memory.decide([case.memories[0].id], "retract")
    assert not b.texts()


def test_a_team_gets_one_space_and_nothing_else(make):
    a, b = make("a", ["team"]), make("b", ["team"])
    private = a.memory.store("Zorblax is ill", about=["Zorblax"], session="s").id
    gone = a.memory.store("We ship on Monday", space="team").id
    a.memory.store("We ship on Friday", space="team", about=["Shipping"], session="s")
    settle(a, b, are_equal=False)
    assert b"orblax" not in in_files(a)
    a.memory.erase([private, gone])
    settle(a, b, are_equal=False)
    assert b.texts() == {"We ship on Friday": "active"} and private.encode() not in in_files(a)
    with pytest.raises(ArgumentError, match="`team` already syncs"):
        a.run(replica.start, "other", "x", "x", ["team"], {})
    with pytest.raises(ConfigurationError, match="different spaces"):
        make("c").sync()


def test_a_space_that_goes_to_a_team_stays_on_the_other_machine(pair):
    a, b = pair
    shared(pair, space="team")
    a.run(replica.start, "team", "x", "x", ["team"], {})
    assert a.run(replica.exchange, "team").sent == 1
    settle(a, b)
    assert b.texts() == {"Ada lives in Porto": "active"} and b.sync().state.excluded == ["team"]


def test_a_store_that_returns_brings_back_nothing_that_was_deleted(pair):
    a, b = pair
    shared(pair)
    b.run(replica.leave, "g")
    a.db.execute("MATCH (m:Memory) DETACH DELETE m")
    a.sync()
    b.memory.store("Ada rows")
    b.run(replica.start, "g", "again", "desktop", None, {})
    settle(a, b)
    assert a.texts() == {"Ada rows": "active"}


def test_digests_find_and_repair_a_store_that_used_a_number_twice(make):
    a, twin, b = make("a"), make("a"), make("b")
    twin.files = []
    for one, text in ((a, "Ada rows"), (twin, "Ada sings")):
        one.memory.store(text)
        one.sync()
    b.sync()
    twin.files = a.files
    twin.sync(new_store="twin")
    settle(a, twin, b)
    assert b.texts() == {"Ada rows": "active", "Ada sings": "active"}
    assert sorted(name for name, _ in b.sync().state.machines.values()) == ["a", "a-2", "b"]


def test_a_segment_waits_for_all_that_its_author_had_seen(pair):
    a, b = pair
    for text in ("Ada rows", "Ada sings"):
        a.memory.store(text)
        a.sync()
    b.files = a.files[1:]
    assert b.sync().received == 0
    b.files = a.files[::-1]
    assert b.sync().received == 2


def test_a_newer_format_is_refused():
    with pytest.raises(ConfigurationError, match="format 3"):
        segments.decode(b"\3")


def test_an_erasure_does_not_take_a_predecessor_that_was_archived_elsewhere(pair):
    a, b = pair
    old = shared(pair)
    new = a.memory.update(old, content="Ada lives in Faro", mode="changed").id
    settle(a, b)
    b.memory.forget([old], mode="archive")
    a.memory.erase(new)
    settle(a, b)
    assert a.texts() == {"Ada lives in Porto": "archived"}


def test_facts_meet_whatever_the_spelling_of_their_subject_and_the_clocks():
    files, clocks = [], [ManualClock(seconds * 10**9) for seconds in (1_750_000_000, 1_750_000_600)]
    with memoradb.open(clock=clocks[0]) as slow, memoradb.open(clock=clocks[1]) as fast:
        a, b = Store(slow, "a", files), Store(fast, "b", files)
        a.memory.store("In Porto", subject="anna", predicate="lives_in", object="Porto")
        b.memory.store("In Faro", subject="Anna", predicate="lives_in", object="Faro")
        settle(a, b)
        assert a.texts() == {"In Porto": "ended", "In Faro": "active"}


def test_a_record_that_a_statement_has_overwritten_loses_no_memory(pair):
    a, b = pair
    shared(pair)
    a.db.execute("MATCH (m:Memory) SET m.synced = $junk, m.importance = 5", {"junk": b"junk"})
    settle(a, b)
    assert b.values("MATCH (m:Memory) RETURN m.content, m.importance") == [("Ada lives in Porto", 5)]


def test_removing_a_link_that_the_last_round_brought_travels(pair):
    a, b = pair
    old = shared(pair)
    a.memory.update(old, content="Ada lives in Faro", mode="changed")
    a.sync(), b.sync()
    b.memory.revive([old])
    settle(b, a)
    assert a.texts() == {"Ada lives in Porto": "active", "Ada lives in Faro": "active"}


def test_a_session_without_memories_is_not_created_twice(pair):
    _, b = pair
    b.db.execute("CREATE (:Session {id: 's'})")
    b.memory.store("Ada rows")
    shared(pair, session="s")
    assert b.values("MATCH (s:Session) RETURN s.last IS NULL") == [(False,)]


def test_stores_that_continue_after_one_id_give_different_ones():
    made = set()
    for seed in (1, 2):
        ids = Ids()
        ids.continue_after(["0z00000000000000"])
        made.add(ids.next(0, SeededRandom(seed)))
    assert len(made) == 2 and min(made) > "0z00000000000000"
