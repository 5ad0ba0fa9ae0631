"""How the stores of a group tell each other which erasures they have purged.

A store confirms its ``State.erasing`` once its files are clean. Each segment repeats all confirmations that its author
knows, because a base replaces the files in which they came.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from ..call import Call
from . import undecided
from .records import covers, merged
from .segments import Segment
from .state import RENAMED, State

_GIVEN_UP: Final = "given up"
"""In a store's entry of ``State.confirmed``, its last segment when another store gave it up."""


def has_confirmed(state: State, store: str) -> bool:
    """Return whether a store has purged all erasures of the others."""
    needed = {author: number for author, number in state.erasing.items() if author != store}
    confirmed = state.confirmed.get(store, {})
    is_renamed = confirmed.get(RENAMED) == state.seen.get(store, 0) and store != state.store
    return is_renamed or covers(confirmed, needed)


def confirm(call: Call, state: State) -> bool:
    """Confirm what earlier rounds have brought, if it is purged. Return whether the others must hear of it."""
    if has_confirmed(state, state.store) or call.state.engine.storage.purger.is_due or undecided.holds_erased(call):
        return False
    state.confirmed[state.store] = merged(state.confirmed.get(state.store, {}), state.erasing)
    return True


def is_given_up(state: State, store: str) -> bool:
    """Return whether a store was given up, and has sent nothing since."""
    return state.confirmed.get(store, {}).get(_GIVEN_UP) == state.seen.get(store, 0)


def give_up(state: State, last_segments: Mapping[str, int]) -> bool:
    """Give up stores, unless they have sent later segments. Return whether the others must hear of it."""
    is_news = False
    for store, number in last_segments.items():
        if number == state.seen.get(store) and not is_given_up(state, store):
            state.confirmed.setdefault(store, {})[_GIVEN_UP] = number
            is_news = True
    return is_news


def hear(state: State, segments: Iterable[Segment]) -> None:
    """Take the confirmations that segments carry."""
    for segment in segments:
        for store, purged in segment.confirmed.items():
            state.confirmed[store] = merged(state.confirmed.get(store, {}), purged)
