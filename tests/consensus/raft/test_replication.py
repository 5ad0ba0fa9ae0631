"""Log replication (paper 5.3 and 5.5; dissertation 10.2)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus.raft.messages import AppendEntries, AppendReply, Heartbeat
from memoradb.consensus.raft.progress import Flow
from tests.consensus.cores import PAPER, Group, append, entries

FIGURE_7 = "1114455666"
"""The log of the leader for term 8."""


def test_a_command_goes_to_all_followers_at_once() -> None:
    """5.3: the leader appends the command to its log, then issues AppendEntries in parallel to each server."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    sent = [message for message in group[1].say() if isinstance(message, AppendEntries)]
    assert [(message.to, [entry.payload for entry in message.entries]) for message in sent] == [
        (2, [b"a"]),
        (3, [b"a"]),
    ]


def test_commands_are_applied_in_the_order_of_the_log() -> None:
    """5.3: a follower that learns that an entry is committed applies it to its state machine, in log order."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a", "b")
    group[1].propose("c")
    group.settle()
    assert [server.applied for server in group.servers.values()] == [["a", "b", "c"]] * 3


def test_entries_are_sent_until_everybody_has_them() -> None:
    """5.3: if followers crash or packets are lost, the leader retries AppendEntries indefinitely."""
    group = Group(3)
    group.elect(1)
    group[3].crash()
    group[1].propose("a")
    group.wait(100)
    group[3].start()
    group.wait(10)
    assert group[3].applied == ["a"]


@pytest.mark.parametrize(
    ("follower", "after", "taken"),
    [("", 0, True), ("", 1, False), ("11", 2, True), ("11", 3, False), ("12", 2, False), ("1122", 2, True)],
)
def test_entries_are_taken_only_after_one_that_is_equal(follower: str, after: int, taken: bool) -> None:
    """5.3: if the follower does not find an entry with the same index and term, it refuses the new entries."""
    server = Group([follower, "", ""], term=3)[1]
    (reply,) = server.hear(append(2, 1, 3, "1133", after=after))
    assert isinstance(reply, AppendReply)
    assert reply.rejected is not taken
    assert server.terms == ("1133" if taken else follower)


@pytest.mark.parametrize(
    "follower", ["111445566", "1114", "11144556666", "111445566677", "1114444", "11122233333"], ids="abcdef"
)
def test_logs_become_that_of_the_leader(follower: str) -> None:
    """Figure 7: entries may be missing, or be there and in conflict, or both."""
    group = Group([FIGURE_7, follower, FIGURE_7], term=7)
    group.elect(1)
    assert group[2].terms == FIGURE_7 + "8"
    assert group[2].core.log.entries(1, 10, 1 << 20) == list(entries(FIGURE_7))


def test_a_step_back_skips_a_whole_term() -> None:
    """5.3: one AppendEntries RPC will be required for each term with conflicting entries, rather than one per entry."""
    group = Group(["1" * 3 + "4" * 50, "1" * 3 + "2" * 20 + "3" * 50, "1" * 3 + "4" * 50])
    group[1].core.campaign()
    refusals = 0
    while sent := group.deliver():
        refusals += sum([isinstance(message, AppendReply) and message.rejected for message in sent])
    assert refusals <= 2
    assert group[2].terms == group[1].terms


def test_a_leader_keeps_its_own_entries() -> None:
    """5.3: a leader never overwrites or deletes entries in its log (figure 3, leader append-only)."""
    group = Group(["1122", "113333", "1122"], term=3)
    group.elect(3)
    assert [server.terms for server in group.servers.values()] == ["11224"] * 3


def test_late_entries_cut_nothing_off() -> None:
    """Figure 2: only if an existing entry conflicts with a new one, delete it and all that follow it."""
    server = Group(["", "", ""])[1]
    server.hear(append(2, 1, 1, "111", after=0))
    assert server.hear(append(2, 1, 1, "1", after=0)) == [AppendReply(1, 2, 1, 1)]
    assert server.terms == "111"


def test_the_same_entries_may_come_twice() -> None:
    """5.5: if a follower receives a request that includes entries already in its log, it ignores them."""
    server = Group(3)[1]
    message = append(2, 1, 1, "111", after=0, committed=2)
    assert server.hear(message) == [AppendReply(1, 2, 1, 3)]
    assert server.hear(message) == [AppendReply(1, 2, 1, 2)]  # acknowledges its commit index
    assert (server.terms, len(server.applied)) == ("111", 2)


def test_an_answer_waits_for_the_disk() -> None:
    """Figure 2: the log is updated on stable storage before responding to RPCs."""
    server = Group(3)[1]
    server.syncs = False
    assert server.hear(append(2, 1, 1, "1", after=0)) == []
    server.sync()
    assert server.say() == [AppendReply(1, 2, 1, 1)]


@given(st.lists(st.tuples(st.sampled_from(["campaign", "propose", "deliver", "repeat", "lose"]), st.integers(1, 3))))
def test_equal_at_one_index_means_equal_before_it(steps: list[tuple[str, int]]) -> None:
    """Figure 3, log matching: also while messages are lost, come late, or come twice."""
    group = Group(3, **PAPER)
    for step, id in steps:
        if step == "campaign":
            group[id].core.campaign()
        elif step == "propose" and group[id].leads:
            group[id].propose("a")
        elif step == "repeat":
            group.mail += group.collect()[:3]
        elif step == "lose":
            group.lose(to=id)
        else:
            group.deliver(to=id)
    logs = [server.disk.entries_held for server in group.servers.values()]
    for one in logs:
        for other in logs:
            equal = [a.term == b.term for a, b in zip(one, other, strict=False)]
            last = max([i for i, same in enumerate(equal, 1) if same], default=0)
            assert one[:last] == other[:last]


# --- flow (dissertation 10.2.1)


def test_entries_follow_each_other_without_waiting() -> None:
    """Dissertation 10.2.1, pipelining: the leader updates nextIndex when it sends, not when it hears the answer."""
    group = Group(3, window_messages=3)
    group.elect(1)
    for command in "abcde":
        group[1].propose(command)
    sent = [m for m in group[1].say() if isinstance(m, AppendEntries) and m.to == 2 and m.entries]
    assert [entry.payload for message in sent for entry in message.entries] == [b"a", b"b", b"c"]  # the window is full
    group.mail += sent
    group.settle()
    assert group[2].applied == list("abcde")


def test_after_a_loss_the_leader_probes_by_single_messages() -> None:
    """Dissertation 10.2.1: if a request is lost, the leader goes back, and on from what the follower has."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.lose(to=2)
    group[1].propose("b")
    group.deliver(AppendEntries, to=2)
    group.deliver(AppendReply, to=1)
    assert group[1].core.progress[2].flow is Flow.PROBE
    group.settle()
    assert group[1].core.progress[2].flow is Flow.REPLICATE
    assert group[2].applied == ["a", "b"]


def test_a_leader_writes_to_its_disk_while_others_write_to_theirs() -> None:
    """Dissertation 10.2.1: it may even commit an entry before that is on its own disk, if a majority has it."""
    group = Group(3)
    group.elect(1)
    group[1].syncs = False
    group[1].propose("a")
    group.settle()
    assert (group[1].committed, group[1].disk.pending > 0) == (2, True)
    assert group[1].applied == []  # entries are applied only once they are durable locally
    group[1].sync()
    assert group[1].applied == ["a"]


def test_a_long_log_is_sent_in_several_messages() -> None:
    """5.3 says nothing of sizes: no message holds more than ``message_bytes``, but each holds an entry."""
    group = Group(["1" * 20, "", "1" * 20], message_bytes=100)
    group[1].core.campaign()
    sizes: list[int] = []
    while sent := group.deliver():
        sizes += [len(message.entries) for message in sent if isinstance(message, AppendEntries) and message.to == 2]
    assert group[2].terms == "1" * 20 + "2"
    assert max(sizes) == 2


def test_a_heartbeat_tells_nobody_of_entries_that_it_lacks() -> None:
    """Figure 2 takes min(leaderCommit, last new entry): a heartbeat names no entry, so the leader takes the minimum."""
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[1].propose("a")
    group.settle()
    group[1].core.send_heartbeats()
    assert {m.to: m.commit_index for m in group[1].say() if isinstance(m, Heartbeat)} == {2: 2, 3: 1}


def test_late_answers_set_off_no_stream() -> None:
    """Reordered and duplicated messages make the leader probe, and stale replies must not end the probe.

    Otherwise each one would resend all entries, and the replies to those would multiply the traffic.
    """
    group = Group(3, message_bytes=1)
    group.elect(1)
    group[1].propose(*"abcdefgh")
    sent = group.deliver(AppendEntries, to=2)
    old = AppendReply(2, 1, 1, 1)
    group.lose(AppendReply)
    assert len(sent) == 8
    group[1].hear(
        AppendReply(2, 1, 1, 5, rejected=True, hint_index=1, hint_term=1)
    )  # arrived before the preceding entries
    assert group[1].core.progress[2].flow is Flow.PROBE
    for _ in range(3):
        assert not [message for message in group[1].hear(old) if message.to == 2]
    assert group[1].core.progress[2].flow is Flow.PROBE
    group.wait(20)
    assert group[2].applied == [*"abcdefgh"]
