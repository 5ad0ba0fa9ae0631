"""Each job that removes files runs at each step of a read of the history, and a read at each step of such a job.

A read gives its usual result, or says that its history has expired if that is so. An erasure always succeeds.
A step is a call of the file system. The gate takes some of these cases, and the soak all.
"""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial
from itertools import count, cycle, product
from typing import get_args

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.concurrency import sections
from memoradb.core.errors import HistoryUnavailable, WriteConflict
from memoradb.database import open_here
from memoradb.storage.background.failures import Task
from memoradb.storage.checkpoint.manifest import PACKED, map_data
from memoradb.storage.checkpoint.packed import cold_cache
from memoradb.storage.checkpoint.readers import HistoryReaders
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.log.segment import segment_name
from tests import campaigns
from tests.storage.workload import PATH, opener_on
from tests.traces import traces
from tests.waiting import eventually

SECONDS = 32
PAUSE_SECONDS = 14
"""The time without jobs, in which much of the history expires."""
AGES = [SECONDS - 4, SECONDS + 12]
"""The seconds for which a store was written to. The younger one still has its whole log."""
SECRET = "quixotically"

pytestmark = pytest.mark.usefixtures("manual_jobs")


class SteppedVfs(MemoryVfs):
    """Calls ``at_step`` before each read, except for those of that function itself."""

    at_step = None

    def _step(self, path):
        at_step, self.at_step = self.at_step, None
        if at_step is not None:
            try:
                at_step(path)
            finally:
                self.at_step = at_step

    def _read(self, path):
        self._step(path)
        super()._read(path)

    def exists(self, path):
        self._step(path)
        return super().exists(path)

    def operation(self, what, path):
        self._step(path)
        return super().operation(what, path)


def opened(vfs, clock):
    return open_here(PATH, history=f"{SECONDS}s", clock=clock, opener=opener_on(vfs))


@cache
def written(age):
    """Return the files of a store with a commit every other second, and an erasure that is not purged yet."""
    vfs, clock = MemoryVfs(), ManualClock(10**18)
    with opened(vfs, clock) as db:
        db.memory.store(f"Ada writes {SECRET}.", space="ada")
        db.execute("CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]")
        db.execute("CREATE (:N {i: 0, text: 'first'}), (:Gone), (:Erased)")
        for second in range(0, age, 2):
            db.execute("MATCH (n:N {i: 0}) SET n.at = $i CREATE (:N {i: $i, text: 'word'})", {"i": second + 1})
            if second == age - SECONDS + 8:
                db.execute("MATCH (n:Gone) DELETE n")
            clock.advance(2 * 10**9)
            db.storage.supervisor.run_due()
        erased = db.execute("MATCH (n:Erased) RETURN elementId(n)").value()
        db.execute("CALL db.erase($id)", {"id": erased})
        db.storage._log.end_segment()
        assert (db.storage.history.with_expired().horizon > 0) == (age > SECONDS)
        return vfs.files(), clock.now_ns(), erased


class Scene:
    """An open store in which each job has work, and none has begun."""

    def __init__(self, age):
        files, now_ns, self.erased = written(age)
        self.vfs, self.clock = SteppedVfs(), ManualClock(now_ns)
        for path, content in files.items():
            self.vfs.make_directory(path.rpartition("/")[0])
            self.vfs.overwrite(path, content)
        self.db = opened(self.vfs, self.clock)
        self.storage = storage = self.db.storage
        self.oldest, self.recent = storage.history.horizon + 3, storage.position - 3
        storage.purger.compactor.start()
        self.clock.advance(PAUSE_SECONDS * 10**9)
        self.jobs = {job.policy.task: job for job in storage.supervisor.jobs}
        self.make_due()

    def make_due(self):
        self.storage.checkpointer.hurry()
        self.storage.checkpointer.sweep_soon()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.vfs.at_step = None
        self.db.close()

    def rows(self, statement, **parameters):
        return [tuple(row) for row in self.db.execute(statement, parameters).rows]


# --- reads: each takes the position from which it needs the history


def past_state(scene, position):
    return scene.rows(f"AS OF TRANSACTION {position} MATCH (n:N) RETURN n.i, n.at ORDER BY n.i")


def past_search(scene, position):
    search = "CALL db.index.fulltext.queryNodes('words', 'wor*') YIELD node RETURN count(*)"
    return scene.rows(f"AS OF TRANSACTION {position} {search}")


def past_time(scene, position):
    seconds = 10**9 + 2 * max(0, position - 5)
    return scene.rows(f"AS OF datetime({{epochSeconds: {seconds}}}) MATCH (n:N) RETURN count(n)")


def changes(scene, position):
    return [commit.position for commit in scene.db.changes(after=position)]


def versions(scene, position):
    return scene.rows("MATCH (n:N {i: 0}) CALL db.history(n) YIELD properties RETURN max(properties.at)")


def erasing_a_space(scene, position):
    return scene.db.memory.erase(space="ada").erasure


def erasing_again(scene, position):
    return scene.rows("CALL db.erase($id) YIELD erasure", id=scene.erased)


ERASURES = [erasing_a_space, erasing_again]
READS = [
    *product([past_state, past_search, past_time, changes], ["oldest", "recent"]),
    *product([versions, *ERASURES], ["oldest"]),
]


@cache
def undisturbed(age, read, start):
    """Return the result of a read, and the file of each of its steps before an erasure's commit."""
    with Scene(age) as scene:
        steps, writes = [], []
        scene.vfs.at_step = steps.append
        scene.vfs.before = lambda _: writes.append(len(steps) - 1)
        return read(scene, getattr(scene, start)), steps[: min(writes, default=None)]


@cache
def removing_jobs(age):
    """Return the tasks whose jobs remove or replace files, each with its number of steps."""
    found = {}
    for task in get_args(Task):
        with Scene(age) as scene:
            if task in scene.jobs:
                before, steps = scene.vfs.files(), []
                scene.vfs.at_step = steps.append
                assert scene.jobs[task].run() is None
                scene.vfs.at_step = None
                after = scene.vfs.files()
                if any(after.get(path) != content for path, content in before.items() if "superblock" not in path):
                    found[task] = len(steps)
    return found


def retried(read):
    """A purge that runs inside a statement has its writer lock. In a thread of its own, it would wait for that."""
    try:
        return read()
    except WriteConflict:
        return read()


def judge_read(scene, age, read, start):
    position = getattr(scene, start)
    try:
        assert retried(partial(read, scene, position)) == undisturbed(age, read, start)[0]
    except HistoryUnavailable as error:
        has_expired = position < scene.storage.history.horizon and "no longer kept" in error.message
        if read in ERASURES or not has_expired:
            raise


def run_in(scene, step, inner, outer):
    """Call ``inner`` at a step of ``outer``, and return its result."""
    steps, results = count(), []

    def at_step(_path):
        if next(steps) == step:
            results.append(inner())

    scene.vfs.at_step = at_step
    outer()
    scene.vfs.at_step = None
    return results[0]


def judge_job_in_read(scene, age, read, start, task, step):
    reading = partial(judge_read, scene, age, read, start)
    assert run_in(scene, step, scene.jobs[task].run, reading) is None


class WouldWait(Exception):
    """The read has to wait for the job inside which it runs."""


def judge_read_in_job(scene, age, read, start, task, step):
    def reading():
        with suppress(WouldWait):
            sections.outside(judge_read, scene, age, read, start)

    def job():
        if (error := scene.jobs[task].run()) is not None:
            raise error

    run_in(scene, step, reading, job)


def judge(interleave, age, read, start, task, step, caplog):
    undisturbed(age, read, start)
    with Scene(age) as scene:
        try:
            interleave(scene, age, read, start, task, step)
            scene.make_due()
            assert scene.jobs[task].run() is None and scene.jobs["retention"].run() is None
            # What the reader has kept is gone now. But a purge takes the checkpoints at which history could begin.
            history = scene.storage.history
            assert (history if task == "purge" else history.with_expired()).horizon > scene.oldest
            judge_read(scene, age, past_state, "recent")
            if read is erasing_a_space:
                scene.storage.purger.run()
                assert not traces(scene.vfs, [SECRET])
            assert not caplog.messages
        except BaseException as error:
            error.add_note(f"{interleave.__name__}: {age} s, {read.__name__}, {start}, {task}, step {step}")
            raise


def test_the_jobs_that_remove_files_are_found():
    assert all({"checkpoint", "retention", "log", "purge", "compaction"} <= removing_jobs(age).keys() for age in AGES)


def jobs_in_reads(age):
    for (read, start), task in product(READS, removing_jobs(age)):
        for step in range(len(undisturbed(age, read, start)[1])):
            yield judge_job_in_read, age, read, start, task, step


def reads_in_jobs(age):
    # A write cannot run inside a step that has the writer lock.
    reads = cycle(case for case in READS if case[0] not in ERASURES)
    for task, steps in removing_jobs(age).items():
        for step, (read, start) in zip(range(steps), reads, strict=False):
            yield judge_read_in_job, age, read, start, task, step


@pytest.mark.gate
@campaigns.SAMPLED
@pytest.mark.parametrize("age", AGES)
@pytest.mark.parametrize(("cases", "every"), [(jobs_in_reads, 131), (reads_in_jobs, 211)])
def test_a_read_succeeds_or_says_that_its_history_has_expired(cases, every, age, caplog, monkeypatch):
    def before_wait():
        raise WouldWait

    monkeypatch.setattr("memoradb.storage.checkpoint.readers.before_wait", before_wait)
    for case in campaigns.sample(list(cases(age)), every=every):
        judge(*case, caplog)


@pytest.mark.parametrize("task", ["retention", "compaction"])
def test_a_past_state_that_has_begun_to_load_keeps_its_history(task):
    age = AGES[-1]
    expected, steps = undisturbed(age, past_state, "oldest")
    with Scene(age) as scene:
        found = []
        first_file = next(step for step, path in enumerate(steps) if path.endswith(".bin"))
        run_in(scene, first_file, scene.jobs[task].run, lambda: found.extend(past_state(scene, scene.oldest)))
        assert found == expected
        assert scene.storage.history.horizon > scene.oldest  # it is hidden on time all the same


def test_an_erasure_opens_a_compressed_file_that_a_checkpoint_writes_again_meanwhile():
    """A file's name follows from its contents, so a purge can bring back one that was compressed."""
    age = AGES[-1]
    expected, steps = undisturbed(age, erasing_a_space, "oldest")
    step, packed = next((step, path) for step, path in enumerate(steps) if path.endswith(PACKED))
    with Scene(age) as scene:
        found = []
        content = bytes(map_data(scene.vfs, packed.removesuffix(PACKED), cold_cache())[:])
        write = partial(scene.vfs.write_atomically, packed.removesuffix(PACKED), content)
        just_missed = steps.index(packed.removesuffix(PACKED)) + 1
        assert just_missed <= step
        run_in(scene, just_missed, write, lambda: found.append(erasing_a_space(scene, 0)))
        assert found == [expected]


def test_an_erasure_reads_again_if_another_process_removes_the_log():
    """So does the voter of a cluster's member, some time after the checkpoint that allows it."""
    age = AGES[0]
    expected, steps = undisturbed(age, erasing_a_space, "oldest")
    with Scene(age) as scene:
        found = []
        first = f"{PATH}/log/{segment_name(1)}"
        last_look = max(step for step, path in enumerate(steps[: steps.index(first) + 1]) if path == f"{PATH}/log")
        run_in(scene, last_look, partial(scene.vfs.remove, first), lambda: found.append(erasing_a_space(scene, 0)))
        assert found == [expected] and scene.storage.history.horizon


def test_a_reader_waits_only_for_the_removal_of_what_it_needs():
    readers, order = HistoryReaders(), []
    with ThreadPoolExecutor(1) as pool:
        with readers.removing(10) as is_unread:
            assert is_unread and readers.keeping(10, lambda: "read") == "read"
            waiting = pool.submit(readers.keeping, 9, lambda: order.append("read"))
            eventually(lambda: readers._positions or waiting.done())
            order.append("removed")
        waiting.result()
    assert order == ["removed", "read"]

    def may_remove(before):
        with readers.removing(before) as is_unread:
            return is_unread

    assert readers.keeping(10, lambda: (may_remove(10), may_remove(11))) == (True, False)
    assert may_remove(11)
