"""After a crash, the in-memory and on-disk logs both recover a state from the last sync or later."""

from collections.abc import Sequence
from typing import Any, NamedTuple, TypeAlias

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus.log_store import (
    HARD_STATE,
    LogStore,
    MemoryLogStore,
    decode_hard_state,
    encode_hard_state,
)
from memoradb.consensus.raft.messages import EntryKind
from memoradb.consensus.raft.ready import HardState
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.opening.replicated import recover

GRAPH = "6d656d6f-7261-4000-8000-000000000001"
EMPTY = int(EntryKind.EMPTY)

Step: TypeAlias = tuple[str, int]
STEPS = st.lists(
    st.one_of(
        st.tuples(st.sampled_from(["append", "cut", "commit"]), st.integers(0, 9)),
        st.tuples(st.just("vote"), st.integers(1, 3)),
        st.tuples(st.just("sync"), st.just(0)),
    ),
    max_size=25,
)
"""Truncations and commits are given as distances from the end of the log."""


class State(NamedTuple):
    """The state recovered after a restart."""

    entries: tuple[tuple[int, int], ...] = ()
    """The (index, term) of each entry."""
    vote: tuple[int, int] = (0, 0)


class Script:
    """Applies steps to a store and records every state that a crash could leave."""

    def __init__(self, store: LogStore, sync: Any) -> None:
        self.store, self.sync = store, sync
        self.now = State()
        self.possible = [self.now]
        self.committed = 0
        self.term = 1

    def run(self, steps: Sequence[Step]) -> None:
        for what, number in steps:
            getattr(self, f"_{what}")(number)

    def _becomes(self, entries: tuple[tuple[int, int], ...], vote: tuple[int, int]) -> None:
        self.now = State(entries, vote)
        self.possible.append(self.now)

    def _append(self, number: int) -> None:
        entries = self.now.entries
        index = self.store.append(bytes(number), EMPTY, term=self.term)
        assert index == len(entries) + 1
        self._becomes((*entries, (index, self.term)), self.now.vote)

    def _cut(self, number: int) -> None:
        index = max(self.committed, len(self.now.entries) - number)
        if index < len(self.now.entries):
            self.store.cut(index)
            self._becomes(self.now.entries[:index], self.now.vote)

    def _commit(self, number: int) -> None:
        self.committed = max(self.committed, len(self.now.entries) - number)
        self.store.commit(self.committed)

    def _vote(self, member: int) -> None:
        self.term += 1
        self.store.append(encode_hard_state(HardState(self.term, member)), HARD_STATE)
        self._becomes(self.now.entries, (self.term, member))

    def _sync(self, _: int) -> None:
        self.sync()
        self.possible = [self.now]


@given(STEPS, st.floats(0, 1))
def test_a_crash_keeps_the_first_of_the_records_since_the_last_sync(steps: list[Step], luck: float) -> None:
    store = MemoryLogStore()
    script = Script(store, store.sync)
    script.run(steps)
    assert store.pending == len(script.possible) - 1
    kept = int(luck * store.pending)
    store.crash(kept)
    found = tuple((entry.index, entry.term) for entry in store.entries_held)
    assert State(found, (store.hard_state.term, store.hard_state.voted_for)) == script.possible[kept]
    assert store.committed <= min(script.committed, len(found))
    assert store.pending == 0


@given(STEPS, st.integers(0, 1_000))
def test_a_log_on_a_disk_keeps_as_much(steps: list[Step], seed: int) -> None:
    """``LogWriter`` satisfies the ``LogStore`` contract without depending on consensus."""
    vfs = MemoryVfs(seed)
    writer = recover(vfs, "/db", GRAPH).writer
    script = Script(writer, writer.sync)
    script.run(steps)
    found = recover(vfs.crash(), "/db", GRAPH)
    states = [decode_hard_state(copy) for copy in found.hard_states] or [HardState()]
    vote = max((state.term, state.voted_for) for state in states)
    assert State(tuple((entry.index, entry.term) for entry in found.entries), vote) in script.possible
    assert found.committed <= script.committed


def test_what_is_committed_is_never_cut() -> None:
    store = MemoryLogStore()
    for _ in range(3):
        store.append(b"", EMPTY, term=1)
    store.commit(2)
    store.cut(2)
    with pytest.raises(AssertionError):
        store.cut(1)


def test_the_newest_hard_state_counts_and_none_means_nothing() -> None:
    assert decode_hard_state(b"") == HardState()
    state = HardState(7, 3, 5)
    assert decode_hard_state(encode_hard_state(state), 5) == state


def test_a_snapshot_takes_the_place_of_entries() -> None:
    """A local snapshot replaces a prefix of the log; an installed one replaces all of it."""
    store = MemoryLogStore()
    for term in (1, 1, 2, 2):
        store.append(b"", EMPTY, term=term)
    store.compact(2, 1)
    assert [entry.index for entry in store.entries(3, 4, 100)] == [3, 4]
    assert (store.term(3), store.base_term) == (2, 1)
    store.reset(9, 5)
    assert store.append(b"", EMPTY, term=5) == 10
    store.crash()
    assert (store.base_index, store.base_term, store.committed, store.entries_held) == (9, 5, 9, [])
