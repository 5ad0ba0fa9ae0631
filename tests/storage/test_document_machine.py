"""Model-based test of long values and every kind of index, through checkpoints, reclaiming, erasure and crashes.

It complements ``test_state_machine``, whose past states must keep their hashes and so cannot be erased.
"""

import random
from contextlib import ExitStack, suppress
from functools import partial

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from memoradb.fuzz import thresholds
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs_memory import Crashed, MemoryVfs
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from tests import campaigns
from tests.storage import documents
from tests.storage.workload import PATH, open_engine
from tests.traces import traces

CHOICES = st.integers(0, 1 << 32).map(random.Random)
COUNTS = st.sampled_from([1, 3, 25])


class Documents(RuleBasedStateMachine):
    """A state machine over the lifetime of a database of documents."""

    def __init__(self):
        super().__init__()
        self.cleanup = ExitStack()
        self.model = {}
        self.past = []
        """A transaction, and the model after it."""
        self.erased = set()
        self.indexes = set()
        self.next_id = 0
        self.reader = None
        """An open transaction, with the model and the indexes that it sees."""

    def _open(self, vfs):
        self.vfs, self.engine = vfs, open_engine(vfs)
        self.reader = None
        self.queries = QueryEngine(self.engine)

    def _run(self, text, parameters, transaction=None):
        return list(self.queries.execute(text, parameters, transaction=transaction).rows())

    def _write(self, text, **parameters):
        if transaction := self.queries.execute(text, parameters).summary.transaction:
            self.past.append((transaction, self.model.copy()))

    def _some(self, choice, count):
        return choice.sample(sorted(self.model), min(count, len(self.model)))

    @initialize(choice=CHOICES)
    def make(self, choice):
        # So few documents fill several files and index segments only under tiny thresholds.
        names = thresholds.under("storage.properties", "storage.index", "storage.text")
        self.cleanup.enter_context(thresholds.tiny([name for name in names if choice.random() < 0.85]))
        self._open(MemoryVfs(choice.randrange(1 << 32)))
        self.create(choice, 40)
        for name in documents.INDEXES:
            self.toggle_an_index(name)
        self.engine.checkpoint()

    @rule(choice=CHOICES, count=COUNTS)
    def create(self, choice, count):
        rows = [documents.document(self.next_id + number, choice) for number in range(count)]
        self.next_id += count
        self.model |= {row["id"]: row for row in rows}
        self._write(documents.CREATE, rows=rows)

    @rule(choice=CHOICES, count=COUNTS)
    def update(self, choice, count):
        keys, rows = choice.sample(documents.KEYS[1:], 3), []
        for id in self._some(choice, count):
            new = documents.document(id, choice)
            if choice.random() < 0.2:
                new = dict.fromkeys(keys) | {"text": choice.choice([None, "", 7])}
            rows.append({key: new[key] for key in keys} | {"id": id})
            self.model[id] = self.model[id] | rows[-1]
        self._write(documents.UPDATE, rows=rows)

    @rule(choice=CHOICES, count=COUNTS, verb=st.sampled_from(["SET", "REMOVE"]))
    def relabel(self, choice, count, verb):
        self._write(f"MATCH (n) WHERE n.id IN $ids {verb} n:Doc", ids=self._some(choice, count))

    @rule(choice=CHOICES, count=COUNTS)
    def delete(self, choice, count):
        ids = self._some(choice, count)
        for id in ids:
            del self.model[id]
        self._write("MATCH (n) WHERE n.id IN $ids DETACH DELETE n", ids=ids)

    @precondition(lambda self: self.model)
    @rule(choice=CHOICES, crashes=st.booleans())
    def erase(self, choice, crashes):
        [id] = self._some(choice, 1)
        del self.model[id]
        self.erased.add(id)
        self.reader = None  # a purge ends it
        self._write("MATCH (n {id: $id}) CALL db.erase(n) YIELD erasure RETURN 1", id=id)
        if crashes:
            self._lose_power_during(self.engine.purger.run, choice)
        self.engine.purger.run()
        assert traces(self.vfs, [documents.marker(id) for id in self.erased]) == []

    @rule(name=st.sampled_from(list(documents.INDEXES)))
    def toggle_an_index(self, name):
        drop = f"DROP {'CONSTRAINT' if name == 'unique' else 'INDEX'} `{name}`"
        self._write(drop if name in self.indexes else documents.INDEXES[name])
        self.indexes ^= {name}

    @rule(times=st.integers(1, 2))
    def checkpoint_and_reclaim(self, times):
        for _ in range(times):
            self.engine.checkpoint()

    @rule(choice=CHOICES)
    def delete_most_and_reclaim(self, choice):
        self.delete(choice, len(self.model) * 2 // 3)
        self.engine.reclaimer.run()

    @rule()
    def begin_or_end_a_reader(self):
        self.reader = None if self.reader else (self.engine.begin(), self.model.copy(), self.indexes.copy())

    @rule(choice=CHOICES)
    def write_during_a_checkpoint(self, choice):
        writes = [self.create, self.update, self.delete, self.update]

        def sometimes_write():
            if writes and choice.random() < 0.05:
                writes.pop()(choice, 3)

        self.engine.checkpointer.checkpoint(sometimes_write, is_forced=True)

    @rule(choice=CHOICES, writes_first=st.booleans())
    def close_and_open(self, choice, writes_first):
        self.engine.close()
        self._open(self.vfs)
        if writes_first:  # before any read has loaded an index
            self.update(choice, 3)
            self.engine.checkpoint()

    @rule(choice=CHOICES)
    def lose_power_in_a_checkpoint(self, choice):
        self._lose_power_during(self.engine.checkpoint, choice)

    def _lose_power_during(self, work, choice):
        self.vfs.faults.crash_at = self.vfs.operations + choice.randint(1, choice.choice([5, 100, 500]))
        with suppress(Crashed):
            work()
        self._open(self.vfs.crash())

    @rule(choice=CHOICES)
    def travel_in_time(self, choice):
        transaction, model = choice.choice(self.past)
        expected = {id: row for id, row in model.items() if id not in self.erased}
        assert documents.read(self._run, f"AS OF TRANSACTION {transaction}") == expected

    @invariant()
    def everything_agrees(self):
        assert documents.read(self._run) == self.model
        documents.assert_indexes_agree_with_scans(self._run, self.indexes)
        assert list(inconsistencies(self.engine.store)) == []
        if self.reader:
            transaction, model, indexes = self.reader
            run = partial(self._run, transaction=transaction)
            assert documents.read(run) == model
            documents.assert_indexes_agree_with_scans(run, indexes)

    def teardown(self):
        with self.cleanup:
            if self.past:
                self.engine.close()
                assert check(PATH, self.vfs).problems == []


Documents.TestCase.settings = settings(
    max_examples=campaigns.count(sample=2, soak=200),
    stateful_step_count=12,
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
TestDocuments = campaigns.SAMPLED(Documents.TestCase)


def test_the_words_that_survive_an_erasure_do_not_keep_their_order_in_the_erased_text():
    engine = open_engine(vfs := MemoryVfs())
    execute = QueryEngine(engine).execute
    execute(documents.INDEXES["words"], {})
    execute("CREATE (:Doc {id: 0, text: 'zoe dismissed max'}), (:Doc {text: 'max thanked zoe, class dismissed'})", {})
    engine.checkpoint()
    execute("MATCH (n {id: 0}) CALL db.erase(n) YIELD erasure RETURN 1", {})
    engine.purger.run()
    assert traces(vfs, ["zoedismissedmax"]) == []
