"""Leave out what was captured of the asker's own session, as far as its model still has that in its context.

MCP has no id for a session. Codex adds one to each call. For other clients it is worked out from their hook's recent
prompts, and a subagent counts as its parent's session.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.temporal.datetimes import at_instant
from memoradb.storage.view import Element

from ..activity.conversations import Conversations
from ..call import Call
from ..ids import time_of_id
from ..model.conversation import session_in
from ..provenance.staleness import on_side
from ..schema import CAPTURED
from .corpus import Corpus, sessions_of
from .filters import Filter

_SESSIONS: Final = """\
MATCH (s:Session) WHERE s.id IN $ids OPTIONAL MATCH (m:Memory {id: s.last}) RETURN id(s), m.id, m.speaker"""


def outside_own_session(call: Call, corpus: Corpus, session: str | None, projects: Sequence[str]) -> list[Filter]:
    """Return the filter for a client's ``session``, if anything of it is stored. A model's is worked out."""
    session = session or (working_session(call, corpus.names, projects) if call.is_by_model else None)
    return outside_session(call, corpus, session, call.conversation(session).compacted_ns) if session else []


def outside_session(call: Call, corpus: Corpus, session: str, compacted_ns: int | None) -> list[Filter]:
    """Return the filter that leaves out a client's session since its last compaction, if anything of it is stored."""
    if "Session" not in corpus.view.labels():
        return []
    nodes = [node for node, _, _ in call.rows(_SESSIONS, ids=_names(corpus.names, session))]
    slots = [corpus.view.slot_of_id(Element.NODE, node) for node in nodes if isinstance(node, int)]
    if not slots:
        return []

    def is_outside(rows: IntArray) -> BoolArray:
        found = ~is_in(sessions_of(corpus, rows), slots)
        if compacted_ns is not None:
            found |= on_side(corpus.property(rows, "at"), at_instant(compacted_ns, 0), before=True)
        return found

    return [is_outside]


def working_session(call: Call, spaces: Sequence[str], projects: Sequence[str]) -> str | None:
    """Return the one session of this client and project whose latest prompt has no captured answer yet.

    A model calls a tool during a turn. If several are under way, a guess could hide another session's answers.
    """
    working = working_sessions(call, spaces, lambda names: list(names) == list(projects))
    return working[0] if len(working) == 1 else None


def working_sessions(call: Call, spaces: Sequence[str], is_here: Callable[[Sequence[str]], bool]) -> list[str]:
    """Return this client's sessions that are in the middle of a turn. ``is_here`` tests the names of their project."""
    working: list[str] = []
    conversations = call.unguarded.state.cache(Conversations)
    for session, prompt in conversations.prompted(call.client or "", call.context.now_ns):
        if not is_here(prompt.projects):
            continue
        last = call.rows(_SESSIONS, ids=_names(spaces, session))
        answered = [time_of_id(str(id)) for _, id, speaker in last if speaker == "assistant"]
        if not any(at and at.utc_ns() > prompt.time_ns for at in answered):
            working.append(session)
    return working


def _names(spaces: Sequence[str], session: str) -> list[str]:
    return [session_in(f"{CAPTURED}:{session}", name) for name in ("", *spaces)]
