"""The order of a member's writes, and which messages may be sent before a sync."""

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
    """A log store that records the calls it receives."""

    __slots__ = ("told",)

    def append(self, payload: bytes, kind: int, *, term: int = 0, group: int = 0, time_us: int = 0) -> int:
        self.told.append("term and vote" if kind == HARD_STATE else "entry")
        return super().append(payload, kind, term=term, group=group, time_us=time_us)

    def cut(self, index: int, group: int = 0) -> None:
        self.told.append("cut")
        super().cut(index, group)


def test_the_disk_hears_of_a_term_before_its_entries_and_of_a_cut_before_what_replaces_it() -> None:
    """Any prefix of the records may survive a crash; entries without their term could allow a second vote."""
    server = Group(["1122", "", ""])[1]
    noted = Noted()
    noted.entries_held, noted.hard_state, noted.told = server.disk.entries_held, server.disk.hard_state, []
    server.disk = noted
    server.start()
    server.hear(append(2, 1, 3, "1133", 2))
    assert noted.told == ["term and vote", "cut", "entry", "entry"]


def test_promises_wait_for_the_disk_and_nothing_else_does() -> None:
    """A heartbeat reply needs no sync, but acknowledging entries does."""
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
    """Groups share the stream, so another group's sync may cover only part of this group's writes."""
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
    """After a restart, the member learns the commit index from the leader."""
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
    """A uniqueness check, for example, would miss a name that the new leader has logged but not applied."""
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
    """Two of four voters are down. Removing a live one would lose the quorum; removing a dead one is safe."""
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
    """Otherwise a restarted member could win an election in a configuration two changes out of date."""
    server = Group(3)[2]
    changes = [Change((learner(4),)), Change((voter(4),))]
    entries = [Entry(index, 1, EntryKind.MEMBERSHIP, change.encode()) for index, change in enumerate(changes, 1)]
    server.hear(AppendEntries(1, 2, 1, 0, 0, 1, tuple(entries)))
    server.restart()
    server.say()
    assert (server.committed, server.core.configuration.learners) == (1, (4,))


def test_a_restart_breaks_no_lease() -> None:
    """A heartbeat reply promises not to vote for a while, and that promise is not persisted."""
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
