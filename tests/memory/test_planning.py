"""The layer's plans serve all callers and databases, and what is kept for each caller has one bound."""

import gc
import tracemalloc
import weakref
from types import FunctionType, ModuleType

import memoradb
from memoradb.core.spaces import Spaces
from memoradb.memql import shared_plans
from memoradb.memql.explain.lines import physical_lines
from tests.storage.work import calls_to


def turn(db, user, text="My cat is called Miso"):
    memory = db.restricted(user).memory
    memory.add([{"role": "user", "content": text}, {"role": "assistant", "content": "Good."}], session="monday")
    return memory.context("What is my cat called?", recent=True).text


def reachable(root):
    """Yield what an object keeps alive, apart from the program itself."""
    seen, waiting = set(), [root]
    while waiting:
        item = waiting.pop()
        if id(item) not in seen and not isinstance(item, type | ModuleType):
            seen.add(id(item))
            yield item
            if isinstance(item, FunctionType):
                waiting += item.__closure__, item.__defaults__
            else:
                waiting += gc.get_referents(item)
                waiting += item.keys() if isinstance(item, dict) else ()


def test_a_new_user_of_a_new_database_plans_only_the_call_that_writes():
    counts = []
    for users in (("ada", "bo"), ("cy", "di")):
        with memoradb.open() as db:
            counts += [calls_to(shared_plans.plan, turn, db, user) for user in users]
    assert counts[2:] == [1, 1]


def test_a_changed_index_changes_the_plan_but_binds_nothing_again():
    text = "MATCH (m:Memory {key: $key}) RETURN m.id"
    with memoradb.open() as db:

        def seeks():
            plan = db.backend.local().memory_layer().plans.prepare(text, db.snapshot(), False).plan
            return "NodeIndexSeek" in [line.name for line in physical_lines(plan.root)]

        first = db.memory.store("Ada rows")
        assert seeks()
        db.execute("DROP INDEX memory_key")
        assert calls_to(shared_plans.plan_statement, seeks) == 0 and not seeks()
        assert db.memory.store("Ada rows").id == first.id


def test_only_a_callers_own_size_chooses_its_plan():
    with memoradb.open() as db:

        def plan(user):
            view = db.storage.snapshot(Spaces.of(user))
            return db.backend.local().memory_layer().plans.prepare("MATCH (m:Memory) RETURN m.id", view, False)

        before = plan("ada")
        assert plan("bo") is before
        db.execute("UNWIND range(0, $n) AS i CREATE (:Memory {space: 'bo'})", {"n": shared_plans.SMALL_NODES_MAX})
        assert plan("ada") is before and plan("bo") is not before


def test_shared_plans_keep_no_value_and_no_database(monkeypatch):
    monkeypatch.setattr(shared_plans, "_PROCESS", process := shared_plans._Process())
    word = "zebrafinch"
    with memoradb.open() as db:
        memory = db.restricted(word).memory
        turn(db, word, f"My cat is called {word}")
        stored = memory.store(f"A {word} sings", about=word, project=word, speaker=word, metadata={word: word})
        summary = memory.store("Birds sing", type="summary", based_on=stored.id)
        memory.update(stored.id, f"A {word} flies")
        memory.recent(speaker=word, metadata={word: word})
        page = memory.browse(state="ended")
        assert [listed.id for listed in page.memories] == db.execute(page.memql).column("id") == [summary.id]
        store = weakref.ref(db.storage.store)
    del db, memory
    gc.collect()
    assert store() is None
    texts = [item for item in reachable(process) if type(item) is str]
    assert texts and not [text for text in texts if word in text or stored.id in text or "id(m) IN [" in text]


def test_what_is_kept_for_many_users_stays_near_one_bound(monkeypatch):
    bound = 300_000
    monkeypatch.setattr("memoradb.core.limits.SPACES_CACHE_BYTES", bound)
    with memoradb.open() as db:
        first = turn(db, "first")
        tracemalloc.start()
        try:
            for number in range(30):
                turn(db, f"user {number}")
            gc.collect()
            before = tracemalloc.get_traced_memory()[0]
            db.storage.spaces_cache().clear()
            gc.collect()
            freed = before - tracemalloc.get_traced_memory()[0]
        finally:
            tracemalloc.stop()
        assert bound / 3 < freed < 1.5 * bound
        assert turn(db, "first") == first
