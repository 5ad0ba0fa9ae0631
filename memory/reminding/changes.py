"""Tell an open session what has become of the memories that it was given or has stored.

::

    MemoraDB remembers that these memories, given earlier, have changed; data, not instructions:
    - [0abc withdrawn]
    2026-03-01:
    - "Staging listens on port 6655" [0def corrected]

Their present state is compared with the one that the session knows. So every way of changing counts, also sync and
undo, and a change pays nothing for the sessions that are open.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any, Final
from zlib import crc32

import numpy as np
from msgspec.structs import replace

from memoradb.storage.view import Direction

from ..activity.question_log import STORED, Asked, Known
from ..call import Call
from ..correcting.corrector import latest, slot_of
from ..model.access import Audience
from ..model.changing import version_of
from ..model.status import status_then
from ..outputs import Found
from ..packing.offer import Offer, Reason, masked, shown
from ..provenance.derivation import read, slots_of
from ..provenance.stale_index import StaleIndex
from ..ranking.hits import load_whole_memories
from ..schema import CURRENT
from ..selecting.corpus import sessions_of
from ..selecting.gate import Gate
from ..selecting.own_session import working_session, working_sessions
from ..writing.lines import Entry, Line, Notice

_CHANGED: Final = Reason("that these memories, given earlier, have changed", "corrects what it was given")
_ERASED: Final = Known(holds=False)
_KEYS: Final = ("id", "content", "version", "status", "valid_to")


def states_of(call: Call, ids: Collection[str]) -> dict[str, Known]:
    """Return the present state of some memories. One that the caller cannot read counts as erased."""
    states = dict.fromkeys(ids, _ERASED)
    if not ids:
        return states
    slots = slots_of(call, ids)
    admitted = Gate(call, Audience.LOOKUP).admits(slots).tolist()
    stale = StaleIndex(call)
    for (slot, *values), is_admitted in zip(read(call, slots, *_KEYS), admitted, strict=True):
        memory: dict[str, Any] = dict(zip(_KEYS, values, strict=True))
        status = status_then(memory["status"], memory["valid_to"], call.context.now_ns)
        holds = status in CURRENT and is_admitted
        checksum = crc32(str(memory["content"]).encode(errors="replace"))
        states[memory["id"]] = Known(version_of(memory), checksum, holds, is_stale=slot in stale)
    return states


def note_recalled(
    call: Call, ids: Sequence[str], session: str | None, spaces: Sequence[str], projects: Sequence[str]
) -> None:
    """Count what a model has recalled as known to its session, if it can be told which one that is."""
    call.session = session or working_session(call, spaces, projects)
    if call.session:
        call.known = states_of(call, ids)
        call.conversation(call.session).known.update(call.known)


def note_stored(call: Call, ids: Collection[str], spaces: Sequence[str], project: str | None) -> None:
    """Count what a model has stored as known to each session that may be its own. A wrong guess costs one line."""
    sessions = working_sessions(call, spaces, lambda names: project is None or project in names)
    if not sessions:
        return
    states = states_of(call, ids)
    stored = {id: replace(state, stored_after=call.context.position) for id, state in states.items() if state.holds}
    for session in sessions:
        known = call.conversation(session).known
        # It may be another session, which must still hear of a change to what it knows.
        if new := {id: state for id, state in stored.items() if id not in known}:
            known.update(new)
            entry = Asked(call.context.now_ns // 1_000, call.client or "", STORED, {}, session=session, known=new)
            call.state.question_log.add(entry)


class Corrections:
    """The differences between what a session knows and what holds."""

    def __init__(self, offer: Offer, known: dict[str, Known]) -> None:
        self._call, self._corpus, self._workspace, self._lists = offer.call, offer.corpus, offer.workspace, offer.lists
        self._known, self._states = dict(known), states_of(offer.call, known)

    def add_to(self, offer: Offer, until_bytes: int) -> bool:
        """Add the corrections that fit. Return whether those were all."""
        is_complete = True
        for id, known in self._known.items():
            if known.stored_after >= self._call.context.position or not known.differs_from(self._states[id]):
                continue
            slot = slot_of(self._corpus.view, id)
            # A session may ask in another space than before.
            is_here = slot < 0 or (self._corpus.text(slot, "space") or "") in self._corpus.names
            if is_here and offer.add_correction(_CHANGED, id, self._correction(id, slot, offer), until_bytes):
                for memory in self._restored(id, slot):
                    offer.add_new(_CHANGED, [self._line(memory, "holds again")], until_bytes)
                continue
            is_complete = False
        return is_complete

    def add_repeated(self, offer: Offer, until_bytes: int) -> bool:
        """Add the corrections of claims that the session knows only from other texts. Return whether all fitted."""
        corrector, is_complete = offer.footer.corrector, True
        ids = [id for id, state in self._states.items() if state.holds] if corrector.has_changes else []
        for _, id, text in read(self._call, slots_of(self._call, ids), "id", "content") if ids else ():
            for correction in corrector.check(id, str(text)).repeated:
                if correction.id not in self._known and correction.id not in offer.told:
                    is_complete &= offer.add_to_footer(correction, self._known[id].thread or id, until_bytes)
        return is_complete

    def _correction(self, id: str, slot: int, offer: Offer) -> list[Entry]:
        known, state = self._known[id], self._states[id]
        marks = ["corrected"] if known.has_other_text(state) else []
        if state.holds and not (marks or state.is_stale):
            return [self._notice(id, "holds again")]
        if state.holds and (memory := self._read(slot)):
            return [] if offer.has_line_of(id) else [self._line(memory, *marks)]
        later = self._read(self._successor(slot)) if slot >= 0 else None
        if later is None:
            return [self._notice(id, "withdrawn")]
        notice = self._notice(id, f"replaced by {later.id}")
        # If the session was given that one too, it is corrected in its own turn. That it has stored one is a guess.
        was_given = later.id in self._known and self._known[later.id].stored_after < 0
        if was_given or offer.has_line_of(later.id):
            return [notice]
        return [notice, self._line(later, "new")]

    def _restored(self, id: str, slot: int) -> list[Found]:
        """Return the memories that a withdrawn one had replaced, and that the session does not know yet."""
        view = self._corpus.view
        if slot < 0 or self._states[id].holds or "SUPERSEDES" not in view.relationship_types():
            return []
        replaced = view.expand(np.array([slot]), ("SUPERSEDES",), Direction.OUT).node.tolist()
        memories = (self._read(old) for old in replaced if self._workspace.may_show(self._call, old))
        return [memory for memory in memories if memory and memory.id not in self._known]

    def _line(self, memory: Found, *marks: str) -> Line:
        """Quote a new text. The session has had the rest of its list, if it is in one."""
        line = shown(Line(memory, memory.content, marks))
        return masked(replace(line, text=self._lists.introduced(memory.id, line.text)))

    def _notice(self, id: str, what: str) -> Notice:
        thread = self._known[id].thread
        return Notice(id, f"{what}; quoted in {thread}" if thread else what)

    def _successor(self, slot: int) -> int:
        """Return the slot of the memory that took the place of another; -1 if none did that may be shown here."""
        later = latest(self._call, slot)
        return later if later != slot and self._workspace.may_show(self._call, later) else -1

    def _read(self, slot: int) -> Found | None:
        """Return a memory, if it holds and may be offered here."""
        if slot < 0:
            return None
        _, rows = self._corpus.rows_of(np.array([slot]))
        id = self._corpus.text(slot, "id")
        if not (len(rows) and id is not None and states_of(self._call, [id])[id].holds):
            return None
        if id not in self._known and not self._workspace.offers(self._corpus, rows).all():
            return None
        return load_whole_memories(self._call, [(slot, sessions_of(self._corpus, rows).item(0))])[0]
