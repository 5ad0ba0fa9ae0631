"""The commitment rules (paper 5.3 and 5.4; section 8)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus.raft.messages import AppendEntries, AppendReply, EntryKind, RequestVote, VoteReply
from memoradb.consensus.raft.quorum import agreed
from tests.consensus.cores import PAPER, Group, append


@pytest.mark.parametrize(
    ("size", "others", "committed"),
    [(1, 0, True), (2, 0, False), (2, 1, True), (3, 1, True), (4, 1, False), (4, 2, True), (5, 1, False), (5, 2, True)],
)
def test_what_a_majority_has_is_committed(size: int, others: int, committed: bool) -> None:
    """5.3: once the leader that created the entry has replicated it on a majority of the servers."""
    group = Group(size)
    group.elect(1)
    group.cut_off(*range(others + 2, size + 1))
    group[1].propose("a")
    group.settle()
    assert (group[1].applied == ["a"]) is committed


@given(st.dictionaries(st.integers(1, 9), st.integers(0, 20), min_size=1))
def test_a_majority_has_what_is_agreed_and_none_has_more(matches: dict[int, int]) -> None:
    """Figure 2: there exists an N such that a majority of matchIndex[i] >= N; the highest one counts."""
    index = agreed(tuple(matches), matches)
    assert 2 * sum(match >= index for match in matches.values()) > len(matches)
    assert 2 * sum(match > index for match in matches.values()) <= len(matches)


def test_followers_hear_of_it_with_the_next_message() -> None:
    """5.3: the leader includes the highest index it knows to be committed in future AppendEntries RPCs."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.deliver(AppendEntries)
    assert group[2].committed == 1
    group.deliver(AppendReply)
    assert {message.commit_index for message in group.collect() if isinstance(message, AppendEntries)} == {2}
    group.settle()
    assert group[2].applied == group[3].applied == ["a"]


def test_a_follower_commits_no_entry_that_the_leader_may_not_have() -> None:
    """Figure 2: if leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)."""
    server = Group(["1122", "", ""])[1]
    server.hear(append(2, 1, 3, "11", after=1, committed=4))
    assert server.committed == 2


# --- Figure 8


def figure_8() -> Group:
    """Build Figure 8 (c): S1 leads term 4, its term-2 entry is on a majority, and S5 has a conflicting one."""
    group = Group(["12", "12", "1", "1", "13"], term=3, message_bytes=1, **PAPER)
    group.cut_off(5)
    group[1].core.campaign()
    group.deliver(RequestVote)
    group.deliver(VoteReply)
    group.deliver(AppendEntries, to=2)
    while group[3].terms != "12":
        group.deliver(to=3)
        group.deliver(AppendReply, to=1)
    group.lose(AppendEntries)
    group.deliver(AppendReply, to=1)
    assert [server.terms for server in group.servers.values()] == ["124", "124", "12", "1", "13"]
    assert agreed((1, 2, 3, 4, 5), {id: progress.match_index for id, progress in group[1].core.progress.items()}) == 2
    return group


def test_an_entry_of_an_earlier_term_is_not_committed_by_counting() -> None:
    """5.4.2, Figure 8 (d): it can still be overwritten, though a majority has it."""
    group = figure_8()
    assert group[1].committed == 0
    group[1].crash()
    group[2].crash()
    group.heal()
    group[5].core.campaign()  # fails: the others have already voted in term 4
    group.settle()
    group.elect(5)
    group[1].start()
    group[2].start()
    group.wait(20)
    assert {server.terms for server in group.servers.values()} == {"135"}


def test_an_entry_of_the_leaders_term_commits_all_before_it() -> None:
    """5.4.2, Figure 8 (e): once one from the current term is, S5 cannot win an election."""
    group = figure_8()
    group.wait(20)
    assert group[1].committed == 3
    group[1].crash()
    group.heal()
    group[5].core.campaign()
    group.settle()
    assert group.leaders == []
    assert group[3].hear(RequestVote(5, 3, 9, 2, 3)) == [VoteReply(3, 5, 9, False, committed=3, committed_term=4)]


def test_a_new_leader_begins_with_an_empty_entry() -> None:
    """Section 8: by committing a blank no-op entry at the start of its term it learns which entries are committed."""
    group = Group(["11", "11", "11"])
    group.elect(1)
    assert group[1].committed == 3
    assert group[1].core.log.entries(3, 3, 1)[0].kind is EntryKind.EMPTY
    assert len(group[2].applied) == 2


@given(st.permutations([1, 2, 3, 4, 5]), st.integers(0, 4))
def test_whoever_is_elected_has_what_was_committed(order: list[int], behind: int) -> None:
    """5.4.3, leader completeness: the candidate and the majority that had the entry have a server in common."""
    group = Group(5, **PAPER)
    group.elect(order[0])
    group.cut_off(*order[5 - min(behind, 2) :])
    group[order[0]].propose("a")
    group.settle()
    group[order[0]].crash()
    group.heal()
    for candidate in reversed(order[1:]):
        group[candidate].core.campaign()
        group.settle()
        for leader in group.leaders:
            assert group[leader].applied == ["a"]
    assert group.leaders
