"""Name the memories that a change has made stale, in the ``note`` of its result."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.concurrency.pieces import paced

from ..activity.question_log import excerpt
from ..call import Call
from ..correcting.corrector import Corrector
from ..model.access import Audience
from ..operation import joined_notes
from ..provenance.derivation import DEPENDANTS, read, slots_of, walk
from ..provenance.staleness import Staleness, is_in_use
from ..selecting.gate import Gate
from ..text.secrets import safe_to_quote
from ..writing.lines import quoted

_NAMED_MAX: Final = 5
"""Stale memories that a note names. It counts the others."""
_ID_LISTS: Final = ("ids", "ended", "retracted")
"""The fields in which results list the memories that they have changed."""


def note_stale(call: Call, results: Sequence[Any]) -> None:
    """Add to each result the memories that are stale because of those which it has changed."""
    revised = call.revised | {withdrawal.id for withdrawal in call.withdrawals}
    for result in results:
        if not hasattr(result, "note"):
            continue
        named = [getattr(result, "id", ""), *(id for field in _ID_LISTS for id in getattr(result, field, ()))]
        if changed := [id for id in named if id in revised]:
            result.note = joined_notes(result.note, _note(call, changed))


def _note(call: Call, changed: list[str]) -> str | None:
    sources = slots_of(call, changed)
    reached, *_ = walk(call, sources, DEPENDANTS)
    if len(reached) == len(sources):
        return None
    affected = Staleness(call, reached).because_of(set(sources.tolist()))
    readable = reached.compress(Gate(call, Audience.SEARCH).admits(reached))
    decisions_first = (~call.context.view.has_label(readable, "Decision")).argsort(kind="stable")
    readable = readable.take(decisions_first)
    states = list(read(call, readable, "status", "valid_to"))
    stale = readable.compress([slot in affected and is_in_use(call, *state) for slot, *state in paced(states)])
    if not len(stale):
        return None
    if call.is_by_window:
        ((_, text),) = read(call, stale[:1], "content")
        if len(stale) == 1:
            return f"1 memory rests on it and may be stale: “{excerpt(str(text))}”"
        return f"{len(stale):,} memories rest on it and may be stale, such as “{excerpt(str(text))}”"
    corrector, names = Corrector(call), list[str]()
    for slot, id, text in read(call, stale[:_NAMED_MAX], "id", "content"):
        names.append(f"{id} {quoted(excerpt(safe_to_quote(str(text))))}" if corrector.is_shown(slot) else str(id))
    if len(stale) > _NAMED_MAX:
        names.append(f"and {len(stale) - _NAMED_MAX:,} more")
    return f"These rest on it and are now stale, so reconsider them: {', '.join(names)}."
