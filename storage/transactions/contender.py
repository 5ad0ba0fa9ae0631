"""When an explicit transaction takes a turn, and what its conflict teaches ``contention``."""

from __future__ import annotations

from collections.abc import Callable, Hashable

from ..overlay import Overlay
from ..view import Counters
from .contention import BLIND_TURNS, Contention, Elements, elements_of
from .writer_queue import Turn


def written_by(overlay: Overlay) -> Elements:
    """Return the existing elements that a transaction has changed or deleted so far."""
    return elements_of(overlay.write_set().written())


class Contender:
    """One transaction's dealings with the queues."""

    thread: int | None = None
    """See ``Turn``."""
    _statement: Callable[[], Hashable] | None = None
    _first_written: Elements | None = None
    """What the first statement wrote, once a second one has begun."""
    turn: Turn | None = None
    """The turn that the transaction began with."""
    deferred_turn: Turn | None = None
    """The turn that the first statement could not wait for on an event loop. In a worker it needs no new trial run."""
    _commit_turn: Turn | None = None
    _expected: Elements | None = None
    """What the first statement wrote before the transaction took its turn."""

    def __init__(self, contention: Contention) -> None:
        self._contention = contention

    def _key(self, overlay: Overlay) -> Hashable:
        return self._statement and self._statement(), overlay.spaces

    def begin_statement(self, statement: Callable[[], Hashable], overlay: Overlay) -> None:
        """Note the start of a statement. ``statement`` identifies it, which only contention makes necessary."""
        if self._statement is None:
            self._statement = statement
        elif self._first_written is None:
            self._first_written = written_by(overlay)

    def withdraw(self) -> None:
        """Forget a first statement that has failed, and give up its turn."""
        self.release()
        self.deferred_turn = self.turn if self.turn is not None and self.turn.is_unused else None
        self.turn = self._statement = None

    def first_turn(self, overlay: Overlay) -> Turn | None:
        """Return the turn to take, given the writes of a trial run of the first statement."""
        contention, key = self._contention, self._key(overlay)
        if (known := contention.find(key)) is None:
            return None
        written = self._expected = written_by(overlay)
        queue = contention.queue_of(written)
        if queue is None and known.blind_turns > 0:
            known.blind_turns -= 1
            queue = known.queue
        if queue is None:
            return None
        return Turn(queue, self.thread, known.lease_seconds)

    def numbered_turn(self, number: int, overlay: Overlay) -> Turn | None:
        """Return the turn that an earlier attempt's WriteConflict has named."""
        known = self._contention.numbered(number, overlay.spaces)
        return None if known is None else Turn(known.queue, self.thread, known.lease_seconds)

    def take_commit_turn(self, overlay: Overlay, waits: bool) -> bool:
        """Let the holder of a turn commit first. Return False if that needs a wait and ``waits`` is not set."""
        contention = self._contention
        if self._commit_turn is not None or not contention.is_recent:
            return True
        written = written_by(overlay)
        if self.turn is not None:  # even an expired one: on a busy server, each holder would wait for the next
            key = self._key(overlay)
            if len(self.turn.queue.turns) > 1:
                contention.prolong(key, *written)
            self._review_turn(key, written)
            self._commit_turn = self.turn
            return True
        if contention.has_changed(written, overlay.base.position):
            return True  # it is going to fail, and would only delay the queue
        queue = contention.queue_of(written)
        if queue is None:
            known = contention.find(self._key(overlay))
            if known is None or not known.is_roaming or overlay.counters == Counters():
                return True
            queue = known.queue
        turn = Turn(queue, self.thread)
        if not turn.try_acquire() and not turn.would_wait_for_itself:
            if not waits:
                return False
            turn.acquire(goes_next=True)  # its snapshot is fixed, so a longer wait would gain nothing
        self._commit_turn = turn
        return True

    def _review_turn(self, key: Hashable, written: Elements) -> None:
        """Grant blind turns if this turn has prevented a conflict that the first statement's writes did not predict."""
        contention, expected = self._contention, self._expected
        if expected is None or (known := contention.find(key)) is None:
            return
        if written and not expected <= written:
            known.is_roaming, known.blind_turns = True, BLIND_TURNS
        elif contention.queue_of(written - expected) is known.queue:
            known.blind_turns = BLIND_TURNS

    def lost(self, overlay: Overlay, clashed: Elements) -> int:
        """Record a conflict on the ``clashed`` elements, and return the number of the queue for the next attempt."""
        written = written_by(overlay)
        is_predicted = not clashed.isdisjoint(written if self._first_written is None else self._first_written)
        number = self._contention.record(clashed, written, self._key(overlay), is_predicted, self.turn, overlay.spaces)
        self._contention.note_change(clashed, overlay.base.position + 1)
        return number

    def release(self) -> None:
        """Give up any turn, or place in a queue. Thread-safe."""
        for turn in (self.turn, self._commit_turn):
            if turn is not None:
                turn.release()
