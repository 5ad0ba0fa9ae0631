"""After any history, no id has been used twice, and every live memory can be erased from all files."""

import random
from contextlib import closing
from itertools import count

import pytest

import memoradb
from memoradb.fuzz import thresholds
from memoradb.memory.activity.question_log import Asked
from memoradb.storage.opening.check import check
from memoradb.storage.store.graph_store import GraphStore
from tests.campaigns import seeds
from tests.traces import traces

STEPS = 8


class History:
    """A store on which random steps run. Each text has a marker of its own."""

    def __init__(self, path, seed):
        self.path, self.rng = path, random.Random(seed)
        self.limit = self.rng.choice(["all", "all", "1B"])
        self.db = self.open()
        self.markers = (f"quillfax{number:04}x" for number in count())
        self.live = {}
        """The markers that each live memory has had, by its id."""
        self.erased = []

    def open(self):
        return memoradb.open(self.path, durability="relaxed", history=self.limit)

    def close(self):
        self.db.close()

    def store(self):
        marker = next(self.markers)
        options = self.rng.choice([{}, {"session": "chat"}, {"about": "Ada"}, {"episode": f"I said {marker}"}])
        self.live[self.db.memory.store(f"Ada owns {marker}", **options).id] = [marker]

    def correct(self):
        if self.live:
            id, marker = self.rng.choice(sorted(self.live)), next(self.markers)
            self.db.memory.update(id, f"Ada sells {marker}")
            self.live[id].append(marker)

    def ask_and_erase_the_question(self):
        self.purge()  # one that is under way would blank the new question
        marker = next(self.markers)
        self.db.question_log.add(Asked(1, "hook", "remind", {"prompt": f"What does Ada own, {marker}?"}))
        self.db.question_log.flush()
        assert self.db.memory.erase(text=marker).others == {"recorded questions": 1}
        self.erased.append(marker)

    def erase_at_once(self):
        marker = next(self.markers)
        statement = "CREATE (n {text: $text})-[:R]->(n) WITH n CALL db.erase(n) YIELD erasure RETURN erasure"
        self.db.execute(statement, {"text": marker})
        self.erased.append(marker)

    def erase(self, id=None):
        if self.live:
            id = id or self.rng.choice(sorted(self.live))
            markers = self.live.pop(id)
            selection = self.rng.choice([{"ids": id}, {"text": markers[-1]}])
            assert [memory.id for memory in self.db.memory.erase(**selection).memories] == [id]
            self.erased += markers

    def purge(self):
        self.db.execute("CALL db.awaitErasures(60)")
        assert not traces(self.path, self.erased)

    def reopen(self):
        self.db.close()
        self.db = self.open()

    def checkpoint(self):
        self.db.checkpoint()

    def step(self):
        """Change the store, and then perhaps its files."""
        erasures = [self.erase, self.ask_and_erase_the_question, self.erase_at_once]
        self.rng.choice([self.store, self.store, self.store, self.correct, *erasures])()
        self.rng.choice([self.purge, self.reopen, self.reopen, self.checkpoint, lambda: None])()
        named = self.db.execute("CALL db.erasures() YIELD elements UNWIND elements AS id RETURN id").column("id")
        live = self.db.execute("MATCH (n) RETURN elementId(n) AS id UNION MATCH ()-[r]->() RETURN elementId(r) AS id")
        ids = [*named, *live.column("id")]
        assert len(ids) == len(set(ids)), "an id was used twice"


def check_law(path, seed):
    with closing(History(path, seed)) as history:
        for _ in range(STEPS):
            history.step()
        assert set(history.db.execute("MATCH (m:Memory) RETURN m.id AS id").column("id")) == set(history.live)
        for id in sorted(history.live):
            history.erase(id)
        history.purge()
    assert not traces(path, history.erased) and check(str(path)).ok


@seeds(quick=1, long=7, soak=300)
def test_after_any_history_every_live_memory_can_be_erased(seeds, tmp_path):
    for seed in seeds:
        with thresholds.for_seed(seed):
            print(f"seed {seed}")
            check_law(tmp_path / str(seed), seed)


def test_the_law_catches_a_reused_id(tmp_path, monkeypatch):
    def run_campaign():
        for seed in range(8):
            check_law(tmp_path / str(seed), seed)

    for name in ("retire_erased_ids", "retire_ids_of"):
        monkeypatch.setattr(GraphStore, name, lambda *_: None)
    with pytest.raises(AssertionError, match="an id was used twice"):
        run_campaign()
