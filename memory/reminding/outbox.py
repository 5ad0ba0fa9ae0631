"""Keep a briefing or a reminder from when it is computed until a hook has written it.

Later answers of the session build on a waiting one, and do not repeat it. Only delivery puts it into the query log.
If what it says changes before that, the session's state is rolled back, and the answer is computed again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from itertools import takewhile
from typing import Final

from ..activity.conversations import TURN_NS_MAX, Answer, Conversation, Job
from ..call import Call
from ..correcting.corrector import Corrector
from ..model.reach import DECIDING
from ..packing.offer import TEXT_BYTES_MAX
from ..provenance.derivation import read, slots_of
from ..writing.lines import size_bytes
from .changes import states_of

WAITING_MAX: Final = 16
"""Answers that may wait for one session. Beyond that, only the latest of each kind is computed again."""
_PLACING: Final = ("id", *DECIDING, "personal", "pinned", "importance")
"""The properties that decide where a memory may be given."""


class Outbox:
    """The undelivered answers of one session. ``take`` and ``confirm`` may run while another call computes one."""

    def __init__(self, call: Call, conversation: Conversation, stale: Callable[[], object]) -> None:
        """``stale`` returns the imported lines that their files have lost."""
        self._call, self._conversation, self._stale = call, conversation, stale

    def prepare(self, job: Job, event: str | None = None) -> None:
        """Compute an answer, and keep it. ``event`` is the one with which it would be on time."""
        call, before = self._call.fresh(), self._conversation.progress()
        composed = job.compose(call, self._conversation, job)
        asked = call.as_asked(job.operation, job.inputs, composed.given, job.time_ns)
        if composed.text:
            basis = self._basis(call.known)
            answer = Answer(
                job, composed.text, composed.ids, call.known, asked, before, basis, call.context.now_ns, event
            )
            answer.has_briefing = self._conversation.is_briefed and not before.is_briefed
            self._conversation.outbox[id(answer)] = answer
        elif asked:
            call.state.question_log.add(asked)

    def catch_up(self, present: Job | None) -> None:
        """Compute again what has changed or was missed, unless the ``present`` job asks for the same."""
        conversation = self._conversation
        waiting = list(conversation.outbox.values())
        valid = list(takewhile(self._is_valid, waiting)) if len(waiting) < WAITING_MAX else []
        conversation.roll_back(waiting[len(valid) :])
        # Each gets one more try, or a prompt that is always too slow would silence its session.
        missed, conversation.missed = conversation.missed, []
        for job in missed:
            if present is None or job.trigger != present.trigger:
                self.prepare(job)

    def take(self, event: str, used_bytes: int = 0) -> list[Answer]:
        """Return the oldest answers that still hold, as many as fit into one reply."""
        taken: list[Answer] = []
        for answer in takewhile(self._is_valid, list(self._conversation.outbox.values())):
            if used_bytes and used_bytes + size_bytes(answer.text) > TEXT_BYTES_MAX:
                break
            used_bytes += size_bytes(answer.text)
            answer.taken_by = event
            taken.append(answer)
            for memory, state in answer.known.items():  # it must hear of an erasure that overtakes the receipt
                self._conversation.known.setdefault(memory, state)
        return taken

    def confirm(self, event: str) -> None:
        """Count the answers that an event has taken as delivered."""
        for key, answer in list(self._conversation.outbox.items()):
            if answer.taken_by == event:
                self._conversation.known.update(answer.known)
                if self._conversation.outbox.pop(key, None) and answer.asked:
                    answer.asked.is_late = answer.event != event
                    self._call.state.question_log.add(answer.asked)

    def _is_valid(self, answer: Answer) -> bool:
        is_recent = abs(self._call.context.now_ns - answer.computed_ns) < TURN_NS_MAX  # it may say what is due
        return is_recent and answer.basis == self._basis(answer.known)

    def _basis(self, ids: Collection[str]) -> object:
        """Return a value that changes with what a text about some memories may say. Unrelated commits leave it."""
        call = self._call
        places = {tuple(map(str, values)) for _, *values in read(call, slots_of(call, ids), *_PLACING)} if ids else ()
        return states_of(call, ids), places, self._stale(), Corrector(call).stamp
