"""Apply the rules in batches: in the background, or in one statement for a program that is too short for that.

A snapshot tells what is due. Each batch judges its memories again in its own transaction, so a memory that was pinned
meanwhile stays, and so does one whose rule was removed. Nothing records the progress, since the rest is still due.

The search for later words needs whole spaces, so only the snapshot has it. The oldest memories go first. So a claim
that stays unexpectedly is noticed before its later words go, and the run then starts again from a new snapshot.
"""

from __future__ import annotations

import math
from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from memoradb.core.clock import monotonic
from memoradb.core.errors import ConsensusError
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.origin import Origin
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.datetimes import DateTime, at_instant
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.background.job import Policy
from memoradb.storage.view import Element

from ..call import Call
from ..graph.retention import Rule, TrustedTime, rules_in
from ..upgrading import missing
from .expunging import expunge, has_unexpunged

if TYPE_CHECKING:
    from memoradb.core.columnar.columns import IntArray

    from ..state import State

BATCH: Final = 500
"""Memories per transaction, apart from those that can only go together with them."""
FIRST_SECONDS: Final = 60.0
"""The pause after opening a store or setting a rule. It leaves time to take a wrong rule back."""
RUN_SECONDS: Final = 3_600.0
"""The pause between two runs."""
_RESTARTS_MAX: Final = 10
"""How often a run starts again because its memories have changed. The next run takes the rest."""

_POLICY: Final = Policy("memory_retention", (5.0, 600.0), is_awaited=False)
_OPTIONS: Final = Options(origin=Origin("retention", "memory.applyRetention"))
_PROCEDURE: Final = make_procedure("memory.applyRetention", (), (), list, mode="WRITE")


class Due(NamedTuple):
    """The memories that go next."""

    nodes: IntArray
    """Their nodes' ids, oldest first."""
    with_changes: bool
    doubts: Mapping[int, list[int]]
    """``Choice.doubts``, by the ids of nodes."""


class PutOff(NamedTuple):
    """The memories that stay only because a jump of the clock is in doubt."""

    memories: int = 0
    until: DateTime | None = None


class _Finished(NamedTuple):
    """The snapshot in which a run found nothing more to delete."""

    position: int
    trusted_ns: int


def find_due(call: Call) -> Due:
    """Return the memories that are due. Corrections and removals come last, when all else has gone."""
    from .choosing import Spared, choose_all  # loads most of the layer
    from .later_words import first_days

    rules, view = rules_in(call.written_notes), call.context.view
    choice = choose_all(call, rules, with_changes=False)
    with_changes = not choice.going and bool(choice.spared[Spared.CHANGE])
    if with_changes:
        choice = choose_all(call, rules, with_changes=True)
    slots, id_of = slots_of(choice.going), partial(view.id_of, Element.NODE)
    doubts = {id_of(slot): list(map(id_of, claims)) for slot, claims in choice.doubts.items() if slot in choice.going}
    slots = slots.take(first_days(view, slots).argsort(kind="stable"))
    return Due(view.ids(Element.NODE, slots), with_changes, doubts)


def find_put_off(call: Call, rules: Sequence[Rule]) -> PutOff:
    """Count what some rules would also delete if the clock were trusted."""
    from .choosing import choose_all

    reading = call.state.service(TrustedTime).read()
    if not reading.jump_ns:
        return PutOff()
    choose = partial(choose_all, call, rules, with_changes=True, is_preview=True)
    waiting = choose(now_ns=reading.time_ns).going - choose(now_ns=reading.trusted_ns).going
    return PutOff(len(waiting), at_instant(reading.doubt_ends_ns, 0)) if waiting else PutOff()


def delete_batch(call: Call, due: Due) -> int | None:
    """Delete some memories, and return their number. If any is no longer due, delete none and return None."""
    from .choosing import Choice
    from .deleting import delete

    view = call.context.view
    slots = view.slots_of_ids(Element.NODE, due.nodes)
    slots = slots.compress(slots >= 0)
    choice = Choice(call, rules_in(call.written_notes), slots, with_changes=due.with_changes)
    if not all(slot in choice.going for slot in slots.tolist()):
        return None
    for slot in choice.going if due.doubts else ():
        claims = (view.slot_of_id(Element.NODE, node) for node in due.doubts.get(view.id_of(Element.NODE, slot), ()))
        choice.doubts[slot] = [claim for claim in claims if claim >= 0]
    return delete(call, choice)


def is_ready(state: State) -> bool:
    """Return False while old memories wait for their upgrade, which records their turns and corrections."""
    storage = state.engine.storage
    return not (missing(storage) and storage.store.snapshot().nodes_with_label("Memory"))


class Retainer:
    """The job that applies the rules. In a cluster, only the leader deletes."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._run: Iterator[None] | None = None
        self._swept_ns = state.engine.clock.monotonic_ns()
        self._finished: _Finished | None = None
        self._pause_ends_ns = 0
        """The time of day before which the job would begin no run."""
        self.job = state.engine.storage.supervisor.add(_POLICY, self._step)

    def resume(self) -> None:
        """Start the job, unless it runs already."""
        if not self.job.is_started:
            self._state.service(TrustedTime).read()  # the time that passes from here on is no jump
            self.job.start(FIRST_SECONDS)

    def restart(self) -> None:
        """Begin the next run soon, since the rules are changing."""
        self._pause(FIRST_SECONDS)
        self.job.start(FIRST_SECONDS)

    def run(self) -> None:
        """Take a whole run in the calling thread, for a server that has opened the database only for that."""
        if not is_ready(self._state):
            from ..upgrades.running import Upgrader

            self._state.service(Upgrader).finish()
        for _ in self._batches():
            pass

    def next_due_ns(self) -> int | None:
        """Return the time of day at which a run next has work, if nothing is written until then; None for never."""
        state = self._state
        if not rules_in(state.engine.storage.store.notes):
            return None
        # Each is a trusted time, or None. Whatever else a run must do by a deadline belongs in this list.
        times = [self._memories_due_ns(), self._questions_due_ns()]
        earliest_ns = min((time_ns for time_ns in times if time_ns is not None), default=None)
        if earliest_ns is None:
            return None
        return max(state.service(TrustedTime).read().reaches(earliest_ns), self._pause_ends_ns)

    def _memories_due_ns(self) -> int | None:
        """Skip the slow search for later words. Those that stay therefore count as due until a run has seen them."""
        from .choosing import Choice

        state, finished = self._state, self._finished
        now_ns = state.service(TrustedTime).now_ns()
        if not is_ready(state) or has_unexpunged(state.engine.storage, state.engine.storage.store.notes):
            return now_ns
        with state.engine.context_of(_PROCEDURE, _OPTIONS) as context:
            call = Call(context, state)
            unjudged = slots_of(context.view.nodes_with_label("Memory"))
            if finished is not None and finished.position == state.engine.storage.position:
                unjudged = unjudged[:0]
                now_ns = min(now_ns, finished.trusted_ns)
            choice = Choice(call, rules_in(call.written_notes), unjudged, with_changes=True, now_ns=now_ns)
            if choice.going:
                return now_ns
            day = choice.next_day()
        return None if day is None else math.ceil(day * DAY_NS)

    def _questions_due_ns(self) -> int | None:
        checkpointer = self._state.engine.storage.checkpointer
        oldest = self._state.question_log.oldest()
        if checkpointer is None or checkpointer.retention.duration_us is None or oldest is None:
            return None
        return (oldest.time_us + checkpointer.retention.duration_us) * 1_000

    def _pause(self, seconds: float) -> None:
        self._pause_ends_ns = self._state.engine.clock.now_ns() + int(seconds * 1e9)

    def tidy(self) -> None:
        """Drop what this process keeps beside the graph: old questions, and the caches of callers who have left."""
        state, storage = self._state, self._state.engine.storage
        if (now_ns := state.engine.clock.monotonic_ns()) - self._swept_ns >= DAY_NS:
            self._swept_ns = now_ns
            storage.spaces_cache().remove_unused()
        if storage.checkpointer is None:
            return
        # The questions quote the memories that they were given, as the history does.
        if (duration_us := storage.checkpointer.retention.duration_us) is not None:
            state.question_log.expire(state.service(TrustedTime).now_ns() // 1_000 - duration_us)
        elif storage.history.horizon and (first := storage.history.commit_at(storage.history.horizon + 1)):
            state.question_log.expire(first.time_us)

    def _step(self) -> float | None:
        run, self._run = self._run or self._batches(), None
        started = monotonic()
        try:
            next(run)
        except StopIteration:
            return RUN_SECONDS if rules_in(self._state.engine.storage.store.notes) else None
        except ConsensusError:  # another member leads now
            return RUN_SECONDS
        self._run = run
        return monotonic() - started  # leaves half of the time to other writers

    def _batches(self) -> Iterator[None]:
        state, storage = self._state, self._state.engine.storage
        if storage.failure or not rules_in(storage.store.notes):
            return
        self.tidy()
        if not storage.leads:
            return
        if not state.service(TrustedTime).is_stored():
            with self._writing() as call:
                state.service(TrustedTime).store(call)
        if has_unexpunged(storage, storage.store.notes):
            with self._writing() as call:
                expunge(call)
        goes_on, restarts = is_ready(state), 0
        while goes_on and restarts <= _RESTARTS_MAX:
            snapshot = _Finished(storage.position, state.service(TrustedTime).now_ns())
            with state.engine.context_of(_PROCEDURE, _OPTIONS) as context:  # the slow part needs no writer lock
                due = find_due(Call(context, state))
            if not len(due.nodes):
                self._finished = snapshot
                self._pause(RUN_SECONDS)
            goes_on = False
            for start in range(0, len(due.nodes), BATCH):
                with self._writing() as call:
                    count = delete_batch(call, due._replace(nodes=due.nodes[start : start + BATCH]))
                goes_on |= count != 0
                yield
                if count is None:
                    restarts += 1
                    break

    @contextmanager
    def _writing(self) -> Generator[Call]:
        with self._state.engine.storage.transactions.begin_maintenance(_OPTIONS.origin) as transaction:
            with self._state.engine.context_of(_PROCEDURE, _OPTIONS, transaction) as context:
                yield Call(context, self._state)
            transaction.commit()
