"""What a member does in which order: what the disk hears first, and what may be said before it has answered."""

import pytest

from memoradb.consensus.log_store import HARD_STATE, MemoryLogStore
from memoradb.consensus.raft.membership import Change
from memoradb.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    Entry,
    EntryKind,
    Heartbeat,
    HeartbeatReply,
    RequestVote,
    VoteReply,
)
from memoradb.core.errors import MembershipRefused, NotLeader
from tests.consensus.cores import Group, append, learner, leased_group, removed, voter


class Noted(MemoryLogStore):
    """A store that remembers what it was told."""

    __slots__ = ("told",)

    def append(self, payload: bytes, kind: int, *, term: int = 0, group: int = 0, time_us: int = 0) -> int:
        self.told.append("term and vote" if kind == HARD_STATE else "entry")
        return super().append(payload, kind, term=term, group=group, time_us=time_us)

    def cut(self, index: int, group: int = 0) -> None:
        self.told.append("cut")
        super().cut(index, group)


def test_the_disk_hears_of_a_term_before_its_entries_and_of_a_cut_before_what_replaces_it() -> None:
    """Any first part of these records may survive a crash. Entries of a term that is not remembered could let the
    member vote twice in it."""
    server = Group(["1122", "", ""])[1]
    noted = Noted()
    noted.entries_held, noted.hard_state, noted.told = server.disk.entries_held, server.disk.hard_state, []
    server.disk = noted
    server.start()
    server.hear(append(2, 1, 3, "1133", 2))
    assert noted.told == ["term and vote", "cut", "entry", "entry"]


def test_promises_wait_for_the_disk_and_nothing_else_does() -> None:
    """That the leader was heard needs no disk; that its entries are here does."""
    group = Group(3)
    group.elect(1)
    server = group[2]
    server.syncs = False
    term = server.core.term
    assert server.hear(append(1, 2, term, "11", 1)) == []
    said = server.hear(Heartbeat(1, 2, term, 1))
    assert [type(message) for message in said] == [HeartbeatReply]
    assert server.member.needs_sync
    server.sync()
    assert server.say() == [AppendReply(2, 1, term, 2)]


def test_a_sync_lets_out_only_the_promises_that_were_written_before_it() -> None:
    """Several groups share the stream: one of them may have asked for the sync a moment too early."""
    server = Group(3)[2]
    server.syncs = False
    server.hear(append(1, 2, 1, "1", 0))
    position = server.disk.appended
    server.hear(append(1, 2, 1, "11", 1))
    server.disk.durable = position
    server.member.synced()
    assert server.member.outbox == [AppendReply(2, 1, 1, 1)]
    assert server.member.needs_sync


def test_a_commit_index_alone_needs_no_sync() -> None:
    """It is known again after a restart as soon as a leader is heard."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.deliver(AppendEntries)
    group.deliver(AppendReply)
    follower = group[2]
    follower.syncs = False
    group.deliver(AppendEntries, to=2)
    assert follower.applied == ["a"]
    assert follower.disk.pending == 0


def test_who_decides_by_the_state_must_lead_and_know_all_that_was_committed() -> None:
    """Whether a name is free, say: a new leader may have it in its log, and not in its state."""
    group = Group(3)
    group.elect(1)
    group[1].member.check_leads()
    with pytest.raises(NotLeader) as refused:
        group[2].member.check_leads()
    assert refused.value.leader == 1
    group[1].propose("a")
    group.deliver(AppendEntries)
    group[1].crash()
    group.elect(2, settle=False)
    with pytest.raises(NotLeader):
        group[2].member.check_leads()
    group.settle()
    group[2].member.check_leads()
    assert group[2].applied == ["a"]


def test_a_change_after_which_too_few_could_vote_is_refused() -> None:
    """Two of four are gone. Without one of the others, the group would stand still; without one of the two, not."""
    group = Group(4, election_ticks=10)
    group.elect(1)
    group[3].crash()
    group.wait(21)
    group[4].crash()
    group[1].core.progress[4].is_active = False
    with pytest.raises(MembershipRefused) as refused:
        group[1].change(removed(2))
    assert refused.value.reason == "TOO_FEW"
    with pytest.raises(MembershipRefused) as refused:
        group[1].change(voter(9))
    assert refused.value.reason == "NOT_CAUGHT_UP"


def test_who_has_a_change_of_the_members_in_its_log_knows_that_the_one_before_it_is_committed() -> None:
    """After a restart, too: it could else win an election among members who were replaced twice since."""
    server = Group(3)[2]
    changes = [Change((learner(4),)), Change((voter(4),))]
    entries = [Entry(index, 1, EntryKind.MEMBERSHIP, change.encode()) for index, change in enumerate(changes, 1)]
    server.hear(AppendEntries(1, 2, 1, 0, 0, 1, tuple(entries)))
    server.restart()
    server.say()
    assert (server.committed, server.core.configuration.learners) == (1, (4,))


def test_a_restart_breaks_no_lease() -> None:
    """By its answer a follower has promised to vote for nobody for a while, and remembers nothing of it."""
    group = leased_group()
    group.wait(10)
    follower = group[2]
    follower.restart()
    core = follower.core
    request = RequestVote(3, 2, core.term + 1, 9, 9)
    assert follower.hear(request) == []
    follower.member.tick(group.config.election_ticks)
    follower.say()
    assert [type(message) for message in follower.hear(request)] == [VoteReply]
