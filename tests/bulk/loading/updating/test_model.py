"""Whatever changes in a source, an update gives the graph of a fresh import, plus what the user has added."""

import random
from collections import Counter
from pathlib import Path

import pytest

import memoradb
from memoradb.bulk.files import text_blocks
from memoradb.bulk.loading.ledger import Ledger
from memoradb.bulk.readers.arrow import tables
from memoradb.bulk.readers.databases import reader as databases
from memoradb.core.errors import DiskFull, LimitError
from tests import campaigns
from tests.backends import reaching
from tests.bulk.graph_content import content
from tests.bulk.saved_tables import DATABASE, SAVERS, write_plan

PLAN = """
nodes = [
  {label = "Person", @people, key = "id"},
  {label = "Shop:Place", @shops, key = ["town", "number"]},
  {label = "Tag", key = "name"},
]
relationships = [{type = "KNOWS", @knows, from = "Person", from_column = "a", to = "Person", to_column = "b"}]
foreign_keys = [
  {type = "UNDER", from = "Person", column = "boss", to = "Person"},
  {type = "HAS", from = "Person", column = "tags", each = "tags", to = "Tag"},
  {type = "RUNS", from = "Shop", column = "owner", to = "Person", reverse = true},
]
"""
FORCED = {"update": True, "delete_many": True, "delete_links": True}
OWN = "MATCH (p:Person) WHERE p.own IS NOT NULL RETURN id(p), p.id, p.own, COUNT { (p)<-[:LIKES]-(:Own) }"
IDS = "MATCH (p:Person) RETURN p.id, id(p)"


@pytest.fixture(autouse=True)
def _small_parts_in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 150)
    monkeypatch.setattr(databases, "PART_BYTES", 100)
    monkeypatch.setattr(tables, "PART_ROWS", 5)
    monkeypatch.setattr(tables, "RELATIONSHIP_PART_ROWS", 5)


class Source:
    """Three tables that change at random. The first row of each has every value, so the guessed types stay."""

    def __init__(self, seed, form):
        self.chance, self.form = random.Random(seed), form
        self.people = {number: self.person() for number in range(12)}
        self.shops = {("Lund", 1): 0}
        self.knows = []
        self.columns = ["name", "height"]
        self.change()

    def person(self):
        choose = self.chance.choice
        return {
            "name": choose(["Ada", "Åsa", "x,y", None]),
            "height": choose([1.5, 2.25, None]),
            "age": choose([1, 2, None]),
            "boss": choose([None, *range(20)]),
            "tags": self.chance.sample(["a", "b", "c", "d"], choose([1, 2])),
        }

    def change(self):
        chance = self.chance
        for _ in range(chance.choice([1, 3, 12])):
            number, other = chance.randrange(1, 20), chance.randrange(1, 20)
            match chance.randrange(8):
                case 0:
                    self.people[number] = self.person()
                case 1:
                    self.people.pop(number, None)
                case 2 if number in self.people:  # the key changes
                    self.people[other] = self.people.pop(number)
                case 3 | 4:
                    self.knows += [(number % 4, other % 3, chance.choice([1, 2, None])) for _ in range(3)]
                case 5:
                    self.knows = chance.sample(self.knows, len(self.knows) * 3 // 4)
                case 6:
                    self.columns = chance.sample(["name", "height", "age"], chance.randrange(4))
                case _:
                    self.shops["Ystad", number % 3] = other
                    self.shops.pop(("Ystad", other % 5), None)
        self.people[0] = {"name": "First", "height": 0.5, "age": 9, "boss": 0, "tags": ["a"]}
        order = [0, *chance.sample(sorted(self.people.keys() - {0}), len(self.people) - 1)]
        people = [{"id": id} | {key: self.people[id][key] for key in (*self.columns, "boss", "tags")} for id in order]
        pairs = [(0, 0, 1), *(row for row in self.knows if row[0] in self.people and row[1] in self.people)]
        knows = [dict(zip(("a", "b", "weight"), row, strict=True)) for row in pairs]
        shops = [{"town": town, "number": number, "owner": owner} for (town, number), owner in self.shops.items()]
        Path(DATABASE).unlink(missing_ok=True)
        write_plan(self.form, PLAN, people=people, knows=knows, shops=shops)


def fresh():
    with memoradb.open(None) as db:
        db.import_plan("plan.toml")
        return content(db)


def without_own(db):
    with db.transaction() as transaction:
        transaction.execute("MATCH (n) REMOVE n.own WITH n MATCH (n:Own) DETACH DELETE n")
        transaction.execute("MATCH ()-[r]->() REMOVE r.own")
        found = content(transaction)
        transaction.rollback()
    return found


def follow(db, source):
    """Import a source and update it a few times, as a user who adds to the graph."""
    db.import_plan("plan.toml", update=source.chance.random() < 0.3)
    for night in range(3):
        db.execute("MATCH (p:Person) WHERE p.id % 3 = $n SET p.own = p.id CREATE (:Own)-[:LIKES]->(p)", {"n": night})
        db.execute("MATCH (p:Person {id: $n}) SET p.boss = -1 REMOVE p.tags", {"n": night})
        own, ids = db.execute(OWN).rows, dict(db.execute(IDS).rows)
        source.change()
        counted = db.import_plan("plan.toml", dry_run=True, **FORCED)
        done = db.import_plan("plan.toml", **FORCED)
        assert (counted.nodes, counted.update.deleted_relationships) == (done.nodes, done.update.deleted_relationships)
        assert without_own(db) == fresh()
        assert Counter(db.execute(OWN).rows) == Counter(row for row in own if row[1] in source.people)
        assert all(ids.get(key, id) == id for key, id in db.execute(IDS).rows)
        position = db.execute("CALL bulk.position()").value()
        assert db.import_plan("plan.toml", update=True) == memoradb.Imported(0, 0, update=memoradb.Updated())
        assert db.execute("CALL bulk.position()").value() == position
        assert "imported already" in db.import_plan("plan.toml").notes[0]


@pytest.mark.parametrize("form", SAVERS)
@campaigns.seeds(quick=0, long=6, soak=200)
def test_an_update_equals_a_fresh_import(form, seeds):
    for seed in seeds:
        with memoradb.open(None) as db:
            follow(db, Source(seed, form))


@pytest.mark.gate
def test_an_update_equals_a_fresh_import_for_one_seed(db):
    follow(db, Source(100, "csv"))


@pytest.mark.parametrize("mode", ["joined", "wire", "http"])
def test_an_update_is_the_same_through_another_process(mode, tmp_path):
    with reaching(mode, tmp_path) as reach, reach() as db:
        follow(db, Source(7, "jsonl"))


@pytest.mark.parametrize("form", SAVERS)
def test_a_second_update_commits_nothing_and_the_first_one_transaction(db, form):
    source = Source(3, form)
    db.import_plan("plan.toml")
    before, position = content(db), db.storage.position
    source.change()
    db.import_plan("plan.toml", **FORCED)
    assert content(db) != before and db.storage.position == position + 1
    db.import_plan("plan.toml", update=True)
    assert db.storage.position == position + 1


@campaigns.seeds(quick=0, long=3, soak=50)
def test_an_update_in_several_transactions_can_fail_at_each_and_go_on(monkeypatch, seeds):
    commit = Ledger.commit
    for seed in seeds:
        for stop in range(1, 99):
            commits = iter(range(99))

            def failing(ledger, writer, record, commits=commits, stop=stop):
                if (number := next(commits)) in (0, stop):
                    raise DiskFull("The disk is full.") if number else LimitError("Too large.", limit="size", value=1)
                commit(ledger, writer, record)

            with memoradb.open(None) as db:
                source = Source(seed, "csv")
                db.import_plan("plan.toml")
                source.change(), source.change()
                with monkeypatch.context() as patch:
                    patch.setattr(Ledger, "commit", failing)
                    try:
                        db.import_plan("plan.toml", **FORCED)
                        break
                    except DiskFull as error:
                        hint = error.hint or ""
                assert ("unfinished" in hint) == (stop > 1)
                db.import_plan("plan.toml", **FORCED)
                assert content(db) == fresh()
                source.change()
                db.import_plan("plan.toml", **FORCED)
                assert content(db) == fresh()
        assert stop > 2
