"""Deferred calls run once each and in order, as if the program had made them right after the section."""

import random
from contextlib import ExitStack, nullcontext, suppress
from functools import partial
from itertools import count

import pytest

import memoradb
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.locks import SectionLock
from memoradb.sharing.holder import holder_of
from tests import campaigns

pytestmark = pytest.mark.gate


def test_two_calls_that_one_section_defers_both_run():
    ran = []
    with sections.CRITICAL:
        sections.run_or_defer(partial(ran.append, "first"))
        sections.run_or_defer(partial(ran.append, "second"))
        assert ran == []
    assert ran == ["first", "second"]


# --- nested sections, pauses and calls


class Failure(Exception):
    pass


class Model:
    """What ``sections`` promises, with a counter and a queue."""

    def __init__(self):
        self.depth = 0
        self.queue = []

    def section(self, body):
        self.depth += 1
        try:
            body()
        finally:
            if self.depth == 1:
                self.run_queue()
            self.depth -= 1

    lock = section

    def call(self, body):
        if self.depth:
            self.queue.append(body)
        else:
            body()

    def pause(self, body):
        if self.depth == 1:
            self.run_queue()
            self.outside(body)
        else:
            body()

    def outside(self, body):
        depth = self.depth
        self.depth = 0
        try:
            body()
        finally:
            self.depth = depth

    def run_queue(self):
        while self.queue:
            with suppress(Failure):
                self.queue.pop(0)()


class Real:
    call = staticmethod(sections.run_or_defer)
    pause = staticmethod(sections.interruptibly)
    outside = staticmethod(sections.outside)

    def section(self, body):
        with sections.CRITICAL:
            body()

    def lock(self, body):
        with SectionLock():
            body()


KINDS = ("section", "lock", "call", "call", "call", "pause", "outside")


def random_program(chance, names, levels):
    """Return steps, each with its kind, a name, the steps inside it, and whether it fails after those."""
    size = chance.randrange(4) if levels else 0
    return [
        (chance.choice(KINDS), next(names), random_program(chance, names, levels - 1), chance.random() < 0.15)
        for _ in range(size)
    ]


def run_program(program, machine, trace):
    def body(name, inner, fails):
        trace.append(f"begin {name}")
        run_program(inner, machine, trace)
        if fails:
            raise Failure

    for kind, name, inner, fails in program:
        try:
            getattr(machine, kind)(partial(body, name, inner, fails))
            trace.append(f"after {name}")
        except Failure:
            trace.append(f"caught {name}")


@campaigns.seeds(quick=500, soak=100_000)
def test_calls_run_when_the_model_runs_them_in_any_nesting(seeds):
    for seed in seeds:
        program = random_program(random.Random(seed), count(), 4)
        found, expected = [], []
        run_program(program, Real(), found)
        run_program(program, Model(), expected)
        assert found == expected, program


# --- closing and rolling back

WRITES = (
    "CREATE (:A {owner: $owner, v: 1}), (:A {owner: $owner, v: 2})",
    "MATCH (n:A {owner: $owner, v: 1}) REMOVE n.v",
    "MATCH (n:A {owner: $owner, v: 2}) REMOVE n:A SET n:B",
    "MATCH (n:B {owner: $owner}) DELETE n",
    "CREATE (:Failed) WITH count(*) AS count RETURN count / 0",
)
OWNERS = range(3)


def outcome(call):
    try:
        call()
    except memoradb.MemoraDBError as error:
        return type(error)
    return None


def play(seed, path, section):
    """Let several handles write, and end some of them or their transactions within ``section``. Return all results."""
    chance = random.Random(seed)
    trace = []
    for _ in range(4):
        with ExitStack() as stack:
            handles = [stack.enter_context(memoradb.open(path, durability="relaxed")) for _ in OWNERS]
            trace.append(sorted(map(repr, handles[0].execute("MATCH (n) RETURN labels(n), n.owner, n.v").rows)))
            transactions = [handle.begin(isolation="snapshot") for handle in handles]
            for owner, transaction in zip(OWNERS, transactions, strict=True):
                for write in (WRITES[0], *chance.sample(WRITES, 3)):
                    trace.append(outcome(partial(transaction.execute, write, {"owner": owner})))
            if chance.random() < 0.5:
                handles[0].checkpoint()
            endings = [*(handle.close for handle in handles), *(transaction.rollback for transaction in transactions)]
            with section:
                for ending in chance.choices(endings, k=chance.choice([2, 3, 12])):
                    ending()
            trace.append(holder_of(str(path)) is None)
            trace += [outcome(transaction.commit) for transaction in transactions]
            trace += [outcome(partial(handle.execute, "RETURN 1")) for handle in handles]
    return trace


@campaigns.seeds(quick=3, soak=300)
def test_closing_and_rolling_back_in_a_section_has_the_effect_of_plain_calls(seeds, tmp_path):
    for seed in seeds:
        deferred = play(seed, tmp_path / f"deferred {seed}", sections.CRITICAL)
        assert deferred == play(seed, tmp_path / f"plain {seed}", nullcontext())
