"""Apply the rules in batches: in the background, or in one statement for a program that is too short for that.

A snapshot tells what is due. Each batch judges its memories again in its own transaction, so a memory that was pinned
meanwhile stays, and so does one whose rule was removed. Nothing records the progress, since the rest is still due.

The search for later words needs whole spaces, so only the snapshot has it. The oldest memories go first. So a claim
that stays unexpectedly is noticed before its later words go, and the run then starts again from a new snapshot.
"""

from __future__ import annotations

import time
from collections.abc import Generator, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from memoradb.core.arrays import slots_of
from memoradb.core.calendar import DAY_NS
from memoradb.core.errors import ConsensusError
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.background.job import Policy
from memoradb.storage.view import Element

from ..call import Call
from ..graph.retention import TrustedTime, rules_in
from ..upgrading import missing

if TYPE_CHECKING:
    from memoradb.core.columns import IntArray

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
        self.job = state.engine.storage.supervisor.add(_POLICY, self._step)

    def resume(self) -> None:
        """Start the job, unless it runs already."""
        if not self.job.is_started:
            self._state.service(TrustedTime).read()  # the time that passes from here on is no jump
            self.job.start(FIRST_SECONDS)

    def restart(self) -> None:
        """Begin the next run soon, since the rules are changing."""
        self.job.start(FIRST_SECONDS)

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
        started = time.monotonic()
        try:
            next(run)
        except StopIteration:
            return RUN_SECONDS if rules_in(self._state.engine.storage.store.notes) else None
        except ConsensusError:  # another member leads now
            return RUN_SECONDS
        self._run = run
        return time.monotonic() - started  # leaves half of the time to other writers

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
        goes_on, restarts = is_ready(state), 0
        while goes_on and restarts <= _RESTARTS_MAX:
            with state.engine.context_of(_PROCEDURE, _OPTIONS) as context:  # the slow part needs no writer lock
                due = find_due(Call(context, state))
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
        with self._state.engine.storage.begin_maintenance(_OPTIONS.origin) as transaction:
            with self._state.engine.context_of(_PROCEDURE, _OPTIONS, transaction) as context:
                yield Call(context, self._state)
            transaction.commit()
