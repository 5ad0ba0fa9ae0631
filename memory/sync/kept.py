"""Keep receipts true when a machine keeps what another has erased, which brings it back everywhere under new ids.

The keeper counts the nodes that it has kept, and those of them that were erased again. The counts travel with its
confirmations. A store that hears of more kept nodes cannot tell which erasure had taken them, so it reopens the
receipts of all that the keeper had not confirmed.

A keeper that is given up counts no more. A store that has received its memories, which have the property ``kept``,
then reports in its place when they are erased again.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec.structs import replace

from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.erasure import receipts

from ..call import Call
from . import undecided
from .confirmations import has_confirmed, is_given_up
from .records import merged
from .state import State

_KEPT: Final = "kept"
_ERASED_AGAIN: Final = "erased again"
_KEPT_MEMORIES: Final = "MATCH (m:Memory) WHERE m.kept = true RETURN id(m), coalesce(m.space, '')"


def announce(call: Call, state: State) -> bool:
    """Count what was kept here. Return whether the others must hear of it."""
    is_news = False
    for store, nodes in undecided.kept_nodes(call).items():
        if store == state.store or store in state.machines:  # else it is of another group
            erased, _ = receipts.ids_of(receipts.erasures(call.notes))
            known = state.confirmed.get(store, {})
            counts = {_KEPT: len(nodes), _ERASED_AGAIN: int(is_in(nodes, erased).sum())}
            state.confirmed[store] = merged(known, counts)
            is_news |= state.confirmed[store] != known
    for store in state.machines:
        is_awaited = _count(state, store, _KEPT) > _count(state, store, _ERASED_AGAIN)
        if is_awaited and is_given_up(state, store) and _has_erased_kept(call, state):
            state.confirmed[store][_ERASED_AGAIN] = _count(state, store, _KEPT)
            is_news = True
    return is_news


def _kept_memories(call: Call, state: State) -> set[int]:
    """Return the nodes of a group's present memories that some machine has kept."""
    rows: list[Any] = call.rows(_KEPT_MEMORIES)
    return {node for node, space in rows if state.has(space)}


def _has_erased_kept(call: Call, state: State) -> bool:
    """Return whether this store has received the kept memories, and has erased them all again."""
    spans = [span for span in receipts.reopened(call.notes) if _is_open(span, state)]
    if not spans or _kept_memories(call, state):
        return False
    erased, _ = receipts.ids_of(receipts.erasures(call.notes))
    if nodes := [node for span in spans for node in span.nodes]:
        return bool(is_in(nodes, erased).all())
    # Releases up to 0.3.0 do not mark what they keep, so any later erasure is taken for the one that was asked for.
    return all(span.last is not None and span.last < receipts.latest(call.notes) for span in spans)


def _is_open(span: receipts.Reopened, state: State) -> bool:
    return span.group == state.group and span.erased_by is None


def update_receipts(call: Call, before: State, state: State, followed: Mapping[str, int]) -> None:
    """Reopen receipts after a round, or close them. ``followed`` has the last erasure that each store had confirmed."""
    known = receipts.reopened(call.notes)
    spans = known.copy()
    for store, (machine, _) in state.machines.items():
        if _count(state, store, _KEPT) > _count(before, store, _KEPT) and store not in undecided.kept_nodes(call):
            # What a store erased before its first round has reached nobody yet.
            after = followed.get(store, 0) if before.seen else receipts.latest(call.notes)
            spans.append(receipts.Reopened(state.group, machine, after))
    for place, span in enumerate(spans):
        if not _is_open(span, state):
            continue
        span = replace(span, nodes=sorted(_kept_memories(call, state).union(span.nodes)))
        # While this store is undecided, its own erasure of these nodes may still come.
        if not undecided.holds_erased(call):
            if span.last is None:
                span = replace(span, last=state.erasure)
            if _is_erased_again(state):
                span = replace(span, erased_by=state.erasure, nodes=[])
        spans[place] = span
    if spans != known:
        call.context.writer.put_note(*receipts.reopened_note(spans))


def _is_erased_again(state: State) -> bool:
    """Return whether all that was kept in a group is erased, and the other stores have followed."""
    if any(_count(state, store, _KEPT) > _count(state, store, _ERASED_AGAIN) for store in state.confirmed):
        return False
    return all(has_confirmed(state, store) or is_given_up(state, store) for store in state.machines)


def _count(state: State, store: str, name: str) -> int:
    return state.confirmed.get(store, {}).get(name, 0)
