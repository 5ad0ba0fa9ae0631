"""Whether an acknowledged write is stored does not depend on how threads share handles, clients and transactions.

Threads and tasks take seeded steps on shared tables of handles and transactions. Which step meets which is up to the
scheduler, so the judge needs no order: each write has its own mark, and is stored exactly if it was acknowledged.
"""

import asyncio
import itertools
import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

import memoradb
from tests import campaigns
from tests.backends import EACH_MODE, reaching

pytestmark = pytest.mark.gate

THREADS = 3
TASKS = 2
STEPS = 40
HANDLES = 3
TRANSACTIONS = 2
WRITE = "CREATE (:Mark {mark: $mark})"
COUNTED_WRITE = f"MATCH (c:Counter) SET c.n = c.n + 1 {WRITE[:-2]}, is_counted: true}})"
FAILING_WRITE = f"{COUNTED_WRITE} WITH c RETURN c.n / 0"
REFUSALS = (memoradb.DatabaseClosed, memoradb.TransactionError, memoradb.DivisionByZero)
UNKNOWN = (memoradb.OutcomeUnknown, memoradb.ConnectionLost)
"""The errors of a request whose connection another thread has closed."""


class Shared:
    """A transaction with the marks of its statements, which count only if its commit is acknowledged."""

    def __init__(self, transaction):
        self.transaction, self.marks = transaction, []


class World:
    """Each method is a step. Replacing an entry of a table drops it, unless another step still uses it."""

    def __init__(self, reach):
        self._reach, self._marks = reach, itertools.count()
        self.handles = [reach() for _ in range(HANDLES)]
        self.transactions = [None] * TRANSACTIONS
        self.acknowledged, self.in_doubt = [], []
        """Lists of marks. A statement that ended before its commit may note its mark after that commit."""

    def step(self, chance):
        (name,) = chance.choices(list(STEP_WEIGHTS), list(STEP_WEIGHTS.values()))
        place, entry = chance.randrange(HANDLES), chance.randrange(TRANSACTIONS)
        text = chance.choice((WRITE, WRITE, COUNTED_WRITE, FAILING_WRITE))
        with suppress(*REFUSALS, *UNKNOWN):
            getattr(self, name)(place, entry, text)

    def _settle(self, marks, commit):
        try:
            commit()
        except UNKNOWN:
            self.in_doubt.append(marks)
            raise
        self.acknowledged.append(marks)

    def drop_handle(self, place, entry, text):
        self.handles[place] = self._reach()

    def close_handle(self, place, entry, text):
        self.handles[place].close()
        self.handles[place] = self._reach()

    def write(self, place, entry, text):
        mark = next(self._marks)
        self._settle([mark], lambda: self.handles[place].execute(text, {"mark": mark}))

    def serve_a_request(self, place, entry, text):
        """A handle of its own, which no other thread's closing may disturb."""
        mark = next(self._marks)
        try:
            with self._reach() as db:
                db.transaction(lambda tx: tx.execute(WRITE, {"mark": mark}))
        except memoradb.MemoraDBError as error:
            raise AssertionError("A request with its own handle has failed.") from error
        self.acknowledged.append([mark])

    def write_in_a_block(self, place, entry, text):
        mark = next(self._marks)

        def block():
            with self.handles[place].transaction() as tx:
                tx.execute(text, {"mark": mark})

        self._settle([mark], block)

    def begin(self, place, entry, text):
        self.transactions[entry] = Shared(self.handles[place].begin())

    def write_in_a_shared_transaction(self, place, entry, text):
        shared, mark = self.transactions[entry], next(self._marks)
        if shared is None or not shared.transaction.is_open:
            shared = self.transactions[entry] = Shared(self.handles[place].begin())
        shared.transaction.execute(text, {"mark": mark})
        shared.marks.append(mark)

    def commit(self, place, entry, text):
        if shared := self.transactions[entry]:
            self._settle(shared.marks, shared.transaction.commit)

    def roll_back(self, place, entry, text):
        if shared := self.transactions[entry]:
            shared.transaction.rollback()


STEP_WEIGHTS = {
    "drop_handle": 1,
    "close_handle": 1,
    "write": 2,
    "serve_a_request": 2,
    "write_in_a_block": 2,
    "begin": 1,
    "write_in_a_shared_transaction": 10,
    "commit": 3,
    "roll_back": 1,
}


def run_thread(world, seed):
    chance = random.Random(seed)
    for _ in range(STEPS):
        world.step(chance)


async def run_tasks(world, seed):
    async def run_task(chance):
        for _ in range(STEPS):
            await asyncio.to_thread(world.step, chance)  # each step in any thread, as a web framework does

    await asyncio.gather(*(run_task(random.Random(f"{seed} task {number}")) for number in range(TASKS)))


def check_seed(mode, folder, seed):
    with reaching(mode, folder) as reach:
        with reach() as db:
            db.execute("CREATE (:Counter {n: 0})")
        world = World(reach)
        with ThreadPoolExecutor(THREADS) as pool:
            threads = [pool.submit(run_thread, world, f"{seed} thread {number}") for number in range(THREADS)]
            asyncio.run(run_tasks(world, seed))
            for thread in threads:
                thread.result()
        for handle in world.handles:
            handle.close()
        world.transactions.clear()
        with reach() as db:
            rows = db.execute("MATCH (c:Counter), (m:Mark) RETURN m.mark, m.is_counted, c.n").rows
    stored = [mark for mark, _, _ in rows]
    acknowledged, in_doubt = (set(itertools.chain(*lists)) for lists in (world.acknowledged, world.in_doubt))
    assert len(stored) == len(set(stored)) and set(stored) - in_doubt == acknowledged != set(), seed
    assert rows[0][2] == sum(bool(is_counted) for _, is_counted, _ in rows), seed
    assert not in_doubt or mode != "held", seed


@EACH_MODE
@campaigns.seeds(quick=1, long=4, soak=100)
def test_every_acknowledged_write_is_stored_and_no_failed_one(mode, seeds, tmp_path):
    for seed in seeds:
        (tmp_path / str(seed)).mkdir()
        check_seed(mode, tmp_path / str(seed), seed)
