"""Reads that need no entry in the log (paper, section 8; dissertation 6.4)."""

from memoradb.consensus.raft.messages import AppendEntries, AppendReply, Heartbeat, HeartbeatReply, ReadRequest
from tests.consensus.cores import Group, leased_group


def test_a_read_sees_what_was_acknowledged_before_it() -> None:
    """Dissertation 6.4: a read is served once the commit index at its arrival has been applied."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.settle()
    last = group[1].core.log.last_index
    group[1].read("r")
    group.settle()
    assert [(read.context, read.index) for read in group[1].member.answers] == [(b"r", 2)]
    assert group[1].core.log.last_index == last  # nothing was written for it


def test_a_leader_asks_a_majority_whether_it_still_leads() -> None:
    """Section 8: it exchanges heartbeat messages with a majority of the cluster before responding."""
    group = Group(5)
    group.elect(1)
    group[1].read("r")
    group.cut_off(3, 4, 5)
    group.settle()
    assert group[1].answers == []
    group.heal()
    group.cut_off(4, 5)
    group[1].core.send_heartbeats()
    group.settle()
    assert group[1].answers == ["r"]


def test_a_leader_that_was_replaced_answers_nothing() -> None:
    """Section 8: a leader might otherwise respond to a request with stale data, if it has been superseded."""
    group = Group(3)
    group.elect(1)
    group.cut_off(1)
    group.elect(2)
    group[2].propose("a")
    group.settle()
    group[1].read("r")
    group.settle()
    group.heal()
    group.wait(50)
    assert group[1].answers == []


def test_a_new_leader_answers_once_it_has_committed_in_its_term() -> None:
    """Section 8: at the start of its term it may not know which entries are committed."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.deliver(AppendEntries)
    group.deliver(AppendReply)
    group.lose(AppendEntries)  # only server 1 knows that the entry is committed
    group[1].crash()
    group.elect(2, settle=False)
    group[2].read("r")
    group.deliver(Heartbeat)
    group.deliver(HeartbeatReply)
    assert (group[2].answers, group[2].applied) == ([], [])
    group.settle()
    assert (group[2].answers, group[2].applied) == (["r"], ["a"])


def test_an_answer_to_an_earlier_round_does_not_count() -> None:
    """Dissertation 6.4: the round of heartbeats must have begun after the read."""
    group = Group(3)
    group.elect(1)
    group[1].core.send_heartbeats()
    group.deliver(Heartbeat)  # the answers are on their way
    group[1].read("r")
    early = [message for message in group.mail if isinstance(message, HeartbeatReply)]
    for message in early:
        group[1].hear(message)
    assert len(early) == 2
    assert group[1].answers == []


def test_a_follower_asks_the_leader_and_answers_itself() -> None:
    """Dissertation 6.4: followers can help offload the leader; they wait until they have applied as much."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.deliver(AppendEntries, to=2)
    group.deliver(AppendReply, to=1)
    group.lose(AppendEntries)  # 3 has nothing yet
    group[3].read("r")
    assert group.deliver(ReadRequest)
    group.deliver(Heartbeat, to=2)
    group.deliver(HeartbeatReply)
    group.deliver(to=3)
    assert (group[3].answers, group[3].applied) == ([], [])
    group.wait(10)
    assert (group[3].answers, group[3].applied) == (["r"], ["a"])


def test_who_is_alone_need_not_ask() -> None:
    """A single voter is its own majority."""
    group = Group(1)
    group.elect(1)
    group[1].read("r")
    assert group[1].answers == ["r"]


# --- leases (dissertation 6.4.1)


def group_with_lease() -> Group:
    group = leased_group()
    group[1].core.send_heartbeats()
    group.settle()
    return group


def test_a_lease_answers_without_asking() -> None:
    """6.4.1: once a majority has acknowledged its heartbeats, no other is elected for about an election timeout."""
    group = group_with_lease()
    group[1].read("r")
    assert group[1].answers == ["r"]


def test_a_lease_ends() -> None:
    """6.4.1: it counts from when the heartbeats were sent, by the leader's own clock."""
    group = group_with_lease()
    group.cut_off(1)
    for _ in range(9):
        group[1].member.tick()
    group[1].read("in time")
    group[1].member.tick()
    group[1].read("too late")
    assert group[1].answers == ["in time"]


def test_nobody_is_made_to_campaign_against_a_lease() -> None:
    """Otherwise the two followers could elect a new leader while the old one serves reads from its lease."""
    group = group_with_lease()
    for id in (2, 3):
        group[id].core.campaign()
        group.lose()
    group[2].core.campaign()
    group.settle()
    assert group.leaders == [1]
    group.cut_off(1)
    group.wait(15)
    group[2].core.campaign()
    group.settle()
    assert group[2].leads


def test_a_leader_that_hands_over_has_no_lease() -> None:
    """6.4.1: a leadership transfer lets another be elected before the lease ends."""
    group = group_with_lease()
    group[1].core.transfer(2)
    group[1].read("r")
    assert group[1].answers == []
