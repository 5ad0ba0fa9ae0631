"""Keep receipts true when a machine keeps what another has erased, which brings it back everywhere under new ids.

The keeper counts the nodes that it has kept, and those of them that were erased again. The counts travel with its
confirmations. A store that hears of more kept nodes cannot tell which erasure had taken them, so it reopens the
receipts of all that the keeper had not confirmed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import msgspec
import numpy as np

from memoradb.core.values import Value
from memoradb.storage.erasure import receipts

from ..call import Call
from . import undecided
from .confirmations import has_confirmed, is_given_up
from .records import merged
from .state import State

_KEPT: Final = "kept"
_ERASED_AGAIN: Final = "erased again"


def announce(call: Call, state: State) -> bool:
    """Count what was kept here. Return whether the others must hear of it."""
    is_news = False
    for store, nodes in undecided.kept_nodes(call).items():
        if store == state.store or store in state.machines:  # else it is of another group
            erased, _ = receipts.ids_of(receipts.erasures(_notes(call)))
            known = state.confirmed.get(store, {})
            counts = {_KEPT: len(nodes), _ERASED_AGAIN: int(np.isin(nodes, erased).sum())}
            state.confirmed[store] = merged(known, counts)
            is_news |= state.confirmed[store] != known
    return is_news


def update_receipts(call: Call, before: State, state: State, followed: Mapping[str, int]) -> None:
    """Reopen receipts after a round, or close them. ``followed`` has the last erasure that each store had confirmed."""
    known = receipts.reopened(_notes(call))
    spans = known.copy()
    for store, (machine, _) in state.machines.items():
        if _count(state, store, _KEPT) > _count(before, store, _KEPT) and store not in undecided.kept_nodes(call):
            # What a store erased before its first round has reached nobody yet.
            after = followed.get(store, 0) if before.seen else receipts.latest(_notes(call))
            spans.append(receipts.Reopened(state.group, machine, after))
    for place, span in enumerate(spans):
        # While this store is undecided, its own erasure of these nodes may still come.
        if span.group == state.group and span.erased_by is None and not undecided.holds_erased(call):
            spans[place] = msgspec.structs.replace(
                span,
                last=state.erasure if span.last is None else span.last,
                erased_by=state.erasure if _is_erased_again(state) else None,
            )
    if spans != known:
        call.context.writer.put_note(*receipts.reopened_note(spans))


def _is_erased_again(state: State) -> bool:
    """Return whether all that was kept in a group is erased, and the other stores have followed."""
    if any(_count(state, store, _KEPT) > _count(state, store, _ERASED_AGAIN) for store in state.confirmed):
        return False
    return all(has_confirmed(state, store) or is_given_up(state, store) for store in state.machines)


def _count(state: State, store: str, name: str) -> int:
    return state.confirmed.get(store, {}).get(name, 0)


def _notes(call: Call) -> Mapping[str, Value]:
    return call.layer.engine.storage.store.notes
